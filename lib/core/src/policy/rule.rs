//! A detection with the operator's settings applied.

use super::{HostGroup, KINDS, KindRow, KindSettings, Measure, Mode, Policy, table::limits};
use crate::{decision::Verb, kind::Kind, logs::LeakyBucket};
use std::time::Duration;

/// The longest window that a judge can evaluate.
const LONGEST_WINDOW_SECONDS: u64 = 86_400;

/// The settings of a row that no operator can change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RuleTraits {
    pub kind: Kind,
    pub measure: Measure,
    pub spoofable: bool,
    pub verb_proven: Verb,
    pub verb_unproven: Option<Verb>,
    pub report_only_by_default: bool,
}

impl From<&KindRow> for RuleTraits {
    fn from(row: &KindRow) -> Self {
        let KindRow { kind, measure, spoofable, verb_proven, verb_unproven, report_only_by_default, .. } =
            *row;
        Self { kind, measure, spoofable, verb_proven, verb_unproven, report_only_by_default }
    }
}

/// A row of the table of kinds, or a rule of a pack, with the operator's settings applied.
#[derive(Debug, Clone, Copy)]
pub struct Rule {
    pub row: RuleTraits,
    /// Never [`Mode::Off`], since a disabled row has no rule.
    pub mode: Mode,
    pub threshold: u64,
    pub window: Duration,
    /// Threshold and window of the slow variant.
    pub slow: Option<(u64, Duration)>,
    /// For a pack's rule that counts in a leaky bucket instead: this bucket.
    pub bucket: Option<LeakyBucket>,
    pub weight: u32,
    pub half_life: Duration,
    /// The most severe verb to which the rule may lead.
    pub max_verb: Verb,
    pub ttl: Duration,
    /// Whether the operator has set that length, so that no evidence extends it.
    pub has_fixed_ttl: bool,
}

impl Rule {
    /// Returns the verb for evidence with or without proof of the source address, or `None` if it leads to no
    /// decision.
    #[must_use]
    pub fn verb(&self, proven: bool) -> Option<Verb> {
        let verb = if proven { Some(self.row.verb_proven) } else { self.row.verb_unproven };
        verb.map(|verb| verb.min(self.max_verb))
    }
}

impl Policy {
    /// Iterates over the rules of all built-in kinds that are implemented and not disabled, in the order of the
    /// table. `group` is the group of the hosts that report the evidence, `None` for hosts in no group.
    pub fn rules<'a>(&'a self, group: Option<&'a HostGroup>) -> impl Iterator<Item = Rule> + 'a {
        KINDS.iter().filter_map(move |row| self.apply_settings(row, group)).chain(self.limits(group))
    }

    /// Returns the first rule of a kind, or `None` if the kind is disabled or not implemented.
    #[must_use]
    pub fn rule(&self, kind: Kind) -> Option<Rule> {
        super::first_row(kind).and_then(|row| self.apply_settings(row, None))
    }

