//! TCP connections with messages in both directions.

use crate::judged::{packets::*, scene::Scene};
use std::time::Duration;

pub(crate) const MOMENT: Duration = Duration::from_millis(20);

/// A connection that stays open until it is closed.
pub(crate) struct Connection {
    client: Ipv4Endpoint,
    server: Ipv4Endpoint,
    client_sequence: u32,
    server_sequence: u32,
    /// Whether the server's packets take another path and are not seen.
    is_one_way: bool,
}

impl Connection {
    pub(crate) fn open(scene: &mut Scene, client: Ipv4Endpoint, server: Ipv4Endpoint) -> Self {
        Self::connect(scene, client, server, false)
    }

    /// Opens a connection of which only the client's packets are seen.
    pub(crate) fn open_one_way(scene: &mut Scene, client: Ipv4Endpoint, server: Ipv4Endpoint) -> Self {
        Self::connect(scene, client, server, true)
    }

    fn connect(scene: &mut Scene, client: Ipv4Endpoint, server: Ipv4Endpoint, is_one_way: bool) -> Self {
        let connection = Self { client, server, client_sequence: 10, server_sequence: 501, is_one_way };
        scene.send(&tcp(client, server, SYN, (9, 0), &[]), MOMENT);
        connection.send_from_server(scene, SYN | ACK, 500, &[]);
        scene.send(&tcp(client, server, ACK, (10, 501), &[]), MOMENT);
        connection
    }

    fn send_from_server(&self, scene: &mut Scene, flags: u8, number: u32, payload: &[u8]) {
        if self.is_one_way {
            return scene.advance(MOMENT);
        }
        scene.send(&tcp(self.server, self.client, flags, (number, self.client_sequence), payload), MOMENT);
    }

    pub(crate) fn send(&mut self, scene: &mut Scene, is_client: bool, payload: &[u8]) {
        for chunk in payload.chunks(1_400) {
            let length = u32::try_from(chunk.len()).unwrap();
            if is_client {
                let numbers = (self.client_sequence, self.server_sequence);
                scene.send(&tcp(self.client, self.server, ACK | PSH, numbers, chunk), MOMENT);
                self.client_sequence += length;
            } else {
                self.send_from_server(scene, ACK | PSH, self.server_sequence, chunk);
                self.server_sequence += length;
            }
        }
    }

    /// Sends the client's FIN, which the server only acknowledges.
    pub(crate) fn close_half(mut self, scene: &mut Scene) {
        scene.send(
            &tcp(self.client, self.server, ACK | FIN, (self.client_sequence, self.server_sequence), &[]),
            MOMENT,
        );
        self.client_sequence += 1;
        self.send_from_server(scene, ACK, self.server_sequence, &[]);
    }

    pub(crate) fn close(self, scene: &mut Scene) {
        let numbers = (self.client_sequence, self.server_sequence);
        scene.send(&tcp(self.client, self.server, ACK | FIN, numbers, &[]), MOMENT);
        let last = Self { client_sequence: self.client_sequence + 1, ..self };
        last.send_from_server(scene, ACK | FIN, last.server_sequence, &[]);
    }
}

/// Runs one connection. `messages` lists who sends each message, `true` for the client, and its content.
pub(crate) fn run_connection(
    scene: &mut Scene,
    client: Ipv4Endpoint,
    server: Ipv4Endpoint,
    messages: &[(bool, Vec<u8>)],
) {
    let mut connection = Connection::open(scene, client, server);
    messages.iter().for_each(|(is_client, payload)| connection.send(scene, *is_client, payload));
    connection.close(scene);
}
