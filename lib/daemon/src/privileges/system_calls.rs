//! Refuses system calls that no daemon needs, by seccomp (seccomp(2)).

use seccompiler::{BpfProgram, Error, SeccompAction, SeccompFilter, TargetArch, apply_filter};
use std::{collections::BTreeMap, env::consts::ARCH};

/// System calls that start another program.
const STARTING_PROGRAMS: [libc::c_long; 2] = [libc::SYS_execve, libc::SYS_execveat];

/// The number of `kexec_file_load`, which the crate `libc` does not define for musl on arm64.
const KEXEC_FILE_LOAD: libc::c_long = if cfg!(target_arch = "x86_64") { 320 } else { 294 };
#[cfg(target_env = "gnu")]
const _: () = assert!(KEXEC_FILE_LOAD == libc::SYS_kexec_file_load);

/// System calls that change the kernel, its mounts, clock or namespaces, or that inspect other processes. Many kernel
/// exploits need them, and neither a daemon nor `journalctl` uses any.
const RARE: [libc::c_long; 36] = [
    libc::SYS_acct,
    libc::SYS_add_key,
    libc::SYS_bpf,
    libc::SYS_chroot,
    libc::SYS_clock_settime,
    libc::SYS_delete_module,
    libc::SYS_finit_module,
    libc::SYS_fsconfig,
    libc::SYS_fsmount,
    libc::SYS_fsopen,
    libc::SYS_init_module,
    libc::SYS_io_uring_setup,
    KEXEC_FILE_LOAD,
    libc::SYS_kexec_load,
    libc::SYS_keyctl,
    libc::SYS_mount,
    libc::SYS_move_mount,
    libc::SYS_open_by_handle_at,
    libc::SYS_open_tree,
    libc::SYS_perf_event_open,
    libc::SYS_pivot_root,
    libc::SYS_process_vm_readv,
    libc::SYS_process_vm_writev,
    libc::SYS_ptrace,
    libc::SYS_quotactl,
    libc::SYS_reboot,
    libc::SYS_request_key,
    libc::SYS_setdomainname,
    libc::SYS_sethostname,
    libc::SYS_setns,
    libc::SYS_settimeofday,
    libc::SYS_swapoff,
    libc::SYS_swapon,
    libc::SYS_umount2,
    libc::SYS_unshare,
    libc::SYS_userfaultfd,
];

/// Makes rare system calls of this thread and of its children fail with `EPERM`, and with `also_programs` those that
/// start programs.
///
/// Errors: the kernel has no seccomp, or no filter exists for this processor.
pub(super) fn refuse(also_programs: bool) -> Result<(), Error> {
    let programs = also_programs.then_some(STARTING_PROGRAMS).into_iter().flatten();
    let rules: BTreeMap<i64, _> = RARE.into_iter().chain(programs).map(|call| (call, Vec::new())).collect();
    let refused = SeccompAction::Errno(libc::EPERM.unsigned_abs());
    let filter = SeccompFilter::new(rules, SeccompAction::Allow, refused, TargetArch::try_from(ARCH)?)?;
    apply_filter(&BpfProgram::try_from(filter)?)
}
