//! Compares how a decoy, Cowrie and OpenCanary appear to scanners with how the real servers appear.

mod messages;

use super::counterparts::Counterpart;
use crate::subjects::{Measured, Options};
use anyhow::ensure;
use netguard_imitation::Protocol;
use netguard_testkit::network::inside;
use regex::Regex;
use serde_json::json;
use std::{
    collections::{BTreeMap, BTreeSet},
    panic::resume_unwind,
    thread,
};

const LISTENERS: [&str; 7] =
    ["ftp:21", "ssh:22", "telnet:23", "http:80", "https:443", "smb:445", "mysql:3306"];
/// The ports for which nmap needs up to 47 s, also with the real servers.
const SLOW_PORTS: [u16; 3] = [23, 443, 445];
/// A smaller percentage of equal answers is a defect, and not only a missed aim.
const MIN_ALIKE: usize = 80;

/// What scanners find on a host, without version numbers, which each point release changes.
struct Appearance {
    products: BTreeMap<u16, String>,
    audit: BTreeSet<String>,
    hassh: String,
    answers: BTreeMap<&'static str, String>,
}

pub(super) fn measure(options: &Options) -> anyhow::Result<Measured> {
    let mut hosts = vec![Counterpart::real()?, Counterpart::decoy(&LISTENERS)?];
    if !options.quick {
        hosts.extend([Counterpart::cowrie()?, Counterpart::open_canary()?]);
    }
    let found = in_parallel(&hosts, |host| examine(host, options.quick))?;
    let real = &found[0];
    ensure!(!real.products.values().any(String::is_empty), "nmap names no product: {:?}", real.products);
    let mut measured = Measured { rows: Vec::new(), figures: json!({ "real": real.products }), ok: true };
    for (index, (host, found)) in hosts.iter().zip(&found).enumerate().skip(1) {
        judge(&mut measured, host.name, index == 1, found, real);
    }
    Ok(measured)
}

fn judge(measured: &mut Measured, name: &str, is_ours: bool, found: &Appearance, real: &Appearance) {
    let products = differences(&found.products, &real.products).len();
    let audit: Vec<_> = found.audit.symmetric_difference(&real.audit).collect();
    let (answers, sent) = (differences(&found.answers, &real.answers), found.answers.len());
    let (alike, has_hassh) = (sent - answers.len(), found.hassh == real.hassh);
    let percent = alike * 100 / sent;
    let resembles = products == 0 && audit.is_empty() && has_hassh && percent >= MIN_ALIKE;
    measured.ok &= if is_ours { resembles } else { products > 0 };
    let aims = if is_ours { ["0", "0, same HASSH", "≥ 95 %"] } else { ["≥ 1", "", "less than NetGuard"] };
    let rows = [
        (
            "ports at which `nmap -sV` names another product",
            format!("{products} of {}", found.products.len()),
        ),
        (
            "lines of `ssh-audit` that differ from an sshd configured with the decoy's algorithms",
            format!("{}, {} HASSH", audit.len(), if has_hassh { "same" } else { "another" }),
        ),
        ("malformed messages of its protocols answered alike", format!("{alike} of {sent}, {percent} %")),
    ];
    for ((subject, result), aim) in rows.into_iter().zip(aims) {
        measured.rows.push([format!("{name}: {subject}"), result, aim.to_owned()]);
    }
    measured.figures[name] = json!({
        "products": found.products, "hassh": found.hassh, "audit_lines": audit.len(), "messages": sent, "alike": alike,
        "differences": is_ours.then(|| json!({ "audit": audit, "answers": answers })),
    });
}

/// Returns the found and the real value of each key for which they differ.
fn differences<'a, K: Ord>(
    found: &'a BTreeMap<K, String>,
    real: &'a BTreeMap<K, String>,
) -> BTreeMap<&'a K, [Option<&'a String>; 2]> {
    let pairs = found.iter().map(|(key, value)| (key, [Some(value), real.get(key)]));
    pairs.filter(|(_, [found, real])| found != real).collect()
}

fn examine(host: &Counterpart, is_quick: bool) -> anyhow::Result<Appearance> {
    let protocols =
        Protocol::ALL.into_iter().filter(|protocol| host.ports.contains(&protocol.default_port()));
    let answers = inside(&host.namespace, || in_parallel(protocols, messages::answers))?;
    Ok(Appearance {
        products: products(host, is_quick)?,
        audit: audit(host)?,
        hassh: inside(&host.namespace, messages::hassh)?,
        answers: answers.into_iter().flatten().collect(),
    })
}

fn products(host: &Counterpart, is_quick: bool) -> anyhow::Result<BTreeMap<u16, String>> {
    let ports = host.ports.iter().filter(|port| !is_quick || !SLOW_PORTS.contains(port));
    let ports: Vec<_> = ports.map(u16::to_string).collect();
    let report = scan(host, "nmap", &["-n", "-Pn", "-sV", "-oX", "-", "-p", &ports.join(",")])?;
    let mut products = BTreeMap::new();
    for port in Regex::new(
        r#"portid="(\d+)"><state state="open"(?:.*<service name="([^"]*)"(?:.* product="([^"]*))?)?"#,
    )?
    .captures_iter(&report)
    {
        let product = match [2, 3].map(|group| port.get(group).map_or("", |found| found.as_str())) {
            // nmap names the real BusyBox only if it happens to read the first two segments at once.
            ["telnet", "" | "BusyBox telnetd"] => "BusyBox or unnamed telnetd",
            [_, product] => product,
        };
        products.insert(port[1].parse()?, product.to_owned());
    }
    ensure!(products.len() == ports.len(), "nmap misses a port of {}: {report}", host.name);
    Ok(products)
}

fn audit(host: &Counterpart) -> anyhow::Result<BTreeSet<String>> {
    let mut report = String::new();
    // OpenCanary closes the connection if it reads the scanner's first line and algorithms at once.
    for _ in 0..20 {
        report = scan(host, "ssh-audit", &["--batch", "--no-colors", "--timeout=60"])?;
        if report.contains("(kex)") {
            break;
        }
    }
    ensure!(report.contains("(kex)"), "ssh-audit finds no algorithms of {}: {report}", host.name);
    let versions_and_keys = Regex::new(r"\d+\.\d+p\d+|Debian-\S+|(SHA256|MD5):\S+")?;
    let lines = report.lines().filter(|line| line.starts_with('('));
    Ok(lines.map(|line| versions_and_keys.replace_all(line, "").into_owned()).collect())
}

fn scan(host: &Counterpart, scanner: &str, options: &[&str]) -> anyhow::Result<String> {
    let output = host.command(scanner).args(options).arg("127.0.0.1").output()?;
    Ok(String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

fn in_parallel<T: Send, R: Send>(
    items: impl IntoIterator<Item = T>,
    work: impl Fn(T) -> anyhow::Result<R> + Sync,
) -> anyhow::Result<Vec<R>> {
    thread::scope(|scope| {
        let threads: Vec<_> = items.into_iter().map(|item| scope.spawn(|| work(item))).collect();
        threads.into_iter().map(|thread| thread.join().unwrap_or_else(|panic| resume_unwind(panic))).collect()
    })
}
