use super::*;
use netguard_core::{decision::DecisionId, policy::Site, time::Timestamp};
use std::net::Ipv4Addr;

const PAGE: Request<'static> = Request {
    host: "Git.example.org:443",
    method: "GET",
    target: "/",
    agent: "Mozilla/5.0",
    accept: "text/html,*/*",
    languages: "",
    cookies: "",
};
const COSTLY: Request<'static> = Request { target: "/a/blame/b", ..PAGE };
const GIT: Request<'static> = Request { agent: "git/2.39", accept: "*/*", ..PAGE };
const FORM: Request<'static> = Request { method: "POST", ..PAGE };

struct Host(Gate, Demand);

impl Host {
    fn new(keys: &[&str]) -> Self {
        Self::with_rate(20, keys)
    }

    fn with_rate(rate: u32, keys: &[&str]) -> Self {
        let site = Site {
            requests_per_second: Some(rate),
            always: vec!["/blame/".into()],
            never: vec!["/api/".into()],
            contact: "<".repeat(100),
            mode: None,
        };
        let mut gate = Gate::new(1);
        gate.configure(
            ["*.example.org", "example.org", "example.net"]
                .map(|name| (name.to_owned(), site.clone()))
                .into(),
            keys,
        );
        Self(gate, Demand::WhileBusy)
    }

    fn get(&mut self, client: u32, request: Request<'_>, ms: u32) -> Verdict {
        self.0.decide(
            Ipv4Addr::from(client).into(),
            &request,
            self.1,
            Timestamp::from_micros(u64::from(ms) * 1_000),
        )
    }

    fn passes(&mut self, client: u32, request: Request<'_>, ms: u32) -> bool {
        self.get(client, request, ms) == Verdict::Pass
    }

    fn challenge(&mut self, request: Request<'_>) -> Challenge {
        let Verdict::Challenge(challenge) = self.get(1, request, 0) else { panic!("no challenge") };
        challenge
    }
}

#[test]
fn a_scraper_gets_at_most_twice_the_rate_whatever_it_poses_as_and_regulars_go_on() {
    for disguise in [PAGE, GIT, FORM, Request { agent: "Scrapy/2.8", ..PAGE }] {
        let (mut host, mut served) = (Host::new(&["key"]), 0);
        assert!((0..3_600).all(|number| host.passes(1, PAGE, number * 50)));
        for number in 0..20_000 {
            let ms = 200_000 + number * 2;
            served += u32::from(host.passes(1_000 + number, disguise, ms));
            if number % 500 == 499 {
                assert!(host.passes(1, GIT, ms) && host.passes(1, FORM, ms), "{disguise:?} at {ms}");
                assert!(host.passes(2, Request { target: "/feed/", ..PAGE }, ms), "{disguise:?} at {ms}");
            }
        }
        assert!(served <= 2 * 20 * 40, "{served}");
        assert_eq!([530_000, 541_000].map(|ms| host.passes(3, PAGE, ms)), [false, true]);
    }
}

#[test]
fn a_pass_holds_at_other_hosts_and_addresses_for_a_day_and_within_its_rate() {
    let cookies = &solve(&Host::new(&["old"]).challenge(COSTLY).ticket).unwrap();
    let (mut host, request) = (Host::new(&["new", "old"]), Request { cookies, ..COSTLY });
    for wrong in [
        Request { agent: "Mozilla/4.0", ..request },
        Request { host: "example.net", ..request },
        Request { cookies: &format!("{cookies}1"), ..request },
    ] {
        assert!(!host.passes(1, wrong, 0));
    }
    assert_eq!((0..1_000).filter(|client| host.passes(*client, request, 0)).count(), 600);
    assert_eq!([86_399_000, 86_400_000].map(|ms| host.passes(1, request, ms)), [true, false]);
    assert!(!Host::new(&["new"]).passes(1, request, 0));
    assert!(Host::new(&[]).passes(1, COSTLY, 0));
}

#[test]
fn waiting_passes_only_its_own_address_and_is_not_begun_again() {
    let mut host = Host::new(&["key"]);
    let request = Request { cookies: &host.challenge(COSTLY).cookie().unwrap(), ..COSTLY };
    assert_eq!(host.challenge(request).cookie(), None);
    assert_eq!(
        [(1, 3_000), (2, 4_000), (1, 4_000)].map(|(client, ms)| host.passes(client, request, ms)),
        [false, false, true]
    );
}

