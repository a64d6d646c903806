//! Attackers that pass simple thresholds, and innocents that reach them.

use super::*;

fn blocked_at_line(log: &str) -> Option<u64> {
    first_block(log).map(|block| block.line)
}

fn summary(log: &str) -> String {
    replay(&[log]).unwrap().1.to_string()
}

#[test]
fn a_burst_of_keys_closes_ssh_and_neither_an_admin_nor_the_job_of_a_user_does() {
    assert_eq!(blocked_at_line(&lines(0..500, |n| key(n, "root"))), Some(20));
    assert_eq!(blocks(&lines(0..60, |n| key(n, "ubuntu"))), SSH);
    assert_eq!(blocks(&lines(0..12, |n| key(n, "root"))), NOBODY, "ssh-copy-id");
    assert_eq!(blocks(&lines(0..7, |n| password(n * 20))), NOBODY, "an admin");
    assert_eq!(blocks(&(login() + &lines(1..2_000, |n| key(n * 300, "backup")))), NOBODY);
}

#[test]
fn four_wrong_names_close_only_their_service_for_ten_minutes() {
    assert_eq!(blocks(&lines(0..4, |n| key(n * 5, NAMES[n]))), SSH);
    for pause in [5, 600] {
        assert_eq!(blocks(&lines(0..4, |n| mailbox(n * pause, NAMES[n]))), ["203.0.113.7 mail 600"]);
    }
}

#[test]
fn devices_with_outdated_passwords_lose_mail_for_an_hour_at_most_and_lists_of_names_for_a_day() {
    let longest = |log: String| {
        replay_with(Replay::default(), &[&log]).unwrap().0.iter().map(|block| block.seconds).max()
    };
    assert_eq!(longest(lines(0..900, |n| mailbox(n * 60, "ann"))), Some(3_600));
    assert_eq!(longest(lines(0..4_000, |n| mailbox(n / 6 * 900 + n % 6, "ann"))), Some(3_600));
    assert_eq!(longest(lines(0..400, |n| mailbox(n * 120, NAMES[n % 5]))), Some(3_600));
    assert!(longest(lines(0..400, |n| mailbox(n * 120, &format!("name{n}")))) >= Some(86_400));
}

#[test]
fn a_guesser_at_a_form_that_always_redirects_is_blocked_and_neither_a_class_nor_a_monitor() {
    let login = |second| bare(second, "GET /login", 200) + &bare(second, "POST /login", 302);
    assert_eq!(blocks(&lines(0..150, login)), WEB);
    assert_eq!(blocks(&lines(0..500, |n| login(n) + &bare(n, "GET /home", 200))), NOBODY);
    assert_eq!(blocks(&lines(0..90, |n| login(n / 3))), NOBODY, "a class is sent on to another server");
    assert_eq!(blocks(&lines(0..900, |n| login(n * 5))), NOBODY, "a monitor");
}

#[test]
fn patient_guessers_at_wordpress_are_blocked_and_neither_apps_nor_the_monitor_of_a_user() {
    let posts = |path: &str, pause| lines(1..100, |n| bare(n * pause, &format!("POST {path}"), 200));
    assert_eq!(blocked_at_line(&posts("/xmlrpc.php", 15)), Some(4));
    assert_eq!(blocked_at_line(&posts("/wp-login.php", 21)), Some(10));
    assert_eq!(blocks(&posts("/xmlrpc.php", 60).replace("Mozilla", "Jetpack")), NOBODY);
    assert_eq!(blocks(&posts("/xmlrpc.php", 1).replace("Mozilla", "Jetpack")), WEB);
    assert_eq!(blocks(&posts("/xmlrpc.php?for=jetpack", 60)), NOBODY);
    assert_eq!(blocks(&posts("/xmlrpc.php?for=jetpack", 1)), WEB);
    for pause in [120, 300] {
        assert_eq!(replay(&[&login(), &posts("/wp-login.php", pause)]).unwrap().0, NOBODY);
        assert_eq!(blocks(&posts("/login", pause)), NOBODY, "this answer may be a success");
    }
}

#[test]
fn scanners_are_blocked_however_a_site_answers_and_whatever_they_load_first() {
    for status in [200, 301, 302, 307, 308, 401, 403, 404] {
        for probe in ["GET /shellN.php", "HEAD /siteN.sql.gz", "GET /api/vN/.env", "GET /appN/phpmyadmin/"] {
            let scan = lines(1..25, |n| bare(n * 10, &probe.replace('N', &n.to_string()), status));
            for before in [String::new(), bare(0, "GET /", 200)] {
                assert_eq!(blocks(&(before + &scan)), WEB, "{probe} {status}");
            }
            assert_eq!(blocks(&(visit() + &by_program(&scan))), WEB, "{probe} {status}");
        }
    }
}

