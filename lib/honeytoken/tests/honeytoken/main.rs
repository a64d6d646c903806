//! Creates honeytokens, and reads them with the programs that a thief would use.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use netguard_core::honeytoken::{
    HoneytokenKind::{self, Document, Key, Link, Login, Record},
    Honeytokens, digest, is_link_shaped,
};
use netguard_honeytoken::{CreateError, Created, create, formats};
use netguard_testkit::requirements::has_programs;
use std::{
    collections::BTreeSet,
    io::{BufRead as _, BufReader, Write as _},
    net::TcpListener,
    process::Command,
};

/// Has every kind of character that is accepted.
const ENDPOINT: &str = "https://[2001:db8::1]:8443/a-b_c.d/%27%29%3C--/";
/// Prints the texts and attributes of XML files, one on each line.
const XML: &str = "python3 -c 'import sys, xml.etree.ElementTree as tree
for file in sys.argv[1:]:
    for it in tree.parse(file).iter(): print(it.text, *it.attrib.values(), sep=chr(10))'";

fn made(kind: HoneytokenKind, format: &str, endpoint: &str) -> Created {
    let random = [1, 2].map(|half| digest(format!("{kind:?} {format} {half}").as_bytes()));
    create(kind, Some(format), Some(endpoint), random.concat().try_into().unwrap()).unwrap()
}

/// Runs a command beside the honeytoken in `file`. It must succeed without a complaint.
fn read(created: &Created, command: &str) -> String {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("file"), &created.content).unwrap();
    let output = Command::new("sh").args(["-ec", command]).current_dir(&directory).output().unwrap();
    assert!(output.status.success() && output.stderr.is_empty(), "{command}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn each_honeytoken_has_secrets_of_its_own_and_nothing_that_gives_it_away() {
    let mut digests = BTreeSet::new();
    for kind in HoneytokenKind::ALL {
        for format in formats(kind) {
            let it = made(kind, format, ENDPOINT);
            let known = Honeytokens::new(it.credential, it.link);
            let find = |text: &String| known.find(text.as_bytes()).map(|found| found.digest);
            assert_eq!((it.credential.is_none(), it.link.is_none()), (kind == Link, kind <= Key));
            assert_eq!(it.user.as_ref().or(it.key.as_ref()).and_then(find), it.credential);
            assert_eq!((it.url.as_ref().and_then(find), find(&it.file_name)), (it.link, None));
            assert!(it.credential.into_iter().chain(it.link).all(|digest| digests.insert(digest)));
            let is_portable = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_');
            assert!(it.user.is_none_or(|user| user.len() <= 20 && user.bytes().all(is_portable)));
            let text = it.file_name + &String::from_utf8_lossy(&it.content).to_lowercase();
            assert!(!["netguard", "honey", "decoy", "{service}"].iter().any(|word| text.contains(word)));
        }
    }
}

#[test]
fn real_readers_find_the_secrets_and_the_endpoint_as_text() {
    if !has_programs(&["pdftotext", "pdfinfo", "unzip", "python3", "sqlite3"]) {
        return;
    }
    let longest = format!("{ENDPOINT:a<200}");
    let docx = format!("unzip -q file; {XML} *.xml _rels/.rels word/*.xml word/_rels/*");
    for (kind, format, command) in [
        (Login, "env", "env -i sh -ac '. ./file; env' | cut -d= -f2"),
        (Key, "env", "env -i sh -ac '. ./file; env' | cut -d= -f2"),
        (Key, "json", "python3 -c 'import json; print(json.load(open(\"file\"))[\"api_key\"])'"),
        (Link, "html", &format!("{XML} file")),
        (Link, "svg", &format!("{XML} file")),
        (Link, "csv", "sqlite3 :memory: '.import --csv file links' 'select url from links'"),
        (Record, "sql", "sqlite3 -line :memory: '.read file' 'select * from service_accounts'"),
        (Document, "docx", &docx),
        (Document, "pdf", "pdftotext file -"),
    ] {
        let it = made(kind, format, &longest);
        let text = read(&it, command);
        assert!(it.url.as_ref().is_none_or(|url| url.starts_with(&longest) && url.len() <= 255));
        for value in [&it.user, &it.password, &it.key, &it.url].into_iter().flatten() {
            assert!(text.split_whitespace().any(|word| word == value), "{format}: {value} in {text}");
        }
        let mut targets = text.split_whitespace().filter_map(|word| word.split_once(":8443"));
        assert!(it.link.is_none() || targets.all(|(_, target)| is_link_shaped(target)), "{text}");
        match format {
            "pdf" => assert!(read(&it, "pdfinfo -url file").contains(&it.url.unwrap())),
            "docx" => assert!(text.contains(&format!("/image\n{}/logo.png\nExternal", it.url.unwrap()))),
            _ => {}
        }
    }
}

#[test]
fn curl_sends_the_login_to_the_endpoint_and_to_no_other_host() {
    if !has_programs(&["curl"]) {
        return;
    }
    for (endpoint, is_sent) in [("http://127.0.0.1", true), ("http://127.0.0.2", false)] {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            let lines = BufReader::new(&stream).lines().map(Result::unwrap);
            let head: String = lines.take_while(|line| !line.is_empty()).collect();
            write!(stream, "HTTP/1.0 200 OK\r\n\r\n{head}").unwrap();
        });
        let it = made(Login, "netrc", endpoint);
        let head = read(&it, &format!("curl -sS --noproxy '*' --netrc-file file http://{address}/"));
        let login = format!("{}:{}", it.user.unwrap(), it.password.unwrap());
        assert_eq!(head.contains(&data_encoding::BASE64.encode(login.as_bytes())), is_sent, "{head}");
    }
}

#[test]
fn an_endpoint_that_could_be_syntax_in_any_format_is_refused() {
    let paths = "'\"<>&()\\,;$` \n\0{?#ä".chars().map(|bad| format!("http://a/b{bad}c"));
    let others = ["", "a:80", "javascript:a", "file:///a", "http://u:p@a", "http://a%27b", "http://a:99999"];
    for endpoint in paths.chain(others.map(String::from)).chain([format!("{ENDPOINT:a<201}")]) {
        let refused = create(Link, None, Some(&endpoint), [0; 64]);
        assert!(matches!(refused, Err(CreateError::BadEndpoint(_))), "{endpoint}: {refused:?}");
    }
    for kind in HoneytokenKind::ALL {
        let expected = (kind > Key).then_some(CreateError::NoEndpoint(kind));
        assert_eq!(create(kind, None, None, [0; 64]).err(), expected);
    }
    let refused = create(Login, Some("pdf"), None, [0; 64]).unwrap_err();
    assert_eq!(refused.to_string(), "a login has no such format: use netrc or env");
}
