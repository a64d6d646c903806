//! Finds the Apache of this host.

use super::web_server::{HOOK_FILE, MAX_SITES, WebServer, closed_directory};
use anyhow::Context as _;
use netguard_access::{
    Proxy,
    apache::{Configuration, DIRECTORIES, SCRIPT},
};
use netguard_admin::ProxyConfigArgs;
use netguard_responder::site_probe::Site;
use std::{fs, path::Path};

/// For each of Apache's directories, the one within it whose files are all included, and the program.
const LAYOUTS: [(&str, &str); 2] = [("conf-enabled", "apache2ctl"), ("conf.d", "httpd")];

pub(super) fn find(args: &ProxyConfigArgs) -> anyhow::Result<WebServer> {
    let mut layouts = DIRECTORIES.map(Path::new).into_iter().zip(LAYOUTS);
    let (root, (included, program)) = layouts.find(|(root, (included, _))| root.join(included).is_dir()).context(
        "Apache is neither in /etc/apache2 nor in /etc/httpd: print the lines with `netguard proxy-config apache`",
    )?;
    let mut server = WebServer {
        proxy: Proxy::Apache,
        root: root.to_owned(),
        main_file: None,
        file: root.join(included).join(HOOK_FILE),
        script: Some(root.join(SCRIPT)),
        other_form: None,
        site_files: Vec::new(),
        sites: Vec::new(),
        obstacle: None,
        has_older_lines: false,
        has_pasted_hook: false,
        program,
    };
    // The test reports a configuration that cannot be listed.
    let listed = server.run(&["-t", "-D", "DUMP_INCLUDES"]).unwrap_or_default();
    let files = listed.lines().filter_map(|line| Some(Path::new(line.split_once(") ")?.1)));
    let mut configuration = Configuration::default();
    for file in files.filter(|file| *file != server.file) {
        configuration.add(file, &String::from_utf8_lossy(&fs::read(file).unwrap_or_default()));
    }
    server.sites =
        configuration.listeners.iter().filter_map(|it| Site::new(it, None)).take(MAX_SITES).collect();
    let place = configuration.unsafe_override().filter(|_| !args.allow_lua_in_htaccess);
    server.obstacle =
        place.map(|place| opens_htaccess(place, server.file.exists())).or_else(|| closed_directory(root));
    Ok(server)
}

fn opens_htaccess(place: &str, is_installed: bool) -> String {
    let old_hook = if is_installed { ". The installed hook allows that too, until `--remove`" } else { "" };
    format!(
        "{place}: the hook loads mod_lua, with which all who can write a `.htaccess` could run programs as Apache's \
         user. Write `None` there; or, if they can do that already, as with mod_php, add --allow-lua-in-htaccess{old_hook}"
    )
}
