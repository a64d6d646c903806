//! Finds the nginx or Apache of this host, and tests and reloads it with its own program.

use super::probe::{self, Site};
use anyhow::{Context as _, bail, ensure};
use netguard_access::{
    Proxy,
    nginx::{Configuration, Harm, Lines},
};
use netguard_admin::ProxyConfigArgs;
use std::{
    collections::BTreeSet,
    fs,
    net::SocketAddr,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::Command,
};

/// The lines with `auth_request` have their `upstream` in `netguard.conf`.
const FILE: &str = "netguard-hook.conf";
/// The directory and the program of Apache in Debian and in RHEL.
const APACHES: [(&str, &str); 2] =
    [("/etc/apache2/conf-enabled", "apache2ctl"), ("/etc/httpd/conf.d", "httpd")];
/// The hook is the same for all sites, so a few are enough to check it.
const MAX_SITES: usize = 8;

pub(super) struct WebServer {
    pub(super) proxy: Proxy,
    pub(super) file: PathBuf,
    /// The code of the hook, for Apache. With Lua 5.4, it cannot run code from its own files.
    pub(super) script: Option<PathBuf>,
    pub(super) sites: Vec<Site>,
    /// Why the hook would not be safe.
    pub(super) obstacle: Option<String>,
    pub(super) has_older_lines: bool,
    program: &'static str,
    options: Vec<PathBuf>,
}

impl WebServer {
    pub(super) fn find(args: &ProxyConfigArgs) -> anyhow::Result<Self> {
        match args.proxy {
            Proxy::NginxLua => Self::nginx(&std::path::absolute(&args.nginx_config)?),
            Proxy::Apache => Self::apache(),
            other => bail!(
                "this works with nginx and apache: print the lines with `netguard proxy-config {}`",
                other.name()
            ),
        }
    }

    fn nginx(main_file: &Path) -> anyhow::Result<Self> {
        ensure!(
            main_file.exists(),
            "there is no {}: name the main file with --nginx-config; for a container, see docs/docker.md",
            main_file.display()
        );
        let configuration = Configuration::read(main_file);
        let files = configuration.directories_of_http().into_iter().map(|directory| directory.join(FILE));
        let file = files.min_by_key(|file| !file.exists()).with_context(|| {
            format!(
                "the block `http` of {} includes no directory: add `include /etc/nginx/conf.d/*.conf;` to it",
                main_file.display()
            )
        })?;
        let mut sites = BTreeSet::new();
        for mut server in configuration.servers() {
            if server.listeners.is_empty() {
                server.listeners.push("80".to_owned());
            }
            let name = server.names.iter().find(|name| !name.starts_with('*'));
            sites.extend(server.listeners.iter().filter_map(|listener| Site::new(listener, name.cloned())));
        }
        let conflict = configuration
            .conflicts(Lines::WithHook)
            .into_iter()
            .find(|it| matches!(it.harm, Harm::OtherHook | Harm::LateAddress));
        Ok(Self {
            proxy: Proxy::NginxLua,
            file,
            script: None,
            sites: sites.into_iter().take(MAX_SITES).collect(),
            obstacle: conflict.map(|conflict| conflict.to_string()),
            has_older_lines: configuration.has_auth_request(),
            program: "nginx",
            options: vec!["-c".into(), main_file.to_owned()],
        })
    }

    fn apache() -> anyhow::Result<Self> {
        let found = APACHES.into_iter().find(|(directory, _)| Path::new(directory).is_dir());
        let (directory, program) = found.context("Apache is neither in /etc/apache2 nor in /etc/httpd: print the lines with `netguard proxy-config apache`")?;
        let file = Path::new(directory).join(FILE);
        let root = Path::new(directory).parent().context("it has no parent")?;
        let is_closed = fs::metadata(root)?.permissions().mode() & 1 == 0;
        let mut server = Self {
            proxy: Proxy::Apache,
            file,
            script: Some(root.join("netguard-hook.lua")),
            sites: Vec::new(),
            obstacle: is_closed.then(|| {
                format!("Apache's user cannot read the hook: run `sudo chmod o+x {}`", root.display())
            }),
            has_older_lines: false,
            program,
            options: Vec::new(),
        };
        // The test reports a configuration that cannot be listed.
        let listed = server.run(&["-t", "-D", "DUMP_INCLUDES"]).unwrap_or_default();
        for text in listed.lines().filter_map(|line| fs::read(line.split_once(") ")?.1).ok()) {
            for line in String::from_utf8_lossy(&text).lines() {
                let mut words = line.split_whitespace();
                if words.next().is_some_and(|word| word.eq_ignore_ascii_case("listen")) {
                    server.sites.extend(words.next().and_then(|listener| Site::new(listener, None)));
                }
            }
        }
        server.sites.truncate(MAX_SITES);
        Ok(server)
    }

    /// Returns the files of the hook with their texts, in the order in which they are written.
    pub(super) fn files(&self, responder: SocketAddr) -> Vec<(&Path, String)> {
        let root =
            self.script.as_deref().and_then(Path::parent).map(Path::to_string_lossy).unwrap_or_default();
        let texts = self.proxy.snippets(&responder.to_string(), &[]).into_iter().map(|snippet| {
            // Lua too skips a first line with this sign.
            format!(
                "# `sudo netguard proxy-config {} --remove` deletes this file.\n{}",
                self.proxy.name(),
                snippet.lines.replace("/etc/apache2", &root)
            )
        });
        self.script.iter().chain([&self.file]).map(PathBuf::as_path).zip(texts).collect()
    }

    /// Says what the server needs to accept the hook.
    pub(super) fn needed_module(&self) -> &'static str {
        if self.proxy == Proxy::Apache {
            return "The hook needs Apache 2.4.34 or later with mod_lua";
        }
        "The hook needs the Lua module of Debian 12 or later: run `sudo apt install libnginx-mod-http-lua`. Without it, use the \
         lines of `netguard proxy-config nginx --form auth-request`"
    }

    pub(super) fn is_connected(&self) -> bool {
        self.sites.iter().any(Site::is_connected)
    }

    pub(super) fn is_running(&self) -> bool {
        self.sites.iter().any(|site| probe::is_open(site.address))
    }

    pub(super) fn test(&self) -> anyhow::Result<()> {
        self.run(&["-t"]).map(drop)
    }

    pub(super) fn reload(&self) -> anyhow::Result<()> {
        self.run(if self.proxy == Proxy::Apache { &["-k", "graceful"] } else { &["-s", "reload"] }).map(drop)
    }

    fn run(&self, arguments: &[&str]) -> anyhow::Result<String> {
        let command = format!("{} {}", self.program, arguments.join(" "));
        let output = Command::new(self.program)
            .args(&self.options)
            .args(arguments)
            .output()
            .with_context(|| format!("cannot run `{command}`"))?;
        ensure!(
            output.status.success(),
            "`{command}` says: {}",
            String::from_utf8_lossy(&output.stderr).trim().replace('\n', "; ")
        );
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }
}
