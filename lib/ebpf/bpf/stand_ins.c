// Programs for tests and measurements. `to_pod` and `from_pod` carry traffic past netfilter, as Cilium's host routing does.
// scripts/tests/bypass_netfilter.py attaches them.

#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/in.h>
#include <linux/pkt_cls.h>

#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

// scripts/tests/bypass_netfilter.py finds this in a copy of the object by its first value, and overwrites it.
const volatile struct {
    __u8 pod_address[16];
    __u32 address_bytes, pod_veth, uplink;
} route = {.pod_address = "ROUTE OF THE POD"};

// Returns whether a packet is TCP or UDP, with the pod as its source (`side` 0) or destination (1).
static __always_inline int has_pod(struct __sk_buff *skb, int side)
{
    int is_ipv4 = route.address_bytes == 4;
    __u8 protocol = 0, address[16] = {};
    if (skb->protocol != bpf_htons(is_ipv4 ? ETH_P_IP : ETH_P_IPV6))
        return 0;
    bpf_skb_load_bytes(skb, ETH_HLEN + (is_ipv4 ? 9 : 6), &protocol, 1);
    bpf_skb_load_bytes(skb, ETH_HLEN + (is_ipv4 ? 12 + 4 * side : 8 + 16 * side), address, is_ipv4 ? 4 : 16);
    for (int i = 0; i < 16; i++)
        if (address[i] != route.pod_address[i])
            return 0;
    return protocol == IPPROTO_TCP || protocol == IPPROTO_UDP;
}

SEC("classifier/to_pod")
int to_pod(struct __sk_buff *skb)
{
    return has_pod(skb, 1) ? bpf_redirect_peer(route.pod_veth, 0) : TC_ACT_UNSPEC;
}

SEC("classifier/from_pod")
int from_pod(struct __sk_buff *skb)
{
    return has_pod(skb, 0) ? bpf_redirect_neigh(route.uplink, 0, 0, 0) : TC_ACT_UNSPEC;
}

SEC("classifier/drop_all")
int drop_all(struct __sk_buff *skb)
{
    return TC_ACT_SHOT;
}

SEC("classifier/accept_all")
int accept_all(struct __sk_buff *skb)
{
    return TC_ACT_OK;
}
