# Applies the service in the output of `docker-compose config` to the specification that containerd has made for its image.
# $host stands for the root directory of the host, and $network for its network.
def require(condition; what): if condition then . else error("compose.yaml: this test cannot apply \(what)") end;

($service | keys - ["cap_add", "cap_drop", "command", "entrypoint", "environment", "healthcheck", "image", "mem_limit", "network_mode", "read_only",
    "security_opt", "tmpfs", "user", "volumes"] - ["pull_policy", "restart", "stop_grace_period"]) as $unknown
| require($unknown == []; $unknown)
| require(all($service.environment[]?; . == null); "this environment")
| require($service.cap_drop == ["ALL"]; "this cap_drop")
| require($service.network_mode == "host"; "this network_mode")
| .root = {path: "\($host)/image", readonly: $service.read_only}
| .process.args |= ($service.entrypoint // .) + (if $command == "" then $service.command else $command | split(" ") end)
| .process.user = ($service.user | split(":") | map(tonumber) | {uid: .[0], gid: .[1]})
| .process.capabilities = ($service.cap_add | map("CAP_" + .) | {bounding: ., effective: ., permitted: .})
| .process.noNewPrivileges = any($service.security_opt[]; . == "no-new-privileges:true")
| .linux.resources.memory.limit = ($service.mem_limit | tonumber)
| (.linux.namespaces[] | select(.type == "network")).path = $network
# Docker has neither this writable directory nor this limit of open files.
| del(.mounts[] | select(.destination == "/run"))
| del(.process.rlimits)
| .mounts += [$service.tmpfs[] | {type: "tmpfs", source: "tmpfs", destination: .}]
| .mounts += [$service.volumes[]
    | {type: "bind", source: "\($host)/\(.source)", destination: .target, options: ["rbind", if .read_only then "ro" else "rw" end]}]
