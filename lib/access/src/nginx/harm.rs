//! What NetGuard's lines can do to a site, in words with a remedy.

use super::blocks::{ACCEPTED, Block, Directive};
use std::fmt;

/// What NetGuard's lines do together with a directive of the site, the worst first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Harm {
    /// The `auth_request` of an earlier release satisfies a login, or replaces it.
    OpensLogin,
    /// The hook of 0.5.0, which leaves the body of a request unread.
    OldHook,
    /// The `auth_request` of an earlier release.
    OldLines,
    /// The site has a hook of its own in the place of NetGuard's.
    OtherHook,
    /// A location works out the visitor's address after NetGuard's lines have read it.
    LateAddress,
    /// The regular expressions of the lines replace a capture of `server_name`.
    LostCapture,
    /// The site takes a CDN for its visitor.
    UnknownVisitor,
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
        const REPLACE: &str = "delete these lines, from `auth_request` to the end of `location @netguard`, reload \
             nginx, and run `sudo netguard proxy-config nginx --install`";
        let Self { harm, place, block } = self;
        match harm {
            Harm::OpensLogin => write!(
                f,
                "{place}: NetGuard's old lines switch off this login, and admit everybody to the {block}: {REPLACE}"
            ),
            Harm::OldHook => write!(
                f,
                "{place}: NetGuard's old hook can let visitors smuggle requests, and Certbot cannot read this file: \
                 run `sudo netguard proxy-config nginx --install`; if you have pasted the hook, delete it first"
            ),
            Harm::OldLines => {
                write!(f, "{place}: NetGuard's old lines can switch off a login of the {block}: {REPLACE}")
            }
            Harm::OtherHook => write!(
                f,
                "{place}: nginx runs only one such hook, so the {block} cannot query NetGuard: move this code into \
                 `rewrite_by_lua_block`, or write `# {ACCEPTED}` after it"
            ),
            Harm::LateAddress => write!(
                f,
                "{place}: NetGuard's lines run before this location knows the visitor, so it would take the proxy \
                 for the visitor: move its `real_ip` lines into the {block}"
            ),
            Harm::LostCapture => write!(
                f,
                "{place}: NetGuard's lines overwrite `$1` to `$9` from the `server_name` of the {block}: name the \
                 group there, as in `(?<site>.+)`, and write `$site` here"
            ),
            Harm::UnknownVisitor => write!(
                f,
                "{place}: behind a CDN, the {block} sees only the CDN's address, so blocked visitors pass: add the \
                 last part of `netguard proxy-config nginx`; if it is behind none, write `# {ACCEPTED}` after this line"
            ),
        }
    }
}
