#!/usr/bin/env bash
# Does the work of a kubelet for scripts/kube-test.sh: runs the programs of a pod as described by its object.
#   pod.sh run NAMESPACE POD      runs the init containers, and starts the container in the background
#   pod.sh once NAMESPACE POD     the same, but waits for the container and reports its result to the API server
#   pod.sh exec NAMESPACE POD PROGRAM ARGUMENT…
#   pod.sh ready NAMESPACE POD
#   pod.sh stop NAMESPACE POD     runs the preStop hook, sends SIGTERM, and deletes the object
#   pod.sh kill NAMESPACE POD     kills the program without warning, and keeps the object
# Each container has its mounts in a separate mount namespace. The programs are target/debug/netguard, or those in $released
# if the image has the tag $earlier_release.
set -euo pipefail
action=$1 namespace=$2 name=$3
shift 3
home=$work/pods/$namespace-$name
mkdir -p "$home"
kubectl() { "$work/plane" kubectl "$@"; }

# Writes the contents of the pod's volumes to $home/volumes.
volumes() {
    kubectl get pod -n "$namespace" "$name" -o json >"$home/pod.json"
    local uid account
    uid=$(jq -r .metadata.uid "$home/pod.json")
    account=$(jq -r .spec.serviceAccountName "$home/pod.json")
    token() {
        kubectl create token "$account" -n "$namespace" --bound-object-kind Pod --bound-object-name "$name" \
            --bound-object-uid "$uid" ${1:+--audience "$1"}
    }
    while read -r volume; do
        local at claim map
        at=$home/volumes/$(jq -r .name <<<"$volume")
        mkdir -p "$at"
        claim=$(jq -r '.persistentVolumeClaim.claimName // empty' <<<"$volume")
        map=$(jq -r '.configMap.name // empty' <<<"$volume")
        if [ -n "$claim" ]; then
            # As with real storage, a new claim is an empty disk.
            claim=$work/claims/$(kubectl get pvc -n "$namespace" "$claim" -o jsonpath='{.metadata.uid}')
            mkdir -p "$claim"
            rm -r "$at"
            ln -sfn "$claim" "$at"
        elif [ -n "$map" ]; then
            kubectl get configmap -n "$namespace" "$map" -o json >"$home/map.json"
            for key in $(jq -r '.data | keys[]' "$home/map.json"); do
                jq -r --arg key "$key" '.data[$key]' "$home/map.json" >"$at/$key"
            done
        elif jq -e '.projected.sources[]? | select(.serviceAccountToken.audience == "netguard")' <<<"$volume" >/dev/null; then
            token netguard >"$at/token"
        elif jq -e .projected <<<"$volume" >/dev/null; then
            token "" >"$at/token"
            cp "$work/certificates/apiserver.crt" "$at/ca.crt"
            printf %s "$namespace" >"$at/namespace"
        fi
    done < <(jq -c '.spec.volumes[]' "$home/pod.json")
}

