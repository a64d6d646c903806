# shellcheck shell=bash
# Traefik queries the responders with the objects that NetGuard prints, and serves customers also while none answers.
source scripts/kube-test/values.sh

by_header=$site_balancer:8080
# gets STATUS CLIENT ADDRESS:PORT [OPTION…]
gets() {
    prints "^$1$" outside curl --silent --output /dev/null --write-out '%{http_code}' --max-time 10 --interface "$2" "${@:4}" "http://$3/"
}
sees_as_itself() { prints "sees you as $1$" outside curl --silent --max-time 10 --interface "$1" "http://$2/.well-known/netguard"; }

save_values netguard $system
save_values traefik traefik
admin policy show >"$work/former-policy.yaml"
set_values --set 'responder.forwardAuth.enabled=true,policy.mode=enforce' --set "policy.trusted.fronts={$site_balancer}"
run_documented reference/kubernetes.md 'kubectl rollout status'
wait_for_fleet
eventually "the values have named the balancer in the policy" query ".fronts | any(startswith(\"$site_balancer\"))" access

admin proxy-config traefik --kubernetes >"$work/traefik-objects.yaml"
admin proxy-config traefik --helm-values >"$work/netguard-values.yaml"
quietly kubectl apply -f "$work/traefik-objects.yaml"
upgrade=$(documented reference/kubernetes.md 'helm upgrade traefik traefik/traefik -n traefik --reuse-values -f netguard-values.yaml')
(cd "$work" && quietly bash -c "${upgrade/traefik\/traefik/$traefik_chart} --wait --timeout 10m")

visitor=$(new_client)
eventually "NetGuard sees a client behind the balancer" sees_as_itself "$visitor" "$by_header"
add_attacker
quietly admin block "$attacker" --ttl 1h --reason "behind the balancer"
eventually "a blocked client behind the balancer gets 403" gets 403 "$attacker" "$by_header"
check "also if it names another client" gets 403 "$attacker" "$by_header" --header "X-Forwarded-For: $visitor"
check "another client gets 200" gets 200 "$visitor" "$by_header"
check "also if it names the blocked one" gets 200 "$visitor" "$traefik_http" --header "X-Forwarded-For: $attacker"

quietly kubectl rollout restart -n $agents daemonset/netguard-responder
wait_for_fleet
eventually "new responders answer with new certificates" gets 403 "$attacker" "$by_header"
check_nobody_is_harmed

restore_values
eventually "without NetGuard's Service, Traefik serves everybody" gets 200 "$attacker" "$by_header"
check_nobody_is_harmed

restore_traefik_values
# The former pod uses the objects until it has stopped.
eventually "only the new pod of Traefik is left" prints '^1$' bash -c 'kubectl get pods -n traefik -o name | wc -l'
quietly kubectl delete -f "$work/traefik-objects.yaml"
quietly kubectl exec -i -n $system netguard-0 -- netguard-admin policy apply - <"$work/former-policy.yaml"
quietly admin unblock "$attacker"
