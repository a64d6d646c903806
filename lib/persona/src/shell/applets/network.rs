//! Commands that would use the network. They fail as on a machine without a route out.

use super::call::{Call, Outcome, base_name};
use crate::{
    Observation,
    shell::run::{Run, bytes},
};
use std::net::IpAddr;

const MAX_URL: usize = 16 << 10;
const UNREACHABLE: &str = "Network is unreachable";

fn report(run: &mut Run<'_, '_>, url: &str) {
    if run.view.spend(url.len()) {
        let url = String::from_utf8_lossy(&bytes(url)).chars().take(MAX_URL).collect();
        run.view.observe(Observation::Download { url });
    }
}

/// Returns the operands with a scheme, or else all as URLs of HTTP.
fn urls(call: &Call<'_>) -> Vec<String> {
    let complete: Vec<_> =
        call.operands.iter().filter(|word| word.contains("://")).map(ToString::to_string).collect();
    if complete.is_empty() {
        call.operands.iter().map(|word| format!("http://{word}")).collect()
    } else {
        complete
    }
}

/// Reports what a program that the machine lacks would have fetched.
pub(super) fn report_urls(run: &mut Run<'_, '_>, name: &str, arguments: &[&str]) {
    if matches!(base_name(name), "curl" | "wget") {
        urls(&Call::new(name, arguments, "oAHXdmux")).iter().for_each(|url| report(run, url));
    }
}

fn address(host: &str) -> Result<IpAddr, String> {
    host.trim_matches(['[', ']'])
        .replace("localhost", "127.0.0.1")
        .parse()
        .map_err(|_| format!("bad address '{host}'"))
}

fn refuse(address: IpAddr) -> Outcome {
    let reason = if address.is_loopback() { "Connection refused" } else { UNREACHABLE };
    Err(format!("can't connect to remote host ({address}): {reason}"))
}

pub(super) fn fetch(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let urls = urls(call);
    urls.iter().for_each(|url| report(run, url));
    let Some((scheme, rest)) = urls.first().and_then(|url| url.split_once("://")) else {
        return Ok(run.call(&["wget"]));
    };
    let default =
        [("http", "80"), ("https", "443"), ("ftp", "21")].into_iter().find(|known| known.0 == scheme);
    let default = default.ok_or(format!("not an http or ftp url: {scheme}://{rest}"))?.1;
    let server =
        rest.split(['/', '?']).next().and_then(|authority| authority.rsplit('@').next()).unwrap_or(rest);
    let (host, port) =
        server.rsplit_once(':').filter(|_| !server.ends_with(']')).unwrap_or((server, default));
    let address = address(host).map_err(|_| format!("bad address '{server}'"))?;
    if !call.has("q") {
        run.note(&format!("Connecting to {server} ({address}:{port})"));
    }
    refuse(address)
}

pub(super) fn transfer(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    // The form `tftp HOST -c get FILE` may also have the host last.
    let mut operands = call.operands.clone();
    let get = operands
        .windows(2)
        .position(|pair| pair[0] == "get")
        .and_then(|index| operands.drain(index..index + 2).next_back());
    let [host, rest @ ..] = &operands[..] else { return Ok(run.call(&[call.name])) };
    let (scheme, port, file) = match call.name {
        "tftp" => ("tftp", rest.first().copied(), get.or(call.value("rl"))),
        _ => ("ftp", call.value("P"), rest.last().copied()),
    };
    let server = port.map_or(host.to_string(), |port| format!("{host}:{port}"));
    report(run, &format!("{scheme}://{server}/{}", file.unwrap_or_default().trim_start_matches('/')));
    let address = address(host)?;
    if call.has("v") {
        run.line(format!("Connecting to {host} ({address}:{})", port.unwrap_or("21")));
    }
    if scheme == "tftp" { Err(format!("sendto: {UNREACHABLE}")) } else { refuse(address) }
}

pub(super) fn connect(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let address = address(call.operand(0))?;
    if call.name != "ping" {
        return refuse(address);
    }
    run.line(format!("PING {} ({address}): 56 data bytes", call.operand(0)));
    Err(format!("sendto: {UNREACHABLE}"))
}
