//! Replays a capture, or the logs of Zeek. Each has its own clock, and so its own judge.

use crate::{Block, Replay, Summary, cluster::Cluster};
use anyhow::Context as _;
use netguard_core::{standing::Standing, time::Timestamp};
use netguard_detect::baseline::BaselineLimits;
use netguard_sensor::{
    capture::Filter,
    pipeline::{Pipeline, PipelineSettings, ReplayOutput},
    read::Input,
};
use std::{io, path::Path};

/// Opens a path if it has traffic. A pipe is left to the reader of logs, since it can be read only once.
pub(crate) fn open(path: &Path) -> anyhow::Result<Option<Input>> {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let directory = path.parent().filter(|it| !it.as_os_str().is_empty()).unwrap_or(Path::new("."));
    if (name.starts_with("dns.") || name.starts_with("ssl.")) && Input::is_zeek_directory(directory) {
        anyhow::bail!("{} is read together with conn.log: name their directory instead", path.display());
    }
    let is_certain = Input::is_zeek_directory(path) || name.contains(".pcap") || name.starts_with("conn.");
    match (is_certain || path.is_file()).then(|| Input::open(path, Filter::default())) {
        opened if is_certain => opened.transpose(),
        opened => Ok(opened
            .and_then(Result::ok)
            .filter(|input| !matches!(input, Input::Rows(log, _) if log.rows == 0))),
    }
}

impl Replay {
    pub(crate) fn run_traffic(
        &self,
        path: &Path,
        input: Input,
        summary: &mut Summary,
        on_block: &mut dyn FnMut(&Block) -> io::Result<()>,
    ) -> anyhow::Result<()> {
        let settings = PipelineSettings::for_file(&self.own, self.application);
        let mut pipeline = Pipeline::new(PipelineSettings {
            baselines: Some(BaselineLimits::default()),
            transactions: false,
            ..settings
        });
        let (name, mut cluster, mut outcome) =
            (path.display().to_string(), Cluster::new(self.policy()?, Timestamp::default())?, Ok(()));
        let replayed = input.replay(&mut pipeline, &mut |output| {
            let (ReplayOutput::Evidence(at, record), Ok(())) = (output, &outcome) else { return };
            outcome = cluster.observe(&record, at).and_then(|decisions| {
                for block in decisions.into_iter().filter_map(|decision| Block::new(decision, &name, 0, at)) {
                    on_block(&block)?;
                    summary.add_block(block, Standing::Stranger);
                }
                Ok(())
            });
        });
        outcome?;
        let replayed = replayed.with_context(|| name.clone())?;
        for problem in replayed.broken.into_iter().chain(replayed.remark.map(anyhow::Error::msg)) {
            summary.skip(path, &problem.context("only a part"));
        }
        let is_unknown = self.own.is_empty() && replayed.local.is_empty();
        let is_own = |host: &str| {
            is_unknown || !self.own.is_empty() || host.parse().is_ok_and(|it| replayed.local.contains(&it))
        };
        summary.traffic.suspects.extend(cluster.signs.ranking().into_iter().filter(|it| is_own(&it.host)));
        summary.traffic.suspects.sort_by_key(|it| std::cmp::Reverse(it.points));
        if !self.own.is_empty() && !pipeline.has_own_calls() {
            summary.traffic.without_own.push(name);
        }
        summary.traffic.recordings += 1;
        summary.traffic.packets += replayed.packets;
        summary.traffic.lacks_own |= is_unknown;
        Ok(())
    }
}
