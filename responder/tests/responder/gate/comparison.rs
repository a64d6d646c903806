//! Compares the answers of the sites in `sites.txt` without NetGuard, with it, and without a responder.

use super::{
    BALANCER, GUILTY, INNOCENT, gate_behind_balancer,
    proxy::{self, Server},
    start_responder,
    visitor::{Page, send_from},
};
use crate::{
    cluster::{block, part, send},
    namespaces::{Namespaces, async_inside, has_tools_and},
};
use netguard_access::{
    Proxy,
    nginx::{Configuration, Lines, block_files::USUAL_DIRECTORY},
};
use netguard_responder::forward_auth::ForwardAuthConfig;
use netguard_testkit::{servers::proxies, waiting};
use std::{
    fs,
    io::{BufRead as _, BufReader, Read as _, Write as _},
    net::{TcpListener, TcpStream},
    os::unix::fs::PermissionsExt as _,
    path::Path,
};

const APPLICATION: &str = "127.0.0.1:8001";
const NO_RESPONDER: &str = "127.0.0.1:9447";
/// The first line of each request, and what follows its usual headers. The passwords are `secret` and `wrong`.
const REQUESTS: [(&str, &str); 9] = [
    ("GET /", "\r\n"),
    ("HEAD /index.html", "\r\n"),
    ("GET /missing?a=%20b", "Cookie: a=b\r\n\r\n"),
    ("GET /forbidden", "\r\n"),
    ("GET /.env", "\r\n"),
    ("POST /form", "Content-Length: 5\r\n\r\nhello"),
    ("GET /admin/", "\r\n"),
    ("GET /admin/", "Authorization: Basic YW5uOnNlY3JldA==\r\n\r\n"),
    ("GET /admin/", "Authorization: Basic YW5uOndyb25n\r\n\r\n"),
];

struct Site<'a> {
    proxy: Proxy,
    heading: &'a str,
    text: &'a str,
    dir: &'a Path,
    outside: &'a str,
    /// The responder's directory with the files of blocks.
    blocks: &'a Path,
}

