# shellcheck shell=bash
# Sets up a site as it is before NetGuard comes, and starts the customers who use it during all later stages.
source scripts/kube-test/site.sh

quietly kubectl create namespace shop
quietly kubectl create secret tls storefront -n shop --cert "$work/server.crt" --key "$work/server.key"
quietly kubectl apply -n shop -f "$here/config/shop.yaml"
quietly helm install traefik "$traefik_chart" --namespace traefik --create-namespace --values "$here/config/traefik.yaml" \
    --set "ports.web.nodePort=${traefik_http#*:},ports.websecure.nodePort=${traefik_https#*:}"

# This is the work of a cloud's controller.
quietly kubectl patch service traefik -n traefik --subresource status --type merge \
    --patch "$(jq -n --arg ip "$load_balancer" '{status: {loadBalancer: {ingress: [{ip: $ip}]}}}')"
route_load_balancer 2
# A node sends packets for other ports than those of the Service back to the router.
ip rule add iif lan to "$load_balancer" blackhole
for namespace in shop traefik; do quietly kubectl rollout status -n $namespace deployment --timeout 10m; done
eventually "Traefik passes requests to the shop" http_request "$(new_client)" "$traefik_http"

run_balancer "$site_balancer" "${traefik_http#*:}" "${traefik_https#*:}"
nsenter --net=/run/netns/outside "$here/customers.py" $customers "$visits" "$work/ca.crt" &>"$work/customers.py.log" &
# Both outlast this stage.
disown -a
for target in "$direct" "$balanced" "$traefik_https" {"$load_balancer","$site_balancer"}:443; do add_customer request "$target"; done
for target in "$traefik_http" "$load_balancer:80" "$site_balancer":{80,8080}; do add_customer http_request "$target"; done
keep_customers
