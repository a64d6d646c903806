//! Lets a thread handle many messages with one wake-up.

use std::time::Duration;

/// Sleeps briefly, so that one wake-up handles all messages that arrive meanwhile. Waking a thread costs more than
/// handling most messages. Threads call this only after some work, so a message to an idle thread is handled
/// immediately.
#[expect(
    clippy::disallowed_methods,
    reason = "it waits for no condition: messages that arrive meanwhile are queued"
)]
pub(crate) fn wait_for_more(pause: Duration) {
    std::thread::sleep(pause);
}
