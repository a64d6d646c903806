//! The faults that a relay has to survive, each with the tests that cause them.

use super::bad_input::BadInput;

/// Faults of targets, relays, coordinators and settings.
pub(super) const BAD_DAYS: &[BadInput] = &[
    BadInput {
        input: "a target that is away for a day",
        outcome: "its events wait on the disk; the first ones arrive within 2 s of its return, in order",
        tests: &["events_wait_outside_while_the_target_is_away_and_arrive_in_order_when_it_is_back"],
    },
    BadInput {
        input: "a target that is away for longer than the history lasts",
        outcome: "an alert when 80 % of the history is used, and an event in the place of those that are lost",
        tests: &[
            "people_are_notified_before_events_that_an_output_could_not_send_are_deleted",
            "it_is_known_how_much_of_the_space_is_left_for_a_reader_that_is_away",
            "a_gap_is_reported_to_readers_that_have_not_passed_it",
            "outputs_select_events_by_type_and_always_get_gaps",
            "events_wait_for_an_output_that_has_finished_none_and_a_replay_skips_none_of_them",
        ],
    },
    BadInput {
        input: "the answers 413, 429 and 503, and none in time",
        outcome: "smaller batches, and other attempts after at most an hour; a single event is refused with its size",
        tests: &[
            "each_status_has_one_meaning_and_unknown_ones_are_retried",
            "after_a_batch_was_too_large_the_next_ones_are_smaller",
            "a_single_event_that_is_too_large_is_refused_with_its_size",
            "the_target_decides_how_long_to_wait_up_to_an_hour",
            "batches_become_smaller_while_all_of_their_events_fail",
            "retry_after_has_seconds_or_a_date",
            "a_server_that_does_not_answer_or_is_away_is_tried_again",
        ],
    },
    BadInput {
        input: "a success that contains failures",
        outcome: "only the events that failed are sent again",
        tests: &[
            "only_the_failed_events_of_a_request_are_sent_again",
            "an_invalid_event_is_refused_and_the_others_are_sent_again",
            "rejected_records_are_searched_for_unless_all_are_rejected",
        ],
    },
    BadInput {
        input: "an event that a target never takes",
        outcome: "refused after few requests; the others are delivered",
        tests: &[
            "a_bad_event_costs_few_requests",
            "an_event_with_which_the_target_always_fails_is_refused_after_some_attempts",
            "no_event_is_refused_because_the_target_is_away",
            "a_refused_event_is_listed_with_its_reason_and_can_be_sent_again",
        ],
    },
    BadInput {
        input: "a certificate that has expired or is for another name, and the answers 401, 403 and 404",
        outcome: "the output pauses with the reason, tries every minute, and the status names it",
        tests: &[
            "an_expired_certificate_pauses_the_output",
            "a_certificate_of_another_name_or_authority_pauses_the_output",
            "a_key_that_may_not_write_to_the_bucket_pauses_the_output",
            "an_output_without_valid_credentials_pauses_and_admins_can_test_and_replay_it",
            "the_status_names_paused_outputs_and_a_missing_relay",
        ],
    },
    BadInput {
        input: "a full disk of a coordinator, or of the directory for Parquet files",
        outcome: "new events replace the oldest, and nothing waits for the disk; events of an unfinished file are read again",
        tests: &[
            "on_a_full_disk_new_events_replace_the_oldest",
            "without_a_usable_disk_events_stay_in_memory_and_the_condition_is_reported",
            "after_an_error_the_events_are_read_again",
            "an_output_shows_why_its_target_lost_events_until_it_has_stored_some",
            "files_of_a_killed_relay_are_removed",
        ],
    },
    BadInput {
        input: "markup, mentions, line feeds, formulas and direction marks from an attacker",
        outcome: "text everywhere",
        tests: &[
            "text_of_an_attacker_stays_in_its_field",
            "text_of_an_attacker_stays_one_message",
            "text_of_an_attacker_stays_the_value_of_its_key",
            "text_of_an_attacker_stays_in_its_attribute",
            "text_of_an_attacker_stays_the_value_of_its_field",
            "text_of_an_attacker_stays_one_argument",
            "an_attackers_text_stays_text_in_every_channel",
            "an_attackers_text_adds_no_header_to_a_mail",
        ],
    },
    BadInput {
        input: "a template that cannot be parsed, loops or grows",
        outcome: "refused at start with its line, or replaced by the usual text",
        tests: &[
            "a_template_that_cannot_work_is_refused_with_its_line",
            "a_template_that_loops_or_grows_is_stopped",
        ],
    },
    BadInput {
        input: "a redirect to another host",
        outcome: "not followed",
        tests: &["a_redirect_is_not_followed"],
    },
    BadInput {
        input: "a relay that is killed after it sent a message, and before that was recorded",
        outcome: "sent again under the same id",
        tests: &["a_message_that_perhaps_did_not_arrive_is_sent_again_under_the_same_id"],
    },
    BadInput {
        input: "an output that was renamed or removed",
        outcome: "its position is kept for 30 days; the new name begins now, or where the settings say",
        tests: &[
            "outputs_are_limited_and_new_ones_replace_those_that_nobody_reports",
            "an_output_with_a_new_name_replaces_an_earlier_one_if_there_is_no_space",
            "an_output_that_the_running_relay_does_not_report_was_removed",
            "an_output_begins_at_a_time_until_it_has_a_position_and_again_for_a_replay",
        ],
    },
];