# enter CONTAINER COMMAND…: runs a command with the mounts and the environment of this container.
enter() {
    local container=$1 own script
    shift
    # Several commands may enter the same container at a time.
    script=$(mktemp "$home/$container.XXXXXX")
    {
        echo 'set -e; mount --make-rprivate /; mount -t tmpfs tmpfs /var/lib; mount -t tmpfs tmpfs /run'
        # The image has no logs either, which a sensor would read.
        echo 'mount -t tmpfs tmpfs /var/log'
        echo 'mkdir -p /etc/netguard; mount -t tmpfs tmpfs /etc/netguard'
        # The volumes are below /tmp, so what is mounted there comes last.
        jq -r --arg container "$container" --arg home "$home" '(.spec.initContainers // []) + .spec.containers | .[]
            | select(.name == $container) | .volumeMounts | sort_by(.mountPath == "/tmp", .mountPath)[]
            | ($home + "/volumes/" + .name + (if .subPath then "/" + .subPath else "" end)) as $from
            | .mountPath | sub("^/var/run/"; "/run/") | . as $to
            | "mkdir -p $(dirname \($to)); if [ -d \($from) ]; then mkdir -p \($to); else touch \($to); fi; mount --bind $(realpath \($from)) \($to)"' \
            "$home/pod.json"
        jq -r --arg container "$container" '(.spec.initContainers // []) + .spec.containers | .[]
            | select(.name == $container) | .env // [] | .[]
            | "export \(.name)=" + (if .valueFrom.fieldRef.fieldPath == "metadata.name" then "'"$name"'"
                elif .valueFrom then "127.0.0.1" else (.value | gsub("\\$\\((?<v>[A-Z_]+)\\)"; "${\(.v)}") | "\"" + . + "\"") end)' \
            "$home/pod.json"
        echo 'export KUBERNETES_SERVICE_HOST=127.0.0.1 KUBERNETES_SERVICE_PORT=6443'
        case $name in
            netguard-[0-9])
                own=127.0.1.$((${name##*-} + 1))
                echo "export NETGUARD_LISTEN_AGENTS=$own:7443 NETGUARD_LISTEN_PEERS=$own:7444 NETGUARD_LISTEN_HEALTH=$own:9443 NETGUARD_SERVER=$own:7443"
                ;;
        esac
        echo 'program=$(basename "$1"); shift'
        case $(jq -r '.spec.containers[0].image' "$home/pod.json") in
            *:"$earlier_release") echo "exec '$released'/\$program"' "$@"' ;;
            *) echo 'exec -a "$program"'" '$PWD/target/debug/netguard'"' "$@"' ;;
        esac
    } >"$script"
    exec unshare --mount bash "$script" "$@"
}

words() { jq -r --arg container "$1" '(.spec.initContainers // []) + .spec.containers | .[] | select(.name == $container) | ((.command // []) + (.args // []))[]' "$home/pod.json"; }
main() { jq -r '.spec.containers[0].name' "$home/pod.json"; }

case $action in
    run | once)
        kubectl annotate pod -n "$namespace" "$name" netguard.test/runs=yes >/dev/null
        volumes
        for container in $(jq -r '.spec.initContainers // [] | .[].name' "$home/pod.json"); do
            mapfile -t command < <(words "$container")
            (enter "$container" "${command[@]}") >>"$work/$name.log" 2>&1
        done
        mapfile -t command < <(words "$(main)")
        if [ "$action" = once ]; then
            phase=Succeeded
            (enter "$(main)" "${command[@]}") || phase=Failed
            kubectl patch pod -n "$namespace" "$name" --subresource status --patch "status: {phase: $phase}" >/dev/null
            [ $phase = Succeeded ]
            exit
        fi
        (enter "$(main)" "${command[@]}") >>"$work/$name.log" 2>&1 &
        echo $! >"$home/pid"
        ;;
    exec) enter "$(main)" "$@" ;;
    ready)
        own=127.0.1.$((${name##*-} + 1))
        exec 3<>"/dev/tcp/$own/9443"
        printf 'GET /readyz HTTP/1.0\r\n\r\n' >&3
        grep -q ' 200 ' <&3
        ;;
    kill) kill -KILL "$(cat "$home/pid")" ;;
    stop)
        mapfile -t command < <(jq -r '.spec.containers[0].lifecycle.preStop.exec.command // [] | .[]' "$home/pod.json")
        if [ ${#command[@]} -gt 0 ]; then (enter "$(main)" "${command[@]}") >>"$work/$name.log" 2>&1 || true; fi
        pid=$(cat "$home/pid")
        kill -TERM "$pid"
        while kill -0 "$pid" 2>/dev/null; do sleep 0.1; done
        kubectl delete pod -n "$namespace" "$name" --grace-period 0 --force --ignore-not-found >/dev/null 2>&1
        ;;
esac
