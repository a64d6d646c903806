#!/usr/bin/env bash
# Publishes the images and the chart of the release in target/dist under a name in a registry. Needs helm and docker.
#   scripts/release/publish.sh chart NAME    packs the chart, with NAME as its default image
#   scripts/release/publish.sh push NAME     pushes the images as NAME, and the chart as NAME/charts/netguard
set -euo pipefail
cd "$(dirname "$0")/../.."
name=${2:?name the repository of the image}
version=$(sed -n 's/^appVersion: //p' helm/netguard/Chart.yaml)
case $1 in
chart)
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    cp -r helm/netguard "$work"
    sed -i "s|netguard\.invalid/netguard|$name|" "$work"/netguard/{values.yaml,templates/_helpers.tpl}
    helm package "$work/netguard" --destination target/dist
    ;;
push)
    images=()
    for archive in target/dist/netguard-image_*.tar; do
        image=$name:$version-$(basename "${archive##*_}" .tar)
        docker load --input "$archive"
        docker tag "netguard.invalid/netguard:$version" "$image"
        docker push "$image"
        images+=("$image")
    done
    docker manifest create "$name:$version" "${images[@]}"
    docker manifest push "$name:$version"
    helm push "target/dist/netguard-$version.tgz" "oci://$name/charts"
    ;;
*) sed -n 3,4p "$0" >&2 && exit 2 ;;
esac
