//! Describes an audit entry in a sentence. The trail stores texts that its hashes cover, so the sentence is made of
//! those, in the forms of all releases.

use netguard_core::{
    event::{AllowlistEvent, DecisionEvent, Event, EventDecision, EventRecord, PersonAction, PersonEvent},
    identity::SpiffeId,
    time::{Timestamp, format_duration},
};
use std::{fmt, net::Ipv6Addr};

/// What the target of an action is.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum About {
    /// An address, a network, a service, a DNS name or a decision.
    Source,
    Host,
    Person,
    Alert,
    /// A channel or a silence.
    Notifying,
    Policy,
    Feed,
    Decoys,
    Models,
    /// A rollout or a join token.
    Fleet,
    #[default]
    Other,
}

/// An action in words: "alice" "blocked " "203.0.113.7" " for 4h", with the reason "scans".
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Sentence {
    pub person: String,
    /// The words before the target and after it, with their spaces.
    pub before: String,
    pub target: String,
    pub after: String,
    pub about: About,
    pub reason: String,
}

/// Whether the text after the first colon of a subject is the reason that a person gave.
const REASON: bool = true;
const DETAIL: bool = false;

/// Each action with its verb in the past and in the infinitive, and the words around its subject.
#[rustfmt::skip]
const ACTIONS: &[(&str, &str, &str, &str, About, bool)] = &[
    ("block", "blocked", "block", "{}", About::Source, REASON),
    ("throttle", "throttled", "throttle", "{}", About::Source, REASON),
    ("unblock", "unblocked", "unblock", "{}", About::Source, REASON),
    ("prolong", "extended", "extend", "the {}", About::Source, REASON),
    ("decision.change", "changed", "change", "the {}", About::Source, DETAIL),
    ("undo", "undid", "undo", "{}", About::Source, REASON),
    ("propose", "decided", "decide", "to {}", About::Source, DETAIL),
    ("detect", "reported", "report", "{}", About::Source, DETAIL),
    ("import", "imported", "import", "a {}", About::Other, DETAIL),
    ("forget", "erased", "erase", "the reputation of {}", About::Source, DETAIL),
    ("allowlist.add", "put", "put", "{} on the allowlist", About::Source, REASON),
    ("allowlist.remove", "removed", "remove", "{} from the allowlist", About::Source, DETAIL),
    ("policy.apply", "changed", "change", "the policy to {}", About::Policy, DETAIL),
    ("access.accept", "accepted", "accept", "the new addresses of {}", About::Other, DETAIL),
    ("suspects.expect", "marked", "mark", "{} as expected", About::Source, REASON),
    ("suspects.unexpect", "removed", "remove", "the mark as expected from {}", About::Source, DETAIL),
    ("alerts.acknowledge", "acknowledged", "acknowledge", "alert {}", About::Alert, DETAIL),
    ("alerts.resolve", "resolved", "resolve", "alert {}", About::Alert, DETAIL),
    ("alerts.silence", "silenced", "silence", "the alerts with {}", About::Notifying, REASON),
    ("alerts.unsilence", "ended", "end", "silence {}", About::Notifying, DETAIL),
    ("alerts.test", "sent", "send", "a test message to the channel {}", About::Notifying, DETAIL),
    ("channel.set", "set", "set", "the channel {}", About::Notifying, DETAIL),
    ("channel.remove", "removed", "remove", "the channel {}", About::Notifying, DETAIL),
    ("rollout.promote", "promoted", "promote", "rollout {} to all hosts", About::Fleet, REASON),
    ("rollout.revert", "reverted", "revert", "rollout {}", About::Fleet, REASON),
    ("token.create", "created", "create", "the join token {}", About::Fleet, DETAIL),
    ("token.revoke", "withdrew", "withdraw", "the join token {}", About::Fleet, DETAIL),
    ("enrol", "enrolled", "enrol", "{}", About::Host, DETAIL),
    ("renew", "renewed", "renew", "the certificate of {}", About::Other, DETAIL),
    ("agent.revoke", "revoked", "revoke", "{}", About::Other, REASON),
    ("host.remove", "removed", "remove", "the host {}", About::Host, DETAIL),
    ("host.rename", "renamed", "rename", "the host {}", About::Host, DETAIL),
    ("host.replace", "allowed", "allow", "a new machine for {}", About::Host, DETAIL),
    ("host.label", "changed", "change", "the labels of {}", About::Host, DETAIL),
    ("capture.stop", "paused", "pause", "the capture on {}", About::Host, REASON),
    ("capture.start", "resumed", "resume", "the capture on {}", About::Host, DETAIL),
    ("capture.save", "saved", "save", "the packets of {}", About::Host, DETAIL),
    ("feed.set", "set", "set", "the feed {}", About::Feed, DETAIL),
    ("feed.refresh", "fetched", "fetch", "the feed {}", About::Feed, DETAIL),
    ("feed.enable", "enabled", "enable", "the feed {}", About::Feed, DETAIL),
    ("feed.disable", "disabled", "disable", "the feed {}", About::Feed, DETAIL),
    ("feed.accept", "accepted", "accept", "the change of the feed {}", About::Feed, DETAIL),
    ("feed.remove", "removed", "remove", "the feed {}", About::Feed, DETAIL),
    ("honeytoken.create", "created", "create", "the honeytoken {}", About::Decoys, DETAIL),
    ("honeytoken.revoke", "revoked", "revoke", "the honeytoken {}", About::Decoys, DETAIL),
    ("decoy.open", "opened", "open", "{}", About::Decoys, DETAIL),
    ("decoy.close", "closed", "close", "{}", About::Decoys, DETAIL),
    ("models.train", "trained", "train", "a model with {}", About::Models, DETAIL),
    ("models.activate", "activated", "activate", "{} of the model", About::Models, DETAIL),
    ("models.on", "switched", "switch", "{} on", About::Models, DETAIL),
    ("models.off", "switched", "switch", "{} off", About::Models, DETAIL),
    ("content.add", "added", "add", "the rule pack {}", About::Other, DETAIL),
    ("content.remove", "removed", "remove", "the rule pack {}", About::Other, DETAIL),
    ("bouncer.add", "added", "add", "the bouncer {}", About::Other, DETAIL),
    ("bouncer.remove", "removed", "remove", "the bouncer {}", About::Other, DETAIL),
    ("person.add", "added", "add", "{}", About::Person, DETAIL),
    ("person.change", "changed", "change", "the account of {}", About::Person, DETAIL),
    ("person.remove", "removed", "remove", "the account of {}", About::Person, DETAIL),
    ("person.password", "set", "set", "the password of {}", About::Person, DETAIL),
    ("second_factor.add", "added", "add", "a second factor for {}", About::Person, DETAIL),
    ("second_factor.renew", "renewed", "renew", "the recovery codes of {}", About::Person, DETAIL),
    ("second_factor.remove", "removed", "remove", "the second factor of {}", About::Person, DETAIL),
    ("session.begin", "signed", "sign", "in {}", About::Other, DETAIL),
    ("session.end", "signed", "sign", "out {}", About::Person, DETAIL),
    ("api_token.create", "created", "create", "the API token {}", About::Other, DETAIL),
    ("api_token.revoke", "revoked", "revoke", "the API token {}", About::Other, DETAIL),
    ("session.refused", "refused", "refuse", "sign-ins: {}", About::Other, DETAIL),
    ("console.address", "set", "set", "the address of the console to {}", About::Other, DETAIL),
    ("admin.issue", "issued", "issue", "a certificate for {}", About::Other, DETAIL),
    ("admin.unknown", "saw", "record", "the unknown certificate {}", About::Other, DETAIL),
    ("admin.accept", "accepted", "accept", "the certificate of {}", About::Other, DETAIL),
    ("admin.refuse_unknown", "switched", "switch", "the refusal of unknown certificates {}", About::Other, DETAIL),
    ("ca.rotate", "began", "begin", "to replace the certificate authorities", About::Other, DETAIL),
    ("ca.renew", "began", "begin", "to renew all certificates in {}", About::Other, DETAIL),
    ("ca.present", "began", "begin", "to use the new certificates in {}", About::Other, DETAIL),
    ("ca.withdraw", "withdrew", "withdraw", "the old certificate authorities in {}", About::Other, DETAIL),
    ("initialise", "created", "create", "the cluster {}", About::Other, DETAIL),
    ("membership", "decided", "decide", "to {}", About::Other, DETAIL),
    ("cluster.upgrade", "upgraded", "upgrade", "the cluster {}", About::Other, DETAIL),
    ("cluster.clock", "set", "set", "the clock of the cluster {}", About::Other, DETAIL),
    ("expire", "removed", "remove", "expired entries", About::Other, DETAIL),
    ("never_block.set", "set", "set", "the never-block list of {}", About::Other, DETAIL),
    ("enrol.refused", "refused", "refuse", "an enrolment: {}", About::Other, DETAIL),
    ("agents.prune", "removed", "remove", "the agents that are long gone", About::Other, DETAIL),
    ("agent.left", "signed", "sign", "off {}", About::Other, DETAIL),
    ("agent.returned", "recorded", "record", "the return of {}", About::Other, DETAIL),
    ("host.deleted", "recorded", "record", "the deletion of the node {}", About::Host, DETAIL),
    ("host.returned", "recorded", "record", "the return of the node {}", About::Host, DETAIL),
    ("host.coordinator", "recorded", "record", "that {}", About::Host, DETAIL),
    ("sensor.networks", "recorded", "record", "the networks of {}", About::Host, DETAIL),
    ("sensor.accept", "accepted", "accept", "the networks of {}", About::Host, DETAIL),
    ("rollout.stage", "began", "begin", "rollout {}", About::Fleet, DETAIL),
    ("breaker.trip", "paused", "pause", "automatic blocks because of {}", About::Other, REASON),
    ("breaker.reset", "resumed", "resume", "automatic blocks: {}", About::Other, DETAIL),
    ("content.stage", "began", "begin", "to test the rule pack {}", About::Other, DETAIL),
    ("content.promote", "promoted", "promote", "the rule pack {} to all hosts", About::Other, REASON),
    ("content.rollback", "withdrew", "withdraw", "the rule pack {}", About::Other, REASON),
    ("outputs.test", "sent", "send", "a test event to the output {}", About::Other, DETAIL),
    ("outputs.retry", "sent", "send", "the refused events of the output {} again", About::Other, DETAIL),
    ("outputs.replay", "sent", "send", "stored events to the output {} again", About::Other, DETAIL),
    ("outputs.forget", "discarded", "discard", "the refused events of the output {}", About::Other, DETAIL),
    ("decoy.remove", "removed", "remove", "the decoy {}", About::Decoys, DETAIL),
    ("models.add", "added", "add", "{} of the model", About::Models, DETAIL),
    ("models.threshold", "set", "set", "the threshold for {} of the model", About::Models, DETAIL),
    ("models.refuse", "refused", "refuse", "{} of the model", About::Models, DETAIL),
    ("quality.import", "imported", "import", "{} on the quality of detections", About::Other, DETAIL),
];

