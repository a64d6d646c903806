//! Limits and counters of the application parsers.

/// Limits for the state of application protocols. What exceeds them is no longer analysed and is counted; the
/// flow table is not affected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ApplicationLimits {
    /// Number of flows analysed at the same time, at up to 768 bytes each, and 1.5 KiB more for HTTP: flows
    /// with an unidentified protocol, and those read beyond their beginning (HTTP, logins). The oldest
    /// unidentified flow is dropped first.
    pub max_dissected: usize,
    /// Number of flows whose protocol is remembered until they end, at 56 bytes each. As many as the flow
    /// table has.
    pub max_flows: usize,
    /// Total bytes of incomplete messages and out-of-order segments, over all flows.
    pub max_buffered: usize,
    /// Bytes per direction that wait for a missing earlier segment. Interesting data is at the beginning of a
    /// stream, where a peer sends ten segments without acknowledgement (RFC 6928). If more data follows a
    /// gap, the missing segment is considered lost.
    pub max_window: usize,
    /// Number of MAC addresses remembered, at 64 bytes each.
    pub max_neighbours: usize,
}

impl Default for ApplicationLimits {
    fn default() -> Self {
        Self {
            max_dissected: 16_384,
            max_flows: 196_608,
            max_buffered: 8 << 20,
            max_window: 16 << 10,
            max_neighbours: 4_096,
        }
    }
}

macro_rules! counts {
    ($($(#[$doc:meta])* $field:ident = $name:literal, $loss:literal;)*) => {
        /// Counters of dropped and invalid data since the start.
        #[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
        pub struct ApplicationCounts {
            $($(#[$doc])* pub $field: u64,)*
        }

        impl ApplicationCounts {
            /// Returns every counter with its stable name, and whether it means that traffic was lost to
            /// analysis.
            #[must_use]
            pub fn named(&self) -> Vec<(&'static str, u64, bool)> {
                vec![$(($name, self.$field, $loss),)*]
            }
        }
    };
}

counts! {
    /// Flows dropped because too many were being analysed.
    no_room = "application.no_room", true;
    /// Flows dropped because too much data was buffered.
    no_buffer = "application.no_buffer", true;
    /// Packets of flows beyond the number that is remembered.
    no_record = "application.no_record", true;
    /// Flows that a parser abandoned although their first bytes had matched.
    given_up = "application.given_up", false;
    /// Gaps in streams: data lost by the capture or truncated by the snap length.
    gap = "stream.gap", false;
    /// Parts of a stream that were sent again with different bytes. The data that came first counts.
    overlap_conflict = "stream.overlap_conflict", false;
    /// Segments too far ahead to belong to the receive window.
    out_of_window = "stream.out_of_window", false;
    /// DNS messages that violate the format.
    dns_malformed = "dns.malformed", false;
    dns_pointer_loop = "dns.pointer_loop", false;
    dns_label_too_long = "dns.label_too_long", false;
    dns_name_too_long = "dns.name_too_long", false;
    dns_truncated = "dns.cut", false;
    http_malformed = "http.malformed", false;
    tls_malformed = "tls.malformed", false;
    dhcp_malformed = "dhcp.malformed", false;
    /// MAC addresses evicted because the limit was reached.
    neighbour_forgotten = "arp.neighbour_forgotten", false;
}
