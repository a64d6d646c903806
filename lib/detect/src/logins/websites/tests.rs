use super::LoginHistory;
use netguard_core::{
    balance::Class,
    logs::{KnownLogin, KnownLogins, LoggedRequest, Meaning},
    time::Timestamp,
};

/// Two applications whose paths name their meanings. Those of the second begin with `/wiki`.
#[derive(Debug)]
struct ByName;

impl KnownLogins for ByName {
    fn find(&self, request: &LoggedRequest<'_>) -> Option<KnownLogin> {
        let meaning = match request.target.rsplit(|byte| *byte == b'/').next()? {
            b"refused" => Meaning::Refused,
            b"accepted" => Meaning::Accepted,
            b"pending" => Meaning::Pending,
            b"before" => Meaning::RefusedBefore,
            b"ignored" => Meaning::Ignored,
            _ => return None,
        };
        let application = if request.target.starts_with(b"/wiki") { "wiki" } else { "shop" };
        Some(KnownLogin { application, meaning })
    }
}

pub(super) fn history() -> LoginHistory {
    let mut history = LoginHistory::new(1);
    history.set_known_logins(&ByName);
    history
}

/// Repeats requests such as `POST /login 200 5 ann` twelve times, with `#` as an ID that changes. Returns the numbers of
/// refusals at the full price, and of logins.
fn counted(requests: &str, seconds_between: u64) -> (usize, usize) {
    let (mut history, mut classes) = (history(), Vec::new());
    for round in 0..12 {
        for request in requests.replace('#', &format!("0a1b2c3d{round}")).split(", ") {
            let words: Vec<&str> = request.split(' ').collect();
            let request = LoggedRequest {
                method: words[0].as_bytes().into(),
                target: words[1].as_bytes().into(),
                status: words[2].parse().unwrap(),
                bytes: words.get(3).map(|bytes| bytes.parse().unwrap()),
                user: words.get(4).map_or(&[][..], |user| user.as_bytes()).into(),
                ..LoggedRequest::of([203, 0, 113, 7].into())
            };
            let at = Timestamp::from_secs(1_800_000_000 + round * seconds_between);
            classes.extend(history.classify_login(&request, at).map(|(class, _)| class));
        }
    }
    let number_of = |wanted: &[Class]| classes.iter().filter(|class| wanted.contains(class)).count();
    (
        number_of(&[Class::Post, Class::TimedPost]),
        number_of(&[Class::FirstLogin, Class::Login, Class::LikelyLogin]),
    )
}

#[test]
fn a_pending_login_is_a_refusal_unless_its_own_application_accepts_a_request() {
    assert_eq!(counted("POST /#/pending 200", 60), (12, 0));
    assert_eq!(counted("POST /pending 200, GET / 200, GET /wiki/accepted 200", 60), (12, 0));
    assert_eq!(counted("POST /pending 200, GET /accepted 200", 60), (12, 12));
    let in_steps = "POST /pending 200, POST /pending 200, POST /accepted 200, GET /accepted 200";
    assert_eq!(counted(in_steps, 60), (24, 12), "later requests are no further logins");
}

#[test]
fn the_page_for_a_refusal_counts_only_after_a_login() {
    assert_eq!(counted("POST /login 302, GET /before 200", 1), (12, 0));
    assert_eq!(counted("GET /before 200", 1), (0, 0), "another website can embed it");
    assert_eq!(counted("POST /login 302, GET /home 200, GET /before 200", 1), (0, 0));
}

#[test]
fn an_ignored_request_is_no_refusal_unless_it_guesses_at_http_basic() {
    assert_eq!(counted("POST /login/ignored 401", 1), (0, 0));
    assert_eq!(counted("POST /login/ignored 401 5 ann", 1), (12, 0));
}

#[test]
fn a_slow_guesser_that_is_sent_back_to_the_form_counts() {
    assert_eq!(counted("POST /login 302, GET /login 200", 60), (11, 0));
    assert_eq!(counted("GET /login 200, POST /session 302, GET /login 200", 60), (10, 0));
    assert_eq!(counted("POST /login 302, GET /login?error 200", 1), (12, 0));
}

#[test]
fn monitors_and_users_that_are_sent_on_do_not_count() {
    for requests in [
        "GET /login 200, POST /login 302",
        "GET /login 200, POST /login 302, GET /home 200, GET /logout 302, GET /login 200",
        "GET /login 200, POST /login 302, GET /logout 302, GET /login 200",
        "GET /login 200, POST /login 302, GET /login/code 200",
        "POST /login 302, GET /login 200, POST /login 302, GET /home 200",
    ] {
        assert_eq!(counted(requests, 60), (0, 0), "{requests}");
    }
    let class = "GET /login?next=/errors 200, POST /login 302";
    assert_eq!(counted(class, 1), (0, 0), "each loads the form just after another has logged in");
}

#[test]
fn a_slow_guesser_that_gets_the_form_again_counts_and_no_monitor_that_gets_another_page() {
    assert_eq!(counted("GET /login/# 200 4000, POST /login/# 200 4090", 60), (11, 0));
    assert_eq!(counted("GET /login 200 4000, POST /login 200 9000", 60), (0, 0));
    assert_eq!(counted("GET /login 200 4000, POST /login 200 3900", 60), (0, 0));
    let by_chance = "GET /login 200 4000, POST /login 200 4090, GET /orders 200";
    assert_eq!(counted(by_chance, 60), (11, 11), "the next page makes up for it");
}

#[test]
fn a_login_with_another_id_makes_up_for_a_refusal() {
    assert_eq!(counted("POST /api/login/# 401, POST /api/login/ffff0000 200", 60), (12, 12));
}