#[test]
fn harmless_missing_pages_block_nobody() {
    let missing = |paths: &[&str]| lines(0..paths.len(), |n| bare(n * 5, &format!("GET {}", paths[n]), 404));
    let dot_files = [".env", ".npmrc", ".htpasswd"].map(|name| format!("/ann/shop/raw/branch/main/{name}"));
    for (case, log) in [
        ("a monitor", lines(0..3_000, |n| bare(n * 600, "GET /actuator/health", 404))),
        ("a feed reader", missing(&["/cgi-bin/rss.cgi"; 99])),
        ("a moved login", missing(&["/wp-admin/", "/wp-admin/", "/wp-login.php"])),
        ("a repository", missing(&dot_files.each_ref().map(String::as_str))),
        ("a person", (bare(0, "GET /phpmyadmin", 404) + &visit()).repeat(3)),
        ("a curious person", bare(0, "GET /.env", 301) + &bare(0, "GET /.env", 404)),
        ("a slow crawler", lines(0..20, |n| bare(n * 4_000, &format!("GET /{n}/article.php"), 404))),
        (
            "a moved site",
            lines(0..300, |n| bare(n, &format!("GET /{n}.php"), 301) + &bare(n, &format!("GET /{n}/"), 200)),
        ),
        ("moved downloads", lines(0..60, |n| bare(n * 600, &format!("GET /{n}.tar.gz"), 302))),
        ("expired tabs", lines(0..9, |n| bare(n, &format!("GET /wp-admin/{n}.php"), 302))),
        ("a mirror", lines(0..99, |n| bare(n, &format!("GET /sources/{n}.tar.gz"), 404))),
        ("small scripts", lines(0..30, |n| bare(n, &format!("GET /{n}.php"), 200)).replace(" 512 ", " 2 ")),
    ] {
        assert_eq!(blocks(&log), NOBODY, "{case}");
    }
}

#[test]
fn an_attacker_teaches_neither_that_pages_are_missing_nor_that_probes_are_served() {
    let by_others = |paths: &[&str]| {
        lines(0..paths.len(), |n| {
            bare(0, &format!("GET {}", paths[n]), 200).replace(SOURCE, &format!("198.51.{n}.1"))
        })
    };
    let scripts = ["/a.php", "/b.php", "/c.php", "/d.php", "/e.php", "/f.php"];
    let lesson = by_others(&scripts) + &by_others(&["/a.php/.env", "/a.php/.npmrc", "/a.php/.pgpass"]);
    assert_eq!(blocks(&(lesson + &lines(0..6, |n| bare(n, &format!("GET {}", scripts[n]), 200)))), NOBODY);
    let applications = ["/phpmyadmin/", "/adminer/", "/jenkins/", "/actuator/"];
    let scan = |status| lines(0..4, |n| bare(n, &format!("GET {}", applications[n]), status));
    assert_eq!(blocks(&(by_others(&["/a.php/phpmyadmin/", "/tag/adminer/"]) + &scan(404))), WEB);
    let default_page = by_others(&applications) + &by_others(&["/.env", "/.npmrc", "/.pgpass"]);
    assert_eq!(blocks(&(default_page + &scan(200))), WEB);
    assert_eq!(blocks(&(by_others(&applications) + &scan(302))), NOBODY, "they lead to their logins");
    assert_eq!(replay(&[&by_others(&applications), &scan(302)]).unwrap().0, WEB, "another site has them");
}

#[test]
fn only_what_no_person_or_page_causes_gets_a_longer_block() {
    assert_eq!(blocks(&lines(0..9, |n| key(n * 900, NAMES[n]))), ["203.0.113.7 ssh 64800"]);
    assert_eq!(blocks(&lines(0..3, |n| bare(n * 900, "GET /.env", 404))), [WEB[0], WEB_FOR_A_DAY[0]]);
    assert_eq!(blocks(&lines(0..8, |n| password(n * 900))), SSH);
    assert_eq!(blocks(&lines(0..2, |n| bare(n * 900, "GET /.env", 404))), WEB);
    assert_eq!(blocks(&lines(0..4, |n| bare(n * 2_000, &format!("GET /{n}/phpmyadmin"), 404))), WEB);
}

#[test]
fn strictness_and_the_settings_of_a_kind_move_the_limit() {
    let log = lines(0..30, |n| key(n * 200, &format!("name{n}")));
    for (policy, expected) in [
        ("strictness: strict", Some((3, 9_600))),
        ("strictness: gentle", Some((8, 33_600))),
        ("kinds: {brute_force: {threshold: 12, ttl_seconds: 90}}", Some((8, 90))),
        ("kinds: {brute_force: {min_ttl_seconds: 6h}}", Some((4, 21_600))),
        ("kinds: {brute_force: {min_ttl_seconds: 1h}}", Some((4, 14_400))),
        ("ttl_ladder_seconds: [60, 300]", Some((4, 300))),
        ("strict_thresholds: 'off'", Some((12, 600))),
        ("kinds: {brute_force: {mode: simulate}}", None),
    ] {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, policy).unwrap();
        let (found, _) =
            replay_with(Replay { policy: Some(file.path().into()), ..Replay::default() }, &[&log]).unwrap();
        assert_eq!(found.first().map(|block| (block.line, block.seconds)), expected, "{policy}");
    }
}

