# shellcheck shell=bash
# Removes node-2 as an autoscaler of nodes does. No stage that needs both nodes can follow.
source scripts/kube-test/stage.sh

quietly kubectl drain node-2 --ignore-daemonsets --delete-emptydir-data --timeout 10m
wait_for_fleet
kill -KILL "$(<"$work/node-2/pid")"
eventually "a node that is off but not deleted is a problem" prints "node-2: sensor and responder not connected" admin status

quietly kubectl delete node node-2
# Alerts and metrics about missing agents come from these lists, so that none can come later.
for role in sensors responders; do
    eventually "the deleted node has left the list of $role" query "[.${role}[].id] == [\"node-1\"]" $role
done
eventually "status has no problem" admin status --check
eventually "no alert is open, except about attackers" query 'all(.alerts[]; .sources > 0)' alerts
check "the audit log has its removal" prints 'host\.deleted' admin audit