#[test]
fn no_spelling_of_a_path_avoids_the_challenge() {
    let mut host = Host::new(&["key"]);
    for target in [
        "/api/../blame/",
        "/api/%2e%2E/blame/",
        "/api/..;/blame/",
        "/%62lame/",
        "//blame/.//x",
        "/.well-known/../blame/",
    ] {
        assert!(!host.passes(1, Request { target, ..PAGE }, 0), "{target}");
    }
    assert!(host.passes(1, Request { target: "/api/blame/", ..PAGE }, 0));
}

#[test]
fn a_blocked_source_needs_a_pass_for_its_block_and_sends_few_forms() {
    let mut host = Host::new(&["key"]);
    let earlier = &solve(&host.challenge(COSTLY).ticket).unwrap();
    host.1 = Demand::Blocked(DecisionId(7));
    assert_eq!(host.get(1, Request { target: "/api/", ..GIT }, 0), Verdict::Limited);
    let cookies = &solve(&host.challenge(Request { cookies: earlier, ..PAGE }).ticket).unwrap();
    assert_eq!((0..20).filter(|_| host.passes(1, Request { cookies, ..FORM }, 0)).count(), 10);
    assert!(host.passes(1, Request { cookies, ..PAGE }, 0));
}

#[test]
fn the_page_fits_into_a_header_and_has_no_foreign_markup() {
    for language in &languages::LANGUAGES {
        let languages = &format!("xx, {}-XX;q=0.9, en;q=0.5", language.code);
        let page = Host::new(&["key"]).challenge(Request { languages, ..COSTLY }).page();
        assert!(page.len() < 3_400 && !page.contains(char::is_control), "{}", page.len());
        assert!(page.contains(language.reason) && page.contains("Git.example.org"), "{page}");
        assert!(!page.contains("<<<") && !page.contains("blame") && !page.contains("//"), "{page}");
    }
    assert!(
        !Host::new(&["key"]).challenge(Request { host: "<b>.example.org", ..COSTLY }).page().contains("<b>")
    );
}

#[test]
fn a_greedy_client_takes_nothing_from_twenty_modest_ones() {
    let program = Request { agent: "curl/8", ..GIT };
    for (request, pause) in [(program, 0), (Request { target: COSTLY.target, ..program }, 1_000)] {
        let mut host = Host::with_rate(2, &["key"]);
        let mut served = 0;
        for ms in (0..400_000).step_by(100) {
            served += u32::from(host.passes(1, request, ms));
            for modest in (0..20).filter(|number| 300_000 + number * pause == ms) {
                assert!(host.passes(100 + modest, request, ms), "{request:?} of {modest}");
            }
            assert!(ms != 200_000 || host.passes(2, PAGE, ms), "a browser is challenged");
        }
        assert!((700..1_000).contains(&served), "{served}");
    }
}

#[test]
fn a_served_page_brings_its_images_but_no_further_pages() {
    for (target, accept, expected) in [
        ("/a.JPG?w=1", "*/*", 300..320),
        ("/avatar/7", "image/avif,*/*", 100..140),
        ("/index.php/a.png", "*/*", 0..25),
    ] {
        let mut host = Host::with_rate(2, &["key"]);
        let image = Request { host: "static.example.org", target, accept, ..PAGE };
        assert!(host.passes(1, PAGE, 0));
        let [reader, stranger] =
            [1, 2].map(|client| (0..1_000).filter(|_| host.passes(client, image, 0)).count());
        assert!(expected.contains(&reader) && stranger < 25, "{target}: {reader}, {stranger}");
        assert!(host.passes(3, PAGE, 0), "the site is busy");
    }
}

#[test]
fn a_pass_covers_the_configured_site_with_its_subdomains() {
    let mut host = Host::new(&["key"]);
    let challenge = host.challenge(COSTLY);
    assert!(challenge.page().contains(r#""example.org""#));
    let cookies = &format!("{}; netguard_pass=outdated", solve(&challenge.ticket).unwrap());
    let passes = ["static.example.org", "example.org", "example.net"]
        .map(|name| host.passes(2, Request { host: name, cookies, ..COSTLY }, 0));
    assert_eq!(passes, [true, true, false]);
}
