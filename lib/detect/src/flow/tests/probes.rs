//! Scans, and segments that belong to no connection.

use super::*;

#[test]
fn a_connect_scan_leaves_an_empty_session() {
    for end in [tcp(CLIENT, SERVER, RST | ACK, (101, 501), 0), tcp(CLIENT, SERVER, FIN | ACK, (101, 501), 0)]
    {
        let (_, seen) = run(&with(handshake(), &[(3, end)]));
        assert_eq!(seen.names(), ["handshake", "ended"]);
        let session = seen.session();
        assert!(session.source_closed_first && session.source_bytes == 0 && session.service_bytes == 0);
    }
    // With data in between that the capture missed, the session is not empty.
    let (_, seen) = run(&with(handshake(), &[(3, tcp(CLIENT, SERVER, FIN | ACK, (301, 501), 0))]));
    assert!(!seen.names().contains(&"ended"));
}

#[test]
fn segments_that_no_stack_sends_are_stealth_probes() {
    for flags in [TcpFlags(0), FIN, FIN | TcpFlags::PSH | TcpFlags::URG, SYN | FIN] {
        let probe = tcp(CLIENT, SERVER, flags, (1, 0), 0);
        let (_, seen) = run(&[(0, probe), (1, tcp(SERVER, CLIENT, RST | ACK, (0, 1), 0)), (1_100, probe)]);
        assert_eq!(seen.names(), ["stealth"], "{flags:?}");
    }
    // Inside a live connection they are ignored.
    let (table, seen) = run(&with(handshake(), &[(3, tcp(CLIENT, SERVER, FIN, (101, 0), 0))]));
    assert_eq!(seen.names(), ["handshake"]);
    assert_eq!(table.counts().bad_sequence, 1);
}

#[test]
fn a_bare_ack_without_a_connection_is_a_probe() {
    let rst = |number| (1, tcp(SERVER, CLIENT, RST, (number, 0), 0));
    for flags in [ACK, FIN | ACK] {
        let probe = (0, tcp(CLIENT, SERVER, flags, (7, 900), 0));
        let (_, seen) = run(&[probe, rst(900)]);
        assert_eq!(seen.names(), ["stealth"], "{flags:?}");
        let (_, seen) = run(&[probe, rst(901)]);
        assert!(seen.observed.is_empty(), "an RST with another number proves nothing");
        let (_, seen) = run(&[probe, (1, tcp(SERVER, CLIENT, ACK, (900, 7), 0)), rst(900)]);
        assert!(seen.observed.is_empty(), "the service answered");
    }
    let (_, seen) = run(&[(0, tcp(CLIENT, SERVER, ACK, (7, 900), 5)), rst(900)]);
    assert_eq!(seen.names(), ["stray"], "a client continues after its server restarted");
    let (_, seen) =
        run(&[(0, tcp(SERVER, CLIENT, ACK, (900, 7), 0)), (1, tcp(CLIENT, SERVER, RST, (7, 0), 0))]);
    assert_eq!(seen.names(), ["unsolicited"], "a server continues after its client restarted");
}

#[test]
fn answers_to_forged_syns_are_reported_with_their_receiver_as_source() {
    let syn_ack = tcp(SERVER, CLIENT, SYN | ACK, (500, 101), 0);
    let refusal = tcp(SERVER, CLIENT, RST | ACK, (0, 101), 0);
    let reset = tcp(CLIENT, SERVER, RST, (101, 0), 0);
    // The server retransmits its answer, the host refuses it, and a new answer uses the same ports.
    let (mut table, mut seen) = run(&[(0, syn_ack), (1_000, syn_ack), (1_001, reset), (1_200, syn_ack)]);
    table.finish(&mut seen);
    assert_eq!(seen.names(), ["unsolicited"; 3]);
    assert!(seen.observed.iter().all(|(_, source, port)| (*source, *port) == (host(1), 22)));
    assert_eq!(run(&[(0, refusal)]).1.observed, [(FlowEvent::Unsolicited(1), host(1), 22)]);
    assert!(run(&[(0, tcp(SERVER, CLIENT, RST | ACK, (501, 101), 0))]).1.observed.is_empty(), "a late RST");
    // Only the SYN was missed, or everything that the client sends.
    for next in [tcp(CLIENT, SERVER, ACK, (101, 501), 0), tcp(SERVER, CLIENT, ACK, (501, 111), 20)] {
        let (_, seen) = run(&[(0, syn_ack), (1, next)]);
        assert_eq!(seen.names(), ["unsolicited", "retracted"]);
    }
}
