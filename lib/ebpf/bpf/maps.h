// The maps. ../src has the same layouts. Times are nanoseconds of CLOCK_MONOTONIC_COARSE.

#pragma once

#include "packet.h"

#define MAP(name, kind, key_type, value_type, entries, flags) \
    struct {                                                  \
        __uint(type, BPF_MAP_TYPE_##kind);                    \
        __uint(key_size, sizeof(key_type));                   \
        __uint(value_size, sizeof(value_type));               \
        __uint(max_entries, entries);                         \
        __uint(map_flags, flags);                             \
    } name SEC(".maps")

enum verb { BLOCK, THROTTLE, VERBS };

struct element {
    __u64 until, packets, bytes;
};

struct source {
    struct element elements[VERBS];
    // As in its key, which a look-up in a trie does not return.
    __u64 bits;
};

// IPv4 addresses and IPv6 /64s, by a key from its version on. Each possible entry takes 16 bytes in advance.
MAP(hosts, HASH, __u32[3], struct source, 1 << 18, BPF_F_NO_PREALLOC);
// All other prefixes, and those for which `hosts` was full. It is slower, but takes no memory in advance.
// The number of a key is its length in bits, with the 32 of the version.
MAP(prefixes, LPM_TRIE, struct key, struct source, 1 << 22, BPF_F_NO_PREALLOC);
// Both also hold scoped blocks. Bits 8 to 23 of their version are a port, and bit 24 is set if it stands for its group.
// This map has these bits for each port of a group.
MAP(groups, HASH, __u32, __u64, 64, 0);
// The endpoints of Kubernetes Services, each with these bits of the further scopes that close it, up to the first 0.
// The number of a key is the port. A node port has the address 0 of each version.
#define MAX_SCOPES 32
MAP(services, HASH, struct key, __u32[MAX_SCOPES], 1 << 14, BPF_F_NO_PREALLOC);
MAP(dropped, PERCPU_ARRAY, __u32, __u64[VERBS], 1, 0);

// The remote endpoints of connections that stay open, and the local endpoints that every source reaches.
// The number of a key is the port.
MAP(management, HASH, struct key, __u8, 1 << 13, BPF_F_NO_PREALLOC);
MAP(decoys, HASH, struct key, __u8, 1 << 15, BPF_F_NO_PREALLOC);

struct rate {
    // The time in which a source earns one packet, and the most that it can save up.
    __u64 interval, burst;
};

enum kind { FIRST_RATE, RETRY_RATE, SERVED_RATE, DROPPED_SYN, RETRIED_SYN, SERVED, SENT };

struct settings {
    struct rate rates[SERVED_RATE + 1];
    __u64 blocked_action, unused;
};

MAP(settings, ARRAY, __u32, struct settings, 1, 0);

// What throttles remember about a peer, with a time as the value. Fields that a kind does not use are 0.
struct record {
    // Its number is the kind and the protocol.
    struct key peer;
    // Both ports, and the sequence number in the high half.
    __u64 flow;
};

// Two maps, so that a flood from throttled sources does not evict the clients that this host answered.
MAP(incoming, LRU_HASH, struct record, __u64, 1 << 15, 0);
MAP(outgoing, LRU_HASH, struct record, __u64, 1 << 15, 0);
