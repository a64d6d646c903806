//! Tests how the flows of sensors are summed, and their limits.

use super::*;
use netguard_core::{conversations::ConversationTotals, net::Protocol};
use netguard_daemon::metrics::Metrics;

fn summaries() -> FlowSummaries {
    FlowSummaries::new(PipelineMetrics::register(&mut Metrics::new("test", "0")))
}

fn entry(source: [u8; 4], port: u16, flows: u64, bytes: u64) -> FlowEntry {
    let at = Timestamp::from_secs(100);
    FlowEntry {
        source: source.into(),
        destination: [10, 0, 0, 1].into(),
        port,
        protocol: Protocol::TCP,
        service: "http".into(),
        totals: ConversationTotals {
            flows,
            packets_to_server: flows,
            bytes_to_server: bytes,
            first: at,
            last: at,
            ..ConversationTotals::default()
        },
    }
}

fn window(end: u64, entries: Vec<FlowEntry>) -> FlowWindow {
    let other = ConversationTotals { flows: 1, packets_to_server: 1, ..ConversationTotals::default() };
    FlowWindow { start: Timestamp::from_secs(end - 10), end: Timestamp::from_secs(end), entries, other }
}

#[test]
fn windows_are_summed_by_sensor_and_the_rest_is_counted() {
    let summaries = summaries();
    let now = Timestamp::from_secs(300);
    let keep = |sensor: &str, end, entries| summaries.add_window(sensor.into(), window(end, entries), now);
    keep("s1", 110, vec![entry([192, 0, 2, 1], 80, 1, 100), entry([192, 0, 2, 2], 80, 50, 60)]);
    keep("s1", 120, vec![entry([192, 0, 2, 1], 80, 2, 200)]);
    keep("s2", 120, vec![entry([192, 0, 2, 1], 80, 2, 150), entry([192, 0, 2, 1], 22, 9, 10)]);
    let shown = |query: &FlowQuery| {
        let result = summaries.run_query(query);
        let rows = result.rows.iter().map(|(sensor, entry)| {
            (
                sensor.to_string(),
                entry.source.to_string(),
                entry.port,
                entry.totals.flows,
                entry.totals.bytes(),
            )
        });
        (rows.collect::<Vec<_>>(), result.rest.flows, result.other.flows)
    };
    let row = |sensor: &str, host: u8, port, flows, bytes| {
        (sensor.to_owned(), format!("192.0.2.{host}"), port, flows, bytes)
    };
    let all = FlowQuery { top: 2, ..FlowQuery::default() };
    assert_eq!(shown(&all), (vec![row("s1", 1, 80, 3, 300), row("s2", 1, 80, 2, 150)], 59, 3));
    let by_flows = FlowQuery { by_flows: true, top: 1, ..FlowQuery::default() };
    assert_eq!(shown(&by_flows).0, [row("s1", 2, 80, 50, 60)]);
    let late = FlowQuery { since: Timestamp::from_secs(115), top: 9, port: Some(80), ..FlowQuery::default() };
    assert_eq!(shown(&late), (vec![row("s1", 1, 80, 2, 200), row("s2", 1, 80, 2, 150)], 0, 2));
    let one = FlowQuery {
        sensor: Some("s2".into()),
        source: Some("192.0.2.0/31".parse().unwrap()),
        top: 9,
        ..FlowQuery::default()
    };
    assert_eq!(shown(&one).0, [row("s2", 1, 80, 2, 150), row("s2", 1, 22, 9, 10)]);
    let none = FlowQuery { destination: Some("10.0.0.2".parse().unwrap()), top: 9, ..FlowQuery::default() };
    assert_eq!(shown(&none), (vec![], 0, 3));
    assert_eq!(summaries.run_query(&all).oldest, Some(Timestamp::from_secs(100)));

    // Merging the encoded results of two coordinators gives the sum of both.
    let through_wire = |result: FlowQueryResult| {
        FlowQueryResult::try_from(netguard_proto::v1::ListFlowsResponse::from(result)).unwrap()
    };
    let joined =
        all.merge([through_wire(summaries.run_query(&all)), through_wire(summaries.run_query(&all))]);
    assert_eq!(joined.rows[0].1.totals.bytes(), 600);
    assert_eq!((joined.rest.flows, joined.other.flows), (118, 6));
}

