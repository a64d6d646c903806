//! Takes from the worker every right except to compute, and to use the sockets that it is given.

use anyhow::Context as _;
use landlock::{ABI, Access as _, AccessFs, AccessNet, Ruleset, RulesetAttr as _, Scope};
use rustix::{
    io::Errno,
    process::{self, DumpableBehavior, Gid, Resource, Rlimit, Signal, Uid},
    thread::{self, CapabilitySet, CapabilitySets},
};
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter, SeccompRule,
    TargetArch,
};
use std::{collections::BTreeMap, env::consts::ARCH, fs, os::fd::RawFd};

/// The user and the group `nobody`.
const NOBODY: u32 = 65_534;
/// Address space beyond the program itself: 64 MiB of files, and 44 KiB for each of 10,000 sessions.
const MAX_MEMORY_BYTES: u64 = 512 << 20;

/// The system calls that are allowed with any arguments. None takes a path or a process, or creates a socket.
const ALLOWED: &[libc::c_long] = &[
    libc::SYS_brk,
    libc::SYS_clock_gettime,
    libc::SYS_close,
    libc::SYS_epoll_ctl,
    libc::SYS_epoll_pwait,
    #[cfg(target_arch = "x86_64")]
    libc::SYS_epoll_wait,
    libc::SYS_exit_group,
    libc::SYS_futex,
    libc::SYS_getpid,
    libc::SYS_getrandom,
    libc::SYS_gettid,
    libc::SYS_mremap,
    libc::SYS_munmap,
    libc::SYS_read,
    libc::SYS_recvfrom,
    libc::SYS_recvmsg,
    libc::SYS_restart_syscall,
    // After a fault, the handler of the standard library removes itself, so that the process ends.
    libc::SYS_rt_sigaction,
    libc::SYS_rt_sigreturn,
    libc::SYS_shutdown,
    libc::SYS_write,
    libc::SYS_writev,
];

/// Closes all files but the standard ones. Libraries and service managers leave some open in a new program, such as packet sockets.
pub(super) fn close_inherited_files() -> anyhow::Result<()> {
    let open: Vec<RawFd> = fs::read_dir("/proc/self/fd")?
        .filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok())
        .collect();
    for file in open.into_iter().filter(|file| *file > 2) {
        // The directory itself is in the list, and closed already.
        let _ = nix::unistd::close(file);
    }
    Ok(())
}

/// Confines this process, which must have no other thread.
///
/// Errors: a restriction is not available. The worker must not serve then.
pub(super) fn confine() -> anyhow::Result<()> {
    limit_memory().context("its memory cannot be limited")?;
    leave_root().context(
        "it cannot leave root: grant CAP_SETUID and CAP_SETGID, or start the decoy as another user",
    )?;
    let none = CapabilitySet::empty();
    thread::set_capabilities(None, CapabilitySets { effective: none, permitted: none, inheritable: none })
        .context("it cannot give up its capabilities: allow the system call capset")?;
    // A change of the user resets these two.
    process::set_dumpable_behavior(DumpableBehavior::NotDumpable)?;
    process::set_parent_process_death_signal(Some(Signal::KILL))?;
    // Landlock repeats what seccomp refuses, as far as the kernel has it.
    Ruleset::default()
        .handle_access(AccessFs::from_all(ABI::V6))?
        .handle_access(AccessNet::from_all(ABI::V6))?
        .scope(Scope::from_all(ABI::V6))?
        .create()?
        .restrict_self()?;
    filter_system_calls().context("it needs seccomp, which the kernel or the container does not offer")
}

fn limit_memory() -> anyhow::Result<()> {
    let status = fs::read_to_string("/proc/self/status")?;
    let size = status.lines().find_map(|line| line.strip_prefix("VmSize:")?.split_whitespace().next());
    let wanted = size.context("/proc/self/status has no size")?.parse::<u64>()? * 1_024 + MAX_MEMORY_BYTES;
    let limit = Some(wanted.min(process::getrlimit(Resource::As).maximum.unwrap_or(wanted)));
    Ok(process::setrlimit(Resource::As, Rlimit { current: limit, maximum: limit })?)
}

fn leave_root() -> rustix::io::Result<()> {
    if !process::geteuid().is_root() {
        return Ok(());
    }
    let (user, group) = (Uid::from_raw(NOBODY), Gid::from_raw(NOBODY));
    match thread::set_thread_res_gid(group, group, group) {
        // A user namespace may have no second user.
        Err(Errno::INVAL) => return Ok(()),
        changed => changed?,
    }
    thread::set_thread_groups(&[])?;
    thread::set_thread_res_uid(user, user, user)
}

fn filter_system_calls() -> anyhow::Result<()> {
    let rule = |argument: u8, mask: i32, value: i32| {
        let compare = SeccompCmpOp::MaskedEq(mask.cast_unsigned().into());
        SeccompRule::new(vec![SeccompCondition::new(
            argument,
            SeccompCmpArgLen::Dword,
            compare,
            value.cast_unsigned().into(),
        )?])
    };
    let mut rules: BTreeMap<i64, Vec<SeccompRule>> = ALLOWED.iter().map(|call| (*call, Vec::new())).collect();
    rules.extend([
        (libc::SYS_mmap, vec![rule(2, libc::PROT_EXEC, 0)?]),
        (libc::SYS_mprotect, vec![rule(2, libc::PROT_EXEC, 0)?]),
        // With MSG_FASTOPEN, sending connects a socket.
        (libc::SYS_sendto, vec![rule(3, !libc::MSG_NOSIGNAL, 0)?]),
        // Other commands can make a socket send signals.
        (libc::SYS_fcntl, vec![rule(1, !0, libc::F_GETFD)?, rule(1, !0, libc::F_GETFL)?]),
    ]);
    let refused = SeccompAction::Errno(libc::EPERM.unsigned_abs());
    let filter = SeccompFilter::new(rules, refused, SeccompAction::Allow, TargetArch::try_from(ARCH)?)?;
    Ok(seccompiler::apply_filter(&BpfProgram::try_from(filter)?)?)
}
