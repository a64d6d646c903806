//! Follows the directives of sites through the blocks, as nginx inherits them.

use super::{
    Configuration, Conflict, Harm,
    blocks::{Block, Directive},
};
use std::collections::BTreeSet;

/// Where NetGuard's lines are taken to be.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Lines {
    /// Where the files have them.
    Installed,
    /// Also in each block `server`, where `proxy-config` says to put them.
    InEachServer,
    /// Also as the Lua hook in the block `http`.
    WithHook,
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
    parent: Option<&'a Block>,
}

impl Configuration {
    /// Returns whether a block has NetGuard's `auth_request`.
    #[must_use]
    pub fn has_auth_request(&self) -> bool {
        self.main.has_auth_request()
    }

    /// Returns the conflicts, the worst first.
    #[must_use]
    pub fn conflicts(&self, lines: Lines) -> Vec<Conflict> {
        let mut found = BTreeSet::new();
        self.main.find_conflicts(Inherited::default(), lines, &mut found);
        if let Some(http) =
            self.http().filter(|http| lines == Lines::WithHook || http.hooks().any(Directive::is_ours))
        {
            found.extend(http.conflicts_of_hook());
        }
        found.into_iter().collect()
    }
}

impl Block {
    fn find_conflicts(&self, outer: Inherited<'_>, lines: Lines, found: &mut BTreeSet<Conflict>) {
        let mut report = |harm, directive: &Directive| {
            found.insert(Conflict::new(harm, directive, self));
        };
        let is_planned = lines == Lines::InEachServer && self.name == "server";
        let has_ours = is_planned || self.all("auth_request").any(Directive::is_ours);
        let other = self.all("auth_request").find(|directive| !directive.is_ours());
        // Where the lines have to go, a remedy for an inner block would be wrong, so the search ends there.
        let mut check = match (has_ours, other, outer.check) {
            (true, Some(other), _) => return report(Harm::Duplicate, other),
            (true, None, Check::Other(replaced)) => return report(Harm::ReplacesSignOn, replaced),
            (true, None, _) => Check::Ours,
            (false, None, inherited) => inherited,
            (false, Some(other), _) if other.value() == "off" => Check::None,
            (false, Some(other), inherited) => {
                if matches!(inherited, Check::Ours) && !other.is_accepted() {
                    report(Harm::NotQueried, other);
                }
                Check::Other(other)
            }
        };
        let satisfy = self.get("satisfy").or(outer.satisfy);
        if let (Check::Ours, Some(any)) = (check, satisfy.filter(|it| it.has("any"))) {
            report(if has_ours { Harm::OpensBlock } else { Harm::OpensLocation }, any);
            // Inner blocks are judged as they are after the remedy.
            check = Check::None;
        }
        if matches!(check, Check::Ours) {
            // The printed lines begin with a `break`.
            let diverts = |directive: &&Directive| matches!(directive.name.as_str(), "break" | "rewrite");
            let first = self.directives.iter().find(diverts).filter(|_| self.name == "server" && !is_planned);
            if let Some(rewrite) = first.filter(|first| first.name == "rewrite" && !first.is_accepted()) {
                report(Harm::RewritesQuery, rewrite);
            }
            let inherited =
                outer.parent.filter(|_| has_ours).into_iter().flat_map(|parent| &parent.directives);
            for directive in inherited.filter(|it| self.all(&it.name).all(Directive::is_ours)) {
                directive.lesser_harm(true).into_iter().for_each(|harm| report(harm, directive));
            }
            let displaces = !has_ours && !self.all("error_page").any(Directive::is_ours);
            for directive in &self.directives {
                directive.lesser_harm(displaces).into_iter().for_each(|harm| report(harm, directive));
            }
        }
        for block in self.blocks.iter().filter(|block| !block.is_ours()) {
            block.find_conflicts(Inherited { check, satisfy, parent: Some(self) }, lines, found);
        }
    }

    /// Returns the conflicts of the Lua hook in this block `http`.
    fn conflicts_of_hook(&self) -> Vec<Conflict> {
        let mut found = Vec::new();
        for block in self.blocks.iter().chain([self]) {
            let others = block.hooks().filter(|hook| !hook.is_ours() && !hook.is_accepted());
            found.extend(others.map(|hook| Conflict::new(Harm::OtherHook, hook, block)));
        }
        if self
            .directives
            .iter()
            .any(|it| it.name.starts_with("limit_") && it.value().contains("binary_remote_addr"))
        {
            let sets_address = |it: &Directive| it.name.contains("real_ip") && !it.is_accepted();
            let has_proxy = |it: &Directive| it.name == "set_real_ip_from";
            for server in self
                .blocks
                .iter()
                .filter(|server| self.directives.iter().any(has_proxy) || server.find(&has_proxy).is_some())
            {
                let late = server.blocks.iter().find_map(|location| location.find(&sets_address));
                found.extend(late.map(|directive| Conflict::new(Harm::LateAddress, directive, server)));
            }
        }
        found
    }
}

impl Directive {
    /// `is_in_other_block`: NetGuard's `error_page` is in another block, so that only one of the two applies.
    fn lesser_harm(&self, is_in_other_block: bool) -> Option<Harm> {
        match self.name.as_str() {
            _ if self.is_ours() || self.is_accepted() => None,
            "error_page" if is_in_other_block || self.has("403") => Some(Harm::ErrorPage),
            "proxy_intercept_errors" | "fastcgi_intercept_errors" if self.has("on") => Some(Harm::ErrorPage),
            "auth_basic" if !self.has("off") => Some(Harm::AnswersFirst),
            "return" if self.value() == "200" => Some(Harm::AnswersFirst),
            _ => None,
        }
    }
}