#[test]
fn either_finds_both_directions_and_an_answer_that_ignores_it_is_recognised() {
    let summaries = summaries();
    let reply = FlowEntry { destination: [192, 0, 2, 1].into(), ..entry([10, 0, 0, 1], 25, 1, 20) };
    let entries = vec![entry([192, 0, 2, 1], 80, 1, 30), reply, entry([192, 0, 2, 2], 22, 1, 10)];
    summaries.add_window("s1".into(), window(110, entries), Timestamp::from_secs(300));
    let all = FlowQuery { top: 9, ..FlowQuery::default() };
    let either = FlowQuery { either: Some("192.0.2.1".parse().unwrap()), ..all.clone() };
    let found = summaries.run_query(&either);
    assert_eq!(found.rows.iter().map(|(_, entry)| entry.port).collect::<Vec<_>>(), [80, 25]);
    assert!(found.rows.len() < summaries.run_query(&all).rows.len());
}

#[test]
fn memory_is_bounded_and_dropped_windows_are_counted() {
    let summaries = summaries();
    let now = Timestamp::from_secs(100_000);
    for n in 0..200_u32 {
        let entries = (0..2_000_u16).map(|port| entry([192, 0, 2, 1], port, 1, 1)).collect();
        summaries.add_window("s1".into(), window(90_000 + u64::from(n), entries), now);
    }
    let bytes = summaries.lock_store().bytes;
    let windows = Vec::from(summaries.lock_store().windows.clone());
    assert!(bytes <= MAX_BYTES && windows.len() > 50 && windows.len() < 200, "{bytes} {}", windows.len());
    assert_eq!(windows.iter().map(|kept| kept.bytes).sum::<usize>(), bytes);
    assert_eq!(windows.last().unwrap().window.end, Timestamp::from_secs(90_199), "the newest stay");
    assert_eq!(summaries.metrics.dropped("flows", "window_full"), 200 - windows.len() as u64);
    // A day later the windows have expired, which does not count as a drop.
    summaries.add_window("s1".into(), window(200_000, vec![]), Timestamp::from_secs(200_000));
    assert_eq!(summaries.windows().len(), 1);
    assert_eq!(summaries.metrics.dropped("flows", "window_full"), 200 - windows.len() as u64);
}

#[test]
fn a_large_fleet_keeps_the_sums_and_the_largest_conversations_of_an_hour() {
    // A hundredth of the sensors and of the memory that a coordinator of the chart has with 10,000 hosts.
    let (sensors, max_bytes) = (33, (32 << 20) / 100);
    let summaries = summaries().with_max_bytes(max_bytes);
    for end in (1_000..4_600).step_by(10) {
        for sensor in 0..sensors {
            let entries = (1..=25).map(|port| entry([192, 0, 2, 1], port, 1, port.into())).collect();
            summaries.add_window(
                format!("s{sensor}").into(),
                window(end, entries),
                Timestamp::from_secs(end),
            );
        }
    }
    assert!(summaries.windows().iter().map(|kept| kept.bytes).sum::<usize>() <= max_bytes);
    let hour = summaries.run_query(&FlowQuery { top: 1, ..FlowQuery::default() });
    assert_eq!(hour.rows[0].1.totals.bytes(), 360 * 25);
    assert_eq!(360 + hour.rest.flows + hour.other.flows, sensors * 360 * 26);
}

#[tokio::test(start_paused = true)]
async fn a_sensor_cannot_send_more_than_its_limit() {
    assert_eq!(FlowSummaries::rate_per_sensor(1), MAX_RATE_PER_SENSOR);
    assert_eq!(FlowSummaries::rate_per_sensor(36), 1_024);
    assert_eq!(FlowSummaries::rate_per_sensor(100_000), MIN_RATE_PER_SENSOR);
    let mut allowance = ByteBudget::new(1_000);
    let mut accepted = 0;
    for _ in 0..3_600 {
        tokio::time::advance(Duration::from_secs(1)).await;
        accepted += usize::from(allowance.try_consume(10_000)) * 10_000;
    }
    assert!(accepted <= 90_000 + 3_600 * 1_500 && accepted > 5_000_000, "{accepted}");
    assert!(!allowance.try_consume(1 << 20), "more than a minute's limit is never accepted at once");
}