    /// Returns the rule of a row with the settings of the policy and of a group, or `None` if it is disabled. `row`
    /// is a built-in one, or stands for a rule of a pack.
    pub fn apply_settings(&self, row: &KindRow, group: Option<&HostGroup>) -> Option<Rule> {
        let settings = self.settings_of(row.kind, group);
        let of_group = group.and_then(|group| group.mode).unwrap_or(Mode::Enforce);
        let is_report_only = match row.kind {
            Kind::Rule(_) => row.report_only_by_default,
            kind => self.needs_enforcing_by_name(kind, row.verb_proven),
        };
        let mode = self
            .mode_with(row.kind, is_report_only)
            .min(settings.mode.unwrap_or(Mode::Enforce))
            .min(of_group)
            .min(if row.measure.is_strict() { self.strict_mode() } else { Mode::Enforce });
        if mode == Mode::Off {
            return None;
        }
        let mode = if row.measure.is_report_only() { mode.min(Mode::Simulate) } else { mode };
        let first = super::first_row(row.kind).unwrap_or(row);
        let threshold = |of_row: u64| {
            self.strictness.scale(row.kind, scaled(of_row, first.threshold, settings.threshold))
        };
        let window = |of_row: u64| {
            let seconds = scaled(of_row, first.window_seconds, settings.window_seconds);
            Duration::from_secs(seconds.min(LONGEST_WINDOW_SECONDS))
        };
        let half_life = settings.half_life_seconds.unwrap_or(self.half_life_seconds);
        let first_step = self.ttl_ladder_seconds.first().copied().unwrap_or(1);
        let least = row.ttl_seconds.unwrap_or(first_step).max(settings.min_ttl_seconds.unwrap_or_default());
        let ttl = Duration::from_secs(settings.ttl_seconds.unwrap_or(least));
        let mut traits = RuleTraits::from(row);
        if row.kind == Kind::WebScan && !row.measure.is_report_only() {
            // Otherwise a stronger kind that only reports would keep the scanner from being blocked.
            traits.report_only_by_default = is_report_only && mode != Mode::Enforce;
        }
        Some(Rule {
            row: traits,
            mode,
            threshold: threshold(row.threshold),
            window: window(row.window_seconds),
            slow: row.slow.map(|slow| (threshold(slow.threshold), window(slow.window_seconds))),
            bucket: None,
            weight: settings.weight.unwrap_or(row.weight),
            half_life: Duration::from_secs(u64::from(half_life.max(1))),
            max_verb: settings.verb.unwrap_or(Verb::Block),
            ttl: ttl.min(self.max_ttl()),
            has_fixed_ttl: settings.ttl_seconds.is_some(),
        })
    }

    /// Returns the rules for the limits that are set for a group's hosts.
    pub(super) fn limits<'a>(&'a self, group: Option<&'a HostGroup>) -> impl Iterator<Item = Rule> + 'a {
        let mode = group.map_or(Mode::Off, |group| {
            let of_kind = group.kinds.get(Kind::Anomaly.name()).and_then(|settings| settings.mode);
            let of_group = group.mode.unwrap_or(Mode::Enforce).min(of_kind.unwrap_or(Mode::Enforce));
            self.mode_of(Kind::Anomaly, Verb::Shield).min(of_group)
        });
        let values = group.map(|group| group.limits.with_units()).into_iter().flatten();
        values.zip(&limits::ROWS).filter_map(move |((_, limit, unit, _), row)| {
            // The second in which the window begins is counted in full, so a window has up to one more.
            let threshold = limit?.saturating_mul(unit * (row.window_seconds + 1));
            (mode > Mode::Off).then_some(Rule {
                has_fixed_ttl: false,
                row: row.into(),
                mode,
                threshold,
                window: Duration::from_secs(row.window_seconds),
                slow: None,
                bucket: None,
                weight: row.weight,
                half_life: Duration::from_secs(u64::from(self.half_life_seconds.max(1))),
                max_verb: Verb::Shield,
                ttl: Duration::from_secs(row.ttl_seconds.unwrap_or(1)).min(self.max_ttl()),
            })
        })
    }

    /// Returns the settings of a kind. Those of the group override those of the policy.
    fn settings_of(&self, kind: Kind, group: Option<&HostGroup>) -> KindSettings {
        let own = self.kinds.get(kind.name()).cloned().unwrap_or_default();
        let Some(over) = group.and_then(|group| group.kinds.get(kind.name())) else { return own };
        KindSettings {
            mode: over.mode.or(own.mode),
            threshold: over.threshold.or(own.threshold),
            window_seconds: over.window_seconds.or(own.window_seconds),
            weight: over.weight.or(own.weight),
            half_life_seconds: over.half_life_seconds.or(own.half_life_seconds),
            verb: over.verb.or(own.verb),
            ttl_seconds: over.ttl_seconds.or(own.ttl_seconds),
            min_ttl_seconds: over.min_ttl_seconds.or(own.min_ttl_seconds),
        }
    }

