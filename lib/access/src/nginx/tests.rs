use super::{Harm::*, *};
use std::fs;
use tempfile::TempDir;

fn write(files: &[(&str, &str)]) -> (TempDir, Configuration) {
    let directory = tempfile::tempdir().unwrap();
    for (name, text) in files {
        let file = directory.path().join(name);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(file, text.replace("OURS", "auth_request /.netguard;")).unwrap();
    }
    let configuration = Configuration::read(&directory.path().join("nginx.conf"));
    (directory, configuration)
}

/// Returns the harm and the line of each conflict in the content of a block `http`.
fn found(http: &str, lines: Lines) -> Vec<(Harm, usize)> {
    let (_directory, configuration) = write(&[("nginx.conf", &format!("http {{ {http} }}"))]);
    assert_eq!(configuration.failure(), None, "{http}");
    let line = |place: &str| place.rsplit(':').next().unwrap().parse().unwrap();
    configuration
        .conflicts(lines)
        .iter()
        .filter(|it| it.harm.is_serious())
        .map(|it| (it.harm, line(&it.place)))
        .collect()
}

#[test]
fn each_conflict_is_found_before_and_after_the_lines_are_added() {
    for (http, harm) in [
        ("server { OURS location /a {\nsatisfy any; location /a/b {} } }", OpensLocation),
        ("server { location /a {\r\n'satisfy'\r\n\"ANY\"; } OURS }", OpensLocation),
        ("server { OURS\nsatisfy any; location / {} }", OpensBlock),
        ("server { OURS }\nsatisfy any;", OpensBlock),
        ("\nauth_request /sso/netguard; server { OURS location / { satisfy any; } }", ReplacesSignOn),
        ("server { OURS\nauth_request /sso; }", Duplicate),
        ("server { OURS location / {\nauth_request /sso; satisfy any; } }", NotQueried),
    ] {
        let before = http.replace("OURS", "");
        assert_eq!(found(http, Lines::Installed), [(harm, 2)], "{http}");
        assert_eq!(found(&before, Lines::InEachServer), [(harm, 2)], "{before}");
        assert_eq!(found(&before, Lines::Installed), [], "{before}");
    }
}

#[test]
fn sites_that_only_look_unsafe_have_no_conflict() {
    for http in [
        "server { OURS location /a { satisfy any; auth_request off; location /a/b {} } }",
        "server { OURS } server { satisfy any; auth_request /sso; }",
        "satisfy any; server { OURS satisfy all; auth_basic x; }",
        "server { OURS # satisfy any;\n return 200 \"\\\"; satisfy any; }\"; }",
        "map $a $b { satisfy any; auth_request 1; } server { OURS }",
        "server { OURS location / { auth_request /sso; # netguard: accepted\n } }",
    ] {
        assert_eq!(found(http, Lines::Installed), [], "{http}");
    }
}

#[test]
fn unusual_syntax_hides_no_conflict() {
    for statement in [
        "return 302 /#/start;",
        "set $a ${b}c;",
        r#"location ~ "^/[a-z]{2}/" {}"#,
        r"rewrite ^/it's\;$ /;",
        r#"if ($a = "}") { return 404; }"#,
        "access_by_lua_block { if #t > 0 then t = { '}', [=[ ]] } ]=] } end --[[ it's } ]] }",
    ] {
        let http = format!("server {{ OURS break; {statement} location / {{ satisfy any; }} }}");
        assert_eq!(found(&http, Lines::Installed), [(OpensLocation, 1)], "{statement}");
    }
}

#[test]
fn includes_are_followed_and_their_changes_noticed() {
    let (directory, configuration) = write(&[
        ("nginx.conf", "http { include sites/[^_]**/site[.]conf; include none/*.conf; }"),
        ("sites/shop/site.conf", "server { include netguard.conf;\nlocation / { include office.conf; } }"),
        ("sites/.old/site.conf", "server { OURS satisfy any; }"),
        ("netguard.conf", "OURS"),
        ("office.conf", "\u{feff}satisfy any;"),
    ]);
    let root = directory.path().display().to_string();
    let conflicts = configuration.conflicts(Lines::Installed);
    assert_eq!(
        Vec::from_iter(conflicts.iter().map(|it| it.to_string().replace(&root, ""))),
        ["/office.conf:1: with `satisfy any`, NetGuard's lines admit everybody without a password: add \
          `auth_request off;` to the `location` at /sites/shop/site.conf:2, and reload nginx"]
    );
    assert!(
        configuration.has_auth_request() && configuration.failure().is_none() && !configuration.has_changed()
    );
    fs::rename(directory.path().join("sites/.old"), directory.path().join("sites/old")).unwrap();
    assert!(configuration.has_changed());
}

#[test]
fn a_file_that_cannot_be_read_is_named_and_the_others_are_checked() {
    for (text, why) in [
        ("include missing.conf;", "missing.conf: No such file"),
        ("include other.conf; include other.conf;", "more than 64 levels"),
        (&"location / {".repeat(100_000), "more than 64 levels"),
        ("include [[:alpha:]]*;", "are understood"),
        ("server {", "other.conf: a block is not closed"),
        ("\nreturn 200 'a;", "other.conf: line 2 is not understood"),
    ] {
        let main = "http { server { OURS satisfy any; } include other.conf; }";
        let (_directory, configuration) = write(&[("nginx.conf", main), ("other.conf", text)]);
        assert!(configuration.failure().is_some_and(|it| it.contains(why)), "{:?}", configuration.failure());
        assert_eq!(configuration.conflicts(Lines::Installed).len(), 1);
    }
}

#[test]
fn the_file_of_one_site_does_not_pass_for_the_main_file() {
    assert!(write(&[("nginx.conf", "server {}")]).1.failure().unwrap().contains("not the main file"));
    assert_eq!(write(&[("nginx.conf", "events {} stream { server {} }")]).1.failure(), None);
}

#[test]
fn rewrites_and_what_disturbs_the_hook_are_found() {
    let late = "server { location / { set_real_ip_from 10.0.0.1; } }";
    for (http, expected) in [
        ("server { OURS if (!-e $request_filename) { rewrite ^ /index.php last; } }", Some(RewritesQuery)),
        ("server { if ($uri = /.netguard) { break; } OURS rewrite ^ /index.php last; }", None),
        ("server { server_rewrite_by_lua_file a.lua; }", Some(OtherHook)),
        (&format!("limit_req_zone $binary_remote_addr zone=a:1m; {late}"), Some(LateAddress)),
        (late, None),
    ] {
        assert_eq!(found(http, Lines::WithHook), expected.map(|harm| (harm, 1)).as_slice(), "{http}");
    }
}

#[test]
fn each_site_has_its_own_connection() {
    use crate::{Connection::*, Proxy};
    let sites = "server { server_name A _ ~^b; OURS } server { server_name .c; OURS location / { auth_request off; } }
        server { server_name d; } server { server_name e; server_rewrite_by_lua_block { } }";
    let hook = Proxy::NginxLua.snippets(Proxy::USUAL_RESPONDER, &[]).remove(0).lines;
    for (hook, expected) in [
        ("", [Connected, Partly, NotConnected, NotConnected]),
        (&hook, [Connected, Connected, Connected, NotConnected]),
    ] {
        let servers = write(&[("nginx.conf", &format!("http {{ {hook} {sites} }}"))]).1.servers();
        assert_eq!(Vec::from_iter(servers.iter().map(|it| it.connection)), expected);
        assert_eq!(Vec::from_iter(servers.iter().map(|it| it.names.join(" "))), ["a", "c *.c", "d", "e"]);
    }
}
