//! Measures what feeds cost a sensor: speed with a large set, and alarms on ordinary traffic with real ones.

use super::{Measured, Options};
use crate::{
    bench::engine::{
        measure::{Engine, processor_time},
        mix::{Mix, MixKind},
    },
    evaluate::{Truth, TruthLabel},
    sample_feeds::sample_feeds,
};
use anyhow::Context as _;
use netguard_core::{feed::FeedSettings, net::Prefix, policy::Policy, trace::TraceParent};
use netguard_detect::{application::ApplicationLimits, evidence::MonitoredNetworks};
use netguard_intel::{Indicator, IndicatorSet, Label, NamedSet, Rating, Sets};
use netguard_judge::{Arrival, Fleet, Judge};
use netguard_sensor::{
    capture::CaptureFile,
    pipeline::{Pipeline, PipelineSettings, ReplayOutput, replay},
};
use serde_json::json;
use std::{
    collections::BTreeSet,
    net::{IpAddr, Ipv4Addr},
    path::Path,
    sync::Arc,
};

/// Of the captures, a quick run takes one in this number.
const QUICK_STEP: usize = 10;

pub(super) fn measure(options: &Options) -> anyhow::Result<Measured> {
    let (addresses, packets, rounds) =
        if options.quick { (50_000, 10_000, 3) } else { (5_000_000, 300_000, 21) };
    // Multiplying by an odd number gives different addresses all over the address space.
    let large =
        set_of((0..addresses).map(|number: u32| Ipv4Addr::from(number.wrapping_mul(0x9e37_79b1)).into()));
    let large = Arc::new(Sets::new(vec![large]));
    // Where all addresses are monitored, each connection is searched for.
    let [server, client] =
        [Mix::monitored_networks(), MonitoredNetworks::Any].map(|own| speed(own, &large, packets, rounds));

    let samples = sample_feeds(&options.data.join("feeds"))?;
    let mut captures = Truth::read(&options.data)?;
    captures.retain(|truth| matches!(truth.verdict, TruthLabel::Benign | TruthLabel::Hard));
    let (mut further, mut judged, mut planted, mut found) = (Vec::new(), 0, 0, 0);
    for truth in captures.iter().step_by(if options.quick { QUICK_STEP } else { 1 }) {
        let path = options.data.join(&truth.path);
        let (without, server) = alarms(&path, Vec::new())?;
        let (with, _) = alarms(&path, samples.clone())?;
        further.extend(with.difference(&without).map(|alarm| format!("{}: {alarm}", truth.path)));
        judged += 1;
        if let Some(server) = server {
            let (with, _) = alarms(&path, [samples.clone(), vec![set_of([server].into_iter())]].concat())?;
            planted += 1;
            found += usize::from(
                with.difference(&without).any(|alarm| alarm.contains(&format!("lists {server} "))),
            );
        }
    }
    let speed_row = |what: &str, (percent, per_second): (f64, f64)| {
        [
            format!("speed with {addresses} addresses, {what}"),
            format!("{percent:.1} % of {per_second:.0} packets/s"),
            "≥ 98 %".to_owned(),
        ]
    };
    Ok(Measured {
        rows: vec![
            speed_row("connections come in", server),
            speed_row("connections go out", client),
            [
                format!("further alarms in {judged} ordinary captures with {} feeds", samples.len()),
                further.len().to_string(),
                "0".to_owned(),
            ],
            [
                "alarms if a server of each capture is listed".to_owned(),
                found.to_string(),
                planted.to_string(),
            ],
        ],
        ok: further.is_empty() && planted > 0 && found == planted,
        figures: json!({
            "addresses": addresses, "inbound_speed_percent": server.0, "outbound_speed_percent": client.0,
            "captures": judged, "feeds": samples.len(), "entries": samples.iter().map(|it| it.set.len()).sum::<u64>(),
            "further_alarms": further, "planted": planted, "planted_found": found,
        }),
    })
}

fn set_of(addresses: impl Iterator<Item = IpAddr>) -> NamedSet {
    let entries = addresses.map(|address| (Indicator::Network(Prefix::host(address)), Label::default()));
    let set = IndicatorSet::new(Rating::of(&FeedSettings::default()), entries).into();
    NamedSet { feed: "made-up".to_owned(), version: 1, set }
}

/// Returns the speed with the sets in percent of that without, and the latter in packets a second: the median of rounds
/// in which one engine does both.
fn speed(own: MonitoredNetworks, sets: &Arc<Sets>, packets: u32, rounds: usize) -> (f64, f64) {
    let recording = Mix { kind: MixKind::Ordinary, packets, seed: 1 }.generate();
    let mut engine = Engine::new(PipelineSettings::live(own, 1));
    engine.process_again(&recording);
    let mut seconds = |has_sets: bool| {
        engine.expire_flows();
        engine.pipeline.set_feeds(if has_sets { Arc::clone(sets) } else { Arc::default() });
        processor_time(|| engine.process_again(&recording)).as_secs_f64()
    };
    let round = |_| {
        let [first, second, third, fourth] = [false, true, true, false].map(&mut seconds);
        (100.0 * (first + fourth) / (second + third), 2.0 * f64::from(packets) / (first + fourth))
    };
    let mut results: Vec<_> = (0..rounds).map(round).collect();
    results.sort_by(|a, b| a.0.total_cmp(&b.0));
    results.get(rounds / 2).copied().unwrap_or_default()
}

/// Returns the decisions and detections in a capture, and the address of a server to which a client there connected.
fn alarms(capture: &Path, sets: Vec<NamedSet>) -> anyhow::Result<(BTreeSet<String>, Option<IpAddr>)> {
    let mut file =
        CaptureFile::open(capture).with_context(|| format!("cannot read {}", capture.display()))?;
    let application = Some(ApplicationLimits::default());
    let settings = PipelineSettings {
        application,
        transactions: false,
        flow_events: true,
        ..PipelineSettings::replay()
    };
    let (mut pipeline, mut judge, sets) = (Pipeline::new(settings), Judge::new(0), Arc::new(Sets::new(sets)));
    pipeline.set_feeds(Arc::clone(&sets));
    judge.set_listings(sets);
    let (policy, trace) = (Policy::default(), TraceParent::default());
    let (mut alarms, mut server, mut sequence) = (BTreeSet::new(), None, 0);
    // Some captures are cut off within their last packet.
    let _ = replay(&mut file, &mut pipeline, |output| match output {
        ReplayOutput::Evidence(now, record) => {
            let Ok(record) = netguard_proto::convert::as_received(&record) else {
                alarms.insert(format!("invalid evidence about {}", record.subject));
                return;
            };
            sequence += 1;
            let arrival = Arrival { sensor: "replay", epoch: 1, sequence, trace: &trace, now };
            let proposals = judge.observe(&arrival, &record, &policy, Fleet::with_one_judge(1));
            alarms.extend(proposals.iter().map(|it| format!("{} {}", it.verb, it.target)));
            alarms.extend(judge.take_detections().iter().map(|it| format!("{} {}", it.subject, it.reason)));
        }
        ReplayOutput::Flow(it) if it.is_proven() && it.tunnel.is_none() && it.to_client.payload > 0 => {
            server.get_or_insert(it.flow.destination);
        }
        _ => {}
    });
    Ok((alarms, server))
}
