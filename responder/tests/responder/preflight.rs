//! Tests `preflight` beside other programs' rules, in a separate network namespace.

#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]

use crate::namespaces::{Namespaces, async_inside, has_tools, has_tools_and, run};
use netguard_testkit::programs::program;
use std::process::Command;

/// Rules like those of a container host: Docker's chains with a policy that drops, and a bridge. Flowtables
/// are only tested with the parser, since not every kernel supports them.
const OTHERS: &str = "
table ip filter {
    chain DOCKER-USER { }
    chain FORWARD { type filter hook forward priority filter; policy drop; jump DOCKER-USER; accept; }
}
table inet others {
    chain early { type filter hook forward priority -50; policy accept; }
}
";

fn preflight(more: &[&str]) -> (bool, serde_json::Value, String) {
    let output =
        Command::new(program("responder")).args(["preflight", "-o", "json"]).args(more).output().unwrap();
    let errors = String::from_utf8_lossy(&output.stderr).into_owned();
    let json = serde_json::from_slice(&output.stdout);
    (output.status.success(), json.unwrap_or_else(|error| panic!("{error}: {errors}")), errors)
}

/// Returns a minimal XDP program, `return XDP_PASS`, as an object file for `ip link set … xdp obj` (ELF,
/// eBPF).
pub(crate) fn xdp_object() -> Vec<u8> {
    const SECTION: u64 = 64;
    let program = [0xb7_u8, 0, 0, 0, 2, 0, 0, 0, 0x95, 0, 0, 0, 0, 0, 0, 0];
    let names = b"\0pass\0xdp\0license\0.symtab\0.strtab\0";
    let name = |text: &str| -> u32 {
        let place = names.windows(text.len() + 1).position(|part| part == [text.as_bytes(), b"\0"].concat());
        place.unwrap().try_into().unwrap()
    };
    let mut symbols = vec![0_u8; 24];
    symbols.extend(name("pass").to_le_bytes());
    // A global function in section 1.
    symbols.extend([0x12, 0, 1, 0]);
    symbols.extend([0_u64, 16].into_iter().flat_map(u64::to_le_bytes));
    /// Name, type, flags, content, link, info, alignment, entry size.
    type Section<'a> = (&'a str, u32, u64, &'a [u8], u32, u32, u64, u64);
    let sections: [Section<'_>; 4] = [
        ("xdp", 1, 6, &program, 0, 0, 8, 0),
        ("license", 1, 3, b"GPL\0", 0, 0, 1, 0),
        (".symtab", 2, 0, &symbols, 4, 1, 8, 24),
        (".strtab", 3, 0, names, 0, 0, 1, 0),
    ];
    let (mut content, mut table) = (Vec::new(), vec![0_u8; 64]);
    for (text, kind, flags, bytes, link, info, alignment, entry) in sections {
        content.resize(content.len().next_multiple_of(8), 0);
        let offset = SECTION + content.len() as u64;
        table.extend([name(text), kind].into_iter().flat_map(u32::to_le_bytes));
        table.extend([flags, 0, offset, bytes.len() as u64].into_iter().flat_map(u64::to_le_bytes));
        table.extend([link, info].into_iter().flat_map(u32::to_le_bytes));
        table.extend([alignment, entry].into_iter().flat_map(u64::to_le_bytes));
        content.extend(bytes);
    }
    content.resize(content.len().next_multiple_of(8), 0);
    let mut file = b"\x7fELF\x02\x01\x01".to_vec();
    file.resize(16, 0);
    // A relocatable file for machine 247 (eBPF).
    file.extend([1_u16, 247].into_iter().flat_map(u16::to_le_bytes));
    file.extend(1_u32.to_le_bytes());
    file.extend([0, 0, SECTION + content.len() as u64].into_iter().flat_map(u64::to_le_bytes));
    file.extend(0_u32.to_le_bytes());
    file.extend([64_u16, 0, 0, 64, 5, 4].into_iter().flat_map(u16::to_le_bytes));
    [file, content, table].concat()
}

/// Returns the severity of the note with this name.
fn noted<'a>(found: &'a serde_json::Value, what: &str) -> Option<&'a str> {
    found["notes"].as_array()?.iter().find(|note| note["what"] == what)?["severity"].as_str()
}

#[test]
fn other_programs_hooks_and_possible_bypasses_are_reported() {
    if !has_tools() {
        return;
    }
    let namespaces = Namespaces::new();
    async_inside(&namespaces.host, || async {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), OTHERS).unwrap();
        run(&["nft", "-f", file.path().to_str().unwrap()]);
        run(&["ip", "link", "add", "br0", "type", "bridge"]);
        let before = run(&["nft", "list", "ruleset"]);

        // The backend is given, because the machine's own firewall configuration is visible in the namespace.
        let (can_enforce, found, errors) = preflight(&["--backend", "nftables"]);
        assert!(can_enforce && found["can_enforce"] == true, "{found:#} {errors}");
        assert_eq!(found["backend"], "nftables");
        for (what, severity) in
            [("Docker", "fine"), ("earlier hooks", "fine"), ("IPv6", "fine"), ("forwarding", "fine")]
        {
            assert_eq!(noted(&found, what), Some(severity), "{what} in {found:#}");
        }
        assert_eq!(noted(&found, "XDP"), None);
        let hooks = found["surroundings"]["chains"].as_array().unwrap();
        let owner = |name: &str| {
            hooks.iter().find(|chain| chain["name"] == name).map(|chain| chain["owner"].as_str().unwrap())
        };
        assert_eq!((owner("FORWARD"), owner("early")), (Some("iptables-nft"), Some("others")));
        // Preflight changes nothing.
        assert_eq!(run(&["nft", "list", "ruleset"]), before);

        let table = run(&[&program("responder"), "preflight", "--backend", "nftables"]);
        assert!(table.contains("hook     forward -50: inet others early (others), policy accept"), "{table}");
    });
}

