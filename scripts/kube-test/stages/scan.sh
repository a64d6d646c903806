# shellcheck shell=bash
# Follows a scan of one node to the NodePort of the other, to Jaeger and to a webhook. Needs the stage `upgrade`.
source scripts/kube-test/shop.sh
open_shop

scanner=$(new_client)
check "the scanner is served before its scan" request "$scanner" "$direct"
# A block needs completed handshakes, which the ports of the kubelet and of kube-proxy provide.
quietly outside nmap -sT -r -Pn -n -e eth0 -S "$scanner" --max-retries 0 -p 10250-10350 "$(address_of_node 1)"
eventually "a scan of node-1 leads to a block on both nodes" effective_block "$scanner"
block=$(effective_block "$scanner")
check "the scanner gets no answer at the NodePort of node-2" gets_no_answer "$scanner" "$direct"
check "the customer is served" request "$customer" "$direct"

has_whole_trace() {
    curl --silent --fail --get http://127.0.0.1:16686/api/traces --data service=netguard-coordinator \
        --data-urlencode "tags=$(jq -c '{decision: .id}' <<<"$block")" --output "$work/trace.json" &&
        jq --exit-status --argjson block "$block" '
            [.data[].spans[].operationName] as $spans
            | [.data[].traceID] == [$block.trace_id]
                and ["sensor.batch", "coordinator." + ("judge", "propose", "commit", "push")] - $spans == []
                and ($spans | indices("responder.apply") | length) == 2' "$work/trace.json"
}
# spans FILTER: applies a filter to the spans of that trace, each as an object of its name and its own and its process's tags.
spans() {
    jq --exit-status '.data[0] | .processes as $processes
        | [.spans[] | {name: .operationName} + (.tags + $processes[.processID].tags | from_entries)] | '"$1" "$work/trace.json"
}
# scripts/docs/trace-picture.sh shows this trace in the manual.
eventually "Jaeger has the decision as one trace, from the sensor to both responders" has_whole_trace
check "the trace passes from producers to consumers" spans '
    map(select(."span.kind" | IN("producer", "consumer")) | "\(.name) \(."span.kind")") | unique
    == ["coordinator.judge consumer", "coordinator.push producer", "responder.apply consumer", "sensor.batch producer"]'
check "it names the attack" spans 'any(.name == "coordinator.propose" and .attack == "port_scan")'
check "each span names its version and its pod" spans \
    'all(."service.version" and ."k8s.namespace.name" and ."k8s.pod.uid" and (."k8s.pod.name" | startswith("netguard-")))'
check "the rule was applied on each node without an error" spans \
    'map(select(.name == "responder.apply" and .error != true) | ."k8s.node.name") | sort == ["node-1", "node-2"]'
check "explain links to the trace" query \
    'any(.decisions[]; .trace_url == "http://localhost:16686/trace/\(.trace_id)")' explain "$scanner"
eventually "its event reaches the webhook over TLS" grep "^/events .*\"$scanner\"" "$work/webhook.py.log"
eventually "its alert reaches the webhook over TLS" prints port_scan grep "^/alerts .*\"$scanner\"" "$work/webhook.py.log"
