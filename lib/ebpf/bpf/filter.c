// Drops the packets of blocked and throttled sources. All other packets go on to the next program of the interface.

#include <linux/pkt_cls.h>

#include "prefilter.h"
#include "throttle.h"

// Prefixes around one address that are examined, from the narrowest.
#define MAX_NESTED_PREFIXES 16
// Test runs arrive at the loopback interface, at which the program never runs otherwise.
#define TEST_RUN_INTERFACE 1

char licence[] SEC("license") = "Apache-2.0";

// Returns the narrowest live element of a verb for an address, or NULL.
INLINE struct element *find_element(struct key *key, enum verb verb)
{
    struct source *source = bpf_map_lookup_elem(&hosts, (__u32 *)key + 1);
    if (source && source->elements[verb].until > bpf_ktime_get_coarse_ns())
        return &source->elements[verb];
    set_number(key, 32 + 128);
#pragma unroll
    for (int depth = 0; depth < MAX_NESTED_PREFIXES; depth++) {
        source = bpf_map_lookup_elem(&prefixes, key);
        if (!source)
            break;
        if (source->elements[verb].until > bpf_ktime_get_coarse_ns())
            return &source->elements[verb];
        set_number(key, source->bits - 1);
    }
    return NULL;
}

// Reads the start of an address into `address[0]`, which is 0. Returns false if the prefilter rules it out.
// `version` has to be a constant, so that the verifier sees one offset at each access to the prefilter.
INLINE bool is_candidate(struct __sk_buff *skb, __u32 version, enum side side, struct key *key)
{
    return load(skb, address_offset(version, side), &key->address[0], version == 4 ? 4 : 8) &&
           may_be_listed(version, &key->address[0], &key->head);
}

// Returns whether a segment belongs to an open management connection, or goes to a decoy.
INLINE bool is_exempt(struct __sk_buff *skb, __u32 start, struct key *peer, const struct transport *tcp)
{
    if (!opens_connection(tcp)) {
        set_number(peer, bpf_ntohs(tcp->ports[SOURCE]));
        if (bpf_map_lookup_elem(&management, peer))
            return true;
    }
    struct key local;
    if (!read_address(skb, start, version_of(peer), DESTINATION, &local))
        return false;
    set_number(&local, bpf_ntohs(tcp->ports[DESTINATION]));
    return bpf_map_lookup_elem(&decoys, &local);
}

// Returns the action for a packet that an element stops, and counts it.
INLINE int stop(struct __sk_buff *skb, enum verb verb, struct element *element, __u64 bytes) {
    __u64 index = 0;
    struct settings *configured = bpf_map_lookup_elem(&settings, &index);
    if (!configured)
        return TC_ACT_SHOT;
    if (verb == BLOCK && configured->blocked_action == TC_ACT_OK)
        return TC_ACT_OK;
    __u64 *totals = bpf_map_lookup_elem(&dropped, &index);
    if (totals && skb->ifindex != TEST_RUN_INTERFACE) {
        totals[BLOCK] += verb == BLOCK;
        totals[THROTTLE] += verb == THROTTLE;
        __sync_fetch_and_add(&element->packets, 1);
        __sync_fetch_and_add(&element->bytes, bytes);
    }
    return TC_ACT_SHOT;
}

// Returns the action of the blocks with the key that these numbers make.
VERIFIED_ONCE int enforce_scope(struct __sk_buff *skb, __u64 head, __u64 first, __u64 second, __u64 bytes) {
    struct key key = {head, {first, second}};
    struct element *element = find_element(&key, BLOCK);
    return element ? stop(skb, BLOCK, element, bytes) : TC_ACT_UNSPEC;
}

// Returns the action of the blocks at a packet's port, and at the group of that port.
INLINE int enforce_scopes(struct __sk_buff *skb, const struct key *key, const struct transport *header) {
    __u64 port = bpf_ntohs(header->ports[DESTINATION]);
    int action = enforce_scope(skb, key->head | port << 40, key->address[0], key->address[1], header->ip_bytes);
    __u64 *group = bpf_map_lookup_elem(&groups, &port);
    if (action != TC_ACT_UNSPEC || !group)
        return action;
    return enforce_scope(skb, key->head | *group << 32, key->address[0], key->address[1], header->ip_bytes);
}

// Returns the action of the blocks that close a Service with this endpoint.
INLINE int enforce_service(struct __sk_buff *skb, const struct key *key, const struct key *endpoint, __u64 bytes) {
    __u32 *scopes = bpf_map_lookup_elem(&services, endpoint);
    if (!scopes)
        return TC_ACT_UNSPEC;
#pragma unroll
    for (int index = 0; index < MAX_SCOPES; index++) {
        __u64 scope = scopes[index];
        if (!scope)
            break;
        int action = enforce_scope(skb, key->head | scope << 32, key->address[0], key->address[1], bytes);
        if (action != TC_ACT_UNSPEC)
            return action;
    }
    return TC_ACT_UNSPEC;
}

