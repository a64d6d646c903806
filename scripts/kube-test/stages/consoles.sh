# shellcheck shell=bash
# Signs in at the web consoles, and lets an autoscaler set their number.
source scripts/kube-test/stage.sh

quietly admin people add alice --role owner
link=$(grep -m 1 -o '/ui/[^ ]*' "$work/last-command.log")
forward=$(documented $page "kubectl port-forward")
$forward >"$work/port-forward.log" 2>&1 &
# The console made its own certificate.
eventually "a console knows the person with the link" prints "Welcome, " curl --silent --insecure "https://localhost:7445$link"

consoles() { pods app.kubernetes.io/component=console; }
has_consoles() { consoles | jq --exit-status "length == $1 and all(.status.containerStatuses[0].ready)"; }
set_values --set console.ingress.enabled=true,console.publicUrl=https://netguard.example.org
quietly kubectl rollout status -n $system deployment/netguard-console --timeout 10m
eventually "two consoles have the new configuration" has_consoles 2

# An ingress controller sends requests for the public name to any of the consoles.
read -r first second < <(consoles | jq -r 'map(.status.podIP) | join(" ")')
public=https://$(kubectl get ingress -n $system netguard-console -o jsonpath='{.spec.rules[0].host}')
# request ADDRESS PATH OPTION…
request() { curl --silent --insecure --connect-to "::$1:7445" "${@:3}" "$public$2"; }
eventually "the first console answers at its public name" request "$first" /ui/sign-in --fail
eventually "the second console answers at its public name" request "$second" /ui/sign-in --fail
session=$(request "$first" "$link" --header "Origin: $public" --data "password=correct+horse+battery&repeated=correct+horse+battery" \
    --output /dev/null --dump-header - | sed -n 's/^set-cookie: \(__Host-netguard=[^;]*\).*/\1/Ip')
check "a person signs in at the first console" prints alice request "$first" /ui/account --header "Cookie: $session"
check "and is signed in at the second one" prints alice request "$second" /ui/account --header "Cookie: $session"

# This cluster has no metrics of pods, so the autoscaler only keeps its minimum.
set_values --set console.autoscaling.maxReplicas=4
quietly kubectl scale -n $system deployment/netguard-console --replicas 1
eventually "the autoscaler acts" prints "New size: 2" kubectl events -n $system --for hpa/netguard-console
eventually "there are two consoles again" has_consoles 2
