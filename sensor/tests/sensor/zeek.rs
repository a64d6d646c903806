//! Logs of Zeek, read as `--read` does and judged: real ones, and those that the sensor writes for captures.
#![allow(clippy::unwrap_used, reason = "a test: a panic is its report")]

use netguard_core::{decision::Verb, kind::Kind, policy::Policy, trace::TraceParent};
use netguard_judge::{Arrival, Fleet, Judge};
use netguard_sensor::{
    capture::Filter,
    learning::Scorer,
    pipeline::{Pipeline, PipelineSettings, ReplayOutput},
    read::{Input, ReadOptions, write_records},
    records::RecordFormat,
};
use netguard_testkit::requirements::samples;
use std::{collections::BTreeSet, fs, io::Write as _, path::Path};

fn decisions(path: &Path) -> BTreeSet<(Verb, Kind, String)> {
    let (mut judge, policy, trace) = (Judge::new(7), Policy::default(), TraceParent::default());
    let (mut decided, mut sequence) = (BTreeSet::new(), 0);
    let mut observe = |output| {
        let ReplayOutput::Evidence(now, record) = output else { return };
        sequence += 1;
        let arrival = Arrival { sensor: "s", epoch: 1, sequence, trace: &trace, now };
        let proposals = judge.observe(
            &arrival,
            &netguard_proto::convert::as_received(&record).unwrap(),
            &policy,
            Fleet::with_one_judge(1),
        );
        decided
            .extend(proposals.iter().map(|it| (it.verb, it.kinds[0], it.target.without_ports().to_string())));
    };
    let input = Input::open(path, Filter::default()).unwrap();
    input.replay(&mut Pipeline::new(PipelineSettings::replay()), &mut observe).unwrap();
    decided
}

#[test]
fn real_logs_are_read_whole_also_joined_and_compressed() {
    let Some(flows) = samples("flows") else { return };
    let file = tempfile::NamedTempFile::new().unwrap();
    let mut joined = flate2::write::GzEncoder::new(&file, flate2::Compression::fast());
    for name in ["ctu-sme-11_conn.log.labeled", "rita_proxy/conn.log", "zeek_horizontal_scan_conn.log"] {
        joined.write_all(&fs::read(flows.join(name)).unwrap()).unwrap();
    }
    joined.finish().unwrap();
    let mut records = Vec::new();
    assert_eq!(write_records(file.path(), &ReadOptions::default(), &mut records).unwrap(), None);
    assert_eq!(String::from_utf8(records).unwrap().matches(r#""event_type":"flow""#).count(), 766 + 463 + 41);
}

#[test]
fn the_beacon_behind_a_proxy_is_found() {
    let Some(flows) = samples("flows") else { return };
    let expected = (Verb::Throttle, Kind::Beacon, "10.136.0.18".to_owned());
    assert_eq!(decisions(&flows.join("rita_proxy/conn.log")), [expected].into());
}

#[test]
fn a_flood_in_one_row_is_a_sign_and_a_stream_of_metrics_is_not() {
    let has_sign = |packets: u32| {
        let mut log = tempfile::NamedTempFile::new().unwrap();
        writeln!(log, "ts,id.orig_h,id.orig_p,id.resp_h,id.resp_p,proto,conn_state,duration,orig_pkts")
            .unwrap();
        writeln!(log, "1800000000,10.0.0.1,40000,203.0.113.9,80,udp,S0,300,{packets}").unwrap();
        let mut is_found = false;
        let mut observe = |output| {
            is_found |= matches!(output, ReplayOutput::Evidence(_, record) if !record.signs.is_empty())
        };
        let input = Input::open(log.path(), Filter::default()).unwrap();
        input.replay(&mut Pipeline::new(PipelineSettings::replay()), &mut observe).unwrap();
        is_found
    };
    assert_eq!([1_300_000, 100_000].map(has_sign), [true, false]);
}

#[test]
fn other_files_of_flows_are_refused_with_the_cause() {
    let Some(flows) = samples("flows") else { return };
    for (name, cause) in [
        ("rita_proxy/dns.log", "only conn.log"),
        ("argus_test3-mixed.binetflow", "Argus"),
        ("NSL-KDD_KDDTrain+_20Percent.txt", "no conn.log"),
    ] {
        let error = format!("{:#}", Input::open(&flows.join(name), Filter::default()).unwrap_err());
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn rows_in_any_order_are_measured_in_their_own_minutes() {
    let mut log = tempfile::NamedTempFile::new().unwrap();
    writeln!(log, "ts,id.orig_h,id.orig_p,id.resp_h,id.resp_p,proto,conn_state").unwrap();
    for minute in [900, 100, 101].repeat(8) {
        writeln!(log, "{},10.0.0.1,40000,10.0.0.2,443,tcp,SF", minute * 60).unwrap();
    }
    let mut pipeline = Pipeline::new(PipelineSettings::replay());
    pipeline.set_scorer(Scorer::for_replay(None, true));
    Input::open(log.path(), Filter::default()).unwrap().replay(&mut pipeline, &mut drop).unwrap();
    let samples = pipeline.take_batches().into_iter().flat_map(|batch| batch.samples);
    assert_eq!(samples.map(|sample| sample.minute).collect::<Vec<_>>(), [100, 101, 900]);
}

mod long {
    use super::*;

    fn through_log(capture: &Path) -> BTreeSet<(Verb, Kind, String)> {
        let mut log = tempfile::NamedTempFile::new().unwrap();
        let options = ReadOptions { format: RecordFormat::Zeek, ..ReadOptions::default() };
        // Some captures are cut off.
        let _ = write_records(capture, &options, &mut std::io::BufWriter::new(&mut log));
        decisions(log.path())
    }

    #[test]
    fn ordinary_captures_stay_silent_as_logs() {
        let Some(directory) = samples("pcap/benign") else { return };
        for capture in fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()) {
            assert_eq!(through_log(&capture), [].into(), "{}", capture.display());
        }
    }

    #[test]
    fn scans_have_the_same_sources_as_logs_and_are_throttled() {
        let Some(directory) = samples("pcap/attack") else { return };
        let mut scans = 0;
        for capture in fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()) {
            let name = capture.file_name().unwrap().to_string_lossy().to_lowercase();
            if ["synscan", "_scan", "test7"].iter().any(|word| name.contains(word)) {
                let expected = decisions(&capture).into_iter().filter(|(verb, ..)| *verb != Verb::Shield);
                let expected: BTreeSet<_> = expected.map(|(.., source)| (Verb::Throttle, source)).collect();
                let found = through_log(&capture).into_iter().map(|(verb, _, source)| (verb, source));
                assert_eq!(found.collect::<BTreeSet<_>>(), expected, "{name}");
                scans += expected.len();
            }
        }
        assert!(scans > 0);
    }
}
