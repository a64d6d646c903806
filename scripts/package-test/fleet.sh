#!/usr/bin/env bash
# Tests the first host, which is a cluster by itself at this time.
. /test/shell.sh

say install
run_documented 'apt install' 's/_\*/_1.0_*/'
[ "$(stat -c %U:%a /var/lib/netguard/sensor)" = netguard-sensor:700 ] || fail "the sensor's directory has the wrong owner or mode"
if find /etc/systemd/system -name '*netguard*' | grep .; then fail "the installation has enabled a unit"; fi
systemd-analyze verify --man=no /usr/lib/systemd/system/netguard*.service
dpkg -L netguard >/tmp/listed
for page in netguard.1 netguard-admin-policy-apply.1 netguard-responder-panic.1; do
    # dpkg omits manual pages on a minimal Debian, so this checks the list of the package.
    grep -q "/man1/$page.gz" /tmp/listed || fail "the package does not contain $page"
done

say "run --test reports errors, with their line"
sed 's/^interfaces:/interface:/' /etc/netguard/sensor.yaml >/tmp/wrong.yaml
line=$(grep -n '^interface:' /tmp/wrong.yaml | cut -d : -f 1)
netguard-sensor run --test --config /tmp/wrong.yaml >/tmp/output 2>&1 && fail "run --test accepted an invalid file"
grep "wrong.yaml:$line: .*interface" /tmp/output || fail "$(cat /tmp/output)"
netguard-sensor run --test >/tmp/output 2>&1 && fail "run --test accepted a host that is not enrolled"
grep 'FAULT  identity: this host is not enrolled' /tmp/output || fail "$(cat /tmp/output)"

say "a cluster with one host, set up by root and run by systemd"
run_documented 'coordinator init' >/dev/null
run_documented 'enable --now netguard-coordinator$'
for role in sensor responder; do
    token=$(run_documented 'token create --role sensor' "s/sensor/$role/")
    paste_token "netguard-$role enroll .*7443$" "$token"
done
run_documented 'enable --now netguard-sensor netguard-responder'
for unit in netguard-{coordinator,sensor,responder}; do
    printf '%s: %s, %s, ' "$unit" "$(systemctl is-active "$unit")" "$(systemctl show -P StatusText "$unit")"
    systemd-analyze security --no-pager "$unit" | tail -n 1 | sed 's/.*: //'
done
admin block 203.0.113.7 --reason package >/dev/null
eventually blocked
admin status
admin doctor || fail "netguard-admin doctor has found a problem"
admin support dump --out /tmp/support.tar.gz >/dev/null
tar -tzf /tmp/support.tar.gz | sort | tr '\n' ' '
echo

say "the commands for programs that do not start"
run_documented 'systemctl status' >/dev/null
run_documented 'responder run --test'
run_documented 'coordinator run --test'
run_documented 'responder preflight'

say "a relay does nothing at first, and then sends events to a web server and to files"
token=$(admin token create --role relay)
paste_token 'relay enroll' "$token"
run_documented 'relay run --test'
run_documented 'enable --now netguard-relay'
echo 'server { listen 127.0.0.1:8081; location / { return 200; } }' >/etc/nginx/sites-enabled/default
systemctl start nginx
echo secret >key.txt
run_documented 'netguard-relay key.txt'
rm key.txt
run_documented 'netguard-relay /srv/netguard'
cat >>/etc/netguard/relay.yaml <<EOT
outputs:
  - { to: webhook, url: "http://127.0.0.1:8081", secret_file: /etc/netguard/secrets/webhook.key }
  - { to: parquet, path: /srv/netguard }
EOT
systemctl restart netguard-relay
# An output begins with the events that happen after its start.
delivered() { admin block 203.0.113.8 --reason package && [[ $(admin -o json outputs) =~ \"delivered\":\ *[1-9] ]]; }
eventually delivered
# A relay that stops finishes its files.
has_parquet_file() { delivered && systemctl restart netguard-relay && compgen -G '/srv/netguard/events/*/*.parquet'; }
eventually has_parquet_file
systemctl stop nginx

say "a console signs an owner in, by a name of its own and with a certificate"
token=$(admin token create --role console)
paste_token 'console enroll' "$token"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=c1.example -addext subjectAltName=DNS:c1.example \
    -keyout privkey.pem -out fullchain.pem 2>/dev/null
run_documented 'netguard-console fullchain.pem'
cat >>/etc/netguard/console.yaml <<EOT
listen: 0.0.0.0:7445
public_url: https://c1.example:7445
tls: { certificate: /etc/netguard/console/fullchain.pem, key: /etc/netguard/console/privkey.pem }
EOT
run_documented 'console run --test'
run_documented 'enable --now netguard-console'
eventually systemctl is-active netguard-console
link=$(admin people add package --role owner)
[[ $link == https://c1.example:7445/ui/link/* ]] || fail "the link for signing in is $link"
curl --fail --silent --cacert fullchain.pem "$link" | grep 'Welcome, ' >/dev/null || fail "the link shows no page"
rm fullchain.pem privkey.pem
systemd-analyze security --no-pager netguard-console | tail -n 1

say "a decoy greets on a low port, from a worker without rights"
admin token create --role decoy | netguard-decoy enroll --server c1.example:7443 --token -
systemctl enable --now netguard-decoy
decoy_greets 23

say "the services have given up their rights"
capabilities() { sed -n 's/^CapEff:[[:space:]]*0*//p' "/proc/$(systemctl show -P MainPID "$1")/status"; }
for unit in netguard-{coordinator,sensor,relay,console}; do
    [ -z "$(capabilities "$unit")" ] || fail "$unit has the capabilities $(capabilities "$unit")"
done
# CAP_NET_ADMIN, CAP_BPF if the container has it, and CAP_NET_RAW where only a raw socket can send an echo to the gateway.
[[ $(capabilities netguard-responder) =~ ^(800000)?[13]000$ ]] || fail "netguard-responder has the capabilities $(capabilities netguard-responder)"

run_documented 'token create --role coordinator' >/shared/token
