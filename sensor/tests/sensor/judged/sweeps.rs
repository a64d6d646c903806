//! Sweeps for hosts that never answer.

use crate::judged::{
    packets::*,
    scene::{Scene, only, scanner},
};
use netguard_core::{decision::Verb, kind::Kind};
use std::{net::Ipv4Addr, time::Duration};

const MOMENT: Duration = Duration::from_millis(10);
/// How long a flow without further packets is remembered.
const FORGOTTEN: Duration = Duration::from_secs(90);

fn silent_host(number: u32) -> Ipv4Addr {
    Ipv4Addr::new(192, 0, 2, u8::try_from(100 + number).unwrap())
}

/// `nmap -sn -n -PA80`: probes each host twice, the second time from another port.
#[test]
fn a_sweep_with_bare_acks_is_detected_even_if_no_host_answers() {
    for scene in [Scene::new, Scene::captured] {
        let mut scene = scene();
        for source_port in [41_234, 41_235] {
            for number in 0..100 {
                let probe =
                    tcp((scanner().0, source_port), (silent_host(number), 80), ACK, (number * 7, 99), &[]);
                scene.send(&probe, MOMENT);
            }
        }
        scene.advance(FORGOTTEN);
        assert_eq!(scene.decisions(), only(Verb::Throttle, Kind::PortSweep, "198.51.100.7"));
    }
}

/// `-PP` and `-PM`.
#[test]
fn a_sweep_with_icmp_timestamp_or_address_mask_requests_is_detected() {
    for kind in [13, 17] {
        for scene in [Scene::new, Scene::captured] {
            let mut scene = scene();
            for number in 0..100 {
                scene.send(&icmp(kind, 0, scanner().0, silent_host(number), &[0; 12]), MOMENT);
            }
            assert_eq!(scene.decisions(), only(Verb::Throttle, Kind::HostSweep, "198.51.100.7"), "{kind}");
        }
    }
}

#[test]
fn connections_older_than_the_sensor_are_no_sweep_in_both_directions_and_in_one() {
    for answers in [true, false] {
        for scene in [Scene::new, Scene::captured] {
            let mut scene = scene();
            for number in 0..100 {
                let (client, server) = ((scanner().0, 50_000 + port(number)), (silent_host(number), 443));
                // The client's last packet.
                scene.send(&tcp(client, server, ACK, (number, 900), &[]), MOMENT);
                if answers {
                    scene.send(&tcp(server, client, ACK | PSH, (900, number), b"more"), MOMENT);
                }
            }
            scene.advance(FORGOTTEN);
            assert_eq!(scene.decisions(), [], "answered: {answers}");
        }
    }
}

/// A server that is flooded with our forged addresses, and the last packets of a server to clients that are gone.
#[test]
fn answers_to_packets_of_others_are_no_sweep() {
    let mut scene = Scene::captured();
    for number in 0..100 {
        let (server, local) = ((address("203.0.113.5"), 443), (silent_host(number), 40_000 + port(number)));
        let (flags, numbers) = match number % 3 {
            0 => (SYN | ACK, (500, 8)),
            1 => (RST | ACK, (0, 8)),
            _ => (ACK, (500, 8)),
        };
        scene.send(&tcp(server, local, flags, numbers, &[]), MOMENT);
    }
    scene.advance(FORGOTTEN);
    assert_eq!(scene.decisions(), []);
}
