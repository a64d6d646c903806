# The commands that version 4 of the ledger added. scripts/stored-data/run.sh reads this file while its cluster runs.
# shellcheck shell=bash disable=SC2154,SC2034,SC2086

listed() { admin -o json "${@:2}" | jq -e "$1"; } # FILTER COMMAND…
audited() { listed "any(.entries[]; .action == \"$1\")" audit --last 1000; }
start() { # ROLE, with its settings on standard input
    local token
    token=$(admin -o json token create --role "$1" --name "$1-1" | jq -r .token)
    "netguard-$1" enroll --server 10.77.0.11:7443 --token "$token" --data-dir "$work/$1" >/dev/null
    { echo "coordinators: [$servers]"; echo "data_dir: $work/$1"; cat; } >"$work/$1.yaml"
    "netguard-$1" run --config "$work/$1.yaml" >"$work/$1.log" 2>&1 &
    pids[$1]=$!
}

say "a relay and a console"
perl "$here/stored-data/peers.pl" answer 8080 &
start relay <<EOT
outputs:
  - {to: webhook, name: accepts, url: "http://127.0.0.1:8080/200", from: 1h}
  - {to: webhook, name: refuses, url: "http://127.0.0.1:8080/400", from: 1h, types: [rollout]}
  - {to: webhook, name: away, url: "http://127.0.0.1:8080/503", from: 1h}
alerts:
  - {to: webhook, name: chat, url: "http://127.0.0.1:8080/200", severity: notice}
  - {to: webhook, name: pager, url: "http://127.0.0.1:8080/503", severity: notice, kinds: [port_scan], hosts: [host-1], after: 1s}
EOT
console=http://127.0.0.1:7445
start console <<<"public_url: $console"

say "people, their sessions and their API tokens"
until_true "the console answers" curl -fs "$console/ui/sign-in"
form() { curl -fsS -o /dev/null -H "origin: $console" -b "$work/cookies" -c "$work/cookies" "$console/ui/$1" "${@:2}"; }
first=$(head -c 16 /dev/urandom | sha256sum | cut -c-32) second=$(head -c 16 /dev/urandom | sha256sum | cut -c-32)
for person in carol:owner dave:viewer erin:operator frank:viewer; do
    admin people add "${person%:*}" --role "${person#*:}" --ttl 1d >/dev/null
done
form "link/$(admin people link carol | grep -o '/ui/link/[^ ]*' | cut -d/ -f4)" -d "password=$first&repeated=$first"
form account/password -d "current=$first&new=$second&repeated=$second"
admin people sign-out carol >/dev/null
form sign-in -d "name=carol&password=$first" 2>/dev/null && exit 1
form sign-in -d "name=carol&password=$second"
form account/tokens -d 'name=notebook&role=admin:viewer&ttl=30d'
admin people role dave operator >/dev/null
admin people disable erin >/dev/null
admin people remove frank >/dev/null
admin api-tokens create old --person dave >/dev/null
admin api-tokens revoke old --person dave >/dev/null
token=$(admin -o json api-tokens create scripts --person dave --role operator --ttl 365d | jq -r .token)
curl -fsS -o /dev/null --oauth2-bearer "$token" "$console/api/v1/decisions" \
    --json '{"prefix": "198.51.100.9", "ttl_seconds": 31536000, "reason": "by a program"}'

say "several reasons for a block, and other ways to end one"
for reason in 'a second list' 'a third list'; do
    printf '203.0.113.%s\n' 1 2 | admin import - --duration 300d --reason "$reason" >/dev/null
done
admin unblock 203.0.113.1 --only 'a second list' >/dev/null
printf '203.0.113.%s\n' 40 41 | admin import - --kind password_spray >/dev/null
admin unblock --kind password_spray --yes --reason 'a wrong list' >/dev/null
admin unblock "$(listed '.decisions[] | select(.target == "203.0.113.20") | .id' blocklist | tr -d '"')" >/dev/null
printf '192.0.2.%s\n' 201 202 | admin allowlist add --from - --reason 'our offices' >/dev/null
admin agents accept-networks host-1 10.78.0.0/24 >/dev/null
admin agents prune >/dev/null

