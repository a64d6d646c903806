//! Shows, trains, activates and switches the learned models.

mod message;

use super::{
    Service,
    error::ServiceError,
    writer::{ChangeContext, Written},
};
use crate::{
    caller::Caller,
    models::{self, progress_of, random_seed},
};
use netguard_cluster::wall_clock::now;
use netguard_ledger::{Command, ModelCommand, Outcome, TrainingRequest};
use netguard_proto::v1;

impl Service {
    pub(crate) async fn lead_models(self) {
        models::lead(&self.shared.pipeline).await;
    }

    pub(crate) async fn list_models(
        &self,
        _: &Caller,
        _: v1::ListModelsRequest,
    ) -> Result<v1::ListModelsResponse, ServiceError> {
        let counts = self.shared.pipeline.samples.counts().await;
        Ok(message::overview(&self.ledger(), &counts, now()))
    }

    /// Requests a training, which the leader makes in the background.
    ///
    /// Errors: there are too few samples, or models are off.
    pub(crate) async fn train_model(
        &self,
        by: ChangeContext,
        request: v1::TrainModelRequest,
    ) -> Result<Written, ServiceError> {
        let v1::TrainModelRequest { seed } = request;
        let progress = progress_of(&self.shared.pipeline.samples.counts().await);
        if let Some(why) =
            message::obstacle(&self.ledger()).map(String::from).or_else(|| message::lack(progress))
        {
            return Err(ServiceError::precondition(why));
        }
        let request =
            TrainingRequest { cause: by.caller.actor().to_string(), seed: seed.unwrap_or_else(random_seed) };
        let then = "`netguard models` shows the new version when it is done";
        self.change_models(by, ModelCommand::Train(request), "a training is requested", then).await
    }

    /// Activates a version that has passed a shadow phase, also an earlier one.
    pub(crate) async fn activate_model(
        &self,
        by: ChangeContext,
        request: v1::ActivateModelRequest,
    ) -> Result<Written, ServiceError> {
        let v1::ActivateModelRequest { version } = request;
        let state = format!("version {version} is active");
        self.change_models(
            by,
            ModelCommand::Activate { version },
            &state,
            "it raises alerts, and never blocks",
        )
        .await
    }

    pub(crate) async fn switch_models(
        &self,
        by: ChangeContext,
        request: v1::SwitchModelsRequest,
    ) -> Result<Written, ServiceError> {
        let on = request.on;
        let (state, then) = match on {
            true => ("models are on", "sensors send samples, and score with the versions in use"),
            false => ("models are off", "sensors neither sample nor score until `netguard models on`"),
        };
        self.change_models(by, ModelCommand::Switch { on }, state, then).await
    }

    async fn change_models(
        &self,
        by: ChangeContext,
        command: ModelCommand,
        state: &str,
        then: &str,
    ) -> Result<Written, ServiceError> {
        let describe = |outcome: &Outcome| {
            format!("{state}{}: {then}", if *outcome == Outcome::Unchanged { " already" } else { "" })
        };
        self.writer(command.action(), by)
            .commit_and_describe(Command::Model(Box::new(command)), describe)
            .await
    }
}
