//! The limits of everything that grows with traffic or clients, each with the tests that reach it.

/// A resource of which others decide how much is used.
pub(super) struct Limit {
    pub(super) resource: &'static str,
    pub(super) maximum: &'static str,
    /// What happens beyond the maximum. `stage.reason` are the labels of `netguard_dropped_total`.
    pub(super) outcome: &'static str,
    pub(super) tests: &'static [&'static str],
}

/// Limits of every port of every program (`daemon/src/server/limits.rs`). Drops are counted with the stage
/// `agents_listener`, `peers_listener`, `bouncer_listener`, `gate_listener` or `metrics_listener`.
pub(super) const LISTENERS: &[Limit] = &[
    Limit {
        resource: "connections without a client certificate",
        maximum: "2,048, of these 256 from one address",
        outcome: "a new connection replaces the one that was idle for longest, from the address with most \
              connections",
        tests: &[
            "idle_connections_block_no_probe_and_fit_into_the_memory_limit_of_the_chart",
            "idle_connections_do_not_keep_other_clients_out_even_from_the_same_address",
            "the_address_with_most_connections_loses_one_to_others",
        ],
    },
    Limit {
        resource: "all connections",
        maximum: "16,384, of these 4,096 from one address and 64 of one identity",
        outcome: "one without a certificate is closed, or the new one if there is none; of an identity, the \
              oldest one",
        tests: &["connections_with_a_certificate_are_limited_but_not_replaced"],
    },
    Limit {
        resource: "open files",
        maximum: "65,536, or what the system allows",
        outcome: "listeners accept fewer connections",
        tests: &[
            "a_process_that_may_open_few_files_accepts_few_connections",
            "a_listener_survives_running_out_of_file_descriptors",
        ],
    },
    Limit {
        resource: "time of a client",
        maximum: "5 s for a handshake, 10 s for the head of a request, 10 s for its body",
        outcome: "the connection is closed",
        tests: &[
            "clients_without_a_valid_handshake_are_closed_and_delay_nobody",
            "a_connection_without_a_certificate_ends_after_its_lifetime",
        ],
    },
    Limit {
        resource: "size of requests",
        maximum: "16 KiB of headers, 4 MiB for a message, 128 KiB in total without a certificate",
        outcome: "the request is refused, or the connection is closed",
        tests: &[
            "messages_that_are_too_large_or_malformed_are_refused",
            "unusual_requests_of_clients_are_answered",
            "a_client_without_a_certificate_may_only_send_little",
        ],
    },
];

