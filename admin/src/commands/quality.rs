//! `quality`: shows how good detection was on each day, and imports runs of the lab.

use super::{change, import::read_up_to};
use crate::{
    Failure,
    args::{QualityArgs, QualityCommand},
    cluster::{Cluster, Retry},
    output::{Output, View, table},
};
use netguard_intel::lists::decode::{decode, lines, trim_invisible};
use netguard_proto::{
    json::{Quality, QualityMeasure},
    v1::{self, preview_request::Change},
};
use serde::Deserialize;

const MAX_FILE_MIB: usize = 16;

/// What is read of the lab's result.
#[derive(Deserialize)]
struct Run {
    quality: Vec<Figure>,
}

#[derive(Deserialize)]
struct Figure {
    measure: String,
    kind: Option<String>,
    value: f64,
    cases: u64,
}

pub(super) async fn execute(
    QualityArgs { days, command }: QualityArgs,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let Some(QualityCommand::Import { file }) = command else {
        let request = v1::GetQualityRequest { days };
        let found = cluster.call(Retry::Safe, async |mut client| client.get_quality(request).await).await?;
        return output.show(&Quality::from(found));
    };
    let figures = read(&read_up_to(&file, MAX_FILE_MIB << 20)?).map_err(|why| {
        let file = file.display();
        Failure::usage(format!(
            "{file}: {why}; save the whole output of `netguard-lab evaluate --json`. Nothing was imported"
        ))
    })?;
    if figures.is_empty() {
        return Err(Failure::usage(
            "that run has no figures: evaluate captures with known truth (`--data DIR`)",
        ));
    }
    change::make(Retry::Safe, Change::ImportQuality(v1::ImportQualityRequest { figures }), cluster, output)
        .await
}

/// Reads the last JSON object in a file, which may have tables and other text around it. If that object is damaged, an earlier run
/// never takes its place.
fn read(bytes: &[u8]) -> Result<Vec<v1::QualityFigure>, String> {
    if bytes.len() > MAX_FILE_MIB << 20 {
        return Err(format!("it has more than {MAX_FILE_MIB} MiB"));
    }
    let decoded = decode(bytes);
    let (mut text, mut start) = (String::new(), None);
    for (number, line) in lines(&decoded.text) {
        let line = trim_invisible(line);
        // An object inside another follows one of these characters.
        if line.starts_with('{') && (start.is_none() || !text.trim_end().ends_with(['[', ','])) {
            start = Some(number);
            text.clear();
        }
        text.extend([line, "\n"]);
    }
    let line = start.ok_or("it has no JSON object")?;
    let run = Run::deserialize(&mut serde_json::Deserializer::from_str(&text));
    let run = run.map_err(|error| format!("in the JSON object that begins in line {line}: {error}"))?;
    let figures = run.quality.into_iter().map(|Figure { measure, kind, value, cases }| v1::QualityFigure {
        measure,
        kind: kind.unwrap_or_default(),
        value,
        cases,
    });
    Ok(figures.collect())
}

impl View for Quality {
    fn text(&self, _: u64) -> String {
        let mut sections = Vec::new();
        for measure in QualityMeasure::ALL {
            let figures = self.of(&measure);
            if figures.is_empty() {
                continue;
            }
            let rows = figures.into_iter().map(|(record, it)| {
                let (day, origin) = (record.date().to_owned(), if record.lab { "lab" } else { "fleet" });
                [day, origin.to_owned(), measure.format(it.value), it.cases.to_string(), it.kind.clone()]
            });
            let rows = table(["DAY (UTC)", "FROM", "VALUE", "CASES", "KIND"], rows);
            sections.push(format!("{}\n{}\n{rows}", measure.title, measure.meaning));
        }
        if sections.len() < QualityMeasure::ALL.len() {
            let absent = if sections.is_empty() {
                "There are no cases in these days"
            } else {
                "Measures without cases are absent"
            };
            sections.push(format!("{absent}. Cases are decisions, sessions at decoys, and alerts that you resolve:\n  netguard alerts resolve ID --as real --technique T1110"));
        }
        sections.join("\n\n")
    }
}
