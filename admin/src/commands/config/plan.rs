//! Turns the differences between the file and the fleet into the operations that single commands use.

use super::{
    current::Current,
    fields::{Fields, compare},
    file::{Allowed, Bouncer, Feed, FleetFile, Pack, Person, Source},
};
use crate::{
    Failure,
    commands::{allowlist::check_entry, content::source as packs, feeds::MAX_PREVIEWED, import::read_up_to},
    moment::parse_seconds,
};
use netguard_core::{
    content::{Bundle, ContentDigest},
    decision::Ports,
    identity::{Role, is_name},
    net::Prefix,
    policy::Labels,
};
use netguard_proto::v1::{self, FeedChange, preview_request::Change};
use serde::Serialize;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Action {
    Add,
    Change,
    Remove,
}

pub(super) enum Operation {
    /// Only the first one has a preview, since the others need its result.
    Changes(Vec<Change>),
    /// A new version of a pack, with its type.
    Pack(String, Bundle),
}

#[derive(Serialize)]
pub(super) struct Step {
    pub(super) action: Action,
    pub(super) section: &'static str,
    pub(super) name: String,
    pub(super) details: Vec<String>,
    /// Where the file has it, such as `feeds[2]`.
    #[serde(skip)]
    pub(super) place: String,
    #[serde(skip)]
    pub(super) operation: Operation,
}

impl Step {
    fn new(
        action: Action,
        section: &'static str,
        name: &str,
        place: &str,
        operation: impl Into<Operation>,
    ) -> Self {
        Self {
            action,
            section,
            name: name.to_owned(),
            details: Vec::new(),
            place: place.to_owned(),
            operation: operation.into(),
        }
    }
}

impl From<Change> for Operation {
    fn from(change: Change) -> Self {
        Self::Changes(vec![change])
    }
}

/// The operation that gives the fleet an entry, unless it certainly has it.
type Planned = Result<Option<Operation>, Failure>;

/// An entry of a list in the file.
trait Entry: Fields + Sized {
    const SECTION: &str;
    fn name(&self) -> String;
    fn plan(self, known: Option<&Self::Known>, source: &Source) -> Planned;
    fn removal(name: String) -> Change;
}

/// Returns the steps in a safe order: the allowlist grows before anything can block, and removals come last.
pub(super) fn steps(source: &Source, wanted: FleetFile, current: &Current) -> Result<Vec<Step>, Failure> {
    let mut steps = section(source, wanted.allowlist, &current.allowlist)?;
    steps.extend(wanted.labels.iter().flat_map(|wanted| labels(wanted, &current.labels)));
    steps.extend(section(source, wanted.packs, &current.packs)?);
    let mut feeds = section(source, wanted.feeds, &current.feeds)?;
    if let Some(policy) = wanted.policy {
        let named: BTreeSet<_> = policy.named_sources().iter().map(ToString::to_string).collect();
        steps.extend(feeds.extract_if(.., |step| named.contains(&step.name)));
        let yaml = serde_norway::to_string(&policy).map_err(std::io::Error::other)?;
        let change = Change::ApplyPolicy(v1::ApplyPolicyRequest {
            yaml,
            base_version: current.policy.version,
            dry_run: false,
        });
        steps.push(Step::new(Action::Change, "policy", "", "policy", change));
    }
    steps.extend(feeds);
    let has_owner = wanted.people.iter().flatten().any(|it| it.role.to_lowercase().ends_with("owner"));
    for mut step in section(source, wanted.people, &current.people)? {
        if !has_owner && current.people.get(&step.name).is_some_and(|it| it.role == "admin:owner") {
            step.details.push("the file has no owner: `netguard init --sign-in NAME` adds one".to_owned());
        }
        steps.push(step);
    }
    steps.extend(section(source, wanted.bouncers, &current.bouncers)?);
    steps.sort_by_key(|step| step.action == Action::Remove);
    Ok(steps)
}

fn section<E: Entry>(
    source: &Source,
    wanted: Option<Vec<E>>,
    known: &BTreeMap<String, E::Known>,
) -> Result<Vec<Step>, Failure> {
    let (mut steps, mut names) = (Vec::new(), BTreeSet::new());
    let Some(wanted) = wanted else { return Ok(steps) };
    for (index, entry) in wanted.into_iter().enumerate() {
        let (name, place) = (entry.name(), format!("{}[{index}]", E::SECTION));
        if !names.insert(name.clone()) {
            return Err(source.fault(&place, format!("{name} is listed twice")));
        }
        let action = if known.contains_key(&name) { Action::Change } else { Action::Add };
        let details = known.get(&name).map(|known| entry.changes(known)).unwrap_or_default();
        let planned = entry.plan(known.get(&name), source).map_err(|why| source.fault(&place, why))?;
        steps.extend(
            planned
                .map(|operation| Step { details, ..Step::new(action, E::SECTION, &name, &place, operation) }),
        );
    }
    let undeclared = known.keys().filter(|name| !names.contains(*name));
    steps.extend(
        undeclared
            .map(|name| Step::new(Action::Remove, E::SECTION, name, E::SECTION, E::removal(name.clone()))),
    );
    Ok(steps)
}

