//! The time zone of this host, in which traditional syslog writes its times.

#![allow(
    unsafe_code,
    reason = "no safe interface of the C library gives the offset in a program with several threads"
)]

use netguard_detect::logs::LocalClock;
use netguard_evidence::now;
use std::mem::MaybeUninit;

/// Returns the current time, and the current difference between local time and UTC.
#[must_use]
pub fn local_clock() -> LocalClock {
    let now = now();
    let seconds = now.as_secs().try_into().unwrap_or_default();
    let mut local = MaybeUninit::<libc::tm>::zeroed();
    // SAFETY: both pointers are valid, and zeros are a valid `tm` if the call fails. The call reads the
    // environment, which no thread of this program changes.
    let local = unsafe {
        libc::localtime_r(&raw const seconds, local.as_mut_ptr());
        local.assume_init()
    };
    LocalClock { now, offset: i32::try_from(local.tm_gmtoff).unwrap_or_default() }
}