say "rule packs, and what they find in logs"
admin policy set canary.enabled=true >/dev/null
pack_of() { # NAME THRESHOLD
    admin content add - --name "$1" >/dev/null <<EOT
rules: [{id: coupon-guessing, description: Somebody guesses coupon codes., threshold: $2, window_seconds: 60}]
patterns: [{name: coupon, kind: $1/coupon-guessing, path: {starts_with: /cart/coupon}}]
EOT
}
in_use() { listed "any(.contents[].versions[]; .version == $1 and .state == \"active\")" content list; }
pack_of shop 50
until_true "the first version is in use" in_use 1
pack_of shop 5
until_true "the second version is in use" in_use 2
pack_of shop 1
admin content rollback shop --reason 'too strict' >/dev/null
pack_of gone 5
admin content remove gone >/dev/null
admin content add - --name sigma >/dev/null <<EOT
title: A crontab was replaced
id: 0b1d6f0e-6c1c-4f0b-9d55-3a1f2f6a7c01
logsource: {product: linux, service: cron}
detection: {keywords: [REPLACE], condition: keywords}
level: critical
EOT
detected() {
    echo "$(date '+%b %e %T') host-2 cron[812]: (root) REPLACE (root)" >>/var/log/syslog
    listed '.detections != []' detections
}
until_true "a detection about a host" detected
guessed() {
    ip netns exec attacker-1 curl -s -m 0.2 --http0.9 10.77.0.21 || true
    echo "10.77.0.101 - - [$(date '+%d/%b/%Y:%T %z')] \"GET /cart/coupon/$RANDOM HTTP/1.1\" 404 9 \"-\" \"curl/8.5\"" >>/var/log/nginx/access.log
    listed 'any(.decisions[].kinds[]; . == "shop/coupon-guessing")' blocklist
}
until_true "a decision by a rule of a pack" guessed

say "alerts and outputs"
alert() { listed ".alerts | map(select(.kind == \"$1\"))[0].id" alerts list; }
until_true "an alert about the rule" alert shop/coupon-guessing
admin alerts acknowledge "$(alert port_scan)" --for 4h >/dev/null
admin alerts resolve "$(alert shop/coupon-guessing)" --as harmless >/dev/null
admin alerts silence --kind port_scan --source 198.51.100.0/24 --host host-1 --for 30d --reason 'penetration test' >/dev/null
admin alerts silence --host host-2 --for 2h --reason 'new disk' >/dev/null
admin alerts unsilence 2 >/dev/null
admin alerts test chat >/dev/null
admin outputs test accepts >/dev/null
admin outputs replay accepts --since 1m >/dev/null
until_true "an output has refused events" listed 'any(.. | objects; has("reason"))' outputs refused refuses
admin outputs forget refuses >/dev/null
admin outputs replay refuses --since 1h >/dev/null
until_true "the output has refused them again" listed 'any(.. | objects; has("reason"))' outputs refused refuses
admin outputs retry refuses >/dev/null

say "certificates of admins, and new authorities"
issue() { netguard-coordinator issue-admin --data-dir "$work/$1" --role admin:viewer --name "$2" --out "$work/$2" >/dev/null; }
issue coordinator-1 grace
# No coordinator learns of a certificate that is issued with a copy of its directory.
cp -a "$work/coordinator-1" "$work/copy"
issue copy heidi
netguard-admin --server "$servers" --identity "$work/heidi" blocklist >/dev/null
until_true "the unknown certificate is listed" admin admins accept heidi --role admin:viewer
admin admins refuse-unknown >/dev/null
admin ca rotate >/dev/null
until_true "the new authorities sign" listed 'any(..; . == "renew")' ca status
until_true "the refused sign-in is recorded" audited session.refused