/// Words of stored subjects, and what the sentence has in their place.
const REWORDED: [(&str, &str); 8] = [
    (" is removed from the fleet", ""),
    (" has the name ", " to "),
    (" can be replaced with ", " with "),
    (" is labelled ", " to "),
    ("admin:", ""),
    (" 1 entries", " 1 entry"),
    ("restored from a backup", "restore a backup"),
    ("recovered from ", "recover from "),
];

impl Sentence {
    /// Returns the sentence for an entry of the audit trail.
    #[must_use]
    pub fn new(actor: &str, action: &str, subject: &str, outcome: &str) -> Self {
        let (action, subject) = match (action, subject.split_once(' ')) {
            ("block", Some((verb @ ("block" | "throttle"), rest))) => (verb, rest),
            _ => (action, subject),
        };
        let Some(&(_, past, infinitive, pattern, about, has_reason)) =
            ACTIONS.iter().find(|row| row.0 == action)
        else {
            let before = format!("carried out {action}{}", if subject.is_empty() { "" } else { " for " });
            return Self { person: person(actor), before, target: subject.to_owned(), ..Self::default() };
        };
        let (subject, reason) = split_reason(subject).filter(|_| has_reason).unwrap_or((subject, ""));
        let subject = readable(action, about, subject, outcome);
        // The reason of a rollout's end begins with its author.
        let reason =
            reason.strip_prefix(&format!("by {actor}")).map_or(reason, |it| it.trim_start_matches(": "));
        let had_effect = !outcome.starts_with("refused") && !outcome.starts_with("unchanged");
        let verb = if had_effect { past.to_owned() } else { format!("tried to {infinitive}") };
        let (start, end) = target_in(&subject, about);
        let (left, right) = pattern.split_once("{}").unwrap_or((pattern, ""));
        let part = |range| subject.get(range).unwrap_or_default();
        Self {
            person: person(actor),
            before: format!("{verb} {left}{}", part(0..start)),
            target: part(start..end).to_owned(),
            after: format!("{}{right}", part(end..subject.len())),
            about,
            reason: reason.to_owned(),
        }
    }

