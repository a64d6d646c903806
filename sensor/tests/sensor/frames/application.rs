//! Compares the application transactions in real captures with what an independent parser (tshark 4.0.17) counts.
#![allow(clippy::unwrap_used, clippy::print_stdout, reason = "a test: a panic is its report")]

use netguard_detect::{
    application::{ApplicationLimits, ApplicationProtocol, Fields, Transaction},
    flow::FlowSummary,
};
use netguard_sensor::{
    capture::CaptureFile,
    pipeline::{Pipeline, PipelineSettings, ReplayOutput, replay},
};
use netguard_testkit::requirements::samples;
use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

#[derive(Debug, Default)]
struct ReplayResult {
    transactions: Vec<Transaction>,
    flows: Vec<FlowSummary>,
    counters: BTreeMap<&'static str, (u64, bool)>,
}

fn replay_capture(path: &Path) -> ReplayResult {
    let settings = PipelineSettings {
        flow_events: true,
        application: Some(ApplicationLimits::default()),
        ..PipelineSettings::replay()
    };
    let mut pipeline = Pipeline::new(settings);
    let mut result = ReplayResult::default();
    replay(&mut CaptureFile::open(path).unwrap(), &mut pipeline, |output| match output {
        ReplayOutput::Transaction(transaction) => result.transactions.push(transaction),
        ReplayOutput::Flow(flow) => result.flows.push(flow),
        ReplayOutput::Evidence(..) => {}
    })
    .unwrap();
    result.counters = pipeline.counters();
    result
}

/// Number of transactions of each kind in a capture. tshark's counts are those of `http.request`, `http.response`,
/// `dns`, TLS ClientHellos over TCP, `ssh.protocol` and `dhcp`. Where ours differ from them, the reason is given.
const EXPECTED: &[(&str, [usize; 6])] = &[
    // requests, responses, DNS messages, hellos, banners, DHCP messages
    ("attack/cs_arppoison.pcapng", [15, 15, 54, 0, 0, 0]),
    ("attack/cs_http_dvwa_directorytraversal.pcapng", [1, 1, 0, 0, 0, 0]),
    ("attack/cs_http_dvwa_sqlinjection.pcapng", [3, 3, 0, 0, 0, 0]),
    // tshark does not count an unfinished request header: 6.
    ("attack/doup_slowloris.pcap", [7, 0, 0, 0, 0, 0]),
    ("attack/ndpi_dns-tunnel-iodine.pcap", [0, 0, 434, 0, 0, 0]),
    ("attack/ndpi_xss.pcap", [1, 1, 0, 0, 0, 0]),
    ("attack/slips_test-cc_test-cc-capture-2.pcap", [0, 0, 495, 22, 0, 0]),
    ("attack/zeek_dhcp_dhcp_flood.pcap", [0, 0, 0, 0, 0, 500]),
    ("attack/zeek_ssh_sshguess.pcap", [0, 0, 0, 0, 22, 0]),
    ("benign/cs_http_espn_fail.pcapng", [7, 7, 14, 0, 0, 0]),
    ("benign/ndpi_443-firefox.pcap", [0, 0, 0, 1, 0, 0]),
    ("benign/ndpi_chrome.pcap", [0, 0, 0, 6, 0, 0]),
    ("benign/ndpi_mysql.pcapng", [0, 0, 0, 1, 0, 0]),
    ("benign/ndpi_nintendo.pcap", [0, 0, 12, 2, 0, 0]),
    ("benign/ndpi_ssh.pcap", [0, 0, 0, 0, 2, 0]),
];

fn counted(result: &ReplayResult) -> [usize; 6] {
    let mut counts = [0; 6];
    let [requests, responses, dns, hellos, banners, dhcp] = &mut counts;
    for transaction in &result.transactions {
        match &transaction.fields {
            Fields::Http(http) => {
                *requests += usize::from(!http.method.is_empty());
                *responses += usize::from(http.status.is_some());
            }
            Fields::Dns(_) => *dns += 1,
            Fields::Tls(tls) => *hellos += usize::from(tls.ja4.is_some()),
            Fields::Ssh(ssh) => {
                *banners += [&ssh.client, &ssh.server].iter().filter(|end| !end.is_empty()).count()
            }
            Fields::Dhcp(_) => *dhcp += 1,
            _ => {}
        }
    }
    counts
}

#[test]
fn transactions_are_counted_like_by_an_independent_parser() {
    let Some(data) = samples("pcap") else { return };
    for (name, expected) in EXPECTED {
        let result = replay_capture(&data.join(name));
        assert_eq!(counted(&result), *expected, "{name}");
        let anomalies = result
            .transactions
            .iter()
            .filter(|transaction| matches!(transaction.fields, Fields::Anomaly(_)))
            .count();
        assert_eq!(anomalies, 0, "{name}: there are no protocol violations in these captures");
    }
}

