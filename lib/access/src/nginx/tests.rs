use super::{Harm::*, *};
use crate::Proxy;
use std::fs;
use tempfile::TempDir;

fn write(files: &[(&str, &str)]) -> (TempDir, Configuration) {
    let directory = tempfile::tempdir().unwrap();
    let snippet = Proxy::NginxFiles.snippets("", &[]).remove(0).lines;
    fs::write(directory.path().join(BLOCKS_SNIPPET), snippet).unwrap();
    for (name, text) in files {
        let text = text.replace("FILES", "include netguard-blocks[.]conf;");
        let file = directory.path().join(name);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(file, text.replace("OURS", "auth_request /.netguard;")).unwrap();
    }
    let configuration = Configuration::read(&directory.path().join("nginx.conf"));
    (directory, configuration)
}

/// Returns the harm and the line of each conflict in the content of a block `http`, except for old lines as such.
fn found(http: &str, lines: Lines) -> Vec<(Harm, usize)> {
    let (_directory, configuration) = write(&[("nginx.conf", &format!("http {{ {http} }}"))]);
    assert_eq!(configuration.failure(), None, "{http}");
    let line = |place: &str| place.rsplit(':').next().unwrap().parse().unwrap();
    configuration
        .conflicts(lines)
        .iter()
        .filter(|it| it.harm != OldLines)
        .map(|it| (it.harm, line(&it.place)))
        .collect()
}

#[test]
fn a_login_that_the_old_lines_switch_off_is_found() {
    for http in [
        "server { OURS location /a {\nsatisfy any; location /a/b {} } }",
        "server { location /a {\r\n'satisfy'\r\n\"ANY\"; } OURS }",
        "server { OURS\nsatisfy any; location / {} }",
        "server { OURS }\nsatisfy any;",
        "\nauth_request /sso/netguard; server { OURS location / {} }",
    ] {
        assert_eq!(found(http, Lines::Installed), [(OpensLogin, 2)], "{http}");
        assert_eq!(found(&http.replace("OURS", "FILES"), Lines::Installed), [], "{http}");
    }
}

#[test]
fn old_lines_are_named_wherever_they_are() {
    for (http, expected) in [
        ("server { location / { OURS } }", Some(OldLines)),
        ("server_rewrite_by_lua_block { assert(headers['x-netguard-answer']) }", Some(OldHook)),
        ("server_rewrite_by_lua_file /etc/nginx/netguard-hook.lua; server { auth_request /sso; }", None),
    ] {
        let conflicts = write(&[("nginx.conf", &format!("http {{ {http} }}"))]).1.conflicts(Lines::Installed);
        assert_eq!(Vec::from_iter(conflicts.iter().map(|it| it.harm)), expected.as_slice(), "{http}");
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
        assert_eq!(found(&http, Lines::Installed), [(OpensLogin, 1)], "{statement}");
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
        conflicts[0].to_string().replace(&root, ""),
        "/office.conf:1: NetGuard's old lines switch off this login, and admit everybody to the `location` at \
         /sites/shop/site.conf:2: delete these lines, from `auth_request` to the end of `location @netguard`, reload \
         nginx, and run `sudo netguard proxy-config nginx --install`"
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
        assert_eq!(configuration.conflicts(Lines::Installed)[0].harm, OpensLogin);
    }
}

#[test]
fn the_file_of_one_site_does_not_pass_for_the_main_file() {
    assert!(write(&[("nginx.conf", "server {}")]).1.failure().unwrap().contains("not the main file"));
    assert_eq!(write(&[("nginx.conf", "events {} stream { server {} }")]).1.failure(), None);
}

#[test]
fn what_disturbs_the_hook_is_found() {
    let late = "server { location / { set_real_ip_from 10.0.0.1; } }";
    for (http, expected) in [
        ("server { server_rewrite_by_lua_file a.lua; }", Some(OtherHook)),
        (&format!("limit_req_zone $binary_remote_addr zone=a:1m; {late}"), Some(LateAddress)),
        (late, None),
    ] {
        assert_eq!(found(http, Lines::WithHook), expected.map(|harm| (harm, 1)).as_slice(), "{http}");
    }
}