    /// Returns the sentence for an event about a change that a person made. `None`: it is about something else.
    #[must_use]
    pub fn of_event(record: &EventRecord) -> Option<Self> {
        let actor = record.context.actor.as_deref()?;
        let (action, subject, reason) = match &record.event {
            Event::Decision(event) => change_of_decision(event, record.at)?,
            Event::Person(event) => {
                change_of_account(event).map(|(action, subject)| (action, subject, None))?
            }
            Event::Unblock(event) => {
                let it = &event.decision;
                ("unblock", format!("{}{}", it.target, scope(it)), event.lifted_because.as_deref())
            }
            Event::Allowlist(AllowlistEvent::Added { prefix, reason, .. }) => {
                ("allowlist.add", prefix.to_string(), Some(reason.as_str()))
            }
            Event::Allowlist(AllowlistEvent::Removed { prefix }) => {
                ("allowlist.remove", prefix.to_string(), None)
            }
            Event::Policy(event) => {
                ("policy.apply", format!("version {}, mode {}", event.version, event.mode), None)
            }
            _ => return None,
        };
        let is_by_program = actor.starts_with("coordinator ") || actor.starts_with("judge of ");
        let reason = reason.unwrap_or_default().to_owned();
        (!is_by_program).then(|| Self { reason, ..Self::new(actor, action, &subject, "") })
    }
}