fn labels(wanted: &BTreeMap<String, Labels>, known: &BTreeMap<String, Labels>) -> Vec<Step> {
    let flat = |hosts: &BTreeMap<String, Labels>| -> BTreeMap<_, _> {
        hosts
            .iter()
            .flat_map(|(host, labels)| {
                labels.clone().into_iter().map(|(key, value)| ((host.clone(), key), value))
            })
            .collect()
    };
    let (wanted, known) = (flat(wanted), flat(known));
    let step = |action, (host, key): &(String, String), value: &str| {
        let request = v1::LabelHostRequest {
            name: host.clone(),
            labels: [(key.clone(), value.to_owned())].into(),
            ahead: true,
            coordinator: 0,
        };
        Step::new(
            action,
            "labels",
            format!("{host} {key}={value}").trim_end_matches('='),
            &format!("labels.{host}.{key}"),
            Change::LabelHost(request),
        )
    };
    let set = wanted.iter().filter(|(label, value)| known.get(label) != Some(value));
    let set = set.map(|(label, value)| match known.get(label) {
        Some(old) => Step {
            details: compare(&json!({ &label.1: old }), &json!({ &label.1: value })),
            ..step(Action::Change, label, value)
        },
        None => step(Action::Add, label, value),
    });
    set.chain(
        known.keys().filter(|label| !wanted.contains_key(label)).map(|label| step(Action::Remove, label, "")),
    )
    .collect()
}

fn require(holds: bool, otherwise: &str) -> Result<(), Failure> {
    if holds { Ok(()) } else { Err(Failure::usage(otherwise)) }
}

impl Entry for Allowed {
    const SECTION: &str = "allowlist";

    fn name(&self) -> String {
        self.prefix.parse::<Prefix>().map_or_else(
            |_| self.prefix.trim_end_matches('.').to_ascii_lowercase(),
            |prefix| prefix.to_string(),
        )
    }

    fn plan(self, known: Option<&String>, _: &Source) -> Planned {
        let Self { prefix, reason, wide } = self;
        check_entry(&prefix)?;
        Ok((known != Some(&reason)).then(|| {
            Change::AddAllowlist(v1::AllowlistEntry { prefix, reason, wide, ..Default::default() }).into()
        }))
    }

    fn removal(prefix: String) -> Change {
        Change::RemoveAllowlist(v1::RemoveAllowlistRequest { prefix })
    }
}

impl Entry for Feed {
    const SECTION: &str = "feeds";

    fn name(&self) -> String {
        self.name.clone()
    }

    fn plan(self, known: Option<&v1::Feed>, source: &Source) -> Planned {
        let Self { name, url: mut urls, secret, provider, format, confidence, reliability, action, .. } =
            self;
        let file = self.file.map(|file| read_up_to(&source.beside(&file), MAX_PREVIEWED)).transpose()?;
        require(
            file.as_ref().is_none_or(|file| file.len() <= MAX_PREVIEWED),
            "`file` has more than 3 MiB: give a URL, or upload it with `feeds add`",
        )?;
        urls.extend(self.url_file.map(|file| source.read_secret(&file)).transpose()?);
        if urls.is_empty() && file.is_none() {
            urls.extend(
                known
                    .filter(|it| it.credit.is_empty())
                    .iter()
                    .flat_map(|it| &it.settings)
                    .flat_map(|it| it.urls.clone()),
            );
        }
        let every_seconds =
            self.every.map(|text| parse_seconds(&text)).transpose().map_err(Failure::Usage)?;
        let (allow_private, allow_reserved) = (Some(self.allow_private), Some(self.allow_reserved));
        let settings = v1::FeedSettings {
            provider,
            urls,
            format,
            every_seconds,
            confidence,
            reliability,
            action,
            secret,
            allow_private,
            allow_reserved,
            column: self.column,
            lifetime_days: self.lifetime_days,
            except: self.except,
            unexcept: Vec::new(),
        };
        let set = |settings| {
            Change::SetFeed(v1::SetFeedRequest {
                name: name.clone(),
                add: true,
                settings: Some(settings),
                file: file.clone(),
                complete: true,
            })
        };
        Ok(Some(Operation::Changes(match (known.is_some_and(|it| it.state == "disabled"), self.disabled) {
            (true, false) => vec![set(settings), FeedChange::Enable.of(name)],
            (false, true) => {
                // It must not block before it is disabled.
                let harmless = v1::FeedSettings {
                    action: Some(settings.action().to_owned())
                        .filter(|it| !it.is_empty() && !it.eq_ignore_ascii_case("block")),
                    ..settings.clone()
                };
                vec![set(harmless), FeedChange::Disable.of(name.clone()), set(settings)]
            }
            _ => vec![set(settings)],
        })))
    }

