//! Returns freed memory to the kernel while the program is at rest. glibc would keep the peak of each thread.

#![allow(unsafe_code, reason = "two functions of the C library's allocator")]

use crate::ticks;
use rustix::time::{ClockId, clock_gettime};
use std::time::Duration;

const INTERVAL: Duration = Duration::from_secs(20);
/// The most processor time of a program at rest in an interval. A busy one would wait for the allocator's locks.
const AT_REST: Duration = Duration::from_secs(1);
/// Larger blocks are returned when they are freed. By itself, glibc raises this size up to 32 MiB.
const LARGE_BYTES: libc::c_int = 1 << 20;

/// Sets the limits of the allocator. Call it before other threads allocate.
pub(crate) fn limit() {
    for setting in [libc::M_MMAP_THRESHOLD, libc::M_TRIM_THRESHOLD] {
        // SAFETY: The function takes only numbers, and checks them.
        unsafe { libc::mallopt(setting, LARGE_BYTES) };
    }
}

/// Runs until it is dropped.
pub(crate) async fn return_at_rest() {
    let used = || Duration::try_from(clock_gettime(ClockId::ProcessCPUTime)).unwrap_or_default();
    loop {
        let before = used();
        ticks::pause(INTERVAL).await;
        if used().saturating_sub(before) < AT_REST {
            // SAFETY: The function is thread-safe, and touches only free blocks.
            unsafe { libc::malloc_trim(0) };
        }
    }
}