#[test]
fn each_site_has_its_own_connection() {
    use crate::Connection::*;
    let sites = "server { server_name A _ ~^b; OURS } server { server_name .c; OURS location / { auth_request off; } }
        server { server_name d; FILES } server { server_name e; server_rewrite_by_lua_block { } }";
    let hook = Proxy::NginxLua.snippets(Proxy::USUAL_RESPONDER, &[]).remove(1).lines;
    for (hook, expected) in [
        ("", [Connected, Partly, BlocksOnly, NotConnected]),
        (&hook, [Connected, Connected, Connected, NotConnected]),
    ] {
        let servers = write(&[("nginx.conf", &format!("http {{ {hook} {sites} }}"))]).1.servers();
        assert_eq!(Vec::from_iter(servers.iter().map(|it| it.connection)), expected);
        assert_eq!(Vec::from_iter(servers.iter().map(|it| it.names.join(" "))), ["a", "c *.c", "d", "e"]);
    }
}

#[test]
fn what_the_lines_without_lua_would_change_is_found() {
    for (server, expected) in [
        ("server_name ~^(.+)\\.a$; location / { root /sites/$1; }", Some(LostCapture)),
        ("server_name ~^(?<site>.+)\\.a$; root /sites/$site;", None),
        ("server_name ~^(www\\.)?a$; rewrite ^/(.*) /$1; location ~ (.*) { alias /$1; }", None),
        ("server_name ~^(www\\.)?a$; if ($host ~ ^www.(.*)) { return 301 //$1; }", None),
        ("location / { set_real_ip_from 10.0.0.1; }", Some(LateAddress)),
        ("set_real_ip_from 10.0.0.1;", None),
    ] {
        let expected = expected.map(|harm| (harm, 1));
        assert_eq!(
            found(&format!("server {{ {server} }}"), Lines::WithFiles),
            expected.as_slice(),
            "{server}"
        );
        assert_eq!(found(&format!("server {{ FILES {server} }}"), Lines::Installed), expected.as_slice());
        assert_eq!(found(&format!("server {{ {server} }}"), Lines::Installed), []);
    }
}

#[test]
fn a_site_without_lua_has_to_know_its_visitors_behind_a_cdn() {
    for (http, count) in [
        ("server { FILES } server { }", 1),
        ("server { FILES # netguard: accepted\n } server { FILES return 301 /; }", 0),
        ("server { FILES set_real_ip_from 10.0.0.1; }", 0),
        ("set_real_ip_from 10.0.0.1; server { FILES }", 0),
    ] {
        let configuration = write(&[("nginx.conf", &format!("http {{ {http} }}"))]).1;
        assert_eq!(configuration.conflicts_behind_cdn().len(), count, "{http}");
    }
}

#[test]
fn each_website_gets_the_line_once_and_its_file_is_restored() {
    let text = "\u{feff}stream { server { listen 25; } }\nhttp { upstream a { server b; } # server {\n\
        server { # für alle\r\n listen 80; }\nserver\n{listen 81;}\nserver { FILES } }";
    let (directory, configuration) = write(&[("nginx.conf", text)]);
    let [site] = &configuration.site_files()[..] else { panic!("there is one file") };
    let before = fs::read_to_string(&site.path).unwrap();
    let after = site.connected(&before);
    assert_eq!(after.matches("include ").count(), 3, "{after}");
    assert_eq!(site.disconnected(&after), before);

    fs::write(&site.path, &after).unwrap();
    let configuration = Configuration::read(&directory.path().join("nginx.conf"));
    let states = Vec::from_iter(configuration.servers().iter().map(|it| it.connection));
    assert_eq!(states, [crate::Connection::BlocksOnly; 3]);
    assert_eq!(configuration.site_files()[0].connected(&after), after);
}
