//! Follows `satisfy` and `auth_request` through the blocks, as nginx inherits them.

use super::files::{Block, Configuration, Directive};
use std::{collections::BTreeSet, fmt};

/// The comment with which an admin accepts that a location does not query NetGuard.
const ACCEPTED: &str = "netguard: accepted";

/// Where NetGuard's lines are taken to be.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lines {
    /// Where the files have them.
    Installed,
    /// Also in each block `server`, where `proxy-config` says to put them.
    InEachServer,
}

/// What NetGuard's lines do together with a directive of the site, the worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Harm {
    /// They replace an `auth_request` of an outer block.
    ReplacesSignOn,
    /// `satisfy any` applies to the block that has them.
    OpensBlock,
    /// A location below them has `satisfy any`.
    OpensLocation,
    /// Their block has another `auth_request`.
    Duplicate,
    /// A block below them has its own `auth_request`.
    NotQueried,
}

/// A directive with which NetGuard's lines are not safe. It is displayed with its remedy.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Conflict {
    pub harm: Harm,
    /// `FILE:LINE` of the site's directive.
    pub place: String,
    /// The block that is harmed, such as "`server` at FILE:LINE".
    block: String,
}

impl fmt::Display for Conflict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const OPENS: &str = "with `satisfy any`, NetGuard's lines admit everybody without a password";
        let Self { harm, place, block } = self;
        let leave_out = format!("leave them out of the {block}, and reload nginx");
        match harm {
            Harm::ReplacesSignOn => {
                write!(
                    f,
                    "{place}: NetGuard's lines replace this `auth_request`, and admit everybody: {leave_out}"
                )
            }
            Harm::OpensBlock => write!(f, "{place}: {OPENS}: {leave_out}"),
            Harm::OpensLocation => {
                write!(f, "{place}: {OPENS}: add `auth_request off;` to the {block}, and reload nginx")
            }
            Harm::Duplicate => {
                write!(
                    f,
                    "{place}: nginx does not start with this `auth_request` beside NetGuard's lines: {leave_out}"
                )
            }
            Harm::NotQueried => write!(
                f,
                "{place}: this `auth_request` replaces NetGuard's, so blocked visitors reach the sign-on: nginx cannot \
                 use both here; to accept that, write `# {ACCEPTED}` after its semicolon"
            ),
        }
    }
}

/// The `auth_request` that applies to a block.
#[derive(Debug, Clone, Copy, Default)]
enum Check<'a> {
    #[default]
    None,
    Ours,
    Other(&'a Directive),
}

/// The settings that a block passes on to those within it.
#[derive(Debug, Clone, Copy, Default)]
struct Inherited<'a> {
    check: Check<'a>,
    satisfy: Option<&'a Directive>,
}

impl Directive {
    /// Earlier manuals had `/netguard`, and `proxy-config` prints `/.netguard`.
    fn is_ours(&self) -> bool {
        matches!(self.value.as_str(), "/netguard" | "/.netguard")
    }
}

impl Configuration {
    /// Returns whether a block has NetGuard's `auth_request`.
    #[must_use]
    pub fn is_connected(&self) -> bool {
        self.main.is_connected()
    }

    /// Returns the conflicts, the worst first.
    #[must_use]
    pub fn conflicts(&self, lines: Lines) -> Vec<Conflict> {
        let mut found = BTreeSet::new();
        self.main.find_conflicts(Inherited::default(), lines, &mut found);
        found.into_iter().collect()
    }
}

impl Block {
    fn is_connected(&self) -> bool {
        self.auth_requests.iter().any(Directive::is_ours) || self.blocks.iter().any(Self::is_connected)
    }

    fn find_conflicts(&self, outer: Inherited<'_>, lines: Lines, found: &mut BTreeSet<Conflict>) {
        let mut report = |harm, directive: &Directive| {
            let block = format!("`{}` at {}", self.name, self.place);
            found.insert(Conflict { harm, place: directive.place.clone(), block });
        };
        let is_planned = lines == Lines::InEachServer && self.name == "server";
        let has_ours = is_planned || self.auth_requests.iter().any(Directive::is_ours);
        let other = self.auth_requests.iter().find(|directive| !directive.is_ours());
        // Where the lines have to go, a remedy for an inner block would be wrong, so the search ends there.
        let mut check = match (has_ours, other, outer.check) {
            (true, Some(other), _) => return report(Harm::Duplicate, other),
            (true, None, Check::Other(replaced)) => return report(Harm::ReplacesSignOn, replaced),
            (true, None, _) => Check::Ours,
            (false, None, inherited) => inherited,
            (false, Some(other), _) if other.value == "off" => Check::None,
            (false, Some(other), inherited) => {
                if matches!(inherited, Check::Ours) && !other.comment.contains(ACCEPTED) {
                    report(Harm::NotQueried, other);
                }
                Check::Other(other)
            }
        };
        let satisfy = self.satisfy.as_ref().or(outer.satisfy);
        if let (Check::Ours, Some(any)) = (check, satisfy.filter(|it| it.value.eq_ignore_ascii_case("any"))) {
            report(if has_ours { Harm::OpensBlock } else { Harm::OpensLocation }, any);
            // Inner blocks are judged as they are after the remedy.
            check = Check::None;
        }
        for block in &self.blocks {
            block.find_conflicts(Inherited { check, satisfy }, lines, found);
        }
    }
}
