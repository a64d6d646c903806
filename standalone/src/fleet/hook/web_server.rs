//! The nginx or Apache of this host: the changes of its files, and its own program that tests and reloads it.

use super::saved_file::delete;
use anyhow::{Context as _, ensure};
use netguard_access::{
    Proxy,
    nginx::{SiteFile, block_files},
};
use netguard_daemon::replace;
use netguard_responder::site_probe::{self as probe, Site};
use std::{
    fs,
    net::SocketAddr,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::Command,
};

/// The lines with `auth_request` have their `upstream` in `netguard.conf`.
pub(super) const HOOK_FILE: &str = "netguard-hook.conf";
/// The lines are the same for all sites, so a few are enough to check them.
pub(super) const MAX_SITES: usize = 8;

pub(super) struct WebServer {
    pub(super) proxy: Proxy,
    /// The directory of its configuration.
    pub(super) root: PathBuf,
    /// That of nginx.
    pub(super) main_file: Option<PathBuf>,
    /// The file with NetGuard's directives.
    pub(super) file: PathBuf,
    /// The code of the hook. Certbot cannot read it in the files of nginx, and Apache with Lua 5.4 cannot run it from its own.
    pub(super) script: Option<PathBuf>,
    /// The file of the other form for nginx, which this one replaces.
    pub(super) other_form: Option<PathBuf>,
    pub(super) site_files: Vec<SiteFile>,
    pub(super) sites: Vec<Site>,
    /// Why the lines would not be safe.
    pub(super) obstacle: Option<String>,
    pub(super) has_older_lines: bool,
    pub(super) has_pasted_hook: bool,
    pub(super) program: &'static str,
}

/// The new state of a file.
pub(super) struct Edit {
    pub(super) path: PathBuf,
    /// `None` deletes it.
    pub(super) text: Option<String>,
    /// Whether it is the user's, and so keeps its owner and mode.
    is_foreign: bool,
}

impl Edit {
    pub(super) fn apply(&self) -> anyhow::Result<()> {
        let Some(text) = &self.text else { return delete(&self.path) };
        let written = if self.is_foreign {
            fs::metadata(&self.path)
                .and_then(|old| replace::foreign_file(&self.path, text.as_bytes(), old.permissions().mode()))
        } else {
            replace::file(&self.path, text.as_bytes(), 0o644)
        };
        written.with_context(|| format!("cannot write {}", self.path.display()))
    }

    fn deletion(path: &PathBuf) -> Option<Self> {
        path.exists().then(|| Self { path: path.to_owned(), text: None, is_foreign: false })
    }
}

/// Returns an obstacle if workers, which have left root, cannot open a script in this directory.
pub(super) fn closed_directory(root: &Path) -> Option<String> {
    let is_closed = |path: &&Path| fs::metadata(path).is_ok_and(|it| it.permissions().mode() & 1 == 0);
    let closed = root.ancestors().find(is_closed)?;
    Some(format!("the web server's user cannot read the hook: run `sudo chmod o+x {}`", closed.display()))
}

impl WebServer {
    /// Returns the changes that connect it, in the order in which they are made.
    pub(super) fn edits(&self, responder: SocketAddr, run_dir: &Path) -> anyhow::Result<Vec<Edit>> {
        let (root, blocks) = (self.root.to_string_lossy(), run_dir.join(block_files::DIRECTORY));
        let texts = self.proxy.snippets(&responder.to_string(), &[]).into_iter().map(|snippet| {
            let lines = snippet
                .lines
                .replace(if self.proxy == Proxy::Apache { "/etc/apache2" } else { "/etc/nginx" }, &root)
                .replace(block_files::USUAL_DIRECTORY, &blocks.to_string_lossy());
            // Lua too skips a first line with this sign.
            format!(
                "# `sudo netguard proxy-config {} --remove` deletes this file.\n{lines}",
                self.proxy.name()
            )
        });
        let reads_files = self.proxy == Proxy::NginxFiles;
        let paths = self.script.iter().filter(|_| !reads_files).chain([&self.file]).cloned();
        let own = paths.zip(texts).map(|(path, text)| Edit { path, text: Some(text), is_foreign: false });
        let of_sites =
            self.site_edits(if reads_files { SiteFile::connected } else { SiteFile::disconnected })?;
        Ok(own.chain(of_sites).chain(self.other_form.iter().filter_map(Edit::deletion)).collect())
    }

    /// Returns the changes that disconnect it, in either form. The script is not among them.
    pub(super) fn removals(&self) -> anyhow::Result<Vec<Edit>> {
        let own = self.other_form.iter().chain([&self.file]).filter_map(Edit::deletion);
        Ok(self.site_edits(SiteFile::disconnected)?.into_iter().chain(own).collect())
    }

    fn site_edits(&self, change: fn(&SiteFile, &str) -> String) -> anyhow::Result<Vec<Edit>> {
        let mut edits = Vec::new();
        for site in &self.site_files {
            let path = site.path.display();
            let bytes = fs::read(&site.path).with_context(|| format!("cannot read {path}"))?;
            let old = String::from_utf8_lossy(&bytes);
            let new = change(site, &old);
            if new != old {
                ensure!(
                    old.as_bytes() == bytes,
                    "{path} is not in UTF-8: change its `include` of NetGuard yourself, and repeat this"
                );
                edits.push(Edit { path: site.path.clone(), text: Some(new), is_foreign: true });
            }
        }
        Ok(edits)
    }

    /// Says what the server needs to accept the lines.
    pub(super) const fn needed_module(&self) -> &'static str {
        match self.proxy {
            Proxy::Apache => "The hook needs Apache 2.4.34 or later with mod_lua",
            Proxy::NginxFiles => "The lines need the module `rewrite`",
            _ => {
                "The hook needs the Lua module of Debian 12 or later: run `sudo apt install libnginx-mod-http-lua`. \
                 Without it, add `--form files`, which enforces only blocks, and adds a line to each site"
            }
        }
    }

    /// Says what to check if no site answers with the lines.
    pub(super) const fn why_unconnected(&self) -> &'static str {
        match self.proxy {
            Proxy::NginxFiles => {
                "no site has found the files of blocks: see `netguard status` and the web server's error log"
            }
            Proxy::Apache => {
                "no site has queried NetGuard: run `sudo apt install lua-socket` if that is missing, and see the web \
                 server's error log. With SELinux, run `setsebool -P httpd_can_network_connect on`"
            }
            _ => {
                "no site has queried NetGuard: see the web server's error log. With SELinux, run `setsebool -P \
                 httpd_can_network_connect on`"
            }
        }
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

    pub(super) fn run(&self, arguments: &[&str]) -> anyhow::Result<String> {
        let command = format!("{} {}", self.program, arguments.join(" "));
        let output = Command::new(self.program)
            .args(self.main_file.iter().flat_map(|file| [Path::new("-c"), file]))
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
