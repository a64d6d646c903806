//! Finds files with saved rules and sets, for example from `netfilter-persistent save`, that refer to our
//! sets, and removes these references.
//!
//! `iptables-restore` accepts a file only as a whole, and a rule only while its set exists. A host with such
//! a file therefore loads none of its own rules at boot, unless our sets are created before
//! ([`boot`](super::boot)) or the references are removed.

use super::{
    rules::CHAIN_PREFIX,
    saved_table::{parse_rule, words},
    sets::PREFIX,
};
use netguard_daemon::replace;
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, BufRead as _, BufReader, Read as _},
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
};

/// Directories in which distributions keep such files, and the possible beginnings of the files' names.
const DIRECTORIES: &[(&str, &[&str])] = &[
    ("etc/iptables", &[""]),
    ("etc/sysconfig", &["iptables", "ip6tables", "ipset"]),
    ("etc", &["iptables", "ip6tables", "ipset"]),
    ("var/lib/iptables", &[""]),
    ("var/lib/ip6tables", &[""]),
    ("var/lib/ipset", &[""]),
];
/// Maximum number of files read, and of bytes in each, which is enough for four million elements.
const MAX_FILES: usize = 64;
const MAX_BYTES: u64 = 256 << 20;
/// Options of iptables that are followed by a set's name.
const SET_OPTIONS: &[&str] = &["--match-set", "--set", "--add-set", "--del-set", "--map-set"];
/// Put in front of another program's rule when the set that it uses is removed.
const DISABLED: &[u8] = b"# its set was removed with NetGuard: ";

/// How saved files refer to one of our sets.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct SetReference {
    /// Whether a rule looks up addresses together with ports.
    pub has_ports: bool,
    /// The words after its name in a saved `create` command, if the set itself was saved.
    pub saved_options: Option<Vec<String>>,
    /// Whether a rule or another set needs it.
    pub is_needed: bool,
}

/// Returns the files with saved rules and sets below this root directory.
pub(crate) fn find(root: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for (directory, beginnings) in DIRECTORIES {
        let entries = fs::read_dir(root.join(directory)).into_iter().flatten().flatten();
        let mut files: Vec<PathBuf> = entries
            .filter(|entry| {
                let name = entry.file_name();
                beginnings.iter().any(|beginning| name.to_string_lossy().starts_with(beginning))
            })
            .map(|entry| entry.path())
            .filter(|path| path.is_file())
            .collect();
        files.sort();
        found.extend(files);
    }
    found.truncate(MAX_FILES);
    found
}

/// Collects the references to our sets in a file.
///
/// Errors: the file cannot be read.
pub(super) fn read(path: &Path, named: &mut BTreeMap<String, SetReference>) -> io::Result<()> {
    let reader = BufReader::new(File::open(path)?.take(MAX_BYTES));
    for line in reader.split(b'\n') {
        parse_line(&String::from_utf8_lossy(&line?), named);
    }
    Ok(())
}

fn parse_line(line: &str, named: &mut BTreeMap<String, SetReference>) {
    if !line.contains(PREFIX) || line.starts_with('#') {
        return;
    }
    if let Some(rest) = line.strip_prefix("create ") {
        let mut words = rest.split_whitespace().map(str::to_owned);
        if let Some(name) = words.next().filter(|name| name.starts_with(PREFIX)) {
            named.entry(name).or_default().saved_options = Some(words.collect());
        }
        return;
    }
    if let Some(rest) = line.strip_prefix("add ") {
        // A set of another program may contain our sets.
        if let Some(name) = rest.split_whitespace().nth(1).filter(|name| name.starts_with(PREFIX)) {
            named.entry(name.to_owned()).or_default().is_needed = true;
        }
        return;
    }
    for (name, ports) in sets_in_rule(&words(line)) {
        let set = named.entry(name).or_default();
        set.has_ports |= ports;
        set.is_needed = true;
    }
}

/// Returns our sets in the words of a rule, and whether each is looked up with ports.
fn sets_in_rule(words: &[String]) -> Vec<(String, bool)> {
    let options = words.windows(2).enumerate().filter(|(_, pair)| {
        matches!(pair, [option, name] if SET_OPTIONS.contains(&option.as_str()) && name.starts_with(PREFIX))
    });
    options
        .filter_map(|(at, pair)| {
            Some((pair.get(1)?.clone(), words.get(at + 2).is_some_and(|directions| directions.contains(','))))
        })
        .collect()
}

/// Removes our chains, our sets and the jumps to our chains from a file, and turns other programs' rules that
/// use our sets into comments, because they would prevent the whole file from loading. Returns whether the
/// file was changed.
///
/// Errors: the file cannot be read or written. It is then unchanged.
pub(crate) fn remove_references(path: &Path) -> io::Result<bool> {
    let path = fs::canonicalize(path)?;
    let found = fs::metadata(&path)?;
    if found.len() > MAX_BYTES {
        return Ok(false);
    }
    let before = fs::read(&path)?;
    let after = without_references(&before);
    if after == before {
        return Ok(false);
    }
    replace::foreign_file(&path, &after, found.permissions().mode() & 0o7777)?;
    Ok(true)
}

fn without_references(text: &[u8]) -> Vec<u8> {
    let mut rest = Vec::with_capacity(text.len());
    for line in text.split_inclusive(|byte| *byte == b'\n') {
        match owner_of(&String::from_utf8_lossy(line)) {
            Owner::Ours => {}
            Owner::NeedsOurSet => {
                rest.extend_from_slice(DISABLED);
                rest.extend_from_slice(line);
            }
            Owner::Others => rest.extend_from_slice(line),
        }
    }
    rest
}

