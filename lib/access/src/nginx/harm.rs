//! What NetGuard's lines can do to a site, in words with a remedy.

use super::blocks::{ACCEPTED, Block, Directive};
use std::fmt;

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
    /// A rewrite of the block `server` also applies to their subrequest.
    RewritesQuery,
    /// The site has a hook of its own in the place of NetGuard's.
    OtherHook,
    /// A location works out the visitor's address after the hook has fixed the key of a limit.
    LateAddress,
    /// nginx applies the error pages of one block only.
    ErrorPage,
    /// It acts before any `auth_request`.
    AnswersFirst,
}

impl Harm {
    /// Whether installed lines need attention for it. The others are only named before lines are added.
    #[must_use]
    pub fn is_serious(self) -> bool {
        self < Self::ErrorPage
    }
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

impl Conflict {
    pub(super) fn new(harm: Harm, directive: &Directive, block: &Block) -> Self {
        Self { harm, place: directive.place.clone(), block: format!("`{}` at {}", block.name, block.place) }
    }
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
            Harm::RewritesQuery => write!(
                f,
                "{place}: this can divert NetGuard's query, so blocked visitors pass or pages fail: write \
                 `if ($uri = /.netguard) {{ break; }}` as the first line of the {block}"
            ),
            Harm::OtherHook => write!(
                f,
                "{place}: nginx runs only one such hook, so the {block} cannot query NetGuard: move this code into \
                 `rewrite_by_lua_block`, or write `# {ACCEPTED}` after it"
            ),
            Harm::LateAddress => write!(
                f,
                "{place}: NetGuard's hook runs before this location knows the visitor, so limits by \
                 `$binary_remote_addr` would count the proxy: move its `real_ip` lines into the {block}"
            ),
            Harm::ErrorPage => write!(
                f,
                "{place}: this conflicts with NetGuard's `error_page`, so an error page or the challenge is lost"
            ),
            Harm::AnswersFirst => write!(
                f,
                "{place}: nginx applies this first, so blocked visitors still get its answer or can try passwords"
            ),
        }
    }
}
