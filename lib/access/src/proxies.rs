//! The lines with which reverse proxies query the responder, and believe their fronts.

use std::net::SocketAddr;

/// A reverse proxy, with the way in which it queries.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Proxy {
    NginxLua,
    /// nginx without Lua. It sends no query, and looks for the files of blocks instead.
    NginxFiles,
    Apache,
    Caddy,
    Traefik,
    Haproxy,
}

/// Lines for one place in the configuration of a proxy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Snippet {
    pub place: String,
    pub lines: String,
}

impl Proxy {
    pub const ALL: [Self; 6] =
        [Self::NginxLua, Self::NginxFiles, Self::Apache, Self::Caddy, Self::Traefik, Self::Haproxy];
    /// Where a responder listens for a proxy on its own host.
    pub const USUAL_RESPONDER: &str = "127.0.0.1:9446";
    /// The path at which NetGuard answers in place of a connected site, and the beginning of that answer.
    pub const CHECK_PATH: &str = "/.well-known/netguard";
    pub const CHECK_ANSWER: &str = "NetGuard checks this site";

    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::NginxLua | Self::NginxFiles => "nginx",
            Self::Apache => "apache",
            Self::Caddy => "caddy",
            Self::Traefik => "traefik",
            Self::Haproxy => "haproxy",
        }
    }

    /// Whether its lines reach a responder at `host:port`. The Lua module of nginx resolves no names.
    #[must_use]
    pub fn can_reach(self, responder: &str) -> bool {
        self != Self::NginxLua || is_address(responder)
    }

    /// Returns its lines for a responder at `host:port`, and for the prefixes of the fronts. Optional ones come last.
    #[must_use]
    pub fn snippets(self, responder: &str, fronts: &[String]) -> Vec<Snippet> {
        let sections = self.template(responder).split("### ").filter_map(|section| section.split_once('\n'));
        sections
            .map(|(place, lines)| Snippet {
                place: place.to_owned(),
                lines: lines.split_inclusive('\n').map(|line| self.fill(line, responder, fronts)).collect(),
            })
            .filter(|snippet| !snippet.lines.is_empty())
            .collect()
    }

    fn template(self, responder: &str) -> &'static str {
        match self {
            Self::NginxLua => {
                concat!(include_str!("proxies/nginx-lua.txt"), include_str!("proxies/nginx-real-ip.txt"))
            }
            Self::NginxFiles => {
                concat!(include_str!("proxies/nginx-files.txt"), include_str!("proxies/nginx-real-ip.txt"))
            }
            Self::Apache => include_str!("proxies/apache.txt"),
            Self::Caddy => include_str!("proxies/caddy.txt"),
            Self::Traefik => include_str!("proxies/traefik.txt"),
            Self::Haproxy if is_address(responder) => {
                concat!(include_str!("proxies/haproxy-by-address.txt"), include_str!("proxies/haproxy.txt"))
            }
            // Its sockets resolve no names, but its HTTP client does.
            Self::Haproxy => {
                concat!(include_str!("proxies/haproxy-by-name.txt"), include_str!("proxies/haproxy.txt"))
            }
        }
    }

    /// A line with `FRONT` is repeated for each one, and a line with `FRONTS` or `IF_FRONT` is left out if there is none.
    fn fill(self, line: &str, responder: &str, fronts: &[String]) -> String {
        if let Some(indentation) = line.strip_suffix("QUERY\n") {
            return include_str!("proxies/query.lua")
                .lines()
                .flat_map(|line| [indentation, line, "\n"])
                .collect();
        }
        let (host, port) = responder.rsplit_once(':').unwrap_or((responder, "9446"));
        let host = match host {
            "localhost" => "127.0.0.1",
            _ if self == Self::Apache => host.trim_matches(['[', ']']),
            _ => host,
        };
        let separator = if self == Self::Traefik { "\", \"" } else { " " };
        match line {
            _ if line.contains("FRONT") && fronts.is_empty() => String::new(),
            _ if line.contains(" IF_FRONT") => line.replace(" IF_FRONT", ""),
            _ if line.contains("FRONTS") => line.replace("FRONTS", &fronts.join(separator)),
            _ if line.contains("FRONT") => fronts.iter().map(|front| line.replace("FRONT", front)).collect(),
            _ => line.replace("PORT", port).replace("ADDRESS", host).replace("RESPONDER", responder),
        }
    }
}

fn is_address(responder: &str) -> bool {
    responder.starts_with("localhost:") || responder.parse::<SocketAddr>().is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_for_nginx_can_admit_a_visitor_or_hide_sites_from_certbot() {
        for proxy in [Proxy::NginxLua, Proxy::NginxFiles] {
            for Snippet { lines, .. } in proxy.snippets(Proxy::USUAL_RESPONDER, &[]) {
                assert!(!lines.contains("auth_request") && !lines.contains("_by_lua_block"), "{lines}");
            }
        }
    }

    /// Debian's module has a patch for CVE-2024-33452, so the tests with a real nginx cannot show this.
    #[test]
    fn the_hook_of_nginx_discards_the_body_before_it_answers() {
        let script = Proxy::NginxLua.snippets(Proxy::USUAL_RESPONDER, &[]).remove(0).lines;
        assert!(script.split_once("ngx.status =").unwrap().0.ends_with("ngx.req.discard_body()\n"));
    }

    #[test]
    fn haproxy_reaches_a_responder_by_its_name() {
        let snippets = Proxy::Haproxy.snippets("gate.example:9446", &[]);
        assert!(Proxy::Haproxy.can_reach("gate.example:9446") && snippets.len() == 3);
        assert!(snippets[0].lines.contains("http://gate.example:9446/"));
    }
}