/// Limits in a coordinator.
pub(super) const COORDINATORS: &[Limit] = &[
    Limit {
        resource: "events on the disk",
        maximum: "`history.max_size`, half of the volume, and what leaves a sixteenth of it free",
        outcome: "the oldest events are deleted; a reader that has not read them gets a `lost` event",
        tests: &[
            "the_oldest_events_are_deleted_when_the_history_is_full",
            "a_nearly_full_volume_gets_all_the_space_of_the_history",
            "on_a_full_disk_new_events_replace_the_oldest",
        ],
    },
    Limit {
        resource: "events in memory",
        maximum: "4,096, or 32,768 while the disk does not take them",
        outcome: "the oldest ones are missing in the history (`history.too_slow`), or without one for slow readers \
              (`events.reader_too_slow`)",
        tests: &["without_a_disk_a_slow_reader_learns_how_many_events_it_missed"],
    },
    Limit {
        resource: "an event in the history",
        maximum: "1 MiB",
        outcome: "a `lost` event is in its place (`history.too_long`)",
        tests: &["an_event_that_is_too_long_is_named_in_its_place"],
    },
    Limit {
        resource: "an event that another coordinator observed",
        maximum: "64 KiB",
        outcome: "a `lost` event is in its place (`events.peer_event_too_long`)",
        tests: &["an_event_of_another_coordinator_that_is_too_long_is_lost_and_counted"],
    },
    Limit {
        resource: "evidence of one sensor that waits for the judges",
        maximum: "256 batches and 4 MiB; 128 MiB of all sensors",
        outcome: "the sensor waits; after 3 s the batch is dropped (`ingest.window_full`)",
        tests: &["a_sensor_has_a_bounded_number_of_batches_and_bytes_waiting"],
    },
    Limit {
        resource: "time of the judge for one sensor while others wait",
        maximum: "a twentieth",
        outcome: "it waits for up to 1 s",
        tests: &[
            "a_flood_takes_no_more_than_its_share_from_others",
            "a_flooding_sensor_does_not_delay_others",
        ],
    },
    Limit {
        resource: "time to read the invalid evidence of a sensor",
        maximum: "a twentieth of a core",
        outcome: "its stream is read later",
        tests: &["only_sensors_with_excess_input_are_slowed_down"],
    },
    Limit {
        resource: "sub-batches that wait for the judge",
        maximum: "4,096",
        outcome: "the coordinator of the sensor sends them again (`judging.queue_full`)",
        tests: &["many_batches_in_a_row_are_all_acknowledged"],
    },
    Limit {
        resource: "a message to another coordinator",
        maximum: "1 MiB of evidence",
        outcome: "it is split; a larger record is dropped (`routing.record_too_large`)",
        tests: &["a_large_sub_batch_is_split_and_too_large_records_are_left_out"],
    },
    Limit {
        resource: "calls of one admin or agent at a time",
        maximum: "32, and one of each expensive call",
        outcome: "the next one waits",
        tests: &["a_caller_has_one_expensive_call_and_a_limited_number_of_others"],
    },
    Limit {
        resource: "rules of a pack",
        maximum: "5,000, with windows of up to an hour",
        outcome: "the pack is refused",
        tests: &[
            "a_pack_has_at_most_five_thousand_rules",
            "an_invalid_pack_is_refused_with_the_rule_and_the_setting",
        ],
    },
    Limit {
        resource: "rules of packs that match for one source",
        maximum: "64 in a record",
        outcome: "those whose names come first are kept",
        tests: &["records_with_many_rules_merge_alike_in_any_order"],
    },
    Limit {
        resource: "series of the metric that counts detections by kind",
        maximum: "all built-in kinds and 100 rules of packs",
        outcome: "further rules are counted together as `other_rules`",
        tests: &["five_thousand_rules_have_a_hundred_series_and_one_for_the_rest"],
    },
    Limit {
        resource: "detections about accounts, named hosts and networks",
        maximum: "1,000, one for each subject and kind",
        outcome: "the oldest is forgotten",
        tests: &["the_newest_thousand_detections_are_kept_and_each_only_once"],
    },
    Limit {
        resource: "policy previews",
        maximum: "2 at a time, for 30 s each, or 110 s with `--since`",
        outcome: "refused, or cancelled",
        tests: &[
            "previews_are_limited_and_end_with_their_deadline_or_caller",
            "a_preview_lowers_the_priority_of_its_own_thread_only",
        ],
    },
    Limit {
        resource: "end times of prolonged decisions that are remembered for bouncers",
        maximum: "262,144",
        outcome: "the bouncer receives the decision again within the hour",
        tests: &["the_number_of_expiry_times_is_bounded_and_old_ones_are_removed"],
    },
    Limit {
        resource: "refused events of an output",
        maximum: "1,000",
        outcome: "the output pauses until they are sent again",
        tests: &[
            "refused_events_are_kept_up_to_a_limit_and_removed_once_they_are_accepted",
            "the_list_in_the_ledger_is_limited",
        ],
    },
    Limit {
        resource: "events of an output in the memory of a relay",
        maximum: "five batches",
        outcome: "the others wait in the history of the coordinators",
        tests: &["events_wait_outside_while_the_target_is_away_and_arrive_in_order_when_it_is_back"],
    },
    Limit {
        resource: "attempts to enrol",
        maximum: "2 per second from one address, 50 from all",
        outcome: "refused for now (`netguard_enrolments_total`)",
        tests: &[
            "a_source_over_its_limit_is_refused_while_others_are_accepted",
            "one_ipv6_prefix_cannot_use_up_the_limit_of_all_sources",
        ],
    },
];

