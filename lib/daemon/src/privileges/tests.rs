use super::*;
use std::{io, os::fd::AsFd as _, process::Command, thread};

/// Runs `work` in a thread of its own, since restrictions cannot be undone.
fn in_own_thread<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    thread::spawn(work).join().unwrap()
}

/// Returns a field of this thread's `status` in `/proc`.
fn status(field: &str) -> String {
    let status = fs::read_to_string("/proc/thread-self/status").unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix(field)?.strip_prefix(':')).unwrap();
    line.trim().to_owned()
}

fn starts_programs() -> bool {
    Command::new("true").status().is_ok()
}

/// In CI, fails if the kernel lacks a restriction. Elsewhere, such kernels are accepted.
fn assert_complete(restrictions: &Restrictions) {
    assert!(restrictions.problems.is_empty() || env::var_os("CI").is_none(), "{restrictions:?}");
}

#[test]
fn a_daemon_that_starts_no_program_has_no_capability_and_cannot_start_one() {
    let directory = tempfile::tempdir().unwrap();
    let own = directory.path().join("data/of/a/new/host");
    in_own_thread(move || {
        let needs = Needs::of(vec!["127.0.0.1:7443".parse().unwrap()], vec![own.clone()]);
        let restrictions = restrict(Sandbox::On, &needs, || true);
        assert_complete(&restrictions);
        assert_eq!(["CapEff", "CapPrm", "CapInh", "CapAmb"].map(status), [""; 4].map(|_| "0".repeat(16)));
        assert_eq!([status("NoNewPrivs"), status("Seccomp")], ["1", "2"]);
        assert!(!starts_programs());
        fs::create_dir_all(&own).unwrap();
        fs::write(own.join("file"), "").unwrap();
        fs::write("/dev/null", "").unwrap();
        assert!(fs::read("/etc/hosts").is_ok());
    });
    assert!(starts_programs(), "other threads are not restricted");
}

#[test]
fn only_files_in_the_given_directories_can_be_changed() {
    let [own, other] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    fs::write(other.path().join("file"), "unchanged").unwrap();
    let (mine, others) = (own.path().to_owned(), other.path().join("file"));
    in_own_thread(move || {
        if let Err(error) = writing::limit_to(std::slice::from_ref(&mine)) {
            assert!(env::var_os("CI").is_none(), "{error}");
            return;
        }
        let refused = |done: io::Result<()>| done.unwrap_err().kind() == io::ErrorKind::PermissionDenied;
        assert!(refused(fs::write(&others, "")));
        assert!(refused(fs::remove_file(&others)));
        assert!(refused(fs::write(others.with_extension("new"), "")));
        assert_eq!(fs::read_to_string(&others).unwrap(), "unchanged");
        // Files are replaced by renaming, also from another directory.
        fs::create_dir(mine.join("new")).unwrap();
        fs::write(mine.join("new/file"), "1").unwrap();
        fs::rename(mine.join("new/file"), mine.join("file")).unwrap();
    });
}

#[test]
fn rare_system_calls_are_refused_while_programs_can_be_started() {
    in_own_thread(|| {
        system_calls::refuse(false).unwrap();
        assert!(starts_programs());
        // Root may join its own namespace otherwise.
        let own = fs::File::open("/proc/thread-self/ns/uts").unwrap();
        let joined = rustix::thread::move_into_link_name_space(own.as_fd(), None);
        assert_eq!(joined, Err(rustix::io::Errno::PERM));
    });
}

#[test]
fn a_daemon_that_starts_firewall_programs_only_gives_up_capabilities() {
    in_own_thread(|| {
        let needs = Needs {
            capabilities: CapabilitySet::NET_ADMIN,
            programs: Programs::Any,
            ..Needs::of(Vec::new(), Vec::new())
        };
        let restrictions = restrict(Sandbox::On, &needs, || true);
        assert_eq!(restrictions.problems, [""; 0]);
        let left = u64::from_str_radix(&status("CapEff"), 16).unwrap();
        assert_eq!(left & !CapabilitySet::NET_ADMIN.bits(), 0);
        assert!(starts_programs());
    });
}

#[test]
fn what_the_configuration_needs_is_kept() {
    // Without root there are no capabilities to keep, and in a container only a few.
    let had = u64::from_str_radix(&status("CapPrm"), 16).unwrap();
    let left = |listener: &str, can_read: fn() -> bool| {
        let needs = Needs::of(vec![listener.parse().unwrap()], Vec::new());
        in_own_thread(move || {
            restrict(Sandbox::On, &needs, can_read);
            u64::from_str_radix(&status("CapEff"), 16).unwrap()
        })
    };
    assert_eq!(left("127.0.0.1:7443", || true), 0);
    let expected = |set: CapabilitySet| set.bits() & had;
    assert_eq!(left("127.0.0.1:443", || true), expected(CapabilitySet::NET_BIND_SERVICE));
    // A certificate that only root can read, because it belongs to another user.
    let with_capability = || {
        let left = u64::from_str_radix(&status("CapEff"), 16).unwrap();
        CapabilitySet::from_bits_retain(left).contains(CapabilitySet::DAC_OVERRIDE)
    };
    assert_eq!(left("127.0.0.1:7443", with_capability), expected(capabilities::FILE_ACCESS));
    assert_eq!(left("127.0.0.1:7443", || false), 0, "a missing file is no reason to keep capabilities");
}

#[test]
fn with_the_sandbox_off_nothing_changes() {
    let before = ["CapEff", "NoNewPrivs", "Seccomp"].map(status);
    let after = in_own_thread(|| {
        restrict(Sandbox::Off, &Needs::of(Vec::new(), Vec::new()), || true);
        ["CapEff", "NoNewPrivs", "Seccomp"].map(status)
    });
    assert_eq!(after, before);
}

#[test]
fn root_writes_through_no_link_that_appears_during_its_command() {
    let has_landlock = std::thread::spawn(|| writing::limit_to(&[]).is_ok()).join().unwrap();
    if !netguard_testkit::requirements::has_root() {
        return;
    }
    let scratch = tempfile::tempdir().unwrap();
    let [data, out, foreign] = ["data", "out", "foreign"].map(|name| scratch.path().join(name));
    fs::create_dir(&data).unwrap();
    std::os::unix::fs::chown(&data, Some(54_321), None).unwrap();
    let command = move || {
        confine_root(&data, Some(&out)).unwrap();
        std::os::unix::fs::symlink(foreign, data.join("link")).unwrap();
        [data.join("log"), out.join("key"), data.join("link")].map(|file| fs::write(file, "").is_ok())
    };
    assert_eq!(std::thread::spawn(command).join().unwrap(), [true, true, !has_landlock]);
}
