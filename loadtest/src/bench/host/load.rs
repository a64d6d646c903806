//! One second of work for a server, from `wrk` or `iperf3`.

use crate::world::namespace::Namespace;
use anyhow::Context as _;
use serde::Serialize;
use serde_json::Value;
use std::net::Ipv4Addr;

/// The path and size of the large file on each server.
pub(super) const DOWNLOAD: (&str, usize) = ("/video.mp4", 4 << 20);
pub(super) const BROWSER: &str =
    "User-Agent: Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0";

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Load {
    Iperf3,
    Downloads,
    NewConnections,
    KeptConnections,
}

/// What a client got done.
#[derive(Debug, PartialEq)]
pub(super) struct Work {
    /// The number of requests or bytes.
    pub(super) units: f64,
    pub(super) errors: Option<String>,
}

impl Load {
    /// Those with fewer lines come first, so that they do not pay for the unread lines of the others.
    pub(super) const ALL: [Self; 4] =
        [Self::Iperf3, Self::Downloads, Self::NewConnections, Self::KeptConnections];

    pub(super) const fn title(self) -> &'static str {
        match self {
            Self::Iperf3 => "iperf3",
            Self::Downloads => "large downloads",
            Self::NewConnections => "new connections",
            Self::KeptConnections => "kept connections",
        }
    }

    pub(super) fn run(self, client: &Namespace, server: Ipv4Addr) -> anyhow::Result<Work> {
        let wrk = |connections: &str, header: &str, path: &str| {
            let url = format!("http://{server}{path}");
            let printed =
                client.run("wrk", &["-t1", "-d1s", connections, "-H", BROWSER, "-H", header, &url])?;
            parse_wrk(&printed).with_context(|| format!("no request was answered: {printed}"))
        };
        match self {
            Self::KeptConnections => wrk("-c32", "Connection: keep-alive", "/"),
            Self::NewConnections => wrk("-c32", "Connection: close", "/"),
            Self::Downloads => wrk("-c4", "Connection: keep-alive", DOWNLOAD.0),
            Self::Iperf3 => {
                let printed = client.run("iperf3", &["--json", "-t1", "-c", &server.to_string()])?;
                let bytes = serde_json::from_str::<Value>(&printed)?["end"]["sum_received"]["bytes"].as_f64();
                Ok(Work { units: bytes.with_context(|| format!("iperf3 printed {printed}"))?, errors: None })
            }
        }
    }
}

fn parse_wrk(printed: &str) -> Option<Work> {
    let lines = || printed.lines().map(str::trim);
    let units: f64 = lines().find_map(|line| line.split_once(" requests in "))?.0.parse().ok()?;
    let errors = lines().find(|line| line.starts_with("Socket errors") || line.starts_with("Non-2xx"));
    (units > 0.0).then(|| Work { units, errors: errors.map(str::to_owned) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refused_and_unanswered_requests_are_noticed() {
        let (done, refused) = ("  812 requests in 1.00s, 1.2MB read\n", "Non-2xx or 3xx responses: 3");
        assert_eq!(parse_wrk(done), Some(Work { units: 812.0, errors: None }));
        assert_eq!(parse_wrk(&format!("{done}  {refused}\n")).unwrap().errors.as_deref(), Some(refused));
        assert_eq!(parse_wrk("  0 requests in 1.00s, 0.00B read\n"), None);
    }
}
