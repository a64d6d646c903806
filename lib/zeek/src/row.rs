//! Converts the values of a row to a flow.

use crate::{RowError, columns::Values};
use netguard_core::{
    conversations::ConnState::{self, *},
    net::Protocol,
    time::{Timestamp, parse_iso_time},
};
use netguard_detect::{
    application::{ApplicationProtocol as Service, ApplicationSummary},
    flow::{FlowEndReason, FlowId, FlowState, FlowSummary, History, IcmpErrors, Traffic},
    packet::{FiveTuple, TcpFlags},
};
use std::{net::IpAddr, time::Duration};

/// Each state, with the shortest history of TCP that leads to it, for logs without that column.
#[rustfmt::skip]
const STATES: [(ConnState, &str); 13] = [
    (S0, "S"), (S1, "ShA"), (Sf, "ShAFf"), (Rej, "Sr"), (S2, "ShAF"), (S3, "ShAf"), (Rsto, "ShAR"), (Rstr, "ShAr"),
    (RstoS0, "SR"), (Rstrh, "hr"), (Sh, "SF"), (Shr, "hf"), (Oth, ""),
];
/// The services that both Zeek and the sensor recognise.
#[rustfmt::skip]
const SERVICES: [Service; 28] = {
    use Service::*;
    [
        Http, Quic, Tls, Dtls, Dns, Ssh, Ftp, Smtp, Pop3, Imap, Mysql, Postgresql, Redis, Rdp, Smb, Vnc, Ldap, Kerberos, Mqtt,
        Sip, Irc, Socks, Modbus, Dnp3, Dhcp, Ntp, Snmp, Syslog,
    ]
};
/// The flags behind the letters of a history.
const FLAGS: [(&str, TcpFlags); 4] =
    [("SHQ", TcpFlags::SYN), ("HAD", TcpFlags::ACK), ("FI", TcpFlags::FIN), ("RI", TcpFlags::RST)];
/// Larger times are milliseconds (`JSON::TS_MILLIS`): as seconds they would be after the year 5000.
const MAX_SECONDS: f64 = 1e11;
/// Larger amounts count as this one, so that no sum overflows. Zeek derives sizes from sequence numbers, which can be forged.
const MAX_AMOUNT: u64 = 1 << 40;
/// The protocol of `unknown_transport`, which IANA reserves.
const UNKNOWN: Protocol = Protocol(255);

pub(crate) fn flow(values: &Values<'_>) -> Result<FlowSummary, RowError> {
    let start = time(required(values, "ts")?).ok_or(RowError::Time)?;
    let state = values.get("conn_state").ok_or(RowError::OtherLog)?;
    let known = STATES.into_iter().find(|(known, _)| known.name().eq_ignore_ascii_case(state));
    let (conn_state, shortest_history) = known.ok_or(RowError::Invalid("conn_state"))?;
    let flow = endpoints(values)?;
    let is_tcp = flow.protocol == Protocol::TCP;
    // The case of a letter in a history is its direction, which a log in lower case has lost.
    let has_case = |history: &&str| state == conn_state.name() || history.contains(char::is_uppercase);
    let history =
        values.get("history").filter(has_case).unwrap_or(if is_tcp { shortest_history } else { "" });
    let nanoseconds = number(values, "event.duration")?.unwrap_or_default();
    let duration = micros(number(values, "duration")?.unwrap_or(nanoseconds / 1e9));
    let end = duration.map(|micros| start.saturating_add_micros(micros));
    let is_answered = !matches!(conn_state, S0 | Sh | RstoS0);
    let mut to_server = traffic(values, ["orig_pkts", "orig_ip_bytes", "orig_bytes"], 1)?;
    let mut to_client = traffic(values, ["resp_pkts", "resp_ip_bytes", "resp_bytes"], is_answered.into())?;
    for letter in history.chars().filter(|_| is_tcp) {
        let side = if letter.is_ascii_uppercase() { &mut to_server } else { &mut to_client };
        let flags = FLAGS.iter().filter(|(letters, _)| letters.contains(letter.to_ascii_uppercase()));
        side.flags = flags.fold(side.flags, |all, (_, flag)| all | *flag);
    }
    let mut services = values.get("service").unwrap_or_default().split(',');
    let service = services.find_map(|name| SERVICES.into_iter().find(|known| known.name() == name));
    Ok(FlowSummary {
        id: FlowId::new(0, 0),
        flow,
        start,
        end: end.filter(|end| *end < Timestamp::MAX_SANE).ok_or(RowError::Invalid("duration"))?,
        to_server,
        to_client,
        state: match conn_state {
            Sf | Rsto | Rstr if is_tcp => FlowState::Closed,
            _ if conn_state == Rej || to_client.packets == 0 => FlowState::New,
            _ => FlowState::Established,
        },
        reason: FlowEndReason::Timeout,
        picked_up: if is_tcp { !history.contains('S') } else { history.starts_with('^') },
        conn_state,
        history: History::from_letters(history),
        icmp_errors: IcmpErrors::default(),
        application: service.map(|_| ApplicationSummary { service, ..ApplicationSummary::default() }),
        vlan: None,
        tunnel: None,
    })
}

