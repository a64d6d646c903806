//! The blocks and directives of nginx that matter for NetGuard's lines.

/// The comment with which an admin accepts a conflict.
pub(super) const ACCEPTED: &str = "netguard: accepted";

#[derive(Debug)]
pub(super) struct Directive {
    pub(super) name: String,
    pub(super) arguments: Vec<String>,
    /// `FILE:LINE`.
    pub(super) place: String,
    pub(super) comment: String,
}

impl Directive {
    pub(super) fn is_checked(name: &str) -> bool {
        const NAMES: [&str; 19] = [
            "auth_basic",
            "auth_request",
            "break",
            "error_page",
            "fastcgi_intercept_errors",
            "include",
            "limit_conn_zone",
            "limit_req_zone",
            "listen",
            "load_module",
            "proxy_intercept_errors",
            "real_ip_header",
            "return",
            "rewrite",
            "satisfy",
            "server_name",
            "set_real_ip_from",
            "server_rewrite_by_lua_block",
            "server_rewrite_by_lua_file",
        ];
        NAMES.contains(&name)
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
            _ => self.has("@netguard"),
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

    /// Whether it is one of the locations of NetGuard's lines.
    pub(super) fn is_ours(&self) -> bool {
        self.arguments.last().is_some_and(|name| {
            name.starts_with("@netguard") || matches!(name.as_str(), "/netguard" | "/.netguard")
        })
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
