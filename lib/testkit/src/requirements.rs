//! Checks what a test requires. A test that lacks something is skipped on a developer's machine, and fails in CI. The
//! output of a test that passes is hidden, so each skipped test is also listed in `target/not-checked`.

use rustix::process::geteuid;
use std::{
    env,
    fmt::Display,
    fs::File,
    io::Write as _,
    path::{Path, PathBuf},
    process::Command,
    thread,
};

/// The directory of the workspace.
const WORKSPACE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

/// Returns whether a test can run. If it cannot, lists what is missing, or fails in CI.
#[must_use]
pub fn can_run(is_available: bool, missing: impl Display) -> bool {
    if !is_available {
        assert!(env::var_os("CI").is_none(), "{missing}, and CI must run this test");
        list_as_not_run(missing);
    }
    is_available
}

fn list_as_not_run(missing: impl Display) {
    let line = format!("NOT RUN: {}: {missing}\n", thread::current().name().unwrap_or("a test"));
    eprint!("{line}");
    let list =
        File::options().append(true).create(true).open(Path::new(WORKSPACE).join("target/not-checked"));
    // With another target directory, there is only the line above.
    let _ = list.and_then(|mut list| list.write_all(line.as_bytes()));
}

/// Returns whether a test can use network namespaces, firewalls or packet sockets, which need root.
#[must_use]
pub fn has_root() -> bool {
    check_is_system_test();
    can_run(geteuid().is_root(), "this needs root")
}

/// Returns whether these programs are installed.
#[must_use]
pub fn has_programs(programs: &[&str]) -> bool {
    check_is_system_test();
    let missing: Vec<_> = programs.iter().filter(|program| !is_installed(program)).collect();
    can_run(
        missing.is_empty(),
        format!("{missing:?} not found (scripts/setup/install-tools.sh installs all tools)"),
    )
}

/// `make test` has to pass without root and further programs, also where its developer has both.
fn check_is_system_test() {
    assert!(
        env::var_os("NETGUARD_UNIT_TESTS").is_none(),
        "this test needs root or a program: add its name to .config/system-tests"
    );
}

fn is_installed(program: &str) -> bool {
    Command::new("which").arg(program).output().is_ok_and(|output| output.status.success())
}

/// Returns a directory of the samples in `NETGUARD_DATA`, or beside the project, if there is one. They are not part of
/// the project, so CI passes without any. It fails if there are samples, but not these.
#[must_use]
pub fn samples(directory: &str) -> Option<PathBuf> {
    let named = env::var_os("NETGUARD_DATA").map(PathBuf::from);
    let beside = Path::new(WORKSPACE).join("../shared/data");
    if named.is_none() && !beside.is_dir() {
        list_as_not_run("there are no samples: set NETGUARD_DATA");
        return None;
    }
    let path = named.unwrap_or(beside).join(directory);
    can_run(path.is_dir(), format!("no samples in {}: check NETGUARD_DATA", path.display())).then_some(path)
}
