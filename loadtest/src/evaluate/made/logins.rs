//! Password guessing: at one service, at many hosts, and for many users.

use super::{
    super::truth::Sources,
    attack::{Attack, Attempt, exactly},
    requests::{FORM_HEADER, Request},
};
use crate::traffic::{
    Traffic,
    connection::{Connection, Side},
    frame::Endpoint,
    logins::{self, SshSession},
};
use netguard_core::{
    evidence::Fact,
    kind::Kind::{BruteForce, PasswordSpray},
    policy::Measure,
};
use std::{net::IpAddr, time::Duration};

pub(super) const ATTACKS: &[Attack] = &[
    Attack::new("hydra ssh", &[BruteForce], Measure::ShortLoginSessions, ssh).both_ways(),
    Attack::new("hydra ssh, slowly", &[BruteForce], Measure::ShortLoginSessions, ssh).slow().both_ways(),
    Attack::new(
        "hydra ftp",
        &[BruteForce, PasswordSpray],
        Measure::ShortLoginSessions,
        |traffic, attempt| ftp(traffic, attempt, "anna"),
    )
    .both_ways(),
    Attack::new(
        "RDP guesses, ended by either side",
        &[BruteForce],
        Measure::ShortLoginSessions,
        |traffic, attempt| guess(traffic, attempt, 3_389, &[&logins::RDP_HANDSHAKE, &[(85, 341), (620, 53)]]),
    )
    .both_ways(),
    Attack::new(
        "SQL Server guesses, ended by either side",
        &[BruteForce],
        Measure::ShortLoginSessions,
        |traffic, attempt| guess(traffic, attempt, 1_433, &[&logins::SQL_SERVER_HANDSHAKE, &[(330, 130)]]),
    )
    .both_ways(),
    Attack::new(
        "PostgreSQL guesses, ended by either side",
        &[BruteForce],
        Measure::ShortLoginSessions,
        |traffic, attempt| guess(traffic, attempt, 5_432, &[&logins::POSTGRESQL_SCRAM, &[(109, 100)]]),
    )
    .both_ways(),
    Attack::new("hydra http-get", &[BruteForce], Measure::FactCount(Fact::WebLogin), basic).both_ways(),
    Attack::new("hydra http-post-form", &[BruteForce], Measure::FactCount(Fact::WebLogin), form).both_ways(),
    Attack::new(
        "one password at many hosts",
        &[PasswordSpray, BruteForce],
        Measure::FactCount(Fact::RefusedLogin),
        one_password_at_many_hosts,
    )
    .both_ways(),
    Attack::new(
        "one password for many users",
        &[PasswordSpray, BruteForce],
        Measure::FactCount(Fact::RefusedUser),
        |traffic, attempt| ftp(traffic, attempt, ""),
    )
    .both_ways(),
];

const HYDRA: &str = "Mozilla/4.0 (Hydra)";

/// A connection with up to three passwords, all of which are refused.
const SSH_GUESS: SshSession = SshSession {
    wrong_passwords: 1,
    uses_key: false,
    is_accepted: false,
    uploaded_bytes: 0,
    downloaded_bytes: 0,
    pause: Duration::from_millis(30),
};

/// Lets every attacker perform the action, at the rate of the attempt.
pub(super) fn repeat_for_attackers(
    traffic: &mut Traffic,
    attempt: Attempt,
    act: impl Fn(&mut Traffic, IpAddr, u64) + 'static,
) -> Sources {
    let attackers = attempt.attackers(traffic);
    let sources = exactly(&attackers);
    attempt.repeat(traffic, move |traffic, number| {
        attackers.iter().for_each(|attacker| act(traffic, *attacker, number));
    });
    sources
}

fn ssh(traffic: &mut Traffic, attempt: Attempt) -> Sources {
    repeat_for_attackers(traffic, attempt, move |traffic, attacker, _| {
        SSH_GUESS.run(traffic, attacker, attempt.target(0).address);
    })
}

fn guess(traffic: &mut Traffic, attempt: Attempt, port: u16, steps: logins::Steps) -> Sources {
    repeat_for_attackers(traffic, attempt, move |traffic, attacker, _| {
        logins::run_steps(traffic, attacker, attempt.target(port), steps);
    })
}

/// Tries another monitored host each time. There are more of them than hosts with a sensor.
fn one_password_at_many_hosts(traffic: &mut Traffic, attempt: Attempt) -> Sources {
    repeat_for_attackers(traffic, attempt, |traffic, attacker, number| {
        let host = super::sweeps::unused_address(number, attacker.is_ipv6());
        SSH_GUESS.run(traffic, attacker, host);
    })
}

/// Logs in as `user`, or as a new user each time if it is empty.
fn ftp(traffic: &mut Traffic, attempt: Attempt, user: &'static str) -> Sources {
    repeat_for_attackers(traffic, attempt, move |traffic, attacker, number| {
        let client = traffic.client_endpoint(attacker);
        let mut connection = Connection::open(traffic, client, attempt.target(21));
        let user = if user.is_empty() { format!("user{number}") } else { user.to_owned() };
        let [user, password] = [format!("USER {user}\r\n"), format!("PASS Summer{number}\r\n")];
        let messages = [
            (Side::Server, "220 (vsFTPd 3.0.5)\r\n"),
            (Side::Client, user.as_str()),
            (Side::Server, "331 Please specify the password.\r\n"),
            (Side::Client, password.as_str()),
        ];
        connection.send_messages(traffic, &messages);
        // The delay is vsftpd's `delay_failed_login`.
        connection.wait(traffic, Duration::from_secs(1));
        connection.send_messages(traffic, &[(Side::Server, "530 Login incorrect.\r\n")]);
        connection.close(traffic, Side::Client);
    })
}

fn basic(traffic: &mut Traffic, attempt: Attempt) -> Sources {
    repeat_for_attackers(traffic, attempt, move |traffic, attacker, number| {
        let mut connection = open(traffic, attempt, attacker);
        // `admin:` and a password in Base64. Only the letters have to be valid.
        let credentials = format!("YWRtaW46{:0>8}", number * 7_919 + 10_000_000);
        let request = Request {
            headers: format!("Authorization: Basic {credentials}\r\n"),
            ..Request::get("/admin/", HYDRA)
        };
        request.exchange(&mut connection, traffic, "401 Unauthorized", "<h1>401 Authorization Required</h1>");
        connection.close(traffic, Side::Client);
    })
}

fn form(traffic: &mut Traffic, attempt: Attempt) -> Sources {
    const FAILED_LOGIN_PAGE: &str = "<form method=\"post\"><input name=\"username\"><input type=\"password\" name=\"password\">\
                         </form><p>Wrong user name or password.</p>";
    repeat_for_attackers(traffic, attempt, move |traffic, attacker, number| {
        let mut connection = open(traffic, attempt, attacker);
        let body = format!("username=admin&password=summer{number}");
        let request = Request::post("/login", HYDRA, FORM_HEADER, body);
        request.exchange(&mut connection, traffic, "200 OK", FAILED_LOGIN_PAGE);
        connection.close(traffic, Side::Client);
    })
}

fn open(traffic: &mut Traffic, attempt: Attempt, attacker: IpAddr) -> Connection {
    let client: Endpoint = traffic.client_endpoint(attacker);
    Connection::open(traffic, client, attempt.target(80))
}
