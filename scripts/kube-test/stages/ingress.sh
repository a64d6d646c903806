# shellcheck shell=bash
# Before any attack, status names what leaves Traefik unprotected. Its values are applied as printed, and stay applied.
source scripts/kube-test/values.sh

page=reference/kubernetes.md
problems() { query '[.attention[] | select(startswith("Service traefik/traefik: "))] | join("\n")' status; }
has_problems() { [ "$(problems | grep -c .)" = "$1" ]; }
# service_has NAME FILTER
service_has() { query ".kubernetes[] | select(.name == \"$1\") | $2" services; }
# printed_values TARGET: prints the values for this target in each problem, one line each.
printed_values() { problems | grep -oP "Helm values of $1: \`\\K[^\`]+"; }
has_one_traefik() { [ "$(kubectl get pods -n traefik -o name | wc -l)" = 1 ]; }
is_refused() { prints '^403$' outside curl --silent --output /dev/null --write-out '%{http_code}' --max-time 10 --interface "$1" "http://$2/"; }
coordinator_metrics() { on_node 1 curl --silent --fail "http://$(kubectl get pod -n $system netguard-0 -o 'jsonpath={.status.podIP}'):9443/metrics"; }

# In the mode `simulate`, no Service is protected.
quietly admin policy apply --mode enforce
eventually "status names the missing access log" prints "Traefik writes no access log" problems
eventually "and the traffic policy" prints "externalTrafficPolicy: Cluster" problems
eventually "and the balancer" prints "$site_balancer behaves like a load balancer" problems
check "Traefik has no other problem" has_problems 3
check "services has its addresses and ports" service_has traefik/traefik \
    ".state == \"unprotected\" and .addresses == [\"$load_balancer\"] and any(.ports[]; .node_port == ${traefik_http#*:})"
check "its log does not look protected" prints 'pods/traefik/traefik .no request yet' admin status
eventually "a Service that shows its clients is protected" service_has shop/shows-clients '.state == "protected"'
check "one that hides the clients of the same pod is not" service_has shop/hides-clients '.state == "unprotected"'
eventually "an alert names the missing log" query 'any(.alerts[]; .kind == "service.no_log")' alerts
eventually "and so does a metric" prints '^netguard_alerts_open.kind="service.no_log". 1' coordinator_metrics

check "no values trust what only looks like Traefik" not printed_values NetGuard
run_documented $page 'kubectl label namespace traefik'
eventually "they appear once its namespace is labelled" printed_values NetGuard
mapfile -t traefik_values < <(printed_values 'the release traefik in traefik')
check "each problem has values for Traefik" test ${#traefik_values[@]} = 3
printed_values NetGuard >"$work/netguard.json"
for number in 0 1 2; do echo "${traefik_values[number]}" >"$work/traefik${number#0}.json"; done
upgrade=$(documented $page 'helm upgrade traefik traefik/traefik -n traefik --reuse-values -f traefik.json')
(cd "$work" && quietly bash -c "${upgrade/traefik\/traefik/$traefik_chart} -f traefik1.json -f traefik2.json --wait --timeout 10m")
# The new sensors see no handshake of this client, which does not come through the balancer either.
keeps_connection=$(new_client)
outside curl --silent --rate 1/s --interface "$keeps_connection" "http://$traefik_http/?page=[1-90]" >/dev/null &
upgrade=$(documented $page 'helm upgrade netguard helm/netguard -n netguard-system --reset-then-reuse-values -f netguard.json')
quietly bash -c "${upgrade/netguard.json/$work/netguard.json} --wait --timeout 10m"
wait_for_fleet
eventually "only the new pod of Traefik is left" has_one_traefik
eventually "status says that the balancer names no client yet" prints "names the load balancer $site_balancer" problems
check "the other problems have ended" has_problems 1

# A balancer may lose a connection while it loads new settings.
interrupt "$site_balancer":{80,443,8080}
former=$(nsenter --net=/run/netns/balancers ss -Hltnp src "$site_balancer:443" | grep -oP 'pid=\K\d+')
SEND_PROXY=1 run_balancer "$site_balancer" "${traefik_http#*:}" "${traefik_https#*:}" -sf "$former"
disown $!
eventually "the former balancer has ended" not test -e "/proc/$former/fd/0"
add_customer request "$site_balancer:443"
add_customer http_request "$site_balancer:80"
eventually "status says that Traefik has to refuse the balancer's blocked clients" prints "does not query NetGuard" problems

save_values netguard $system
save_values traefik traefik
printed_values NetGuard >"$work/netguard.json"
set_values --values "$work/netguard.json"
wait_for_fleet
admin proxy-config traefik --kubernetes >"$work/traefik-objects.yaml"
admin proxy-config traefik --helm-values >"$work/netguard-values.yaml"
quietly kubectl apply -f "$work/traefik-objects.yaml"
set_traefik_values --values "$work/netguard-values.yaml"
eventually "only the pod that queries NetGuard is left" has_one_traefik
eventually "services says that Traefik is protected" service_has traefik/traefik '.state == "protected"'
check "all its problems have ended" has_problems 0

open_shop
# Traefik refuses requests for secrets itself. Those for scripts reach the application.
probe "$traefik_http" {adminer,shell,upload,setup,install,test,db,old,cmd,up}.php
eventually "an attacker who probes through Traefik is blocked" effective_block "$attacker"
check "it gets no answer" gets_no_answer "$attacker" "$traefik_http"
eventually "its event names the application behind Traefik" \
    query 'select(.netguard | .workloads == ["shop/storefront"] and (.attacked_pods[0] | startswith("shop/storefront-")))' \
    events "$attacker" --type decision
check "and so does explain" prints 'attack on shop/storefront .pod storefront-' admin explain "$attacker"
probe "$site_balancer:80"
eventually "so is one behind the balancer" effective_block "$attacker"
eventually "Traefik refuses it" is_refused "$attacker" "$site_balancer:80"

victim=$(new_client)
add_attacker
for path in .env .git/config .aws/credentials .ssh/id_rsa; do
    outside curl --silent --output /dev/null --max-time 10 --interface "$attacker" --header "X-Forwarded-For: $victim" "http://$site_balancer/$path"
done
eventually "an attacker who names another client is blocked itself" effective_block "$attacker"
check "that client is served" http_request "$victim" "$site_balancer:80"
check_nobody_is_harmed

# Later stages remove NetGuard, and set up forward authentication by themselves.
restore_traefik_values
eventually "only the pod without forward authentication is left" has_one_traefik
quietly kubectl delete -f "$work/traefik-objects.yaml"
restore_values
eventually "without it, the problem returns" prints "does not query NetGuard" problems
run_documented $page 'kubectl annotate service'
eventually "an annotation accepts the Service as it is" service_has traefik/traefik .accepted
check "status then has no problem about it" has_problems 0
check_nobody_is_harmed
