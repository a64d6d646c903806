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
    /// Also as the lines for nginx without Lua, in each block `server`.
    WithFiles,
    /// Also as the Lua hook in the block `http`.
    WithHook,
}

/// The settings that a block passes on to those within it.
#[derive(Debug, Clone, Copy, Default)]
struct Inherited<'a> {
    auth_request: Option<&'a Directive>,
    satisfy: Option<&'a Directive>,
}

impl Configuration {
    /// Returns whether a block has the `auth_request` that NetGuard printed up to 0.5.0.
    #[must_use]
    pub fn has_auth_request(&self) -> bool {
        self.main.has_auth_request()
    }

    /// Returns the conflicts, the worst first.
    #[must_use]
    pub fn conflicts(&self, lines: Lines) -> Vec<Conflict> {
        let mut found = BTreeSet::new();
        self.main.find_old_lines(Inherited::default(), &mut found);
        if let Some(http) = self.http() {
            if lines == Lines::WithHook || http.hooks().any(Directive::is_ours) {
                found.extend(http.conflicts_of_hook());
            }
            let servers = http.blocks.iter().filter(|it| lines == Lines::WithFiles || it.reads_block_files());
            found.extend(servers.flat_map(|server| server.conflicts_of_files(http)));
        }
        found.into_iter().collect()
    }

    /// Returns a conflict for each site whose lines would look up the address of a CDN, and not that of its visitor.
    #[must_use]
    pub fn conflicts_behind_cdn(&self) -> Vec<Conflict> {
        let Some(http) = self.http().filter(|http| http.get("set_real_ip_from").is_none()) else {
            return Vec::new();
        };
        let servers =
            http.blocks.iter().filter(|it| it.reads_block_files() && it.get("set_real_ip_from").is_none());
        let of_server = |server: &Block| {
            let include = server.blocks_include().filter(|include| !include.is_accepted())?;
            Some(Conflict::new(Harm::UnknownVisitor, include, server))
        };
        servers.filter(|server| !server.serves_nothing()).filter_map(of_server).collect()
    }
}

impl Block {
    /// Finds the `auth_request` and the block of Lua of earlier releases. nginx takes the answer "not blocked" for
    /// "authorised", and applies only the innermost `auth_request`.
    fn find_old_lines(&self, outer: Inherited<'_>, found: &mut BTreeSet<Conflict>) {
        let mut report = |harm, directive: &Directive| {
            found.insert(Conflict::new(harm, directive, self));
        };
        if let Some(hook) = self.get("server_rewrite_by_lua_block").filter(|hook| hook.is_ours()) {
            report(Harm::OldHook, hook);
        }
        let own = self.get("auth_request");
        if let Some(ours) = own.filter(|it| it.is_ours()) {
            report(Harm::OldLines, ours);
            if let Some(sign_on) = outer.auth_request.filter(|it| !it.is_ours() && it.value() != "off") {
                report(Harm::OpensLogin, sign_on);
            }
        }
        let mut inherited = Inherited {
            auth_request: own.or(outer.auth_request),
            satisfy: self.get("satisfy").or(outer.satisfy),
        };
        if inherited.auth_request.is_some_and(Directive::is_ours)
            && let Some(any) = inherited.satisfy.take_if(|it| it.has("any"))
        {
            report(Harm::OpensLogin, any);
        }
        for block in &self.blocks {
            block.find_old_lines(inherited, found);
        }
    }

    /// Returns the conflicts of the lines for nginx without Lua in this block `server`.
    fn conflicts_of_files(&self, http: &Self) -> impl Iterator<Item = Conflict> {
        let has_groups = |name: &String| name.starts_with('~') && name.contains('(');
        let captures = self.all("server_name").any(|names| names.arguments.iter().any(has_groups));
        let lost = self.use_of_capture().filter(|_| captures).map(|it| (Harm::LostCapture, it));
        let late = self.late_address(http).map(|it| (Harm::LateAddress, it));
        lost.into_iter().chain(late).map(|(harm, directive)| Conflict::new(harm, directive, self))
    }

    /// Returns a directive that takes `$1` to `$9` from outside of this block.
    fn use_of_capture(&self) -> Option<&Directive> {
        let has_own = |location: &&Self| location.arguments.first().is_some_and(|it| it.starts_with('~'));
        let direct = self.directives.iter().find(|it| it.uses_capture && !it.is_ours() && !it.is_accepted());
        direct.or_else(|| self.blocks.iter().filter(|it| !has_own(it)).find_map(Self::use_of_capture))
    }

    /// Returns a directive with which a location of this block `server` works out the visitor's address.
    fn late_address(&self, http: &Self) -> Option<&Directive> {
        let has_proxy = |it: &Directive| it.name == "set_real_ip_from";
        if !http.directives.iter().any(has_proxy) && self.find(&has_proxy).is_none() {
            return None;
        }
        let sets_address = |it: &Directive| it.name.contains("real_ip") && !it.is_accepted();
        self.blocks.iter().find_map(|location| location.find(&sets_address))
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
            for server in &self.blocks {
                let late = server.late_address(self);
                found.extend(late.map(|directive| Conflict::new(Harm::LateAddress, directive, server)));
            }
        }
        found
    }
}
