// Reports which local programs call watched peers. It changes no packet, and refuses no call.
//
// The programs are attached to the root control group, so they also see containers with a network of their own.
// ../src/callers.rs has the same layouts. As in packet.h, all stores have 64 bits.

#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/in.h>
#include <linux/in6.h>
#include <stdbool.h>

#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

#define INLINE static __always_inline
#define ALLOW 1
// A socket that keeps sending to one peer is reported again after this number of nanoseconds.
#define REPEAT_AFTER 60000000000ULL
#define FIRST_CLIENT_PORT 32768
#define DNS_PORT 53
// The headers of UDP and DNS.
#define QUESTION_OFFSET 20

enum { SYN = 0x02, PSH = 0x08, ACK = 0x10 };
enum { ALL_PEERS = 1, QUERIES = 2 };

char licence[] SEC("license") = "Apache-2.0";

struct process {
    __u64 id, name[2];
};

struct contact {
    // IPv4 is mapped into IPv6.
    __u64 address[2], port, socket;
};

struct call {
    struct contact contact;
    __u64 user, group;
    struct process process;
};

struct query {
    struct call call;
    __u64 question[32];
};

#define MAP(name, kind, key_type, value_type, entries) \
    struct {                                           \
        __uint(type, BPF_MAP_TYPE_##kind);             \
        __uint(key_size, sizeof(key_type));            \
        __uint(value_size, sizeof(value_type));        \
        __uint(max_entries, entries);                  \
    } name SEC(".maps")

MAP(addresses, HASH, __u64[2], __u8, 256);
MAP(scope, ARRAY, __u32, __u64, 1);
// The process that opened each socket. Packets are often sent while another one runs.
MAP(openers, LRU_HASH, __u64, struct process, 4096);
MAP(reported, LRU_HASH, struct contact, __u64, 1024);

struct {
    __uint(type, BPF_MAP_TYPE_RINGBUF);
    __uint(max_entries, 1 << 17);
} calls SEC(".maps");

INLINE __u64 mapped(__u64 ipv4)
{
    return ipv4 << 32 | 0xffff0000;
}

INLINE bool is_in_scope(__u64 bit)
{
    __u64 first = 0, *bits = bpf_map_lookup_elem(&scope, &first);
    return bits && *bits & bit;
}

INLINE bool is_loopback(const struct contact *contact)
{
    __u64 low = contact->address[1];
    return !contact->address[0] && (low == 1ULL << 56 || (low & 0xffffffffff) == mapped(127));
}

INLINE void add_opener(struct call *call)
{
    struct process *opener = bpf_map_lookup_elem(&openers, &call->contact.socket);
    if (opener)
        call->process = *opener;
}

INLINE void report(struct call *call)
{
    __u64 now = bpf_ktime_get_ns(), *last = bpf_map_lookup_elem(&reported, &call->contact);
    if (last && now - *last < REPEAT_AFTER)
        return;
    add_opener(call);
    if (!bpf_ringbuf_output(&calls, call, sizeof(*call), 0))
        bpf_map_update_elem(&reported, &call->contact, &now, BPF_ANY);
}

INLINE void report_query(struct __sk_buff *skb, struct call *call, __u64 offset)
{
    add_opener(call);
    struct query query = {.call = *call};
    __u64 last = skb->len - offset - 1;
    if (last >= sizeof(query.question))
        last = sizeof(query.question) - 1;
    // The mask shows the bounds to the verifier, and the barrier keeps the compiler from removing it.
    asm volatile("" : "+r"(last));
    if (!bpf_skb_load_bytes(skb, offset, query.question, (last & (sizeof(query.question) - 1)) + 1))
        bpf_ringbuf_output(&calls, &query, sizeof(query), 0);
}

INLINE int note_opener(struct bpf_sock *socket, bool with_name)
{
    __u64 cookie = bpf_get_socket_cookie(socket);
    struct process process = {.id = bpf_get_current_pid_tgid() >> 32};
    if (with_name)
        bpf_get_current_comm(process.name, sizeof(process.name));
    bpf_map_update_elem(&openers, &cookie, &process, BPF_ANY);
    return ALLOW;
}

SEC("cgroup/sock_create")
int netguard_named(struct bpf_sock *socket)
{
    return note_opener(socket, true);
}

// For kernels that give names only with CAP_PERFMON, which would also allow reading their memory.
SEC("cgroup/sock_create")
int netguard_opened(struct bpf_sock *socket)
{
    return note_opener(socket, false);
}

// Sees the connections whose packets the firewall drops. Resolvers connect UDP sockets only to learn a route.
INLINE int on_connect(struct bpf_sock_addr *to, __u64 high, __u64 low)
{
    struct call call = {.contact = {.address = {high, low}, .port = bpf_ntohs(to->user_port)}};
    if (to->protocol != IPPROTO_TCP || !bpf_map_lookup_elem(&addresses, call.contact.address))
        return ALLOW;
    call.contact.socket = bpf_get_socket_cookie(to);
    call.user = (__u32)bpf_get_current_uid_gid();
    call.group = bpf_get_current_cgroup_id();
    report(&call);
    return ALLOW;
}

SEC("cgroup/connect4")
int netguard_call4(struct bpf_sock_addr *to)
{
    return on_connect(to, 0, mapped(to->user_ip4));
}

SEC("cgroup/connect6")
int netguard_call6(struct bpf_sock_addr *to)
{
    volatile __u32 *words = to->user_ip6;
    return on_connect(to, (__u64)words[1] << 32 | words[0], (__u64)words[3] << 32 | words[2]);
}

SEC("cgroup_skb/egress")
int netguard_sent(struct __sk_buff *skb)
{
    struct call call;
    __u64 header[5] = {}, protocol, offset;
    if (skb->protocol == bpf_htons(ETH_P_IP)) {
        if (bpf_skb_load_bytes(skb, 0, header, 24))
            return ALLOW;
        protocol = header[1] >> 8 & 0xff;
        offset = (header[0] & 0xf) * 4;
        call.contact.address[0] = 0;
        call.contact.address[1] = mapped(header[2]);
    } else {
        if (bpf_skb_load_bytes(skb, 0, header, sizeof(header)))
            return ALLOW;
        protocol = header[0] >> 48 & 0xff;
        offset = sizeof(header);
        call.contact.address[0] = header[3];
        call.contact.address[1] = header[4];
    }
    bool is_watched = bpf_map_lookup_elem(&addresses, call.contact.address);
    if ((!is_watched && !is_in_scope(ALL_PEERS | QUERIES)) || bpf_skb_load_bytes(skb, offset, header, 8))
        return ALLOW;

    __u64 port = bpf_ntohs(header[0] >> 16);
    bool is_beginning;
    if (protocol == IPPROTO_TCP) {
        if (bpf_skb_load_bytes(skb, offset + 8, header, 8))
            return ALLOW;
        __u64 flags = header[0] >> 40;
        is_beginning = (flags & (SYN | ACK)) == SYN;
        // The kernel sends resets and late acknowledgements from sockets of its own.
        if (!is_beginning && !(flags & PSH))
            return ALLOW;
    } else if (protocol == IPPROTO_UDP) {
        is_beginning = bpf_ntohs(header[0]) >= FIRST_CLIENT_PORT && port != DNS_PORT;
    } else {
        __u64 type = header[0] & 0xff;
        is_beginning = (protocol == IPPROTO_ICMP && type == 8) || (protocol == IPPROTO_ICMPV6 && type == 128);
        if (!is_beginning)
            return ALLOW;
        port = 0;
    }
    bool is_query = protocol == IPPROTO_UDP && port == DNS_PORT && is_in_scope(QUERIES);
    if (!is_watched && !is_query && !(is_beginning && is_in_scope(ALL_PEERS) && !is_loopback(&call.contact)))
        return ALLOW;

    call.contact.port = port;
    call.contact.socket = bpf_get_socket_cookie(skb);
    call.user = bpf_get_socket_uid(skb);
    call.group = bpf_skb_cgroup_id(skb);
    call.process = (struct process){};
    if (is_query)
        report_query(skb, &call, offset + QUESTION_OFFSET);
    else
        report(&call);
    return ALLOW;
}
