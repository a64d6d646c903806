//! Reads the rules of Sigma's own repository for Linux and web servers.
#![allow(clippy::unwrap_used, reason = "a panic reports the failure")]
#![allow(clippy::print_stdout, reason = "a test that was skipped says so")]

use netguard_rules::{
    logs::{decode, documents},
    sigma::{SigmaReader, SigmaRules},
};
use netguard_testkit::requirements::samples;
use std::{collections::BTreeMap, fs, path::Path};

/// Adds the files below a directory by their paths.
fn add_files(directory: &Path, files: &mut BTreeMap<String, Vec<u8>>) {
    for entry in fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            add_files(&path, files);
        } else {
            files.insert(path.display().to_string(), fs::read(&path).unwrap());
        }
    }
}

#[test]
fn all_rules_for_the_logs_of_a_linux_host_can_be_used() {
    let Some(repository) = samples("sigma/rules") else { return };
    let (mut files, mut reader, mut problems) = (BTreeMap::new(), SigmaReader::new("sigma"), Vec::new());
    add_files(&repository, &mut files);
    let mut read = 0;
    for (file, content) in &files {
        let text = decode(file, content).unwrap();
        for document in documents(file, &text) {
            assert!(SigmaReader::is_sigma(&document), "{file}");
            read += 1;
            problems.extend(reader.add(&document).err());
        }
    }
    let (pack, later) = reader.finish();
    problems.extend(later);
    // The packets show connections, and no host has the log of a forward proxy.
    let other_logs = ["network_connection", "proxy"];
    let (unavailable, wrong): (Vec<_>, Vec<_>) = problems
        .iter()
        .partition(|problem| other_logs.iter().any(|log| problem.what.contains(&format!("category: {log}"))));
    assert!(wrong.is_empty(), "{wrong:#?}");
    assert_eq!(pack.definitions().len() + unavailable.len(), read);
    assert!(pack.definitions().len() > 200, "{}", pack.definitions().len());
    SigmaRules::new([&pack]).unwrap();
}