/// Limits in a sensor, with the default `memory_limit`. `core/src/memory.rs` divides it among the tables, and
/// the capture threads divide each share again.
pub(super) const SENSORS: &[Limit] = &[
    Limit {
        resource: "frames in a capture ring",
        maximum: "`capture.ring_mib`",
        outcome: "the kernel drops frames (`capture.kernel`), and the ring grows if there is memory",
        tests: &[
            "frames_dropped_by_the_kernel_are_counted_and_reading_continues",
            "an_interface_whose_packets_had_to_wait_gets_a_larger_ring",
            "a_loss_of_more_than_one_in_a_thousand_in_ten_seconds_is_reported",
        ],
    },
    Limit {
        resource: "all capture rings together",
        maximum: "`capture.ring_total_mib`",
        outcome: "rings shrink to 128 KiB, and further interfaces are not watched",
        tests: &[
            "rings_shrink_as_their_number_grows_and_stay_within_the_total",
            "very_many_interfaces_share_the_memory_and_the_threads",
        ],
    },
    Limit {
        resource: "threads",
        maximum: "`capture.workers` and one more",
        outcome: "interfaces share them",
        tests: &["very_many_interfaces_share_the_memory_and_the_threads"],
    },
    Limit {
        resource: "packets remembered to recognise them on a second interface",
        maximum: "16,384 per thread",
        outcome: "the packet counts on both interfaces",
        tests: &["the_number_of_remembered_packets_is_bounded"],
    },
    Limit {
        resource: "instructions of the capture filter",
        maximum: "4,096, with 64 coordinators",
        outcome: "a longer filter is refused, and further coordinators are captured",
        tests: &[
            "the_longest_program_is_accepted_by_the_kernel",
            "the_filter_and_the_exclusion_of_coordinators_become_one_program",
        ],
    },
    Limit {
        resource: "memory of all tables together",
        maximum: "`memory_limit`",
        outcome: "each table drops its own entries",
        tests: &["shares_never_exceed_the_limit", "explicit_limits_override_the_shares_of_the_memory_limit"],
    },
    Limit {
        resource: "two-way flows",
        maximum: "`flows.max_flows`",
        outcome: "the flow that was idle for longest is dropped (`flow.evicted_two_way`)",
        tests: &["a_flood_of_sources_stays_within_bounds_and_spares_connections"],
    },
    Limit {
        resource: "half-open, one-way and failed flows",
        maximum: "58,000",
        outcome: "the oldest of them is dropped (`flow.evicted_embryonic`)",
        tests: &[
            "a_flood_of_sources_stays_within_bounds_and_spares_connections",
            "a_flood_of_random_sources_is_bounded_and_the_scanner_in_it_is_detected",
        ],
    },
    Limit {
        resource: "incomplete datagrams",
        maximum: "the limits in `core/src/fragments/limits.rs`",
        outcome: "the oldest is dropped (`fragment.evicted`)",
        tests: &["incomplete_datagrams_are_bounded_and_time_out", "any_fragments_stay_within_the_limits"],
    },
    Limit {
        resource: "flows whose payload is parsed, and the payload that waits",
        maximum: "6,900 flows, 5.7 MiB, 16 KiB per direction",
        outcome: "further flows are not parsed, and a gap ends the parsing of a direction (`application`)",
        tests: &["flows_buffers_and_records_respect_their_limits"],
    },
    Limit {
        resource: "connections of a host to itself that are parsed",
        maximum: "512 per thread, with 512 KiB",
        outcome: "the one that was idle for longest is dropped",
        tests: &["connections_of_a_host_to_itself_take_bounded_memory"],
    },
    Limit {
        resource: "parsed transactions that wait",
        maximum: "65,536 per thread",
        outcome: "the newest is dropped (`application.untaken`)",
        tests: &["transactions_wait_up_to_their_limit_and_the_rest_is_counted"],
    },
    Limit {
        resource: "senders whose checksum offloading is recognised",
        maximum: "4,096 entries per thread",
        outcome: "senders share an entry, so a wrong checksum may be accepted or a right one counted as \
              wrong",
        tests: &["senders_share_checksum_statistics_of_fixed_size"],
    },
    Limit {
        resource: "clients that are remembered as working",
        maximum: "16,384 per thread, for an hour",
        outcome: "the one without success for longest is forgotten",
        tests: &["a_working_client_is_remembered_for_an_hour_and_reported_once"],
    },
    Limit {
        resource: "sources and services in the evidence of one batch",
        maximum: "32,768 sources, 4,096 services, 256 records",
        outcome: "the least suspicious are dropped or added up (`evidence.evicted_sources`, \
              `evidence.beyond_largest`)",
        tests: &[
            "a_scanner_is_reported_despite_a_flood_of_sources",
            "a_flooded_service_is_not_evicted_by_a_scan_of_every_port",
        ],
    },
    Limit {
        resource: "monitored hosts with floods, and owners of ARP addresses",
        maximum: "4,096 of each per thread",
        outcome: "the one without packets for longest is forgotten (`evidence.evicted_hosts`, \
              `evidence.forgotten_owners`)",
        tests: &["hosts_are_bounded", "memory_is_bounded_however_many_addresses_are_claimed"],
    },
    Limit {
        resource: "tunnel endpoints, ports with only acknowledgements, unrequested ARP claims",
        maximum: "4,096 of each per thread",
        outcome: "the one that was silent for longest is forgotten",
        tests: &[
            "tunnels_are_bounded_and_forgotten_after_a_silence",
            "different_source_ports_are_no_probe_and_memory_is_bounded",
            "claims_are_bounded",
        ],
    },
    Limit {
        resource: "queries of monitored hosts to a whole link",
        maximum: "1,024 per thread",
        outcome: "the oldest is forgotten, so its responses count as unsolicited",
        tests: &["queries_are_remembered_for_a_while_and_bounded"],
    },
    Limit {
        resource: "peers, domains and pinged addresses of monitored hosts",
        maximum: "5,600 peers, 4,400 domains, 1,100 pairs, 7,500 resolved addresses",
        outcome: "those that were contacted once are forgotten first (`outbound.untold`)",
        tests: &["a_million_peers_neither_exceed_the_limits_nor_displace_the_beacon"],
    },
    Limit {
        resource: "baselines of monitored hosts",
        maximum: "2,450 hosts, 1,800 outgoing paths, 8,400 receivers",
        outcome: "the one without traffic for longest is forgotten (`baseline.evicted`)",
        tests: &["a_flood_of_hosts_and_receivers_displaces_no_known_ones"],
    },
    Limit {
        resource: "hosts whose load is measured",
        maximum: "4,096 per thread and second",
        outcome: "the first one is measured again from zero",
        tests: &["hosts_with_much_load_are_reported_once_a_second_and_bounded"],
    },
    Limit {
        resource: "clients and baselines of web services",
        maximum: "16,384 clients and 1,024 services per thread",
        outcome: "the one that was silent for longest is forgotten (`evidence.forgotten_clients`)",
        tests: &["services_and_clients_are_bounded"],
    },
    Limit {
        resource: "clients that websites refused",
        maximum: "4,096 per thread",
        outcome: "the one that was silent for longest is forgotten (`web.forgotten_clients`)",
        tests: &["the_number_of_tracked_clients_is_bounded"],
    },
    Limit {
        resource: "evidence that waits for a slow connection",
        maximum: "64 batches, then 1,024 merged subjects per thread",
        outcome: "further subjects are dropped (`capture.uplink_slow`)",
        tests: &["evidence_for_a_slow_uplink_is_merged_bounded_and_counted"],
    },
    Limit {
        resource: "evidence that is retained to be sent again",
        maximum: "8 MiB and 5 minutes",
        outcome: "the oldest batch is dropped (`uplink.retained_full`)",
        tests: &["age_and_bytes_are_bounded_and_loss_is_counted"],
    },
    Limit {
        resource: "pairs of client and service in a flow summary",
        maximum: "4,096 answered and 2,048 unanswered pairs per thread",
        outcome: "further pairs are added up without addresses",
        tests: &[
            "conversations_beyond_the_limits_are_added_up_without_addresses",
            "a_flood_from_spoofed_sources_displaces_no_answered_conversation",
        ],
    },
    Limit {
        resource: "a message to a coordinator",
        maximum: "a quarter of the largest message that it accepts",
        outcome: "it is split",
        tests: &["a_batch_never_exceeds_a_message"],
    },
    Limit {
        resource: "traffic records that wait for their destination",
        maximum: "16 MiB",
        outcome: "the newest are dropped (`records.queue_full`)",
        tests: &[
            "a_reader_that_reads_nothing_blocks_nothing_and_lost_lines_are_counted",
            "on_a_full_disk_lost_lines_are_counted_and_the_others_are_complete",
        ],
    },
    Limit {
        resource: "files of traffic records",
        maximum: "`rotate_size`, `rotate_every` and `keep`",
        outcome: "the oldest is deleted",
        tests: &["a_file_is_rotated_by_size_and_the_oldest_ones_are_removed"],
    },
    Limit {
        resource: "a frame and a block of a capture file",
        maximum: "256 KiB and 16 MiB",
        outcome: "refused with its offset",
        tests: &["errors_name_the_offset_in_the_file", "no_bytes_loop_or_panic"],
    },
    Limit {
        resource: "evidence of a program that waits for its uplink",
        maximum: "64 updates",
        outcome: "the program waits, or its records are dropped (`uplink.queue_full`)",
        tests: &["records_that_do_not_fit_are_counted_and_reported_with_the_next_ones"],
    },
    Limit {
        resource: "addresses of coordinators that an agent remembers",
        maximum: "16",
        outcome: "further ones are left out",
        tests: &["a_damaged_file_counts_as_empty_and_many_addresses_are_limited"],
    },
];
