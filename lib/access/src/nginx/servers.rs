//! Lists the sites of nginx, and finds the place for NetGuard's hook.

use super::{
    Configuration,
    blocks::{Block, Directive},
};
use crate::Connection;
use std::path::PathBuf;

/// A block `server`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Server {
    /// Its names in lower case, without regular expressions.
    pub names: Vec<String>,
    /// The addresses of its `listen`, such as `443` or `[::]:80`.
    pub listeners: Vec<String>,
    pub connection: Connection,
    /// Whether it only redirects or refuses, as those for port 80 do.
    pub serves_nothing: bool,
}

impl Configuration {
    pub(super) fn http(&self) -> Option<&Block> {
        self.main.blocks.iter().find(|block| block.name == "http")
    }

    /// Whether the files are those of OpenResty, whose program has Lua built in.
    #[must_use]
    pub fn is_of_openresty(&self) -> bool {
        self.directory.iter().any(|name| name == "openresty")
    }

    /// Returns `FILE:LINE` of NetGuard's hook in the block `http`.
    #[must_use]
    pub fn place_of_hook(&self) -> Option<&str> {
        self.http()?.hooks().find(|hook| hook.is_ours()).map(|hook| hook.place.as_str())
    }

    /// Whether a site has the lines for nginx without Lua.
    #[must_use]
    pub fn reads_block_files(&self) -> bool {
        self.http().is_some_and(|http| http.blocks.iter().any(Block::reads_block_files))
    }

    /// Whether nginx has its Lua module.
    #[must_use]
    pub fn loads_lua(&self) -> bool {
        self.is_of_openresty()
            || self.main.all("load_module").any(|module| module.value().ends_with("ngx_http_lua_module.so"))
    }

    /// Returns the directories of which the block `http` includes each file `*.conf`.
    #[must_use]
    pub fn directories_of_http(&self) -> Vec<PathBuf> {
        let patterns = self.http().into_iter().flat_map(|http| http.all("include")).map(Directive::value);
        patterns
            .filter_map(|pattern| pattern.trim_end_matches(".conf").strip_suffix("/*"))
            .map(|directory| self.directory.join(directory))
            .filter(|directory| directory.is_dir())
            .collect()
    }

    #[must_use]
    pub fn servers(&self) -> Vec<Server> {
        let Some(http) = self.http() else { return Vec::new() };
        let hook = http.hooks().next();
        let auth_request = http.get("auth_request");
        let describe = |server: &Block| Server {
            names: server
                .all("server_name")
                .flat_map(|names| &names.arguments)
                .flat_map(|name| patterns(name))
                .collect(),
            listeners: server.all("listen").map(|listen| listen.value().to_owned()).collect(),
            connection: connection(server, hook, auth_request),
            serves_nothing: server.serves_nothing(),
        };
        http.blocks.iter().map(describe).collect()
    }
}

/// `hook` and `auth_request` are those of the block `http`.
fn connection(server: &Block, hook: Option<&Directive>, auth_request: Option<&Directive>) -> Connection {
    if server.hooks().next().or(hook).is_some_and(Directive::is_ours) {
        return Connection::Connected;
    }
    let has_gap = server.find(&|it| it.name == "auth_request" && !it.is_ours()).is_some();
    match server.get("auth_request").or(auth_request).is_some_and(Directive::is_ours) {
        true if !has_gap => Connection::Connected,
        false if !server.has_auth_request() && server.reads_block_files() => Connection::BlocksOnly,
        false if !server.has_auth_request() => Connection::NotConnected,
        _ => Connection::Partly,
    }
}

/// Returns a name as the policy would have it. `.example.org` stands for two.
fn patterns(name: &str) -> Vec<String> {
    let name = name.to_ascii_lowercase();
    let is_name = name.len() <= 253
        && name.contains(char::is_alphanumeric)
        && name
            .trim_start_matches('*')
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte));
    match name.strip_prefix('.') {
        _ if !is_name => Vec::new(),
        Some(domain) => vec![domain.to_owned(), format!("*{name}")],
        None => vec![name],
    }
}
