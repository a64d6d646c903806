//! Without a setting, a guesser at a common application is blocked within ten tries, and its users are not.

mod common;
mod own_logs;

use super::*;
use common::COMMON;

const MAX_TRIES: usize = 10;
/// Seconds between the tries of a fast and of a slow guesser.
const PACES: [usize; 2] = [1, 60];

/// Whether a guesser is blocked in time at every pace. `guess` returns the lines of the try at a second.
fn stops_guessers(options: &Replay, guess: impl Fn(usize) -> String) -> bool {
    PACES.into_iter().all(|pace| blocked(options, &lines(0..MAX_TRIES, |n| guess(n * pace))) == [SOURCE])
}

/// Returns the lines of a user who mistypes three times, and then logs in.
fn after_mistakes(mistake: impl Fn(usize) -> String, login: impl Fn(usize) -> String) -> String {
    lines(0..3, |n| mistake(n * 5)) + &login(15)
}

fn blocked(options: &Replay, log: &str) -> Vec<String> {
    let (blocks, _) = replay_with(options.clone(), &[log]).unwrap_or_else(|error| panic!("{error:#}: {log}"));
    blocks.iter().map(|block| block.target.to_string()).collect()
}

/// Returns nginx's lines for requests such as `GET /login 200 900, POST /login 302 0`.
fn access_lines(requests: &str, second: usize) -> String {
    let line = |text: &str| {
        let (text, bytes) = text.rsplit_once(' ').unwrap();
        let (text, status) = text.rsplit_once(' ').unwrap();
        let text = text.replace('#', &format!("0a1b2c3d{second:024x}"));
        request(second, &text, status.parse().unwrap()).replace(" 512 ", &format!(" {bytes} "))
    };
    requests.split(", ").map(line).collect()
}

/// A replay finds no application on its host, so the rules marked `local` do not help here.
#[test]
fn the_access_log_alone_stops_guessers_at_most_common_applications() {
    let missed = COMMON.iter().filter(|application| {
        !stops_guessers(&Replay::default(), |second| access_lines(application.wrong_password, second))
    });
    // Their own logs stop these guessers. Other sites answer a right password as they answer a wrong one.
    assert_eq!(
        missed.map(|application| application.name).collect::<Vec<_>>(),
        ["authentik", "gitea", "gitlab", "joomla", "keycloak", "paperless-ngx", "uptime-kuma"]
    );
}

#[test]
fn the_general_rule_stops_a_slow_guesser_that_gets_the_form_again() {
    let has_form = |name| ["gitea", "gitlab", "paperless-ngx"].contains(name);
    for application in COMMON.iter().filter(|application| has_form(&application.name)) {
        let log = lines(0..12, |n| access_lines(application.wrong_password, n * 60));
        assert_eq!(blocked(&Replay::default(), &log), [SOURCE], "{}", application.name);
    }
}

#[test]
fn no_access_log_blocks_a_user_who_mistypes_three_times() {
    for application in COMMON {
        let log = after_mistakes(
            |second| access_lines(application.wrong_password, second),
            |second| access_lines(application.right_password, second),
        );
        assert_eq!(blocks(&log), NOBODY, "{}", application.name);
    }
}

#[test]
fn no_access_log_blocks_a_user_who_logs_in_often() {
    for application in COMMON {
        let log = lines(0..40, |n| access_lines(application.right_password, n * 60));
        assert_eq!(blocks(&log), NOBODY, "{}", application.name);
    }
}

#[test]
fn no_access_log_blocks_a_client_that_polls_with_an_expired_session() {
    for application in COMMON {
        for pace in PACES {
            let log = lines(0..40, |n| access_lines(application.expired_session, n * pace));
            assert_eq!(blocks(&log), NOBODY, "{} every {pace} s", application.name);
        }
    }
}

#[test]
fn other_sites_may_answer_the_right_password_as_a_known_application_answers_a_wrong_one() {
    for requests in [
        "POST /index.php/login 303 0, GET /index.php/orders 200 4000",
        "POST /user/login 200 300",
        "POST /user/login 200 2300, GET /api/orders 200 900",
        "POST /accounts/login/ 200 1700, GET /api/orders 200 900",
        "POST /auth/sign_in 200 2300, GET /api/orders 200 900",
        "POST /wp-login.php 200 3100, POST /wp-login.php?action=validate_2fa 302 0, GET /wp-admin/ 200 9000",
        "POST /realms/shop/login-actions/authenticate?client_id=gitlab 200 9200",
        "POST /accounts/login/ 200 300",
        "POST /users/sign_in 200 300, GET /orders.json 200 900",
        "POST /realms/shop/login-actions/authenticate?client_id=form-post 200 900",
    ] {
        assert_eq!(blocks(&lines(0..40, |n| access_lines(requests, n * 60))), NOBODY, "{requests}");
    }
}