#[derive(Debug, PartialEq, Eq)]
enum Owner {
    Ours,
    /// A rule of another program that uses one of our sets.
    NeedsOurSet,
    Others,
}

fn owner_of(line: &str) -> Owner {
    let line = line.trim();
    let ours = |rest: &str| rest.split_whitespace().take(2).any(|word| word.starts_with(PREFIX));
    if line.strip_prefix(':').is_some_and(|chain| chain.starts_with(CHAIN_PREFIX))
        || ["create ", "add "].into_iter().any(|command| line.strip_prefix(command).is_some_and(ours))
    {
        return Owner::Ours;
    }
    // `iptables-save` writes only `-A`, but people also write `-I`.
    let appended = line.strip_prefix("-I ").map(|rest| format!("-A {rest}"));
    match parse_rule(appended.as_deref().unwrap_or(line)) {
        Some((chain, rule)) if chain.starts_with(CHAIN_PREFIX) || rule.target.starts_with(CHAIN_PREFIX) => {
            Owner::Ours
        }
        _ if !line.starts_with('#') && !sets_in_rule(&words(line)).is_empty() => Owner::NeedsOurSet,
        _ => Owner::Others,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SAVED: &str = "# Generated by iptables-save\n*filter\n:INPUT DROP [0:0]\n:NETGUARD-IN - [0:0]\n\
        -A INPUT -m comment --comment \"netguard 5: in\" -j NETGUARD-IN\n\
        -A INPUT -p tcp -m tcp --dport 22 -m comment --comment \"not NETGUARD-IN\" -j ACCEPT\n\
        [3:180] -A FORWARD -m set --match-set netguard-block4 src -j DROP\n\
        -A NETGUARD-IN -m set ! --match-set netguard-sent4 src,dst -j SET --add-set netguard-proven4 src\nCOMMIT\n";
    const SETS: &str = "create mine hash:ip\nadd mine 192.0.2.1\nadd list netguard-block6\n\
        create netguard-block4 hash:ip family inet timeout 0 counters\nadd netguard-block4 192.0.2.2 timeout 9\n";

    #[test]
    fn references_are_found_in_saved_rules_and_saved_sets() {
        let mut named = BTreeMap::new();
        SAVED.lines().chain(SETS.lines()).for_each(|line| parse_line(line, &mut named));
        let made_with = ["hash:ip", "family", "inet", "timeout", "0", "counters"].map(str::to_owned);
        let by_rule = SetReference { is_needed: true, ..SetReference::default() };
        let expected = [
            ("netguard-block4", SetReference { saved_options: Some(made_with.into()), ..by_rule.clone() }),
            ("netguard-block6", by_rule.clone()),
            ("netguard-proven4", by_rule.clone()),
            ("netguard-sent4", SetReference { has_ports: true, ..by_rule }),
        ];
        assert_eq!(named, expected.map(|(name, set)| (name.to_owned(), set)).into());
    }

    #[test]
    fn cleaning_a_file_keeps_all_other_lines() {
        let rest = String::from_utf8(without_references(SAVED.as_bytes())).unwrap();
        assert_eq!(
            rest,
            "# Generated by iptables-save\n*filter\n:INPUT DROP [0:0]\n\
             -A INPUT -p tcp -m tcp --dport 22 -m comment --comment \"not NETGUARD-IN\" -j ACCEPT\n\
             # its set was removed with NetGuard: [3:180] -A FORWARD -m set --match-set netguard-block4 src -j DROP\nCOMMIT\n"
        );
        assert_eq!(without_references(rest.as_bytes()), rest.as_bytes());
        assert_eq!(without_references(SETS.as_bytes()), b"create mine hash:ip\nadd mine 192.0.2.1\n");
        for written_by_hand in [
            "  -A INPUT -m set --match-set netguard-block4 src -j DROP\n",
            "--append INPUT -m set --match-set netguard-block4 src -j DROP\n",
        ] {
            let disabled = without_references(written_by_hand.as_bytes());
            assert!(disabled.starts_with(DISABLED) && disabled.ends_with(written_by_hand.as_bytes()));
        }
        // Lines that are not iptables' text stay unchanged.
        let binary = b"\xff\xfe\r\n-A \x00\n\nnetguard-block4";
        assert_eq!(without_references(binary), binary);
    }

    #[test]
    fn files_are_found_where_distributions_keep_them_and_cleaned_in_place() {
        let root = tempfile::tempdir().unwrap();
        let files = [
            "etc/iptables/rules.v4",
            "etc/sysconfig/ip6tables",
            "etc/iptables.up.rules",
            "var/lib/ipset/rules-save",
        ];
        for file in files.iter().chain(&["etc/passwd", "etc/sysconfig/network"]) {
            let path = root.path().join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(&path, SAVED).unwrap();
            fs::set_permissions(&path, fs::Permissions::from_mode(0o640)).unwrap();
        }
        let found = find(root.path());
        assert_eq!(found, files.map(|file| root.path().join(file)));
        for path in &found {
            assert!(remove_references(path).unwrap());
            assert!(!remove_references(path).unwrap());
            assert_eq!(fs::metadata(path).unwrap().permissions().mode() & 0o7777, 0o640);
        }
    }
}