impl fmt::Display for Sentence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { person, before, target, after, reason, .. } = self;
        write!(f, "{person} {before}{target}{after}")?;
        if reason.is_empty() { Ok(()) } else { write!(f, ": {reason}") }
    }
}

fn scope(decision: &EventDecision) -> String {
    decision.ports.as_ref().map(|ports| format!(" at {ports}")).unwrap_or_default()
}

/// Returns the action, the subject and the reason of a person's change at this time. `None`: it is part of an import.
fn change_of_decision(event: &DecisionEvent, at: Timestamp) -> Option<(&'static str, String, Option<&str>)> {
    let it = &event.decision;
    let (details, target) = (it.details.as_ref()?, format!("{}{}", it.target, scope(it)));
    if details.created_at >= at {
        let block = ("block", format!("{} {target}", it.verb), Some(details.reason.as_str()));
        return (it.origin.as_deref() == Some("admin")).then_some(block);
    }
    // The reason of an earlier decision is not this person's. A block also counts as extended when it gets an exception.
    let is_prolonged = event.extended == Some(true) && !details.has_holes;
    Some((if is_prolonged { "prolong" } else { "decision.change" }, format!("{} of {target}", it.verb), None))
}

/// Returns the action and the subject of a change of an account. `None`: the event is about a sign-in.
fn change_of_account(event: &PersonEvent) -> Option<(&'static str, String)> {
    let role = event.role.as_ref().map(|role| format!(" as {role}")).unwrap_or_default();
    let token = event.api_token.as_ref().map(|token| format!("{token} of ")).unwrap_or_default();
    let action = match event.action {
        PersonAction::Added => "person.add",
        PersonAction::Changed => "person.change",
        PersonAction::Removed => "person.remove",
        PersonAction::PasswordSet => "person.password",
        PersonAction::TokenCreated => "api_token.create",
        PersonAction::TokenRevoked => "api_token.revoke",
        PersonAction::SignedIn | PersonAction::SignInRefused | PersonAction::SignedOut => return None,
    };
    Some((action, format!("{token}{}{role}", event.person)))
}

