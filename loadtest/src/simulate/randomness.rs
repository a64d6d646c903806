//! Replaces the random numbers of the operating system in a process that simulates a cluster, so that the seed
//! determines the run.
//!
//! The standard library, Tokio and `rand` call the C library's `getrandom`. The linker prefers the definition in this
//! file.

#![allow(unsafe_code, reason = "the C library's function has raw pointers")]

use libc::{c_uint, c_void, size_t, ssize_t};
use netguard_testkit::random::SeededRandom;
use std::sync::{Mutex, PoisonError};

/// The generator of a simulation. `None` in all other processes, which use the kernel's random numbers.
static SEEDED: Mutex<Option<SeededRandom>> = Mutex::new(None);

/// Seeds the random numbers of all threads that start after this call.
pub(super) fn seed(seed: u64) {
    *SEEDED.lock().unwrap_or_else(PoisonError::into_inner) = Some(SeededRandom::new(seed));
}

/// Fills a buffer as getrandom(2) does.
#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(buffer: *mut c_void, length: size_t, flags: c_uint) -> ssize_t {
    let mut seeded = SEEDED.lock().unwrap_or_else(PoisonError::into_inner);
    let Some(random) = seeded.as_mut() else {
        // SAFETY: these are the caller's own arguments, with the same contract.
        let filled = unsafe { libc::syscall(libc::SYS_getrandom, buffer, length, flags) };
        return ssize_t::try_from(filled).unwrap_or(-1);
    };
    for place in 0..length {
        let [byte, ..] = random.number().to_le_bytes();
        // SAFETY: the caller passes a buffer of this length.
        unsafe { buffer.cast::<u8>().add(place).write(byte) };
    }
    ssize_t::try_from(length).unwrap_or(ssize_t::MAX)
}
