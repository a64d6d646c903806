# shellcheck shell=bash
# Replaces all pods with the documented upgrade, which also turns on traces. Adds relays, and sets the mode by a value.
source scripts/kube-test/stage.sh

echo 'allowlist: [{ prefix: 192.0.2.77, reason: declared }]' >"$work/fleet.yaml"
set_values --set-file "fleet.file=$work/fleet.yaml"
check "the Job has applied the file" query 'any(.entries[]; .reason == "declared")' allowlist list
quietly admin policy apply --mode enforce
ensure secret generic netguard-targets -n $system --from-file "$work/ca.crt"
rolls_out run_documented docs/tracing.md "helm upgrade" "${until_ready[@]}" --values "$here/config/relay.yaml" --set policy.mode=simulate,fleet.file=
run_documented docs/upgrade.md "helm upgrade" "${until_ready[@]}"
check "the Job has set the mode" has_mode simulate
eventually "a relay is enrolled by its service account, and sends" query '.relay | test("^netguard-relay-")' outputs
