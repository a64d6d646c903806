//! The kinds of bad input that NetGuard receives, each with the tests that send it.

/// A kind of bad input.
pub(super) struct BadInput {
    pub(super) input: &'static str,
    /// What has to happen.
    pub(super) outcome: &'static str,
    pub(super) tests: &'static [&'static str],
}

/// From packets, files, peers and operators.
pub(super) const BAD_INPUTS: &[BadInput] = &[
    BadInput {
        input: "frames of 0 to 14 bytes, oversized frames, frames cut anywhere",
        outcome: "counted by reason",
        tests: &["every_truncation_gives_the_matching_error", "no_bytes_panic", "no_damage_panics"],
    },
    BadInput {
        input: "VLAN tags, labels and tunnels nested up to 64 deep, and packets that only look like tunnels",
        outcome: "decoded up to 8 layers, and counted beyond",
        tests: &[
            "vlan_tags_are_decoded_up_to_the_layer_limit",
            "nesting_is_limited_for_every_kind_of_layer",
            "an_invalid_tunnel_gives_the_outer_packet_and_the_reason",
            "every_tunnel_is_reported_with_its_endpoints",
        ],
    },
    BadInput {
        input: "wrong lengths in IPv4 and UDP headers",
        outcome: "rejected, or read as far as the packet goes",
        tests: &[
            "invalid_ipv4_lengths_are_rejected",
            "a_udp_length_beyond_the_packet_is_rejected_and_a_shorter_one_truncates",
            "built_and_damaged_packets_are_decoded_like_by_etherparse",
            "every_packet_of_every_capture_is_decoded_like_by_etherparse",
        ],
    },
    BadInput {
        input: "fragments that overlap, contradict each other, hide the header or never end",
        outcome: "the same result as in a Linux kernel, within limits",
        tests: &[
            "fragments_are_reassembled_like_by_the_kernel",
            "overlaps_discard_the_datagram_and_duplicates_are_ignored",
            "fragments_that_contradict_each_other_discard_the_datagram",
            "datagrams_with_a_reused_identification_are_never_mixed",
            "incomplete_datagrams_are_bounded_and_time_out",
            "a_tiny_first_fragment_is_accepted_in_ipv4_and_rejected_in_ipv6",
            "any_order_and_duplication_gives_the_datagram_once",
            "a_fragmented_handshake_is_a_handshake",
        ],
    },
    BadInput {
        input: "long and circular chains of IPv6 extension headers",
        outcome: "a limited chain",
        tests: &[
            "chains_of_ipv6_extension_headers_are_bounded",
            "a_fragment_inside_a_reassembled_packet_is_rejected",
            "the_checksum_is_unknown_while_a_routing_header_lists_further_hops",
        ],
    },
    BadInput {
        input: "invalid TCP headers, options and flags",
        outcome: "no loop, and a valid state",
        tests: &[
            "invalid_ipv4_lengths_are_rejected",
            "options_are_parsed_and_invalid_lengths_end_them",
            "any_options_end",
            "segments_that_no_stack_sends_are_stealth_probes",
            "any_packets_are_handled_within_limits",
        ],
    },
    BadInput {
        input: "wrong checksums, which the receiver drops, and missing ones, which the network interface \
              adds later",
        outcome: "the first are no evidence, the second are accepted",
        tests: &[
            "a_segment_with_a_wrong_checksum_neither_establishes_nor_resets",
            "a_capture_of_an_offloading_sender_loses_nothing",
            "a_correct_checksum_is_accepted_and_a_flipped_bit_is_detected",
            "partial_and_missing_checksums_are_distinguished",
        ],
    },
    BadInput {
        input: "source addresses that no host can have, and packets from an address to itself",
        outcome: "no flow and no decision",
        tests: &[
            "martian_sources_are_those_in_the_builtin_never_block_list",
            "martian_sources_and_land_packets_make_no_flow",
        ],
    },
    BadInput {
        input: "damaged capture files, and files whose clock goes back",
        outcome: "an error with its offset; time never goes back",
        tests: &[
            "errors_name_the_offset_in_the_file",
            "clock_steps_interface_offsets_and_truncated_files",
            "no_bytes_loop_or_panic",
            "time_never_goes_back_and_intervals_are_kept",
            "every_capture_has_the_frames_and_bytes_that_capinfos_counts",
        ],
    },
    BadInput {
        input: "evidence with impossible numbers and times",
        outcome: "refused with the name of the field",
        tests: &[
            "errors_name_the_invalid_field",
            "a_damaged_record_is_refused_or_valid",
            "saturated_counters_lead_to_a_finite_score",
            "records_with_wrong_times_do_no_harm",
        ],
    },
    BadInput {
        input: "text with control characters, terminal commands, formulas or invalid UTF-8",
        outcome: "refused as a name, and escaped in logs, terminals, JSON and CSV",
        tests: &[
            "a_name_is_shown_in_visible_characters_and_read_back",
            "messages_with_invalid_utf8_are_refused",
            "only_valid_names_are_accepted",
            "deceptive_characters_are_escaped",
            "control_characters_in_log_fields_are_escaped",
            "control_and_invisible_characters_are_escaped",
            "escaped_json_is_the_same_value",
            "errors_escape_what_they_repeat",
            "texts_are_bounded_and_have_no_control_characters",
            "csv_from_a_spreadsheet_is_read_and_invalid_lines_are_numbered",
            "no_cell_of_an_export_is_a_formula_in_any_spreadsheet",
            "arbitrary_input_breaks_no_promise",
            "malformed_and_unsupported_requests_are_refused",
        ],
    },
    BadInput {
        input: "ambiguous and unusual forms of addresses",
        outcome: "only strict forms are accepted, and IPv4 addresses within IPv6 ones are recognised",
        tests: &[
            "only_strict_forms_of_prefixes_are_accepted",
            "prefixes_are_strict_and_mapped_ones_become_ipv4",
            "transition_addresses_carry_their_ipv4",
            "overlap_is_found_in_every_form_of_an_address",
            "invalid_and_protected_prefixes_are_refused_with_the_reason",
            "an_import_reports_every_refused_entry",
            "invalid_queries_are_refused",
        ],
    },
    BadInput {
        input: "a block of everybody, of the cluster, or of the host itself",
        outcome: "refused by the coordinator, in the ledger, and on the host",
        tests: &[
            "no_layer_lets_a_cluster_cut_itself_off",
            "the_widths_of_blocked_prefixes_are_bounded",
            "never_blocked_addresses_are_refused_in_every_form",
            "a_new_never_block_entry_is_applied_at_once",
            "a_list_that_would_block_too_many_addresses_is_limited",
        ],
    },
    BadInput {
        input: "lifetimes of zero, without end, and of a hundred years",
        outcome: "refused, or shortened to the policy's maximum",
        tests: &[
            "ttls_are_bounded",
            "invalid_and_protected_prefixes_are_refused_with_the_reason",
            "durations_are_whole_seconds_and_never_guessed",
            "very_long_lifetimes_still_get_a_timeout",
        ],
    },
    BadInput {
        input: "other programs that delete, reload or change the firewall",
        outcome: "repaired and reported",
        tests: &[
            "decisions_are_enforced_while_another_program_keeps_writing_rules",
            "reloads_and_stops_of_firewalld_are_noticed",
            "changes_to_the_hook_are_repaired_and_a_failing_hook_does_not_stop_ufw",
            "changes_by_other_programs_are_noticed_and_repaired",
            "changes_by_other_programs_to_shards_are_repaired",
            "a_single_removal_among_many_elements_is_noticed_and_reported",
            "a_table_without_effect_is_found",
            "a_rule_before_our_jump_is_found",
            "schedules_leave_no_gap_and_no_rule",
            "every_firewall_conforms_and_blocks_while_it_is_synchronised",
        ],
    },
    BadInput {
        input: "kernels without timeouts in sets, full sets, held locks, and firewall programs that are \
              killed",
        outcome: "refused with the reason, or repeated; no change is applied partially",
        tests: &[
            "a_kernel_without_timeouts_in_sets_is_refused_with_the_reason",
            "a_full_set_excludes_the_elements_that_do_not_fit",
            "lost_answers_are_an_error_and_the_socket_stays_usable",
            "a_killed_firewall_program_leaves_nothing_incomplete_and_is_run_again",
            "the_responder_reports_a_held_lock_and_waits_for_it",
        ],
    },
    BadInput {
        input: "a host's clock that is set while its responder runs",
        outcome: "decisions stay in force, and end within 5 s of the right time",
        tests: &[
            "schedules_leave_no_gap_and_no_rule",
            "a_seed_determines_the_schedule_and_only_possible_steps_are_drawn",
        ],
    },
    BadInput {
        input: "floods, unsolicited answers and guessed sequence numbers from forged addresses",
        outcome: "counted, and never a proof of an address",
        tests: &[
            "a_syn_flood_is_never_two_way_even_if_the_service_answers",
            "unsolicited_answers_and_packets_without_a_handshake_prove_nothing",
            "an_answer_with_a_guessed_number_is_no_handshake",
        ],
    },
    BadInput {
        input: "network interfaces that go down, are renamed, resized or moved, and very many of them",
        outcome: "captured again when they return; decisions stay in force",
        tests: &[
            "a_connect_scan_is_measured_on_a_live_interface_and_again_after_it_was_down",
            "an_interface_may_change_its_mtu_name_and_namespace_among_many_others",
            "a_block_stays_in_force_when_interfaces_change",
            "interfaces_are_opened_when_they_appear_and_closed_when_they_disappear",
            "very_many_interfaces_share_the_memory_and_the_threads",
        ],
    },
    BadInput {
        input: "full and read-only disks, no `/proc`, few open files, little memory",
        outcome: "the program works, or says what is missing",
        tests: &[
            "a_daemon_with_a_shortage_serves_or_reports_what_is_missing",
            "decisions_are_enforced_with_few_files_or_without_proc_or_run",
            "decisions_are_enforced_on_a_full_or_read_only_disk_with_a_warning",
            "a_full_disk_stops_the_node_and_space_lets_it_start_again",
            "a_listener_survives_running_out_of_file_descriptors",
            "a_missing_proc_is_reported",
        ],
    },
    BadInput {
        input: "`X-Forwarded-For` headers that are forged, malformed, repeated or missing",
        outcome: "only what trusted proxies added counts",
        tests: &[
            "a_client_behind_trusted_proxies_cannot_forge_its_address",
            "missing_and_malformed_client_addresses_are_distinguished",
            "only_trusted_proxies_name_the_client",
            "the_configuration_decides_about_clients_without_an_address",
            "nginx_follows_the_gates_answers",
        ],
    },
    BadInput {
        input: "malformed HTTP requests to the port for reverse proxies",
        outcome: "refused, and later requests are answered",
        tests: &["malformed_requests_are_refused_and_others_answered", "a_check_without_a_client_is_refused"],
    },
    BadInput {
        input: "decisions that unexpectedly cut a host off from its gateway or its known peers",
        outcome: "rolled back and reported",
        tests: &[
            "a_change_that_cuts_off_the_gateway_is_rolled_back_and_reported",
            "a_large_block_is_tried_by_canaries_and_reverted_if_known_peers_fall_silent",
        ],
    },
    BadInput {
        input: "damaged state files of a responder",
        outcome: "ignored with a warning",
        tests: &[
            "peers_survive_a_restart_and_a_damaged_file_is_ignored",
            "an_incomplete_last_line_is_ignored_and_not_appended_to",
            "an_invalid_file_is_renamed_and_not_used",
        ],
    },
    BadInput {
        input: "TCP streams with contradicting, reordered, repeated and missing segments",
        outcome: "the first version of the data counts, as in Linux; conflicts and gaps are reported",
        tests: &[
            "the_first_version_of_data_counts_and_conflicts_are_reported",
            "conflicting_retransmissions_are_reported_and_the_first_data_counts",
            "any_segments_in_any_order_give_the_stream",
            "segmentation_order_and_repetition_do_not_change_the_result",
            "any_segments_stay_within_the_limits",
            "missing_data_is_reported_as_a_gap",
            "acknowledged_data_that_was_not_captured_is_lost_after_a_delay",
        ],
    },
    BadInput {
        input: "DNS names with circular pointers or too many labels, and very long messages",
        outcome: "an error that is counted by reason, and no loop",
        tests: &[
            "names_that_loop_are_too_long_or_truncated_are_rejected",
            "consecutive_messages_over_tcp_are_found_at_any_length",
            "errors_are_counted_each_time_and_the_flow_continues",
        ],
    },
    BadInput {
        input: "TLS hellos that are split, very long, truncated, or have a deceptive name",
        outcome: "the same result as in one piece, within limits",
        tests: &[
            "a_hello_is_parsed_the_same_in_any_segmentation",
            "an_overlong_hello_is_dropped_within_the_memory_limit",
            "server_names_are_stored_as_sent_and_flagged",
            "a_truncated_hello_gives_the_captured_fields",
        ],
    },
    BadInput {
        input: "endless HTTP headers, huge chunks, and attempts at request smuggling",
        outcome: "limited memory; attempts are flagged by name",
        tests: &[
            "an_endless_request_line_buffers_one_line_only",
            "smuggling_attempts_are_flagged_and_endless_chunks_rejected",
            "lost_segments_affect_only_their_own_transaction",
        ],
    },
    BadInput {
        input: "more flows with payload than can be parsed, and messages that never end",
        outcome: "the oldest are not parsed any more, and are counted; the flows stay",
        tests: &[
            "flows_buffers_and_records_respect_their_limits",
            "all_buffers_together_respect_the_limit",
            "new_changed_and_gratuitous_claims_are_reported_within_the_limit",
        ],
    },
    BadInput {
        input: "addresses of coordinators that are malformed or too many, sent by the cluster or in a damaged file",
        outcome: "left out",
        tests: &[
            "sent_addresses_are_remembered_beside_the_identity_and_invalid_ones_ignored",
            "a_damaged_file_counts_as_empty_and_many_addresses_are_limited",
        ],
    },
    BadInput {
        input: "rule packs with invalid, misspelt or repeated settings",
        outcome: "refused, with the name of the rule and of the setting",
        tests: &["an_invalid_pack_is_refused_with_the_rule_and_the_setting", "a_typing_error_is_no_rule"],
    },
    BadInput {
        input: "policies that are very large, repeat a setting, or contradict themselves",
        outcome: "refused with the place of the error",
        tests: &[
            "a_policy_with_an_error_is_refused",
            "a_suppression_needs_addresses_and_a_reason",
            "a_policy_is_previewed_on_a_recording_and_on_current_evidence",
            "never_blocked_addresses_are_refused_in_every_form",
        ],
    },
    BadInput {
        input: "files of the event history that a crash left incomplete, that are damaged, or that somebody deleted",
        outcome: "all other events are read, and the missing ones counted",
        tests: &[
            "a_crash_at_any_byte_of_a_write_loses_nothing_that_was_durable",
            "a_crash_while_a_block_is_written_leaves_its_events_in_the_other_file",
            "a_damaged_block_is_left_out_and_counted_once",
            "a_stored_event_that_is_no_json_is_a_lost_one",
        ],
    },
    BadInput {
        input: "answers of other systems that redirect, repeat a secret, contain control characters, are endless or never come",
        outcome: "events are sent again or listed as refused, and nothing leaks",
        tests: &[
            "a_redirect_is_not_followed",
            "a_secret_that_the_server_repeats_is_not_shown",
            "reasons_have_the_beginning_of_the_answer_without_control_characters",
            "every_answer_of_a_server_has_the_right_outcome",
            "a_server_that_does_not_answer_or_is_away_is_tried_again",
            "a_certificate_of_another_name_or_authority_pauses_the_output",
        ],
    },
    BadInput {
        input: "positions in the event stream that are no positions, name hundreds of coordinators, or are from version 0.1.0",
        outcome: "refused, or continued at the same log entry",
        tests: &[
            "a_cursor_is_parsed_from_its_display_form_only",
            "a_cursor_of_0_1_0_keeps_its_position_in_the_log",
        ],
    },
];
