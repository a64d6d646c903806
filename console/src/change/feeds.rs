//! Changes about feeds.

use super::{
    Act, Change, Control, Field, Wrong,
    action::{Action, Input, PendingWords, Trial, Words, no_fields},
};
use crate::{
    parts::{Place, counted, prose},
    untrusted::text,
};
use maud::{Html, html};
use netguard_core::time::format_duration;
use netguard_intel::CATALOGUE;
use netguard_proto::{
    json::Feed,
    v1::{FeedChange, FeedSettings, SetFeedRequest, preview_request::Change as Request},
};

const PROVIDERS: [(&str, &str); 6] = [
    ("", "recognised by the URL"),
    ("url", "a list"),
    ("taxii", "TAXII or OpenCTI"),
    ("misp", "MISP"),
    ("misp-feed", "a MISP feed"),
    ("otx", "OTX"),
];
const EFFECTS: [(&str, &str); 4] = [
    ("alert", "alert"),
    ("block", "alert, and block its addresses"),
    ("block-both", "alert, and block in both directions"),
    ("list", "nothing: a list for the policy"),
];

/// Returns the fields of a new feed, or those of this one with its settings. An empty one stays as it is.
pub(super) fn fields(feed: Option<&Feed>) -> Vec<Field> {
    let now = |field: Field, of: fn(&Feed) -> Option<String>| match feed.and_then(of) {
        Some(value) => field.initially(value),
        None => field,
    };
    let more = |name, label| Field::text(name, label).folded();
    let inside = [("", "as usual for it"), ("no", "on the internet"), ("yes", "in our own network")];
    let reserved = [("", "as usual for it"), ("no", "are refused"), ("yes", "are taken")];
    let effects = [("", "as usual for it")].into_iter().chain(EFFECTS);
    // The URL that the cluster shows lacks the values of its query, so the field does not begin with it.
    let url = Field::text("url", "URL").control(Control::Url).blamed();
    let list = Field::text("list", "Entries instead of a URL").hint("One a line.").control(Control::Lines(4));
    let sources = match feed.map(|feed| feed.sources.is_empty()) {
        None => vec![url, list.folded()],
        Some(true) => vec![list.blamed()],
        Some(false) => vec![url.hint("Empty: as it is.")],
    };
    let fetching = [
        now(Field::choice("provider", "Provider", PROVIDERS).folded(), |it| Some(it.provider.clone())),
        now(Field::choice("inside", "Its server is", inside).folded(), |it| yes_or_no(it.allow_private)),
        now(more("secret", "Secret").hint("The name of the file with its key on the coordinators."), |it| {
            it.secret.clone()
        }),
        now(more("every", "Interval").hint("Such as 6h."), |it| Some(format_duration(it.every_seconds))),
    ];
    let reading = [
        now(Field::choice("effect", "Action", effects), |it| Some(it.action.clone())),
        more("format", "Format").hint("If it is not recognised."),
        now(more("column", "Column, group or JSONPath with the entries"), |it| it.column.clone()),
        more("except", "False positives to except").hint("Addresses, names or URLs."),
        more("unexcept", "Exceptions to remove"),
        now(more("lifetime", "Days after which an entry has no confidence left"), |it| {
            Some(it.lifetime_days?.to_string())
        }),
        now(Field::choice("reserved", "Private and test ranges in it", reserved).folded(), |it| {
            yes_or_no(it.allow_reserved)
        }),
        now(more("confidence", "Confidence, 0 to 100"), |it| Some(it.confidence?.to_string())),
        now(more("reliability", "Percentage of each confidence that counts"), |it| {
            Some(it.reliability.to_string())
        }),
    ];
    let is_fetched = feed.is_none_or(|feed| !feed.sources.is_empty());
    sources.into_iter().chain(fetching.into_iter().filter(|_| is_fetched)).chain(reading).collect()
}

fn yes_or_no(is_so: bool) -> Option<String> {
    Some(if is_so { "yes" } else { "no" }.to_owned())
}

const fn action(
    title: fn(Html, &Change) -> Html,
    request: fn(Input<'_>) -> Result<Request, Wrong>,
) -> Action {
    Action { place: Place::Intel, fields: no_fields, title, request, preview }
}

pub(super) const ADD: Action = Action {
    fields: |_, _| [vec![Field::text("what", "Name").required()], fields(None)].concat(),
    ..action(|name, _| html! { "Add the feed " (name) }, |input| set(input, true))
};
pub(super) const SET: Action = Action {
    fields: |_, known| fields(known.feed.as_ref()),
    ..action(|name, _| html! { "Change the feed " (name) }, |input| set(input, false))
};
pub(super) const REFRESH: Action =
    action(|name, _| html! { "Fetch " (name) " now" }, |it| Ok(FeedChange::Refresh.of(it.what)));
pub(super) const ENABLE: Action =
    action(|name, _| html! { "Enable the feed " (name) }, |it| Ok(FeedChange::Enable.of(it.what)));
pub(super) const DISABLE: Action =
    action(|name, _| html! { "Disable the feed " (name) }, |it| Ok(FeedChange::Disable.of(it.what)));
pub(super) const ACCEPT: Action =
    action(|name, _| html! { "Accept the change of " (name) }, |it| Ok(FeedChange::Accept.of(it.what)));
pub(super) const REMOVE: Action =
    action(|name, _| html! { "Remove the feed " (name) }, |it| Ok(FeedChange::Remove.of(it.what)));

fn set(Input { change, .. }: Input<'_>, add: bool) -> Result<Request, Wrong> {
    let name = change.name("what")?;
    let has_source = change.given("url").or(change.given("list")).is_some();
    if add && !has_source && CATALOGUE.iter().all(|known| known.name != name) {
        return Err(Wrong::at("url", "this is needed"));
    }
    let words = |field| change.get(field).split_whitespace().map(str::to_owned).collect();
    let settings = FeedSettings {
        urls: change.given("url").into_iter().collect(),
        provider: change.given("provider"),
        secret: change.given("secret"),
        every_seconds: change.seconds("every")?,
        confidence: change.whole("confidence")?,
        reliability: change.whole("reliability")?,
        column: change.given("column"),
        lifetime_days: change.whole("lifetime")?,
        except: words("except"),
        unexcept: words("unexcept"),
        format: change.given("format"),
        // A field named `action` would hide the address of its form from scripts.
        action: change.given("effect"),
        allow_private: change.given("inside").map(|inside| inside == "yes"),
        allow_reserved: change.given("reserved").map(|reserved| reserved == "yes"),
    };
    let file = change.given("list").map(String::into_bytes);
    Ok(Request::SetFeed(SetFeedRequest { name, add, settings: Some(settings), file, complete: false }))
}

fn preview(Trial { change, preview, .. }: Trial<'_>) -> PendingWords<'_> {
    let mut words =
        Words { effects: vec![html! { "Afterwards " (prose(&preview.outcome)) "." }], ..Words::default() };
    if change.given("secret").is_some() || (change.act == Act::SetFeed && change.given("url").is_some()) {
        words.warnings.push(
            html! { "Its server gets the feed's secret " (text(change.get("secret"))) ", if there is one." },
        );
    }
    if change.get("inside") == "yes" {
        words.warnings.push(html! { "Coordinators may fetch it from inside addresses." });
    }
    if preview.made.count > 0 {
        words.warnings.push(html! {
            "It makes " (counted(preview.made.count, "block")) " on " (counted(preview.hosts, "host"))
            @if !preview.canaries.is_empty() { ", first on " (text(&preview.canaries.join(", "))) } "."
        });
    }
    words.ready()
}
