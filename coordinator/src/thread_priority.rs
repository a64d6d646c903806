//! Lowers the priority of background threads.

/// On a busy core such a thread gets a quarter of the time, and the judge the rest. With the lowest priority, a busy host
/// would never finish a training, or write its history (setpriority(2)).
pub(crate) const LOW_PRIORITY: i32 = 5;

/// On Linux this applies to the calling thread only. If it is not allowed, the thread keeps its priority.
pub(crate) fn lower() {
    let _ = rustix::process::setpriority_process(None, LOW_PRIORITY);
}