/// Names a person, or a program by the name and the role in its certificate.
fn person(actor: &str) -> String {
    match (actor.parse::<SpiffeId>(), actor.split_once('@')) {
        (Ok(SpiffeId { role, id, .. }), _) => format!("{id} ({})", role.name()),
        (_, Some(("judge" | "leader", node))) => format!("coordinator {node}"),
        _ => actor.to_owned(),
    }
}

/// Splits a subject at the colon before its reason. The last colon of an IPv6 address is no such colon.
fn split_reason(subject: &str) -> Option<(&str, &str)> {
    subject.match_indices(": ").find_map(|(at, _)| {
        let word = subject.get(..=at)?.rsplit(' ').next()?;
        word.parse::<Ipv6Addr>().is_err().then_some((subject.get(..at)?, subject.get(at + 2..)?))
    })
}

/// Returns a stored subject in the words of the sentence.
fn readable(action: &str, about: About, subject: &str, outcome: &str) -> String {
    let is_id = |word: &str| word.len() == 32 && word.bytes().all(|byte| byte.is_ascii_hexdigit());
    let subject = match action {
        // Before version 8 of the ledger, only the outcome has the target: "decision ID: block TARGET (1 lifted)".
        "unblock" if is_id(subject) => {
            let decision = outcome.strip_prefix("decision ").and_then(|rest| rest.split_once(": "));
            let target = decision.and_then(|(_, rest)| rest.trim_end_matches(" (1 lifted)").split_once(' '));
            target.map_or(subject, |(_, target)| target)
        }
        "policy.apply" if subject.starts_with("over ") => {
            outcome.strip_prefix("policy ").unwrap_or("a new version")
        }
        "host.rename" => subject.trim_end_matches(" now"),
        _ => subject,
    };
    let mut words =
        REWORDED.iter().fold(subject.to_owned(), |text, (stored, shown)| text.replacen(stored, shown, 1));
    // The subject of a decision names its ports after "at".
    if about == About::Source || action == "import" {
        words = words.replacen(" at ", ", only ", 1);
    }
    if action == "host.label" {
        let label =
            |word: &str| word.strip_suffix('=').map_or_else(|| word.to_owned(), |key| format!("no {key}"));
        words = words.split(' ').map(label).collect::<Vec<_>>().join(" ");
    }
    let duration = words.strip_suffix(" s").and_then(|rest| rest.rsplit_once(" for "));
    match duration.and_then(|(rest, seconds)| Some((rest, seconds.parse().ok()?))) {
        Some((rest, seconds)) => format!("{rest} for {}", format_duration(seconds)),
        None => words,
    }
}

