# shellcheck shell=bash
# Builds images, and loads them into the nodes.
source scripts/kube-test/stage.sh
source scripts/release/image-files.sh
context=/run/image

# load_context NAME:TAG [CONTAINERFILE]
load_context() {
    local node
    SOURCE_DATE_EPOCH=0 scripts/release/image-archive.sh $context "$1" $context.tar "${@:2}"
    for node in 1 2; do quietly on_node $node ctr --namespace k8s.io images import - <$context.tar; done
    rm -r $context $context.tar
    say "both nodes have the image $1"
}

# load_netguard NAME:TAG PROGRAM…
load_netguard() {
    lay_out_image $context "${@:2}"
    find $context/usr/bin -type f -exec strip {} +
    load_context "$1"
}