impl Site<'_> {
    fn note(&self) -> &str {
        self.heading.split_once(" | ").map_or("", |(_, note)| note)
    }

    async fn start(&self, responder: Option<&str>) -> Server {
        let has_front = self.proxy != Proxy::Traefik || !self.note().is_empty();
        let fronts = Vec::from_iter(has_front.then(|| BALANCER.to_owned()));
        let snippets = responder.map(|address| self.proxy.snippets(address, &fronts)).unwrap_or_default();
        let dir = self.dir.to_str().unwrap();
        let own = self
            .text
            .replace("DIR", dir)
            .replace("APP", APPLICATION)
            .replace("SERVER", &format!("server {{ %2 listen 8080; root {dir};"));
        let mut text = match self.proxy.name() {
            "nginx" => proxies::whole_nginx(self.dir, &format!("%1 {own}")),
            "apache" => proxies::whole_apache(self.dir, "%2", &own),
            "traefik" => self.whole_traefik(&own, snippets.last().map(|snippet| snippet.lines.as_str())),
            _ => own,
        };
        if self.proxy.name() == "nginx" {
            let blocks =
                if responder == Some(NO_RESPONDER) { "/nonexistent" } else { self.blocks.to_str().unwrap() };
            let lines =
                Vec::from_iter(snippets.iter().take(2).map(|it| it.lines.replace(USUAL_DIRECTORY, blocks)));
            let (http, server) = proxies::nginx_lines(&lines, self.dir).unwrap();
            text = text.replace("%1", &http).replace("%2", &server);
        }
        let mut required = snippets.iter().filter(|it| !it.place.starts_with("Optional")).map(|it| {
            it.lines
                .replace("/etc/haproxy", dir)
                .replace("/etc/apache2/netguard-hook", &format!("{dir}/netguard"))
        });
        fs::write(self.dir.join("netguard.lua"), required.clone().next().unwrap_or_default()).unwrap();
        for place in ["%1", "%2", "%3"] {
            text = text.replace(place, &required.next().unwrap_or_default());
        }
        let _ = fs::remove_file(self.dir.join("socket"));
        let mut server =
            proxy::spawn(self.proxy, self.dir, proxies::write(self.proxy.name(), &text, self.dir).unwrap());
        waiting::until("the server listens", async || {
            assert!(
                server.is_running(),
                "{}: {:?}",
                self.heading,
                fs::read_to_string(self.dir.join("stderr"))
            );
            let mut stream = TcpStream::connect(("127.0.0.1", proxies::PORT)).ok()?;
            if self.proxy == Proxy::Traefik {
                // It listens before it has its routers.
                write!(stream, "GET / HTTP/1.1\r\nHost: www\r\n\r\n").ok()?;
                BufReader::new(stream).lines().next()?.ok().filter(|line| !line.contains("404"))?;
            }
            Some(())
        })
        .await;
        server
    }

    /// Writes the dynamic configuration, and returns the static one.
    fn whole_traefik(&self, site: &str, hook: Option<&str>) -> String {
        let dynamic = self.dir.join("dynamic");
        fs::create_dir_all(&dynamic).unwrap();
        fs::write(dynamic.join("site.yaml"), site).unwrap();
        fs::write(dynamic.join("netguard.yaml"), hook.unwrap_or_default()).unwrap();
        let entry_points = match hook {
            Some(_) => "%1  web:\n    address: ':8080'\n%2".to_owned(),
            None => format!(
                "entryPoints: {{web: {{address: ':8080', forwardedHeaders: {{trustedIPs: [{BALANCER}]}}}}}}\n"
            ),
        };
        format!(
            "{entry_points}providers: {{file: {{directory: {}}}}}\nglobal: {{checkNewVersion: false}}\n",
            dynamic.display()
        )
    }

    fn answers(&self, visitor: &str) -> [Page; REQUESTS.len()] {
        let (from, preface, header) = match self.note() {
            "" => (visitor, String::new(), String::new()),
            "PROXY" => (BALANCER, format!("PROXY TCP4 {visitor} 10.77.1.1 50000 80\r\n"), String::new()),
            header => (BALANCER, String::new(), format!("{header}: {visitor}\r\n")),
        };
        REQUESTS.map(|(start, rest)| {
            let request =
                format!("{preface}{start} HTTP/1.1\r\nHost: www\r\nConnection: close\r\n{header}{rest}");
            let page = send_from(self.outside, from, request)
                .unwrap_or_else(|| panic!("{}: no answer to {start}", self.heading));
            // Apache's tag is weak while its file is new.
            let lines = page.text.split_inclusive('\n').filter(|line| !line.starts_with("Date: "));
            Page { text: lines.collect::<String>().replace("ETag: W/", "ETag: "), ..page }
        })
    }

    /// Returns all that is not as it should be.
    async fn differences(&self) -> Vec<String> {
        let server = self.start(None).await;
        let before = self.answers(INNOCENT);
        drop(server);
        assert!(
            before.iter().any(|page| page.status == "200"),
            "{} serves nothing: {before:#?}",
            self.heading
        );
        let reads_files = self.proxy == Proxy::NginxFiles;
        if reads_files
            && !Configuration::read(&self.dir.join(proxies::FILE)).conflicts(Lines::WithFiles).is_empty()
        {
            let _server = self.start(Some(Proxy::USUAL_RESPONDER)).await;
            let changes = before.iter().zip(self.answers(INNOCENT)).any(|(old, new)| old.text != new.text);
            return Vec::from_iter(
                (!changes).then(|| format!("{}: its conflict changes nothing", self.heading)),
            );
        }
        // Without Lua, only a site that works out the visitor's address can refuse it. `status` names the others.
        let knows_visitor = !reads_files || self.note().is_empty() || self.text.contains("real_ip");
        let mut found = Vec::new();
        for responder in [Proxy::USUAL_RESPONDER, NO_RESPONDER] {
            let _server = self.start(Some(responder)).await;
            // Behind a front, only the responder can give `X-Forwarded-Host` back to Traefik.
            let loses_host =
                self.proxy == Proxy::Traefik && !self.note().is_empty() && responder == NO_RESPONDER;
            let compared = |page: &Page| -> String {
                let is_lost = |line: &str| {
                    loses_host
                        && (line.starts_with("X-Forwarded-Host: www") || line.starts_with("Content-Length"))
                };
                page.text.split_inclusive('\n').filter(|line| !is_lost(line)).collect()
            };
            let changed =
                before.iter().zip(self.answers(INNOCENT)).find(|(old, new)| compared(old) != compared(new));
            found.extend(
                changed
                    .map(|(old, new)| format!("{} with {responder}: {old:?} became {new:?}", self.heading)),
            );
            if responder != NO_RESPONDER && knows_visitor {
                let served = self
                    .answers(GUILTY)
                    .into_iter()
                    .find(|page| page.status != "403" || page.text.contains("welcome"));
                found.extend(served.map(|page| format!("{}: a blocked visitor got {page:?}", self.heading)));
            }
        }
        found
    }
}

