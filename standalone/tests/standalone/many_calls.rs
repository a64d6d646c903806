//! Many changes at once, through REST.

use crate::machine::Machine;
use netguard_testkit::requirements::has_root;
use netguard_world::in_world;
use std::{
    io::{self, Read as _, Write as _},
    net::TcpStream,
};

const CALLS: usize = 500;

/// Sends all requests before it reads the first answer. Returns the status codes.
fn block_at_once(token: &str) -> io::Result<Vec<String>> {
    let mut connections: Vec<_> =
        (0..CALLS).map(|_| TcpStream::connect("127.0.0.1:7445")).collect::<Result<_, _>>()?;
    for (number, connection) in connections.iter_mut().enumerate() {
        let body = format!(r#"{{"prefix":"198.{}.{}.7"}}"#, 18 + number / 250, number % 250);
        let head = format!("Host: 127.0.0.1:7445\r\nAuthorization: Bearer {token}\r\nConnection: close");
        let content =
            format!("Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}", body.len());
        connection.write_all(format!("POST /api/v1/decisions HTTP/1.1\r\n{head}\r\n{content}").as_bytes())?;
    }
    let code_of = |mut connection: TcpStream| {
        let mut answer = String::new();
        connection.read_to_string(&mut answer)?;
        Ok(answer.split(' ').nth(1).unwrap_or("none").to_owned())
    };
    connections.into_iter().map(code_of).collect()
}

#[tokio::test]
async fn each_of_many_simultaneous_calls_is_answered_and_only_the_confirmed_ones_block() -> anyhow::Result<()>
{
    if !has_root() {
        return Ok(());
    }
    in_world(async |world| {
        let host = Machine::new(world, &world.coordinators[0], "c1");
        host.set_up("init")?;
        let token = host.run("api-tokens create many --person admin --role operator")?;

        let codes = host.network.within(|| block_at_once(token.trim()))??;
        let confirmed = codes.iter().filter(|code| code.starts_with('2')).count();
        let refused = codes.iter().filter(|code| ["429", "503"].contains(&code.as_str())).count();
        eprintln!("{confirmed} calls were confirmed, and {refused} refused");
        assert!(confirmed + refused == CALLS && confirmed > refused, "{codes:?}");
        assert_eq!(host.run("blocklist --count")?.trim(), confirmed.to_string());
        Ok(())
    })
    .await
}
