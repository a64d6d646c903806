//! Alerts, and what silences them.

use super::{
    Context, Failure,
    cluster::NoFields,
    input::{Limit, Page, page_of},
};
use http::StatusCode;
use netguard_core::event::Severity;
use netguard_proto::{
    json::{AlertDetails, Alerts, Channels, Silences},
    v1::{
        ListAlertsRequest, ListChannelsRequest, ListSilencesRequest, ResolveAlertRequest, SetChannelRequest,
        preview_request::Change,
    },
};
use schemars::JsonSchema;
use serde::Deserialize;

/// The most alerts that a cluster lists, which are all that it has.
const ALL: u32 = 2_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum State {
    Open,
    Acknowledged,
    Over,
    Resolved,
}

impl State {
    const fn name(self) -> &'static str {
        match self {
            Self::Open => "open",
            Self::Acknowledged => "acknowledged",
            Self::Over => "over",
            Self::Resolved => "resolved",
        }
    }
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct AlertList {
    /// Without it, the list has the alerts that are open or acknowledged.
    state: Option<State>,
    /// How urgent they are.
    severity: Option<Severity>,
    /// An address or prefix that one of their attackers overlaps.
    source: String,
    limit: Limit,
    /// `next` of the previous page.
    next: String,
}

pub(super) async fn list(context: Context, query: AlertList) -> Result<Page<Alerts>, Failure> {
    let AlertList { state, severity, source, limit, next } = query;
    let with_ended = matches!(state, Some(State::Over | State::Resolved));
    let request = ListAlertsRequest { id: 0, with_ended, limit: ALL, source };
    let mut found: Alerts = context.cluster().list_alerts(request).await?.into_inner().into();
    found.alerts.retain(|alert| {
        state.is_none_or(|state| state.name() == alert.state)
            && severity.is_none_or(|severity| severity.name() == alert.severity)
    });
    let count = u32::try_from(found.alerts.len()).unwrap_or(u32::MAX);
    let (alerts, next) = page_of(found.alerts, limit, &next, |alert| alert.id.to_string())?;
    Ok(Page { list: Alerts { alerts, count }, next })
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct AlertId {
    /// The number of an alert.
    #[serde(deserialize_with = "netguard_proto::rest::number")]
    id: u64,
}

pub(super) async fn get(context: Context, AlertId { id }: AlertId) -> Result<AlertDetails, Failure> {
    // The cluster would list all.
    if id == 0 {
        return Err(Failure::new(StatusCode::NOT_FOUND, "there is no alert 0"));
    }
    let request = ListAlertsRequest { id, with_ended: true, limit: 1, source: String::new() };
    Ok(context.cluster().list_alerts(request).await?.into_inner().into())
}

#[derive(Debug, Clone, Copy, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Verdict {
    Real,
    FalseAlarm,
    Harmless,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Resolve {
    /// The number of an alert.
    #[serde(deserialize_with = "netguard_proto::rest::number")]
    id: u64,
    /// What it was.
    verdict: Verdict,
    /// The ATT&CK technique of a real attack, such as `T1110`.
    #[serde(default)]
    technique: String,
}

pub(super) fn resolve(_: &Context, Resolve { id, verdict, technique }: Resolve) -> Change {
    let verdict = match verdict {
        Verdict::Real => "real",
        Verdict::FalseAlarm => "false-alarm",
        Verdict::Harmless => "harmless",
    };
    Change::ResolveAlert(ResolveAlertRequest { id, verdict: verdict.to_owned(), technique })
}

pub(super) async fn list_channels(context: Context, _: NoFields) -> Result<Channels, Failure> {
    Ok(context.cluster().list_channels(ListChannelsRequest {}).await?.into_inner().into())
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct NewChannel {
    /// The name of the channel.
    name: String,
    /// `email`, `slack`, `teams`, `pagerduty` or `webhook`.
    to: String,
    /// The mail server, such as `smtps://mail.example`, or the web address. PagerDuty has a default.
    #[serde(default)]
    address: String,
    /// The password of the mail server, the integration key of PagerDuty, or the bearer token of a webhook.
    #[serde(default)]
    secret: String,
    /// For mail: the addresses of the recipients.
    #[serde(default)]
    recipients: Vec<String>,
    /// For mail: the sender.
    #[serde(default)]
    from: String,
    /// For mail: the name with which to log in.
    #[serde(default)]
    user: String,
    /// For mail: whether it is sent without STARTTLS.
    #[serde(default)]
    without_tls: bool,
    /// The lowest severity that it gets. By default warnings, and the daily notice of activity to review.
    severity: Option<Severity>,
}

pub(super) fn set_channel(_: &Context, channel: NewChannel) -> Change {
    let NewChannel { name, to, address, secret, recipients, from, user, without_tls, severity } = channel;
    let severity = severity.map(|it| it.name().to_owned()).unwrap_or_default();
    Change::SetChannel(SetChannelRequest {
        name,
        to,
        address,
        secret,
        recipients,
        from,
        user,
        without_tls,
        severity,
    })
}

#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub(super) struct SilenceList {
    limit: Limit,
    /// `next` of the previous page.
    next: String,
}

pub(super) async fn list_silences(
    context: Context,
    SilenceList { limit, next }: SilenceList,
) -> Result<Page<Silences>, Failure> {
    let found: Silences = context.cluster().list_silences(ListSilencesRequest {}).await?.into_inner().into();
    let (silences, next) = page_of(found.silences, limit, &next, |silence| silence.id.to_string())?;
    Ok(Page { list: Silences { silences }, next })
}
