//! UDP flows, and ICMP errors about their datagrams.

use super::*;

#[test]
fn datagrams_have_a_client_and_a_server() {
    let (mut table, mut seen) = run(&[(0, udp(CLIENT, (2, 53))), (5, udp((2, 53), CLIENT))]);
    table.advance(ms(10_000), &mut seen);
    assert_eq!(seen.names(), ["udp", "answered"]);

    let (mut table, mut seen) = run(&[(0, udp(CLIENT, (2, 161))), (100, udp(CLIENT, (2, 161)))]);
    table.finish(&mut seen);
    assert_eq!(seen.names(), ["udp", "silent"]);

    // An answer whose request was not seen does not make the server a source.
    let (mut table, mut seen) = run(&[(0, udp((2, 53), CLIENT))]);
    table.finish(&mut seen);
    assert_eq!(seen.names(), ["unsolicited"]);
}

#[test]
fn after_a_silence_a_datagram_of_the_client_is_reported() {
    // The server's last datagram comes after a silence too, and is not reported.
    let (client, server) = (udp(CLIENT, (2, 443)), udp((2, 443), CLIENT));
    let packets =
        [(0, client), (5, server), (9_000, client), (9_010, server), (20_000, client), (31_000, server)];
    let (_, seen) = run(&packets);
    assert_eq!(seen.names(), ["udp", "answered", "resumed"]);
    let resumed = seen.observed.iter().find_map(|(event, ..)| match event {
        FlowEvent::Resumed(resumption) => Some((resumption.silence, resumption.sent, resumption.received)),
        _ => None,
    });
    let payload = |header: Header| match header.transport {
        Transport::Udp(udp) => u64::from(udp.payload_length),
        _ => 0,
    };
    assert_eq!(resumed, Some((Duration::from_millis(10_990), 2 * payload(client), 2 * payload(server))));
}

#[test]
fn an_icmp_error_refuses_a_datagram_if_its_receiver_sends_it() {
    let refused = Header {
        source: host(2),
        destination: host(1),
        protocol: Protocol::ICMP,
        ttl: 64,
        vlan: None,
        tunnel: None,
        ip_length: 66,
        transport: Transport::Icmp(Icmp {
            kind: 3,
            code: 3,
            meaning: IcmpMeaning::Unreachable(Some(FiveTuple {
                source: host(1),
                destination: host(2),
                protocol: Protocol::UDP,
                source_port: CLIENT.1,
                destination_port: 161,
            })),
        }),
    };
    let (mut table, mut seen) = run(&[(0, udp(CLIENT, (2, 161))), (1, refused), (2, refused)]);
    table.finish(&mut seen);
    assert_eq!(seen.names(), ["udp", "refused"]);
    // If the datagram was not seen, the refusal still counts, but only from the host that was addressed.
    assert_eq!(run(&[(0, refused)]).1.names(), ["refused"]);
    assert!(run(&[(0, Header { source: host(3), ..refused })]).1.names().is_empty());
}

#[test]
fn answers_of_many_servers_count_although_each_sends_only_a_few() {
    let answers = |number: u64| {
        let packets: Vec<_> = (0..number).map(|at| (at, udp((2, 53), CLIENT))).collect();
        let counts = run(&packets).1.observed.into_iter().map(|(event, ..)| match event {
            FlowEvent::Unsolicited(count) => u64::from(count),
            other => panic!("{other:?}"),
        });
        counts.sum::<u64>()
    };
    for (sent, counted) in [(1, 1), (2, 2), (3, 2), (4, 4), (64, 64), (127, 64), (128, 128)] {
        assert_eq!(answers(sent), counted, "{sent}");
    }
}
