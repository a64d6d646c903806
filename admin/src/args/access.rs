//! The commands about access rules and reverse proxies.

use clap::{Args, Subcommand, ValueEnum};
use netguard_access::Proxy;
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
pub enum AccessCommand {
    /// Use a new database of locations although it differs much from the last one
    #[command(after_help = "Example:\n  netguard access accept country:DE")]
    Accept {
        /// The country or autonomous system that `status` names
        source: String,
    },
}

#[derive(Debug, Clone, Args)]
pub struct ProxyConfigArgs {
    /// nginx, apache, caddy, traefik or haproxy
    #[arg(value_parser = parse_proxy)]
    pub proxy: Proxy,
    /// How nginx checks visitors. `files` needs no module, and enforces only blocks [default: lua if nginx loads that module]
    #[arg(long, value_enum)]
    pub form: Option<NginxForm>,
    /// Where the responder listens, as in its `forward_auth.listen`
    #[arg(long, default_value = Proxy::USUAL_RESPONDER, value_name = "HOST:PORT")]
    pub responder: String,
    /// The main file of nginx, which is checked for directives with which the lines are not safe
    #[arg(long, default_value = netguard_access::nginx::USUAL_FILE, value_name = "FILE")]
    pub nginx_config: PathBuf,
    /// Connect this host's nginx or Apache: write its files, test, reload and check it, or take all back. Only with `sudo netguard`
    #[arg(long, conflicts_with_all = ["remove", "responder"])]
    pub install: bool,
    /// Install the hook for Apache although all who can write a `.htaccess` can then run programs as its user
    #[arg(long, requires = "install")]
    pub allow_lua_in_htaccess: bool,
    /// Undo --install
    #[arg(long)]
    pub remove: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum NginxForm {
    Lua,
    Files,
}

impl ProxyConfigArgs {
    /// Whether the command names the form for nginx without Lua.
    #[must_use]
    pub fn wants_files(&self) -> bool {
        self.form == Some(NginxForm::Files)
    }
}

fn parse_proxy(text: &str) -> Result<Proxy, &'static str> {
    let name = if matches!(text, "apache2" | "httpd") { "apache" } else { text };
    Proxy::ALL
        .into_iter()
        .find(|it| it.name().eq_ignore_ascii_case(name))
        .ok_or("it is one of nginx, apache, caddy, traefik and haproxy")
}
