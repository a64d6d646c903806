//! Adds, tests and removes the channels for alerts.

use super::{
    Change, Control, Field, Known, Wrong,
    action::{Action, Input, Trial, Words, no_fields},
};
use crate::{parts::Place, problem::Problem, session::Visitor, untrusted::text};
use maud::html;
use netguard_core::alert::ChannelKind;
use netguard_proto::v1::{
    ListChannelsRequest, RemoveChannelRequest, SetChannelRequest, TestChannelRequest,
    preview_request::Change as Request,
};
use std::time::Duration;

/// Longest wait for the result of a test. A coordinator waits 40 s for the relay.
const TEST_TIMEOUT: Duration = Duration::from_secs(50);
const SEVERITIES: [(&str, &str); 3] = [
    ("", "everything that needs a person"),
    ("error", "only errors and critical alerts"),
    ("notice", "also each blocked attacker"),
];

pub(super) const ADD: Action = Action {
    place: Place::Alerts,
    fields,
    title: |_, change| html! { "Add the channel " (text(&name(change))) ", and send a test" },
    request,
    preview: |trial| Box::pin(preview(trial)),
};

pub(super) const REMOVE: Action = Action {
    place: Place::Alerts,
    fields: no_fields,
    title: |name, _| html! { "Remove the channel " (name) },
    request: |input| Ok(Request::RemoveChannel(RemoveChannelRequest { name: input.what })),
    preview: |_| {
        Words::effect(
            "It gets no further alerts. To add it again, you need its address and its password or key.",
        )
        .ready()
    },
};

fn kind(change: &Change) -> ChannelKind {
    ChannelKind::named(change.get("to")).unwrap_or(ChannelKind::Email)
}

fn name(change: &Change) -> String {
    change.given("what").map_or_else(|| kind(change).name().to_owned(), |name| name.to_lowercase())
}

const fn title(kind: ChannelKind) -> &'static str {
    match kind {
        ChannelKind::Email => "Mail",
        ChannelKind::Slack => "Slack",
        ChannelKind::Teams => "Teams",
        ChannelKind::PagerDuty => "PagerDuty",
        ChannelKind::Webhook => "Webhook",
    }
}

fn fields(change: &Change, _: &Known) -> Vec<Field> {
    let address = |label, hint| Field::text("address", label).hint(hint).required().blamed();
    let secret = |label, hint| Field::text("secret", label).hint(hint).control(Control::Secret);
    let own = match kind(change) {
        ChannelKind::Email => vec![
            Field::text("recipients", "Recipients").hint("Mail addresses, separated by commas.").required(),
            address("Mail server", "smtps://mail.example, or smtp://mail.example:587 with STARTTLS."),
            Field::text("user", "User").hint("If the server needs a login."),
            secret("Password", ""),
            Field::text("from", "Sender")
                .hint("By default the user, or netguard in the domain of the first recipient.")
                .folded(),
            Field::choice(
                "tls",
                "Encryption",
                [("yes", "TLS"), ("no", "none, for a server on the same host")],
            )
            .folded(),
        ],
        ChannelKind::Slack => {
            vec![address("Address of the incoming webhook", "Mattermost and Rocket.Chat have the same.")]
        }
        ChannelKind::Teams => {
            vec![address(
                "Address of the workflow",
                "Use \"Post to a channel when a webhook request is received\".",
            )]
        }
        ChannelKind::PagerDuty => vec![
            secret("Integration key", "Of the Events API v2.").required(),
            Field::text("address", "Address for events")
                .hint("Only for accounts in the EU: https://events.eu.pagerduty.com/v2/enqueue")
                .blamed()
                .folded(),
        ],
        ChannelKind::Webhook => {
            vec![
                address("Address", "It gets each alert as JSON."),
                secret("Bearer token", "If the server needs one."),
            ]
        }
    };
    let kinds =
        Field::choice("to", "Send alerts to", ChannelKind::ALL.map(|kind| (kind.name(), title(kind))));
    let last = vec![
        Field::choice("severity", "It gets", SEVERITIES).folded(),
        Field::text("what", "Name").hint("For commands and lists. By default that of its type.").folded(),
        // The name under which this dialog has stored a channel whose test then failed.
        Field::hidden("replaces"),
    ];
    [vec![kinds.initially(ChannelKind::Email.name())], own, last].concat()
}

fn request(Input { change, .. }: Input<'_>) -> Result<Request, Wrong> {
    let [address, secret, from, user, severity] =
        ["address", "secret", "from", "user", "severity"].map(|field| change.get(field).to_owned());
    if let Some(wrong) = change.list("recipients").find(|recipient| !recipient.contains('@')) {
        return Err(Wrong::at("recipients", format!("`{wrong}` is no mail address")));
    }
    Ok(Request::SetChannel(SetChannelRequest {
        name: Change::new(change.act, name(change)).name("what")?,
        to: kind(change).name().to_owned(),
        recipients: change.list("recipients").map(str::to_owned).collect(),
        without_tls: change.get("tls") == "no",
        address,
        secret,
        from,
        user,
        severity,
    }))
}

async fn preview(Trial { visitor, change, .. }: Trial<'_>) -> Result<Words, Problem> {
    let (name, listed) =
        (name(change), visitor.cluster().list_channels(ListChannelsRequest {}).await?.into_inner());
    let mut words = Words::effect("It gets a test message now, and alerts from then on.");
    if name != change.get("replaces") && listed.added.iter().any(|known| known.name == name) {
        words.wrong =
            Some(Wrong::at("what", format!("there is a channel {name} already: choose another name")));
    }
    Ok(words)
}

/// Returns the channel's answer to a test message.
pub(crate) async fn send_test(visitor: &Visitor, name: &str) -> Result<String, Problem> {
    let mut cluster = visitor.console.cluster.as_person_within(TEST_TIMEOUT, &visitor.credential);
    Ok(cluster.test_channel(TestChannelRequest { name: name.to_owned() }).await?.into_inner().outcome)
}
