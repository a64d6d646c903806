use super::*;
use crate::{evidence::LoginShape, net::Protocol, subject::Subject, time::Timestamp};

fn address(text: &str) -> IpAddr {
    text.parse().unwrap()
}

fn services() -> ExposedServices {
    ExposedServices::new(vec![
        ExposedService::balanced("shop/site", &[address("203.0.113.80")], &[(80, 30_080), (443, 30_443)]),
        ExposedService::balanced("blog/site", &[address("203.0.113.81")], &[(443, 31_443)]),
    ])
}

#[test]
fn a_block_at_a_node_port_closes_its_service_and_no_other_with_the_same_port() {
    let closed = |scope| Vec::from_iter(services().further_endpoints(scope).iter().map(Endpoint::to_string));
    assert_eq!(closed(Ports::One(30_443)), ["*:30080", "203.0.113.80:80", "203.0.113.80:443"]);
    assert_eq!(closed(Ports::One(31_443)), ["203.0.113.81:443"]);
    assert_eq!(closed(Ports::One(8_081)), [""; 0]);

    let scopes = services().further_scopes();
    let of_balancer = Endpoint { address: Some(address("203.0.113.80")), port: 443 };
    assert_eq!(scopes[&of_balancer], [Ports::One(30_080), Ports::One(30_443)]);
    assert_eq!(scopes[&Endpoint { address: None, port: 30_443 }], [Ports::One(30_080)]);
}

#[test]
fn evidence_names_the_node_port_if_it_is_about_one_service() {
    let translated = |destinations: &[&str]| {
        let at = Timestamp::from_secs(1);
        let mut record = EvidenceRecord::new(Subject::Source(address("198.51.100.7")), at, at);
        destinations.iter().for_each(|it| record.add_destination(address(it)));
        record.add_attacked(Protocol::TCP, 443);
        for port in [443, 3_306] {
            record.add_shape(LoginShape { port, sessions: 1, short_sessions: 1, long_sessions: 0 });
        }
        services().translate_ports(&mut record);
        (record.attacked.unwrap().port, Vec::from_iter(record.shapes.iter().map(|shape| shape.port)))
    };
    assert_eq!(translated(&["203.0.113.80"]), (30_443, vec![3_306, 30_443]));
    // A block of `web` closes port 443 at both addresses.
    assert_eq!(translated(&["203.0.113.80", "203.0.113.81"]), (443, vec![443, 3_306]));
    assert_eq!(translated(&["192.0.2.2", "203.0.113.80"]), (443, vec![443, 3_306]));
}