/// Returns where the target is in a subject: the first address, or else its first word.
fn target_in(subject: &str, about: About) -> (usize, usize) {
    let mut start = 0;
    for word in subject.split(' ').filter(|_| about == About::Source) {
        if crate::search::prefixes_in(word).next().is_some() {
            return (start, start + word.trim_end_matches(',').len());
        }
        start += word.len() + 1;
    }
    let end = match about {
        About::Policy | About::Models | About::Decoys => subject.find(','),
        About::Notifying if subject.contains(" for ") => subject.rfind(" for "),
        _ => subject.find([' ', ',']),
    };
    (0, subject.get(..end.unwrap_or(subject.len())).map_or(0, |word| word.trim_end_matches(':').len()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_of_all_releases_are_sentences_with_their_targets() {
        let id = "314774ce70bb5985691d1df820f2aadd";
        let lifted = format!("decision {id}: block 203.0.113.71 (only web) (1 lifted)");
        for (action, subject, outcome, expected) in [
            ("block", "block 203.0.113.7 for 14400 s", "", "blocked [203.0.113.7] for 4h"),
            (
                "block",
                "block 203.0.113.7 at web for 60 s: a: b",
                "",
                "blocked [203.0.113.7], only web for 1m: a: b",
            ),
            ("block", "throttle 2001:db8:: for 60 s", "refused: no", "tried to throttle [2001:db8::] for 1m"),
            ("unblock", id, &lifted, "unblocked [203.0.113.71] (only web)"),
            ("unblock", "2001:db8::: a customer", "", "unblocked [2001:db8::]: a customer"),
            ("undo", "the block of 192.0.2.1: oops", "done", "undid the block of [192.0.2.1]: oops"),
            ("undo", "change 7 about 192.0.2.1", "refused: no", "tried to undo change 7 about [192.0.2.1]"),
            (
                "prolong",
                "throttle of 192.0.2.1 for 60 s",
                "unchanged",
                "tried to extend the throttle of [192.0.2.1] for 1m",
            ),
            ("rollout.revert", "3: by alice: too wide", "", "reverted rollout [3]: too wide"),
            ("allowlist.add", "192.0.2.0/24: office", "", "put [192.0.2.0/24] on the allowlist: office"),
            ("policy.apply", "over version 3", "policy version 4", "changed the policy to [version 4]"),
            ("alerts.test", "ops", "number 5", "sent a test message to the channel [ops]"),
            ("alerts.resolve", "6 as real", "done", "resolved alert [6] as real"),
            (
                "alerts.silence",
                "kind web_scan for 1h: work",
                "",
                "silenced the alerts with [kind web_scan] for 1h: work",
            ),
            ("host.rename", "web-1 has the name web-2 now", "done", "renamed the host [web-1] to web-2"),
            (
                "host.label",
                "web-1 is labelled a=b site=",
                "done",
                "changed the labels of [web-1] to a=b no site",
            ),
            ("person.change", "bob: role admin:owner", "done", "changed the account of [bob]: role owner"),
            ("import", "block of 1 entries at mail", "imported", "imported a [block] of 1 entry, only mail"),
            ("cluster.upgrade", "to version 8", "done", "upgraded the cluster [to] version 8"),
            ("membership", "restored from a backup", "done", "decided to [restore] a backup"),
            ("membership", "add coordinator 2 at b:7444", "done", "decided to [add] coordinator 2 at b:7444"),
            (
                "content.rollback",
                "shop version 3: by alice: strict",
                "",
                "withdrew the rule pack [shop] version 3: strict",
            ),
            ("of.newer_version", "x", "done", "carried out of.newer_version for [x]"),
        ] {
            let words = Sentence::new("alice", action, subject, outcome);
            let marked = Sentence { target: format!("[{}]", words.target), ..words };
            assert_eq!(marked.to_string(), format!("alice {expected}"));
        }
    }
}
