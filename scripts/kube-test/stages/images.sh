# shellcheck shell=bash
# Gives the nodes an image with the layout of `make image` and an ordinary build, one with Traefik, and one for all other pods.
source scripts/kube-test/images.sh

for program in busybox nginx; do add_program $context /usr/bin "$(command -v $program)"; done
load_context localhost/nginx:1 "$here/config/Containerfile"

add_program $context /usr/bin "$tools/traefik"
strip $context/usr/bin/traefik
# Some builds need no library, and yet the dynamic loader, which ldd then does not list.
for loader in $(readelf --program-headers $context/usr/bin/traefik | grep -oP 'interpreter: \K[^]]+'); do
    install -D "$(realpath "$loader")" "$context$loader"
done
load_context "docker.io/library/traefik:$(sed -n 's/^appVersion: //p' "$here/traefik/Chart.yaml")" "$here/config/traefik.Containerfile"

version=$(sed -n 's/^appVersion: //p' helm/netguard/Chart.yaml)
load_netguard "netguard.invalid/netguard:$version" "${NETGUARD_LAB_BIN:-target/debug}/netguard"
# The documentation installs from this registry.
for node in 1 2; do
    quietly on_node $node ctr --namespace k8s.io images tag --force {netguard.invalid,registry.example}/netguard:"$version"
done
