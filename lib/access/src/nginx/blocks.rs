//! The blocks and directives of nginx that matter for NetGuard's lines.

use super::{BLOCKS_PATTERN, BLOCKS_SNIPPET, SCRIPT};

/// The comment with which an admin accepts a conflict.
pub(super) const ACCEPTED: &str = "netguard: accepted";

#[derive(Debug)]
pub(super) struct Directive {
    pub(super) name: String,
    pub(super) arguments: Vec<String>,
    /// `FILE:LINE`.
    pub(super) place: String,
    pub(super) comment: String,
    /// Whether it has one of `$1` to `$9`, and no regular expression of its own sets them.
    pub(super) uses_capture: bool,
}

impl Directive {
    pub(super) fn is_checked(name: &str) -> bool {
        const NAMES: [&str; 13] = [
            "auth_request",
            "include",
            "limit_conn_zone",
            "limit_req_zone",
            "listen",
            "load_module",
            "real_ip_header",
            "return",
            "satisfy",
            "server_name",
            "set_real_ip_from",
            "server_rewrite_by_lua_block",
            "server_rewrite_by_lua_file",
        ];
        NAMES.contains(&name)
    }

    pub(super) fn has_capture(arguments: &[String]) -> bool {
        let mut variables = arguments.iter().flat_map(|argument| argument.split('$').skip(1));
        variables.any(|name| name.starts_with(|first: char| first.is_ascii_digit()))
    }

    pub(super) fn value(&self) -> &str {
        self.arguments.first().map_or("", String::as_str)
    }

    pub(super) fn has(&self, word: &str) -> bool {
        self.arguments.iter().any(|argument| argument.eq_ignore_ascii_case(word))
    }

    pub(super) fn is_accepted(&self) -> bool {
        self.comment.contains(ACCEPTED)
    }

    pub(super) fn is_ours(&self) -> bool {
        match self.name.as_str() {
            // Earlier manuals had `/netguard`.
            "auth_request" => matches!(self.value(), "/netguard" | "/.netguard"),
            "server_rewrite_by_lua_block" => self.value().contains("x-netguard-answer"),
            "server_rewrite_by_lua_file" => self.value().ends_with(SCRIPT),
            "include" => [BLOCKS_PATTERN, BLOCKS_SNIPPET].iter().any(|name| self.value().ends_with(name)),
            "return" => self.arguments.iter().any(|text| text.contains("NetGuard")),
            _ => self.value().starts_with("$netguard_"),
        }
    }
}

#[derive(Debug, Default)]
pub(super) struct Block {
    pub(super) name: String,
    pub(super) arguments: Vec<String>,
    /// `FILE:LINE`.
    pub(super) place: String,
    pub(super) directives: Vec<Directive>,
    pub(super) blocks: Vec<Block>,
}

impl Block {
    pub(super) fn all(&self, name: &str) -> impl Iterator<Item = &Directive> {
        self.directives.iter().filter(move |directive| directive.name == name)
    }

    pub(super) fn get(&self, name: &str) -> Option<&Directive> {
        self.directives.iter().rfind(|directive| directive.name == name)
    }

    pub(super) fn hooks(&self) -> impl Iterator<Item = &Directive> {
        self.directives.iter().filter(|directive| directive.name.starts_with("server_rewrite_by_lua"))
    }

    /// Whether this block `server` only redirects or refuses.
    pub(super) fn serves_nothing(&self) -> bool {
        self.blocks.is_empty() && self.all("return").any(|it| !it.is_ours())
    }

    /// Whether it has the lines for nginx without Lua.
    pub(super) fn reads_block_files(&self) -> bool {
        self.all("return")
            .any(|it| it.is_ours() && it.arguments.iter().any(|text| text.starts_with("blocked by")))
    }

    /// Returns the `include` of those lines, whose file may be missing.
    pub(super) fn blocks_include(&self) -> Option<&Directive> {
        self.all("include").find(|include| include.is_ours())
    }

    /// Returns the first directive in it or in its inner blocks for which `matches` holds.
    pub(super) fn find(&self, matches: &dyn Fn(&Directive) -> bool) -> Option<&Directive> {
        self.directives
            .iter()
            .find(|directive| matches(directive))
            .or_else(|| self.blocks.iter().find_map(|block| block.find(matches)))
    }

    pub(super) fn has_auth_request(&self) -> bool {
        self.find(&|directive| directive.name == "auth_request" && directive.is_ours()).is_some()
    }
}