fn endpoints(values: &Values<'_>) -> Result<FiveTuple, RowError> {
    let address = |name| required(values, name)?.parse::<IpAddr>().map_err(|_| RowError::Invalid(name));
    let port = |name| {
        let port = amount(values, name)?.ok_or(RowError::Missing(name))?;
        u16::try_from(port).map_err(|_| RowError::Invalid(name))
    };
    let (source, destination) = (address("id.orig_h")?.to_canonical(), address("id.resp_h")?.to_canonical());
    if source.is_ipv4() != destination.is_ipv4() {
        return Err(RowError::Invalid("id.resp_h"));
    }
    let protocol = match required(values, "proto")?.to_ascii_lowercase().as_str() {
        "tcp" => Protocol::TCP,
        "udp" => Protocol::UDP,
        "icmp" if source.is_ipv4() => Protocol::ICMP,
        "icmp" => Protocol::ICMPV6,
        "unknown_transport" => UNKNOWN,
        _ => return Err(RowError::Invalid("proto")),
    };
    let (source_port, destination_port) = (port("id.orig_p")?, port("id.resp_p")?);
    Ok(FiveTuple { source, destination, protocol, source_port, destination_port })
}

fn traffic(values: &Values<'_>, names: [&'static str; 3], fewest_packets: u64) -> Result<Traffic, RowError> {
    let [packets, bytes, payload] = names.map(|name| amount(values, name));
    let (packets, payload) = (packets?.unwrap_or(fewest_packets), payload?.unwrap_or_default());
    Ok(Traffic { packets, bytes: bytes?.unwrap_or(payload), payload, flags: TcpFlags::default() })
}

pub(crate) fn required<'a>(values: &Values<'a>, name: &'static str) -> Result<&'a str, RowError> {
    values.get(name).ok_or(RowError::Missing(name))
}

fn number(values: &Values<'_>, name: &'static str) -> Result<Option<f64>, RowError> {
    values.get(name).map(str::parse).transpose().map_err(|_| RowError::Invalid(name))
}

fn amount(values: &Values<'_>, name: &'static str) -> Result<Option<u64>, RowError> {
    let Some(text) = values.get(name) else { return Ok(None) };
    // pandas writes the integers of a column with unset values as `12.0`.
    let amount: u64 = text.trim_end_matches(".0").parse().map_err(|_| RowError::Invalid(name))?;
    Ok(Some(amount.min(MAX_AMOUNT)))
}

pub(crate) fn time(text: &str) -> Option<Timestamp> {
    let Ok(number) = text.parse::<f64>() else { return parse_iso_time(text.as_bytes()) };
    // Spreadsheets round times to `1.67702E+09`, and `20230222000003` is no number of milliseconds.
    if text.find(['e', 'E']).is_some_and(|digits| digits < 8) || number >= 1e13 {
        return None;
    }
    let seconds = if number < MAX_SECONDS { number } else { number / 1e3 };
    micros(seconds).filter(|_| seconds < MAX_SECONDS).map(Timestamp::from_micros)
}

/// Rounds seconds to microseconds.
fn micros(seconds: f64) -> Option<u64> {
    u64::try_from((Duration::try_from_secs_f64(seconds).ok()?.as_nanos() + 500) / 1_000).ok()
}