/// Answers with the request, so that the comparison includes what the application gets.
fn repeat_request(stream: &TcpStream) {
    let mut reader = BufReader::new(stream);
    let mut text = String::new();
    while reader.read_line(&mut text).is_ok_and(|length| length > 2) {}
    let lower = text.to_ascii_lowercase();
    let length = lower.lines().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
    let _ = reader.take(length.unwrap_or(0)).read_to_string(&mut text);
    let status = match &text {
        _ if text.contains(" /sso") && !lower.contains("authorization") => 401,
        _ if text.contains("/forbidden") => 403,
        _ => 200,
    };
    let body = if text.starts_with("HEAD") { "" } else { &text };
    let _ = { stream }.write_all(
        format!("HTTP/1.0 {status} welcome\r\nContent-Length: {}\r\n\r\n{body}", body.len()).as_bytes(),
    );
}

async fn compare_sites(proxy: Proxy, outside: &str, dir: &Path) {
    let own = tempfile::tempdir().unwrap();
    let blocks = &own.path().join("run/blocked");
    let nginx_containers =
        Vec::from_iter((proxy == Proxy::NginxFiles).then(|| "127.0.0.1:1".parse().unwrap()));
    let gate = ForwardAuthConfig { nginx_containers, ..gate_behind_balancer() };
    let (mut coordinator, drain) = start_responder(gate, own.path()).await;
    let (_, pushes) = coordinator.subscription().await;
    send(&pushes, part(1, &[block(GUILTY)], true)).await;
    waiting::until("the responder has the block", async || {
        let mut stream = TcpStream::connect(Proxy::USUAL_RESPONDER).ok()?;
        write!(stream, "GET / HTTP/1.1\r\nHost: a\r\nX-Forwarded-For: {GUILTY}\r\n\r\n").ok()?;
        BufReader::new(stream).lines().next()?.ok().filter(|line| line.contains("403"))
    })
    .await;
    let has_lease = || fs::read_dir(blocks.join("running")).is_ok_and(|leases| leases.count() > 0);
    waiting::eventually("the block has its file", || {
        proxy != Proxy::NginxFiles || has_lease() && blocks.join(GUILTY).exists()
    })
    .await;
    let application = TcpListener::bind(APPLICATION).unwrap();
    std::thread::spawn(move || application.incoming().flatten().for_each(|stream| repeat_request(&stream)));

    let sites = include_str!("sites.txt")
        .split("=== ")
        .filter_map(|site| site.strip_prefix(proxy.name())?.split_once('\n'));
    assert!(sites.clone().next().is_some());
    let mut differences = Vec::new();
    for (heading, text) in sites {
        differences.extend(Site { proxy, heading, text, dir, outside, blocks }.differences().await);
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
    drain.start();
    coordinator.stop();
}

fn compare(proxy: Proxy) {
    if !has_tools_and(&[proxies::program(proxy.name()).to_str().unwrap(), "setpriv"]) {
        return;
    }
    let namespaces = Namespaces::new();
    namespaces.more_outside(10..=13);
    let dir = tempfile::tempdir().unwrap();
    fs::set_permissions(&dir, fs::Permissions::from_mode(0o755)).unwrap();
    fs::create_dir(dir.path().join("admin")).unwrap();
    for page in ["index.html", "index.php", "admin/index.html"] {
        fs::write(dir.path().join(page), "welcome").unwrap();
    }
    fs::write(dir.path().join("users"), "ann:{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=\n").unwrap();
    let outside = namespaces.outside.as_str();
    async_inside(&namespaces.host, || compare_sites(proxy, outside, dir.path()));
}

#[test]
fn the_lua_hook_changes_no_site_of_nginx() {
    compare(Proxy::NginxLua);
}

#[test]
fn the_lines_without_lua_change_no_site_for_which_they_are_offered() {
    compare(Proxy::NginxFiles);
}

#[test]
fn no_site_of_apache_changes() {
    compare(Proxy::Apache);
}

#[test]
fn no_site_of_caddy_changes() {
    compare(Proxy::Caddy);
}

#[test]
fn no_site_of_haproxy_changes() {
    compare(Proxy::Haproxy);
}

#[test]
fn traefik_changes_no_site() {
    compare(Proxy::Traefik);
}
