# shellcheck shell=bash
# Clients of a name server.

serve() {
    # With two open ports, the scanner proves its address.
    for port in 53 54; do
        dnsmasq --conf-file=/dev/null --no-resolv --no-hosts --pid-file= --port=$port \
            --local=/example/ --address=/shop.example/192.0.2.1
    done
    eventually listens 53
}

# dnsperf_with COUNT DOMAIN ANSWER OPTIONS…
dnsperf_with() {
    seq -f "host-%g.$2 A" "$1" | dnsperf -s "$HOST" -Q 750 "${@:4}" | grep -E "Response codes: +$3 [0-9]+ \(100"
}
dnsperf_with_many_ports() { dnsperf_with 1500 shop.example NOERROR -c 200; }
dnsperf_with_unknown_names() { dnsperf_with 1500 gone.example NXDOMAIN; }
# dnsmasq closes a connection after 100 queries.
dnsperf_over_tcp() { dnsperf_with 90 shop.example NOERROR -m tcp -c 5; }

attack() { nmap -n -Pn -sT -p 1-100 "$HOST"; }
