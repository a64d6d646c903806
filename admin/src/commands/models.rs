//! `models`: shows, trains and activates learned models.

use super::{POLL_INTERVAL, change};
use crate::{
    Failure,
    args::ModelCommand,
    cluster::{Cluster, Retry},
    moment::ago,
    output::{Output, View, pairs, table},
};
use netguard_client::progress::Progress;
use netguard_proto::{
    json::{ModelDrift, ModelVersion, Models},
    v1::{self, preview_request::Change},
};
use serde::Serialize;

/// The result of `models drift`.
#[derive(Serialize)]
struct Drift {
    drift: Option<ModelDrift>,
}

pub(super) async fn execute(
    command: Option<ModelCommand>,
    cluster: &mut Cluster,
    output: &mut Output<'_>,
) -> Result<(), Failure> {
    let change = match command.unwrap_or(ModelCommand::List) {
        ModelCommand::List => return output.show(&fetch(cluster).await?),
        ModelCommand::Show { version } => return output.show(find(&fetch(cluster).await?, version)?),
        ModelCommand::Drift => return output.show(&Drift { drift: fetch(cluster).await?.drift }),
        ModelCommand::Train { seed, wait: true } if !output.is_preview => {
            return output.show(&train(seed, cluster).await?);
        }
        ModelCommand::Train { seed, .. } => Change::TrainModel(v1::TrainModelRequest { seed }),
        ModelCommand::Activate { version } => Change::ActivateModel(v1::ActivateModelRequest { version }),
        ModelCommand::Off => Change::SwitchModels(v1::SwitchModelsRequest { on: false }),
        ModelCommand::On => Change::SwitchModels(v1::SwitchModelsRequest { on: true }),
    };
    change::make(Retry::Never, change, cluster, output).await
}

/// Requests a training, and returns the models once it has ended.
async fn train(seed: Option<u64>, cluster: &mut Cluster) -> Result<Models, Failure> {
    let (progress, request) = (Progress::start("training"), v1::TrainModelRequest { seed });
    cluster.call(Retry::Never, async |mut client| client.train_model(request).await).await?;
    loop {
        let models = fetch(cluster).await?;
        if !models.training {
            return Ok(models);
        }
        progress.describe(&models.next);
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

async fn fetch(cluster: &mut Cluster) -> Result<Models, Failure> {
    let all = v1::ListModelsRequest {};
    Ok(cluster.call(Retry::Safe, async |mut client| client.list_models(all).await).await?.into())
}

fn find(models: &Models, version: Option<u64>) -> Result<&ModelVersion, Failure> {
    let found = models.versions.iter().find(|it| version.is_none_or(|version| version == it.version));
    found.ok_or_else(|| {
        Failure::Refused(match version {
            Some(version) => format!("there is no version {version}: `netguard models` lists them"),
            None => format!("there is no version yet, and the state is {}: {}", models.state, models.next),
        })
    })
}

impl View for Models {
    fn text(&self, now: u64) -> String {
        let Self { windows, days, needed_windows, needed_days, .. } = self;
        let v1::ModelBudget { false_alarms, hosts, daily_limit, alerts_today, suppressed_today } =
            self.budget;
        let state = pairs(&[
            ("state", format!("{}{}", self.state, if self.training { ", and training" } else { "" })),
            ("next", self.next.clone()),
            (
                "samples",
                format!(
                    "{windows} from {days:.1} days, each of one address in one minute; a training needs {needed_windows} from {needed_days} days"
                ),
            ),
            ("hosts", hosts.to_string()),
            ("budget", format!("{false_alarms} false alarms for each host and day; a model never blocks")),
            (
                "alerts today",
                format!("{alerts_today} of at most {daily_limit}; {suppressed_today} more were only counted"),
            ),
            ("drift", self.drift.as_ref().map(ModelDrift::sentence).unwrap_or_default()),
        ]);
        if self.versions.is_empty() {
            return state;
        }
        let rows = self.versions.iter().map(|it| {
            let (version, trained) = (it.version.to_string(), ago(it.trained_at_us, now));
            [version, it.state.clone(), trained, it.auc("together"), it.auc("rule"), it.why.clone()]
        });
        let versions = table(["VERSION", "STATE", "TRAINED", "AUC", "SIMPLE RULE", "WHY"], rows);
        format!(
            "{state}\n\n{versions}\n\nAUC: 1 is perfect, 0.5 is chance. For all figures: `netguard models show VERSION`"
        )
    }
}

impl View for ModelVersion {
    fn text(&self, now: u64) -> String {
        let mut facts = vec![
            ("Version", self.version.to_string()),
            ("State", self.state.clone()),
            ("Why", self.why.clone()),
            ("Trained", ago(self.trained_at_us, now)),
        ];
        facts.extend(self.facts());
        if self.state == "ready" {
            facts.push(("Next", format!("netguard models activate {}", self.version)));
        }
        if self.figures.is_empty() {
            return pairs(&facts);
        }
        let rows = self.figures.iter().map(v1::ModelFigures::cells);
        let figures = table(["MODEL", "USED", "AUC", "RECALL", "LOSS"], rows);
        format!("{}\n\n{figures}\n\n{}", pairs(&facts), Self::LEGEND.replace(". ", ".\n"))
    }
}

impl View for Drift {
    fn text(&self, now: u64) -> String {
        let Some(drift) = &self.drift else {
            return "Nothing was compared yet: that takes an active version, and newer samples. See `netguard models`.".to_owned();
        };
        let rows = drift.measures.iter().map(|it| {
            let drifted = if it.index >= drift.limit { "yes" } else { "no" };
            [it.measure.clone(), format!("{:.2}", it.index), drifted.to_owned()]
        });
        let (measures, at) = (table(["MEASURE", "INDEX", "DRIFTED"], rows), ago(drift.at_us, now));
        let legend = format!("A measure has drifted from a population stability index of {}.", drift.limit);
        format!("{}\nCompared {at}. {legend}\n\n{measures}", drift.sentence())
    }
}