    fn removal(name: String) -> Change {
        FeedChange::Remove.of(name)
    }
}

impl Entry for Pack {
    const SECTION: &str = "packs";

    fn name(&self) -> String {
        self.name.clone()
    }

    fn plan(self, known: Option<&Self::Known>, source: &Source) -> Planned {
        require(is_name(&self.name), "the name of a pack consists of a-z, 0-9, '.', '_' and '-'")?;
        let mut bundle = self
            .source
            .map(|path| packs::read(&source.beside(&path), &self.name, None))
            .transpose()?
            .unwrap_or_default();
        for (path, text) in self.files {
            bundle.insert(&path, text.into_bytes()).map_err(|error| Failure::usage(error.to_string()))?;
        }
        if bundle.files().next().is_none() {
            return require(known.is_some(), "a new pack needs `source` or `files`").map(|()| None);
        }
        let differs = known.is_none_or(|(_, digest)| *digest != ContentDigest::of(&bundle.to_bytes()).0);
        let content_type = self.r#type.unwrap_or_else(|| packs::type_of(&bundle).to_owned());
        require(
            !differs || known.is_none_or(|(known, _)| *known == content_type),
            "a pack keeps its type: choose another name",
        )?;
        Ok(differs.then_some(Operation::Pack(content_type, bundle)))
    }

    fn removal(name: String) -> Change {
        Change::RemoveContent(v1::ChangeContentRequest { name, reason: String::new() })
    }
}

impl Entry for Person {
    const SECTION: &str = "people";

    fn name(&self) -> String {
        self.name.to_lowercase()
    }

    fn plan(self, known: Option<&v1::Person>, _: &Source) -> Planned {
        let role = format!("admin:{}", self.role.to_ascii_lowercase().trim_start_matches("admin:"));
        require(role.parse::<Role>().is_ok(), "`role` takes viewer, operator or owner")?;
        let change = v1::SetPersonRequest {
            name: self.name(),
            role,
            disabled: Some(self.disabled),
            ..Default::default()
        };
        Ok(match known {
            Some(known) => (known.role != change.role || known.disabled != self.disabled)
                .then(|| Change::SetPerson(change).into()),
            None => {
                let add = v1::SetPersonRequest { add: true, disabled: None, ..change.clone() };
                Some(Operation::Changes(
                    [add].into_iter().chain(self.disabled.then_some(change)).map(Change::SetPerson).collect(),
                ))
            }
        })
    }

    fn removal(name: String) -> Change {
        Change::RemovePerson(v1::RemovePersonRequest { name, request_id: Vec::new() })
    }
}

impl Entry for Bouncer {
    const SECTION: &str = "bouncers";

    fn name(&self) -> String {
        self.name.clone()
    }

    fn plan(self, known: Option<&v1::Bouncer>, source: &Source) -> Planned {
        let variable = |name: String| {
            std::env::var(&name).map_err(|_| Failure::usage(format!("the variable {name} is not set")))
        };
        let key = self
            .key_file
            .map(|file| source.read_secret(&file))
            .or_else(|| self.key_env.map(variable))
            .transpose()?;
        require(
            key.iter().all(|key| {
                (32..=128).contains(&key.len()) && key.bytes().all(|byte| byte.is_ascii_graphic())
            }),
            "a key has 32 to 128 characters without spaces, as from `openssl rand -hex 32`",
        )?;
        let key_sha256 = key.map(|key| ContentDigest::of(key.as_bytes()).0.to_vec()).unwrap_or_default();
        let ports = match self.ports.to_ascii_lowercase().as_str() {
            word @ ("" | "all") => word.to_owned(),
            word => word
                .parse::<Ports>()
                .map_err(|_| Failure::usage("`ports` takes all, web, mail, ssh, or a number"))?
                .to_string(),
        };
        if let Some(known) = known {
            if known.ports == ports
                && (key_sha256.is_empty() || key_sha256.starts_with(&known.key_fingerprint))
            {
                return Ok(None);
            }
            require(!key_sha256.is_empty(), "to change `ports`, give the key in `key_file` or `key_env`")?;
        }
        let removal = known.map(|_| Self::removal(self.name.clone()));
        let add = Change::AddBouncer(v1::AddBouncerRequest { name: self.name, ports, key_sha256 });
        Ok(Some(Operation::Changes(removal.into_iter().chain([add]).collect())))
    }

    fn removal(name: String) -> Change {
        Change::RemoveBouncer(v1::RemoveBouncerRequest { name })
    }
}
