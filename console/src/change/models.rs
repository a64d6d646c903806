//! Changes about learned models.

use super::action::{Action, Words, no_fields};
use crate::parts::Place;
use maud::html;
use netguard_proto::v1::{
    ActivateModelRequest, SwitchModelsRequest, TrainModelRequest, preview_request::Change as Request,
};

pub(super) const TRAIN: Action = Action {
    place: Place::Models,
    fields: no_fields,
    title: |_, _| html! { "Train a new version" },
    request: |_| Ok(Request::TrainModel(TrainModelRequest { seed: None })),
    preview: |_| {
        Words::effect("It is trained in the background, and raises no alert before it has passed its shadow phase and is activated.").ready()
    },
};

pub(super) const ACTIVATE: Action = Action {
    place: Place::Models,
    fields: no_fields,
    title: |version, _| html! { "Activate version " (version) },
    request: |input| Ok(Request::ActivateModel(ActivateModelRequest { version: input.change.number()? })),
    preview: |_| {
        Words::effect("It raises alerts within the budget, instead of any other version. It never blocks.")
            .ready()
    },
};

pub(super) const OFF: Action = Action {
    title: |_, _| html! { "Switch models off" },
    request: |_| Ok(Request::SwitchModels(SwitchModelsRequest { on: false })),
    preview: |_| Words::effect("Sampling, training and scoring stop. Detection rules go on.").ready(),
    ..TRAIN
};

pub(super) const ON: Action = Action {
    title: |_, _| html! { "Switch models on" },
    request: |_| Ok(Request::SwitchModels(SwitchModelsRequest { on: true })),
    preview: |_| Words::effect("Sensors send samples again, without addresses, names or payload.").ready(),
    ..TRAIN
};
