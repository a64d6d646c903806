# shellcheck shell=bash
# The site that the stage `site` sets up: Traefik before the shop, with a routed address and a balancer.
source scripts/kube-test/balancer.sh

export traefik_chart=$here/traefik load_balancer=203.0.113.80 site_balancer=10.0.8.2
# Traefik runs on node-2, so that these NodePorts work with both traffic policies.
traefik_http=$(address_of_node 2):30880 traefik_https=$(address_of_node 2):30843
export traefik_http traefik_https

# set_traefik_values OPTION…
set_traefik_values() { quietly helm upgrade traefik "$traefik_chart" --namespace traefik --reuse-values "${until_ready[@]}" "$@"; }
# route_load_balancer NODE: sends packets for the address to a node, as a pass-through balancer does. No interface has it.
route_load_balancer() { ip route replace $load_balancer via "$(address_of_node "$1")"; }

# has_no_problem [PATTERN]: succeeds if status has no problem, except about the Service that keeps hiding its clients, or with this pattern.
has_no_problem() { query "all(.attention[]; test(\"hides-clients${1:+|$1}\"))" status; }