    /// Returns how long a decision about a source lasts if there were `before` earlier ones. Returns `None` if all
    /// its kinds have a TTL of their own. That of a pack's rule is only the shortest one: the ledger does not know
    /// the packs.
    #[must_use]
    pub fn ladder_ttl(&self, kinds: &[Kind], before: usize) -> Option<Duration> {
        let uses_ladder = |kind: &Kind| {
            (matches!(kind, Kind::Rule(_))
                || super::first_row(*kind).is_some_and(|row| row.ttl_seconds.is_none()))
                && self.kinds.get(kind.name()).is_none_or(|settings| settings.ttl_seconds.is_none())
        };
        let step = self.ttl_ladder_seconds.get(before).or(self.ttl_ladder_seconds.last())?;
        kinds.iter().any(uses_ladder).then(|| Duration::from_secs(*step).min(self.max_ttl()))
    }

    /// Returns how long a source has to be quiet until its earlier decisions are forgotten.
    #[must_use]
    pub fn forgotten_after(&self) -> Duration {
        Duration::from_secs(self.ttl_ladder_seconds.last().copied().unwrap_or_default())
    }
}

/// Scales a number of the table by the factor from the kind's `first` number to the operator's setting.
fn scaled(number: u64, first: u64, set: Option<u64>) -> u64 {
    let scaled = u128::from(number) * u128::from(set.unwrap_or(first).max(1)) / u128::from(first.max(1));
    u64::try_from(scaled).unwrap_or(u64::MAX).max(1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::policy::Measure;

    fn kind(settings: KindSettings, policy: &mut Policy, kind: Kind) {
        policy.kinds.insert(kind.name().into(), settings);
    }

    #[test]
    fn settings_override_the_table() {
        let mut policy = Policy { max_ttl_seconds: 300, ..Policy::default() };
        let set = KindSettings { threshold: Some(30), window_seconds: Some(60), ..KindSettings::default() };
        kind(set, &mut policy, Kind::PortScan);
        kind(KindSettings { mode: Some(Mode::Off), ..KindSettings::default() }, &mut policy, Kind::PortSweep);
        let half = KindSettings { threshold: Some(500), window_seconds: Some(5), ..KindSettings::default() };
        kind(half, &mut policy, Kind::SynFlood);
        let rule = policy.rule(Kind::PortScan).unwrap();
        assert_eq!((rule.threshold, rule.window), (30, Duration::from_secs(60)));
        assert_eq!(
            rule.slow,
            Some((120, Duration::from_secs(720))),
            "the slow threshold doubles too, and its window is a fifth"
        );
        assert_eq!(rule.ttl, Duration::from_secs(300), "at most max_ttl_seconds");
        assert!(policy.rule(Kind::PortSweep).is_none());
        let floods: Vec<_> = policy
            .rules(None)
            .filter(|rule| rule.row.kind == Kind::SynFlood)
            .map(|rule| (rule.threshold, rule.window.as_secs()))
            .collect();
        let halved = [(500, 5), (50, 5), (2_500, 5), (900, 15)];
        assert_eq!(floods, halved, "the other rows of the kind change by the same factor");
        let daily = policy.rules(None).find(|rule| rule.row.measure == Measure::DailyFailedPorts).unwrap();
        assert_eq!((daily.threshold, daily.window.as_secs()), (120, 17_280));
        let day = KindSettings { window_seconds: Some(86_400), ..KindSettings::default() };
        kind(day, &mut policy, Kind::PortScan);
        let slow = policy.rule(Kind::PortScan).and_then(|rule| rule.slow);
        assert_eq!(slow, Some((60, Duration::from_secs(86_400))), "at most the longest window");
        let sweeps = KINDS.iter().filter(|row| row.kind == Kind::PortSweep).count();
        assert_eq!(policy.rules(None).count(), KINDS.len() - sweeps);
    }

    #[test]
    fn a_group_has_thresholds_of_its_own_and_cannot_exceed_the_policys_mode() {
        let mut policy = Policy { mode: Mode::Simulate, ..Policy::default() };
        let lax = KindSettings { threshold: Some(100), mode: Some(Mode::Enforce), ..KindSettings::default() };
        let group = HostGroup { kinds: [("port_scan".to_owned(), lax)].into(), ..HostGroup::default() };
        let scan = |policy: &Policy, group: Option<&HostGroup>| {
            let rule = policy.rules(group).find(|rule| rule.row.kind == Kind::PortScan);
            rule.map(|rule| (rule.threshold, rule.mode))
        };
        assert_eq!(scan(&policy, None), Some((15, Mode::Simulate)));
        assert_eq!(scan(&policy, Some(&group)), Some((100, Mode::Simulate)));
        policy.mode = Mode::Enforce;
        assert_eq!(scan(&policy, Some(&group)), Some((100, Mode::Enforce)));
        let quiet = HostGroup { mode: Some(Mode::Off), ..group };
        assert_eq!(scan(&policy, Some(&quiet)), None);
    }

    #[test]
    fn only_a_new_installation_stops_web_scanners_without_naming_them() {
        let modes = |policy: &Policy| -> Vec<_> {
            let rules = policy
                .rules(None)
                .filter(|rule| rule.row.kind == Kind::WebScan && rule.row.measure.tries().is_none());
            rules.map(|rule| (rule.mode, rule.row.report_only_by_default)).collect()
        };
        let unproven = (Mode::Simulate, true);
        let mut new = Policy { mode: Mode::Enforce, ..Policy::default() };
        let mut upgraded = Policy { reports_web_scanners: true, ..new.clone() };
        assert_eq!(modes(&new), [(Mode::Enforce, false), unproven]);
        assert_eq!(modes(&upgraded), [(Mode::Simulate, true), unproven]);
        let with_mode = |mode| KindSettings { mode: Some(mode), ..KindSettings::default() };
        kind(with_mode(Mode::Simulate), &mut new, Kind::WebScan);
        kind(with_mode(Mode::Enforce), &mut upgraded, Kind::WebScan);
        assert_eq!((modes(&new)[0].0, modes(&upgraded)[0].0), (Mode::Simulate, Mode::Enforce));
    }

    #[test]
    fn a_kind_can_only_get_a_milder_verb() {
        let mut policy = Policy::default();
        let mild = KindSettings { verb: Some(Verb::Throttle), ..KindSettings::default() };
        kind(mild, &mut policy, Kind::BruteForce);
        policy.validate().unwrap();
        let rule = policy.rule(Kind::BruteForce).unwrap();
        assert_eq!((rule.verb(true), rule.verb(false)), (Some(Verb::Throttle), None));
        let severe = KindSettings { verb: Some(Verb::Block), ..KindSettings::default() };
        kind(severe, &mut policy, Kind::HostSweep);
        let error = policy.validate().unwrap_err().to_string();
        assert!(error.starts_with("policy: kinds.host_sweep.verb takes a milder verb"), "{error}");
    }

    #[test]
    fn the_ladder_ends_with_its_last_step() {
        let mut policy = Policy::default();
        let steps = |policy: &Policy, kinds: &[Kind]| {
            [0, 1, 2, 3, 9].map(|before| policy.ladder_ttl(kinds, before).map(|ttl| ttl.as_secs()))
        };
        let ladder = [600, 3_600, 86_400, 604_800, 604_800].map(Some);
        assert_eq!(steps(&policy, &[Kind::PortScan]), ladder);
        let own = KindSettings { ttl_seconds: Some(60), ..KindSettings::default() };
        kind(own, &mut policy, Kind::PortScan);
        assert_eq!(steps(&policy, &[Kind::PortScan]), [None; 5], "the kind has a TTL of its own");
        assert_eq!(
            steps(&policy, &[Kind::PortScan, Kind::BruteForce]),
            ladder,
            "one kind without a TTL of its own is enough"
        );
    }
}