#[test]
fn a_host_with_rules_in_iptables_legacy_gets_nftables_too() {
    if !has_tools_and(&["iptables-legacy", "ipset"]) {
        return;
    }
    let namespaces = Namespaces::new();
    async_inside(&namespaces.host, || async {
        run(&["iptables-legacy", "-A", "INPUT", "-p", "tcp", "--dport", "22", "-j", "ACCEPT"]);
        let (can_enforce, found, _) = preflight(&[]);
        assert!(can_enforce && found["backend"] == "nftables", "{found:#}");
        // A backend that is given explicitly is checked anyway.
        assert_eq!(preflight(&["--backend", "iptables"]).1["backend"], "iptables");
        let table = Command::new("setpriv")
            .args(["--bounding-set=-net_admin", &program("responder"), "preflight", "--backend", "iptables"])
            .output()
            .unwrap();
        let output = String::from_utf8_lossy(&table.stdout);
        assert!(!table.status.success() && output.contains("MISSING  privileges: no permission"), "{output}");
    });
}

/// Returns the severity of the note with this name whose text contains `word`.
fn severity_of<'a>(found: &'a serde_json::Value, what: &str, word: &str) -> Option<&'a str> {
    let notes = found["notes"].as_array()?;
    let has =
        |note: &&serde_json::Value| note["what"] == what && note["text"].as_str().unwrap().contains(word);
    notes.iter().find(has)?["severity"].as_str()
}

#[test]
fn bypasses_before_our_hooks_are_reported() {
    if !has_tools_and(&["tc"]) {
        return;
    }
    let namespaces = Namespaces::new();
    async_inside(&namespaces.host, || async {
        let run_preflight = || preflight(&["--backend", "nftables"]).1;
        let quiet = run_preflight();
        for what in ["XDP", "traffic control", "netdev chains", "hardware offload", "tc"] {
            assert_eq!(noted(&quiet, what), None, "{quiet:#}");
        }

        run(&["tc", "qdisc", "add", "dev", "outer", "clsact"]);
        run(&["tc", "qdisc", "add", "dev", "inner", "ingress"]);
        assert_eq!(noted(&run_preflight(), "traffic control"), None, "an empty qdisc has no filters");
        let filter = |rest: &[&str]| run(&[&["tc", "filter", "add", "dev"], rest].concat());
        filter(&[
            "outer",
            "ingress",
            "protocol",
            "ip",
            "u32",
            "match",
            "ip",
            "src",
            "192.0.2.1",
            "action",
            "mirred",
            "egress",
            "redirect",
            "dev",
            "inner",
        ]);
        filter(&["outer", "egress", "bpf", "bytecode", "1,6 0 0 0,"]);
        filter(&[
            "inner",
            "ingress",
            "protocol",
            "ip",
            "u32",
            "match",
            "ip",
            "src",
            "192.0.2.2",
            "action",
            "mirred",
            "egress",
            "mirror",
            "dev",
            "outer",
        ]);
        let found = run_preflight();
        assert_eq!(
            severity_of(&found, "traffic control", "outer ingress (u32) to inner"),
            Some("partly"),
            "{found:#}"
        );
        assert_eq!(severity_of(&found, "traffic control", "outer egress (bpf)"), Some("fine"), "{found:#}");
        assert_eq!(severity_of(&found, "traffic control", "inner ingress (u32)"), Some("fine"), "{found:#}");
        assert_eq!(found["can_enforce"], true);

        let object = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(object.path(), xdp_object()).unwrap();
        for (mode, name) in [("xdpdrv", "native"), ("xdpgeneric", "generic")] {
            run(&[
                "ip",
                "link",
                "set",
                "dev",
                "outer",
                mode,
                "obj",
                object.path().to_str().unwrap(),
                "sec",
                "xdp",
            ]);
            let found = run_preflight();
            assert_eq!(severity_of(&found, "XDP", "the packets of outer"), Some("partly"), "{found:#}");
            let links = found["surroundings"]["links"].as_array().unwrap();
            let outer = links.iter().find(|link| link["name"] == "outer").unwrap();
            assert_eq!(outer["xdp"], name);
            run(&["ip", "link", "set", "dev", "outer", mode, "off"]);
        }
        assert_eq!(noted(&run_preflight(), "XDP"), None);

        run(&[
            "nft",
            "add table netdev early; add chain netdev early first { type filter hook ingress device outer priority 0; }",
        ]);
        assert_eq!(severity_of(&run_preflight(), "netdev chains", "early first"), Some("fine"));

        // Without other programs, filters are still found, and a note names the missing check and its package.
        let output = Command::new(program("responder"))
            .args(["preflight", "-o", "json", "--backend", "memory"])
            .env("PATH", "/nonexistent")
            .output()
            .unwrap();
        let found: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!(severity_of(&found, "nft", "nftables"), Some("partly"), "{found:#}");
        assert_eq!(severity_of(&found, "traffic control", "to inner"), Some("partly"), "{found:#}");
    });
}
