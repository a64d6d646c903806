# shellcheck shell=bash
# Attacks that only the log of a pod shows, and lines of pods that must get nobody blocked.
source scripts/kube-test/shop.sh
open_shop

# Requests that differ only in numbers would count as one, so the items are letters.
injection() { echo "/item/$1?id=1%27%20UNION%20SELECT%20password%20FROM%20users--"; }
# inject CLIENT ADDRESS:PORT ITEM…
inject() {
    local item
    for item in "${@:3}"; do quietly request "$1" "$2" "$(injection "$item")"; done
}
targets() { query '[.decisions[].target] | sort | tojson' blocklist; }
refused_lines() { curl --silent --fail "http://$(address_of_node 2):9444/metrics" | awk '/"not_a_client"/ { sum += $NF } END { print sum + 0 }'; }
has_refused() { [ "$(refused_lines)" -ge "$1" ]; }
before=$(targets) refused_before=$(refused_lines)

# This pod accuses a client that does have connections to its node, and one that has none.
lines=$(for accused in "$customer" "$(new_client)"; do
    for item in {a..j}; do echo "$accused - - [TIME] \"GET $(injection "$item") HTTP/1.1\" 200 8 \"-\" \"curl\""; done
done)
# shellcheck disable=SC2016 # The shell of the pod expands this.
repeat='while sleep 1; do echo "$1" | sed "s|TIME|`date "+%d/%b/%Y:%T %z"`|"; done'
quietly kubectl run forger -n shop --image localhost/nginx:1 --annotations netguard.io/log-program=nginx \
    --overrides '{"spec": {"nodeName": "node-2"}}' --command -- busybox sh -c "$repeat" forger "$lines"
eventually "a pod prints made-up lines" prints "^$customer .*UNION" kubectl logs -n shop forger
eventually "the sensor reads and refuses them" has_refused $((refused_before + 40))
quietly kubectl delete pod -n shop forger --now
check "the accused customer is served" request "$customer" "$direct"
eventually "the sensor has found the log of nginx by itself" prints "^logs .*shop.storefront" admin status

hidden=$(new_client)
inject "$hidden" "$balanced" {a..j}

# The third injection reaches the threshold for strangers.
attacker=$(new_client)
inject "$attacker" "$direct" {a..b}
sent_us=$(date +%s%6N)
request "$attacker" "$direct" "$(injection c)" &>/dev/null || true
eventually "injections over HTTPS lead to a block on both nodes" effective_block "$attacker"
effective_us=$(effective_block "$attacker" | jq '[.hosts[].effective_at_us] | max')
say "it was effective on both $(((effective_us - sent_us) / 1000)) ms after the start of the third request"
check "the attacker gets no answer at node-2" gets_no_answer "$attacker" "$direct"
check "the block closes the other port of the Service" gets_no_answer "$attacker" "${direct%:*}:30081"
check "the block closes no other Service" request "$attacker" "$balanced"
eventually "the event names namespace and workload" \
    query 'select(.netguard.workloads == ["shop/storefront"])' events "$attacker" --type decision

# The sensor has judged the attacker's lines, and thus the earlier ones too.
check "made-up lines and hidden clients have led to no decision" query "[.decisions[].target] - $before == [\"$attacker\"]" blocklist
check "the customer is served" request "$customer" "$balanced"
