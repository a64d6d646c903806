use super::{guesses::MAX_ENTRIES, *};
use netguard_core::{net::Protocol, subject::Service};

const SSH: LoginService = LoginService::Ssh;
const MAIL: LoginService = LoginService::Account(AccountService::Mailbox);
const REFUSED: Outcome = Outcome::Refused { logins: 1 };

fn event(service: LoginService, account: u64, outcome: Outcome, second: u64) -> LoginEvent {
    let endpoint = Service { address: [192, 0, 2, 2].into(), protocol: Protocol::TCP, port: 22 };
    let account = Some(AccountName { exact: account + 1, stored: account.try_into().unwrap(), domain: None });
    LoginEvent {
        source: [198, 51, 100, 7].into(),
        service,
        endpoint,
        account,
        credential: Credential::Hidden,
        outcome,
        observer: Observer::Log,
        trust: Trust::Proven,
        at: at(second),
    }
}

fn at(second: u64) -> Timestamp {
    Timestamp::from_secs(1_800_000_000 + second)
}

/// Returns the guesses among 100 refusals with hidden passwords, whose pauses and accounts repeat.
fn guesses(history: &mut LoginHistory, service: LoginService, pauses: &[u64], accounts: u64) -> usize {
    let mut second = 0;
    let refusals = (0..100).zip(pauses.iter().cycle()).map(|(number, pause)| {
        second += pause;
        history.add(&event(service, number % accounts, REFUSED, second))
    });
    refusals.filter(|found| found.guess.is_some()).count()
}

const IRREGULAR: &[u64] = &[200, 450, 310, 700];

#[test]
fn one_account_counts_only_at_a_pace_that_the_clients_of_its_service_do_not_have() {
    let cases: [(&[u64], [bool; 4]); 6] = [
        (&[150], [false; 4]),
        (&[5, 20, 875], [false; 4]),
        (&[121, 479, 300], [false; 4]),
        (IRREGULAR, [true, false, false, false]),
        (&[90], [true, false, false, false]),
        (&[70, 105], [true, false, true, false]),
    ];
    for (pauses, expected) in cases {
        let all = [SSH, MAIL, LoginService::Web, LoginService::Devices];
        for (clients, counts) in all.into_iter().zip(expected) {
            let found = guesses(&mut LoginHistory::new(1), clients, pauses, 1);
            assert!(if counts { found > 60 } else { found == 0 }, "{clients:?} {pauses:?}: {found}");
        }
    }
}

#[test]
fn a_list_of_names_counts_at_any_pace_and_a_few_outdated_accounts_only_once() {
    assert_eq!(guesses(&mut LoginHistory::new(1), LoginService::Devices, &[600], 12), 98);
    assert_eq!(guesses(&mut LoginHistory::new(1), MAIL, &[60], 5), 3);
}

#[test]
fn an_accepted_login_excuses_its_account_and_three_excuse_the_address() {
    let after = |accepted: u64, refused| {
        let mut history = LoginHistory::new(1);
        (0..accepted).for_each(|account| {
            let login = event(SSH, account, Outcome::Accepted, 0);
            assert!(!history.add(&login).counts(&login));
        });
        guesses(&mut history, SSH, IRREGULAR, refused)
    };
    assert_eq!([after(1, 1), after(1, 100), after(3, 100)], [0, 97, 0]);
}

#[test]
fn accounts_beyond_the_limit_are_forgotten_and_counted() {
    let mut history = LoginHistory::new(1);
    for account in 0..MAX_ENTRIES as u64 + 5 {
        history.add(&event(SSH, account, REFUSED, 0));
    }
    assert_eq!(history.take_forgotten(), 5);
}

#[test]
fn a_mail_password_is_guessed_unless_a_person_had_the_time_to_correct_it() {
    for (pause, expected) in [(2, (true, Standing::Stranger)), (30, (false, Standing::User))] {
        let (mut history, success) = (LoginHistory::new(1), event(MAIL, 1, Outcome::Accepted, 8 + pause));
        for number in 0..5 {
            history.add(&event(MAIL, 1, REFUSED, 2 * number));
        }
        assert_eq!(
            (history.add(&success).is_guessed, history.standings.of(success.source, success.at)),
            expected
        );
    }
}

#[test]
fn a_sip_password_is_guessed_only_by_different_proven_digests_for_its_account() {
    for (digests, accounts, trust, expected) in [
        (9, 1, Trust::Proven, true),
        (1, 1, Trust::Proven, false),
        (9, 9, Trust::Proven, false),
        (9, 1, Trust::Limited, false),
    ] {
        let mut history = LoginHistory::new(1);
        let sip = |number: u64, outcome| LoginEvent {
            credential: Credential::Response { digest: number % digests, salt: 1, call: 1, sequence: 1 },
            observer: Observer::Payload,
            ..event(LoginService::Devices, number % accounts, outcome, 0)
        };
        for number in 0..9 {
            history.add(&LoginEvent { trust, ..sip(number, REFUSED) });
        }
        assert_eq!(history.add(&sip(9, Outcome::Accepted)).is_guessed, expected);
    }
}

#[test]
fn only_a_log_makes_a_user_since_decoys_accept_passwords_too() {
    let (mut history, success) = (LoginHistory::new(1), event(MAIL, 1, Outcome::Accepted, 0));
    let users = [Observer::Sizes, Observer::Payload, Observer::Log, Observer::Payload].map(|observer| {
        history.add(&LoginEvent { observer, ..success });
        history.standings.users(at(0)).len()
    });
    assert_eq!(users, [0, 0, 1, 1]);
}

#[test]
fn a_forgotten_user_returns_by_a_new_login_and_not_by_an_old_line() {
    let mut history = LoginHistory::new(1);
    let users = [0, 0, 20].map(|second| {
        let success = event(SSH, 1, Outcome::Accepted, second);
        history.add(&success);
        history.standings.forget(&[(success.source, at(10))]);
        history.standings.users(at(20)).len()
    });
    assert_eq!(users, [0, 0, 1]);
}

#[test]
fn connections_earn_credit_only_if_an_application_refused_no_login_in_them() {
    let mut history = LoginHistory::new(1);
    let refusal = event(LoginService::of_application("keycloak"), 0, REFUSED, 0);
    history.add(&refusal);
    let mut after_connections = || {
        history.standings.add_working_client(refusal.source, at(1));
        history.standings.of(refusal.source, at(1))
    };
    assert_eq!([after_connections(), after_connections()], [Standing::Stranger, Standing::Visitor]);
}
