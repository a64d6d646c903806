//! The name and the id of this machine, with which its agents enrol.

use netguard_core::identity::is_name;
use ring::hmac;
use std::{fs, path::Path};

/// Maximum length of the name of an agent.
const MAX_LENGTH: usize = 63;

/// Returns the name of this machine as that of an agent, unless it identifies no machine.
#[must_use]
pub fn host_name() -> Option<String> {
    agent_name(&fs::read_to_string("/proc/sys/kernel/hostname").ok()?)
}

/// Converts the name of a machine, without its domain, to that of an agent.
#[must_use]
pub fn agent_name(name: &str) -> Option<String> {
    let name = name.trim().to_ascii_lowercase();
    // The first part of an address would not identify the machine.
    let first = name.split('.').next().filter(|first| !first.bytes().all(|byte| byte.is_ascii_digit()));
    let short = first.unwrap_or(name.as_str());
    if matches!(short, "localhost" | "(none)") {
        return None;
    }
    let is_allowed = |character: char| character.is_ascii_alphanumeric() || matches!(character, '.' | '_');
    let characters = short.chars().skip_while(|character| !character.is_ascii_alphanumeric());
    let characters = characters.map(|character| if is_allowed(character) { character } else { '-' });
    let name: String = characters.take(MAX_LENGTH).collect();
    is_name(&name).then_some(name)
}

/// Returns a keyed digest of the machine's id, which itself must not leave the host (machine-id(5)).
pub(crate) fn digest() -> Vec<u8> {
    let id = fs::read("/etc/machine-id").unwrap_or_default();
    hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &id), b"netguard enrolment").as_ref().to_vec()
}

/// The file beside an identity with digests of the ids that its machine had, one a line. An id that is unknown has an empty line.
const MACHINE_FILE: &str = "machine";

/// A cloned virtual machine often keeps the first id, and gets another second one.
const MACHINE_IDS: [&str; 2] = ["/etc/machine-id", "/sys/class/dmi/id/product_uuid"];

fn ids() -> [String; 2] {
    MACHINE_IDS.map(|file| match fs::read_to_string(file).unwrap_or_default().trim() {
        "" | "uninitialized" => String::new(),
        id => recorded_form(id),
    })
}

fn recorded_form(id: &str) -> String {
    netguard_core::content::ContentDigest::of(format!("netguard identity {}", id.to_lowercase()).as_bytes())
        .to_string()
}

/// Records that the identity in `directory` belongs to this machine.
pub fn claim(directory: &Path) {
    // Without the file, a copy is still noticed while both machines run.
    let _ = crate::replace::file(&directory.join(MACHINE_FILE), ids().join("\n").as_bytes(), 0o644);
}

/// Returns whether the identity in `directory` was enrolled on another machine. One without a record is claimed for this one.
#[must_use]
pub fn is_copy(directory: &Path) -> bool {
    let recorded = fs::read_to_string(directory.join(MACHINE_FILE))
        .inspect_err(|_| claim(directory))
        .unwrap_or_default();
    recorded.lines().zip(ids()).any(|(then, now)| !then.is_empty() && !now.is_empty() && then != now)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_machine_of_each_release_is_recognised() {
        for release in ["0.4.0", "0.5.0"] {
            let fixtures = format!("{}/tests/fixtures/{release}", env!("CARGO_MANIFEST_DIR"));
            let file = &std::path::Path::new(&fixtures).join("machine");
            let recorded = fs::read_to_string(file).unwrap();
            assert_eq!(recorded.lines().next().unwrap(), recorded_form("0123456789abcdef0123456789abcdef"));
        }
    }
}
