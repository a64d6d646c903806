//! The lines with which reverse proxies believe their fronts and query the responder.

/// A reverse proxy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Proxy {
    Nginx,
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
    pub const ALL: [Self; 4] = [Self::Nginx, Self::Caddy, Self::Traefik, Self::Haproxy];
    /// Where a responder listens for a proxy on its own host.
    pub const USUAL_RESPONDER: &str = "127.0.0.1:9446";

    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Nginx => "nginx",
            Self::Caddy => "caddy",
            Self::Traefik => "traefik",
            Self::Haproxy => "haproxy",
        }
    }

    /// Returns its lines for a responder at `host:port`, and for the prefixes of the fronts.
    #[must_use]
    pub fn snippets(self, responder: &str, fronts: &[String]) -> Vec<Snippet> {
        // A line with `FRONT` is repeated for each one, and a line with `FRONTS` or `IF_FRONT` is left out if there is none.
        let (template, separator) = match self {
            Self::Nginx => (include_str!("proxies/nginx.txt"), " "),
            Self::Caddy => (include_str!("proxies/caddy.txt"), " "),
            Self::Traefik => (include_str!("proxies/traefik.txt"), "\", \""),
            Self::Haproxy => (include_str!("proxies/haproxy.txt"), " "),
        };
        let fill = |line: &str| match line {
            _ if line.contains("FRONT") && fronts.is_empty() => String::new(),
            _ if line.contains(" IF_FRONT") => line.replace(" IF_FRONT", ""),
            _ if line.contains("FRONTS") => line.replace("FRONTS", &fronts.join(separator)),
            _ if line.contains("FRONT") => fronts.iter().map(|front| line.replace("FRONT", front)).collect(),
            _ => line.replace("RESPONDER", responder),
        };
        let sections = template.split("### ").filter_map(|section| section.split_once('\n'));
        sections
            .map(|(place, lines)| Snippet {
                place: place.to_owned(),
                lines: lines.split_inclusive('\n').map(fill).collect(),
            })
            .collect()
    }
}