// Returns the action of the blocks that close the Service at a packet's destination, or at its node port.
INLINE int enforce_services(struct __sk_buff *skb, __u32 start, const struct key *key, const struct transport *header) {
    struct key endpoint;
    if (!read_address(skb, start, version_of(key), DESTINATION, &endpoint))
        return TC_ACT_UNSPEC;
    set_number(&endpoint, bpf_ntohs(header->ports[DESTINATION]));
    int action = enforce_service(skb, key, &endpoint, header->ip_bytes);
    if (action != TC_ACT_UNSPEC)
        return action;
    endpoint.address[0] = endpoint.address[1] = 0;
    return enforce_service(skb, key, &endpoint, header->ip_bytes);
}

// Returns the action for a packet. Inlined, it would take registers from innocent packets.
static __noinline int enforce(struct __sk_buff *skb, struct key *key)
{
    __u32 start = 0;
    if (skb->protocol == bpf_htons(ETH_P_IP)) {
        // is_candidate has read the whole address.
        key->head = 4ULL << 32;
        key->address[1] = 0;
    } else {
        __u32 version = find_ip_header(skb, &start);
        if (!version || !read_address(skb, start, version, SOURCE, key))
            return TC_ACT_UNSPEC;
    }
    struct transport header = {};
    __u32 offset = start, protocol = skip_ip_headers(skb, version_of(key), &offset, &header);
    protocol = read_transport(skb, offset, protocol, &header);
    if (protocol == IPPROTO_TCP && is_exempt(skb, start, key, &header))
        return TC_ACT_UNSPEC;

    int action = enforce_scope(skb, key->head, key->address[0], key->address[1], header.ip_bytes);
    if (action == TC_ACT_UNSPEC && (protocol == IPPROTO_TCP || protocol == IPPROTO_UDP)) {
        action = enforce_scopes(skb, key, &header);
        if (action == TC_ACT_UNSPEC)
            action = enforce_services(skb, start, key, &header);
    }
    if (action != TC_ACT_UNSPEC)
        return action;
    struct element *element = find_element(key, THROTTLE);
    if (!element || throttle_admits(key, protocol, &header))
        return TC_ACT_UNSPEC;
    return stop(skb, THROTTLE, element, header.ip_bytes);
}

SEC("classifier")
int netguard_in(struct __sk_buff *skb)
{
    struct key key;
    key.address[0] = 0;
    __u32 version = ip_version(skb->protocol);
    bool is_examined = version == 4   ? is_candidate(skb, 4, SOURCE, &key)
                       : version == 6 ? is_candidate(skb, 6, SOURCE, &key)
                                      : is_vlan(skb->protocol);
    barrier_var(is_examined);
    return is_examined ? enforce(skb, &key) : TC_ACT_UNSPEC;
}

INLINE void record_served(struct __sk_buff *skb, __u32 version, __u32 offset, struct transport *tcp)
{
    if (read_transport(skb, offset, IPPROTO_TCP, tcp) == UNREADABLE ||
        (tcp->flags & (SYN | RST | PSH | ACK)) != (PSH | ACK))
        return;
    struct record served = {{(__u64)version << 32 | SERVED}, tcp->ports[SOURCE]};
    if (load(skb, address_offset(version, DESTINATION), served.peer.address, version == 4 ? 4 : 8))
        record_until(&outgoing, &served, bpf_ktime_get_coarse_ns() + SERVED_LIFETIME);
}

// Records the clients that were served, and what was sent to throttled sources. Drops nothing.
SEC("classifier")
int netguard_out(struct __sk_buff *skb)
{
    __u32 offset = 0, version = outgoing_ip_version(skb);
    if (!version)
        return TC_ACT_UNSPEC;
    struct key key;
    struct transport header = {};
    __u32 protocol = skip_ip_headers(skb, version, &offset, &header);
    if (protocol == IPPROTO_TCP) {
        record_served(skb, version, offset, &header);
        return TC_ACT_UNSPEC;
    }
    key.address[0] = 0;
    bool is_examined = version == 4 ? is_candidate(skb, 4, DESTINATION, &key) : is_candidate(skb, 6, DESTINATION, &key);
    if (is_examined && read_address(skb, 0, version, DESTINATION, &key) &&
        find_element(&key, THROTTLE) && read_transport(skb, offset, protocol, &header) < LATER_FRAGMENT) {
        struct record sent = flow_record(SENT, &key, DESTINATION, protocol, &header);
        record_until(&outgoing, &sent, bpf_ktime_get_coarse_ns() + SENT_LIFETIME);
    }
    return TC_ACT_UNSPEC;
}