#[test]
fn the_summary_names_what_was_missed_and_why() {
    let through_cdn =
        summary(&lines(0..100, |n| bare(n, &format!("GET /.env.{n}"), 404)).replace(SOURCE, "162.158.1.1"));
    assert!(
        through_cdn.contains("100 further attempts came through a CDN")
            && through_cdn.contains("docs/reverse-proxies.md"),
        "{through_cdn}"
    );
    let ordinary = summary(&lines(0..50, |n| bare(n, &format!("GET /{n}"), 404)));
    assert!(ordinary.contains("after 0 attempts"), "{ordinary}");
    let few = summary(&lines(0..7, |n| password(n * 20)));
    assert!(few.contains("it stayed below the limit"), "{few}");
}

#[test]
fn a_botnet_raises_an_alert_and_customers_who_mistype_do_not() {
    let crowd = |post: &str, answers: &[u16]| {
        let each = |n: usize| lines(0..answers.len(), |step| bare(n * 120, post, answers[step]));
        summary(&lines(0..250, |n| each(n).replace(SOURCE, &format!("198.18.{n}.1"))))
    };
    assert!(crowd("POST /xmlrpc.php", &[200]).contains("100 unknown clients failed at xmlrpc.php"));
    assert!(!crowd("POST /xmlrpc.php", &[200; 5]).contains("botnet"), "they are blocked");
    assert!(!crowd("POST /wp-login.php", &[200, 302]).contains("botnet"));
}

#[test]
fn listed_paths_count_while_a_site_fails_and_the_tabs_of_an_admin_do_not() {
    for status in [500, 502] {
        let scan = lines(0..9, |n| bare(n, &format!("GET /phpMyAdmin-2.{n}/index.php"), status));
        assert_eq!(blocked_at_line(&scan), Some(4));
        let tabs = lines(0..90, |n| bare(n / 9, &format!("GET /wp-admin/{}.php", NAMES[n % 9]), status));
        assert_eq!(blocks(&(tabs + &lines(0..9, |n| bare(10, &format!("GET /{n}.php"), status)))), NOBODY);
    }
}

#[test]
fn one_probe_is_blocked_when_it_returns_and_no_monitor_or_bot_of_a_code_host() {
    let hourly = |path: &str| by_program(&lines(0..200, |n| bare(n * 3_600, &format!("GET {path}"), 404)));
    assert_eq!(
        blocked_at_line(&hourly("/actuator/gateway/routes").replace("curl/8.5.0", "Mozilla/5.0")),
        Some(2)
    );
    for path in ["/actuator/health", "/server-status?auto", "/api/v1/repos/ann/shop/contents/.npmrc"] {
        assert_eq!(blocks(&hourly(path)), NOBODY, "{path}");
    }
}

#[test]
fn the_dead_links_of_one_repository_are_one() {
    assert_eq!(blocks(&lines(0..200, |n| bare(n, &format!("GET /ann/phpmyadmin/issues/{n}"), 404))), NOBODY);
    assert_eq!(blocks(&lines(0..30, |n| bare(n, &format!("GET /dir{n}/phpmyadmin/setup/"), 404))), WEB);
}

#[test]
fn what_one_site_serves_to_a_bot_is_still_missing_at_another() {
    let scan = |status| {
        lines(0..14, |n| bare(n, &format!("GET /{n}.php"), status).replace(" 512 ", &format!(" 90{n} ")))
    };
    assert_eq!(blocks(&(scan(200).replace(SOURCE, "198.51.100.9") + &scan(404))), WEB);
}

#[test]
fn the_common_format_of_traefik_has_one_result_that_names_its_fault() {
    let line =
        |n| bare(n, &format!("GET /.env.{n}?a=\"b"), 404).replace('\n', &format!(" {n} \"-\" \"-\" 0ms\n"));
    for program in [None, Some("traefik".to_owned())] {
        let (blocks, summary) =
            replay_with(Replay { program, ..Replay::default() }, &[&lines(0..100, line)]).unwrap();
        let text = summary.to_string();
        assert_eq!((blocks.len(), summary.unreadable), (0, 0));
        assert!(
            text.contains("--accesslog.format=json") && text.contains("100  clients can forge lines"),
            "{text}"
        );
    }
}

#[test]
fn the_share_of_stopped_attempts_leaves_out_visitors_and_cdns() {
    let polls =
        (visit() + &lines(0..1_000, |n| request(n, "GET /api/status", 404))).replace(SOURCE, "198.51.100.9");
    let scan = lines(0..100, |n| bare(n, &format!("GET /.env.{n}"), 404));
    let (_, summary) = replay(&[&polls, &scan, &scan.replace(SOURCE, "162.158.1.1")]).unwrap();
    assert_eq!((summary.stopped, summary.attempts, summary.refusable), (98, 100, 2));
}