#[test]
fn the_hello_of_chrome_has_its_published_fingerprint() {
    let Some(data) = samples("pcap") else { return };
    let result = replay_capture(&data.join("benign/ndpi_chrome.pcap"));
    let hellos = result.transactions.iter().filter_map(|transaction| match &transaction.fields {
        Fields::Tls(tls) => Some((tls.server_name.to_text(), tls.ja4?.to_string(), tls.cipher)),
        _ => None,
    });
    let hellos: BTreeSet<_> = hellos.collect();
    let name = || "www.iit.cnr.it".to_owned();
    // The second one resumes a session: it has the extension `pre_shared_key` in addition, instead of the padding.
    let expected = ["t13d1516h2_8daaf6152771_9b887d9acb53", "t13d1516h2_8daaf6152771_e5627efa2ab1"]
        .map(|ja4| (name(), ja4.to_owned(), Some(0x1302)));
    assert_eq!(hellos, expected.into());
}

#[test]
fn unencrypted_logins_are_reported_with_their_users() {
    let Some(data) = samples("pcap") else { return };
    let logins = [
        ("benign/ndpi_ftp.pcap", ApplicationProtocol::Ftp, "anonymous"),
        ("benign/ndpi_imap.pcap", ApplicationProtocol::Imap, "samir"),
        ("benign/ndpi_mysql.pcapng", ApplicationProtocol::Mysql, "admin"),
        ("benign/zeek_smtp.pcap", ApplicationProtocol::Smtp, "gurpartap@patriots.in"),
    ];
    for (name, service, user) in logins {
        let result = replay_capture(&data.join(name));
        let reported: Vec<_> = result
            .transactions
            .iter()
            .filter_map(|transaction| match &transaction.fields {
                Fields::Login(login) => Some((login.service, login.user.to_text(), login.success)),
                _ => None,
            })
            .collect();
        assert_eq!(reported, [(service, user.to_owned(), true)], "{name}");
    }
}

#[test]
fn services_are_recognised_by_their_protocol() {
    let Some(data) = samples("pcap") else { return };
    let services = [
        ("benign/ndpi_irc.pcap", "irc", 1),
        ("benign/ndpi_vnc.pcap", "rfb", 2),
        ("benign/ndpi_bittorrent.pcap", "bittorrent", 24),
        ("benign/ndpi_rtsp.pcap", "rtsp", 7),
        ("benign/ndpi_snmp.pcap", "snmp", 17),
        // Two of these flows are IPv6 over IPv4.
        ("benign/ndpi_syslog.pcap", "syslog", 22),
        ("benign/ndpi_wireguard.pcap", "wireguard", 2),
        ("benign/ndpi_modbus.pcap", "modbus", 1),
        ("benign/ndpi_s7comm.pcap", "s7comm", 1),
        ("benign/zeek_rdp_rdp-to-ssl.pcap", "rdp", 2),
        ("benign/zeek_smb_smb2.pcap", "smb", 1),
        ("benign/zeek_postgresql_greenhouse-app.pcap", "postgresql", 2),
        ("benign/zeek_krb_kinit.pcap", "krb", 94),
        ("benign/zeek_nfs_nfs_write.pcap", "rpc", 10),
        ("benign/zeek_ssh_ssh.pcap", "ssh", 22),
        ("benign/ark_http2-nghttp2.pcap", "http2", 1),
        ("benign/suri_sip-method_sip.pcap", "sip", 6),
        ("attack/stop_amp.UDP.isakmp.pcap", "isakmp", 3_978),
    ];
    for (name, service, expected) in services {
        let result = replay_capture(&data.join(name));
        let applications = result.flows.iter().filter_map(|flow| flow.application?.service);
        assert_eq!(
            applications.filter(|application| application.name() == service).count(),
            expected,
            "{name}"
        );
    }
}

/// Reads every capture, whatever is in it, within the limits and without dropping anything for lack of capacity.
#[test]
fn every_capture_is_read_without_loss() {
    let Some(data) = samples("pcap") else { return };
    let mut files = 0;
    for directory in ["attack", "benign"] {
        for entry in std::fs::read_dir(data.join(directory)).unwrap() {
            let path = entry.unwrap().path();
            let result = replay_capture(&path);
            let lost = result
                .counters
                .iter()
                .filter(|(name, (_, is_loss))| name.starts_with("application.") && *is_loss);
            assert_eq!(lost.collect::<Vec<_>>(), [], "{}", path.display());
            files += 1;
        }
    }
    assert!(files > 50, "{files} captures");
}
