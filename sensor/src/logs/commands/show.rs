//! Shows the lines that led to a decision.

use super::{STANDALONE, Show, in_directory, on_this_host};
use crate::{
    config::SensorConfig,
    logs::{KeptLine, kept_lines},
};
use anyhow::Context as _;
use netguard_client::{endpoints::Endpoints, identity::Identity};
use netguard_core::{
    decision::DecisionId,
    escape::one_line,
    net::{Prefix, parse_address},
    time::{Timestamp, eve_time},
};
use netguard_proto::v1::{FindSourceRequest, decision_service_client::DecisionServiceClient};
use std::io;

impl Show {
    pub(super) async fn run(self, out: &mut impl io::Write) -> anyhow::Result<()> {
        let config = SensorConfig::load_or_default(self.config.as_deref())?;
        let mut config = match &self.data_dir {
            Some(data_dir) => in_directory(config, data_dir),
            None => on_this_host(config, STANDALONE),
        };
        if !self.coordinators.is_empty() {
            config.coordinators = self.coordinators;
        }
        netguard_client::known_coordinators::fill_in(
            &mut config.coordinators,
            &config.data_dir.join("identity"),
        );
        let source = match (parse_address(&self.what), self.what.parse::<DecisionId>()) {
            (Ok(address), _) => Prefix::host(address),
            (_, Ok(id)) => find_source(&config, id).await?,
            _ => anyhow::bail!(
                "{:?} is neither an address nor the id of a decision, which has 32 hex digits: name the address of the attacker",
                self.what
            ),
        };
        let lines = kept_lines(&config.data_dir, source)
            .with_context(|| format!("cannot read the kept lines in {}", config.data_dir.display()))?;
        if lines.is_empty() {
            writeln!(out, "no log of this host has lines about {source}, or they are too old")?;
        }
        lines.iter().try_for_each(|line| write_line(line, out))?;
        Ok(())
    }
}

/// Requests the source of a decision from the cluster.
async fn find_source(config: &SensorConfig, id: DecisionId) -> anyhow::Result<Prefix> {
    let directory = config.data_dir.join("identity");
    let identity = Identity::load(&directory)?;
    let endpoints = Endpoints::new(config.coordinators.clone())
        .context("name the address instead of the decision, or a coordinator with --coordinator HOST:7443")?
        .remembering(&directory);
    let (address, channel) = endpoints.connect(&identity).await?;
    let request = FindSourceRequest { decision_id: id.0.to_be_bytes().to_vec() };
    let found = DecisionServiceClient::new(channel).find_source(request).await;
    let found = found.with_context(|| format!("coordinator {address}"))?.into_inner();
    Ok(found.source.context("the coordinator returned no source")?.try_into()?)
}

fn write_line(line: &KeptLine, out: &mut impl io::Write) -> io::Result<()> {
    let KeptLine { at, source, log, rule, text } = line;
    let at = eve_time(Timestamp::from_micros(*at));
    writeln!(out, "{at} {} {rule} {source}: {}", one_line(log), one_line(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_cannot_control_the_terminal() {
        let line = KeptLine {
            at: 1_800_000_000_000_000,
            source: [203, 0, 113, 7].into(),
            log: "journal".to_owned(),
            rule: "refused_login".to_owned(),
            text: "Failed password for \u{1b}[2Jroot".to_owned(),
        };
        let mut out = Vec::new();
        write_line(&line, &mut out).unwrap();
        assert_eq!(
            String::from_utf8(out).unwrap(),
            "2027-01-15T08:00:00.000000+0000 journal refused_login 203.0.113.7: Failed password for \\u{1b}[2Jroot\n"
        );
    }
}
