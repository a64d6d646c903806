//! Follows the login attempts of an SSH session by the sizes of its segments alone.
//!
//! After the key exchange the server confirms the service (`SERVICE_ACCEPT`, 17 bytes before padding), then answers
//! each attempt. A refusal lists the remaining methods and is never shorter than that confirmation; `SUCCESS` has one
//! byte and is always shorter (RFC 4252 sections 5.1 and 6, RFC 4253 section 6). Zeek's SSH analyser uses the same
//! fact. A client that forces tiny segments with a small window can hide from this, but not from the service's own
//! log.

/// Server segments of the key exchange are at least this long: they carry a host key and a signature.
const SMALLEST_KEY_EXCHANGE: u32 = 120;
/// Length of `NEWKEYS`, which may come in a segment of its own.
const NEW_KEYS: u32 = 16;
/// Length of the shortest confirmation: 17 bytes, a length, and at least 4 bytes of padding, in blocks of 8. Anything
/// shorter is SSH 1.
const SHORTEST_CONFIRMATION: u32 = 32;
/// A refusal lists a few methods and is shorter than this; longer segments are a banner or session data.
const LARGEST_REFUSAL: u32 = 200;
/// A shorter request carries no public key (the shortest, Ed25519, makes some 130 bytes), so it contains a password
/// or queries the methods. Refused keys are not counted as attempts: an agent that offers many keys guesses nothing.
const SHORTEST_KEY_OFFER: u32 = 112;

/// The server's answers to the login attempts of an SSH session.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct SshAttempts {
    /// Refusals.
    pub refusals: u8,
    /// Refused requests without a public key, except the first, which queries the methods.
    pub refused_passwords: u8,
    /// Whether an attempt succeeded.
    pub succeeded: bool,
}

/// Follows an SSH session segment by segment.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct SshAttemptTracker {
    saw_key_exchange: bool,
    /// The session is not SSH 2, so nothing can be read from its sizes.
    is_other: bool,
    /// Size of the server's confirmation; 0 before it is seen.
    confirmation: u16,
    last_request: u16,
    pub(super) attempts: SshAttempts,
}

impl SshAttemptTracker {
    pub(super) fn on_client_segment(&mut self, size: u32) {
        self.last_request = u16::try_from(size).unwrap_or(u16::MAX);
    }

    pub(super) fn on_server_segment(&mut self, size: u32) {
        let Self { confirmation, attempts, .. } = self;
        match (*confirmation, size) {
            _ if attempts.succeeded || self.is_other => {}
            (0, SMALLEST_KEY_EXCHANGE..) => self.saw_key_exchange = true,
            (0, NEW_KEYS) => {}
            (0, _) if !self.saw_key_exchange => {}
            (0, ..SHORTEST_CONFIRMATION) => self.is_other = true,
            (0, _) => *confirmation = u16::try_from(size).unwrap_or(u16::MAX),
            (confirmation, _) if size < u32::from(confirmation) => attempts.succeeded = true,
            (_, ..LARGEST_REFUSAL) => {
                if attempts.refusals > 0 && u32::from(self.last_request) < SHORTEST_KEY_OFFER {
                    attempts.refused_passwords = attempts.refused_passwords.saturating_add(1);
                }
                attempts.refusals = attempts.refusals.saturating_add(1);
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Positive sizes are the client's segments, negative ones the server's.
    fn run(sizes: &[i32]) -> (u8, u8, bool) {
        let mut tracker = SshAttemptTracker::default();
        for size in sizes {
            if *size > 0 {
                tracker.on_client_segment(size.unsigned_abs());
            } else {
                tracker.on_server_segment(size.unsigned_abs());
            }
        }
        let attempts = tracker.attempts;
        (attempts.refusals, attempts.refused_passwords, attempts.succeeded)
    }

    #[test]
    fn attempts_are_read_from_sizes_measured_on_the_wire() {
        // hydra (libssh) against OpenSSH 9: queries the methods, then tries six passwords.
        let opening = [23, -41, 904, -1088, 48, -524, 16, 44, -44, 60, -76];
        let six: Vec<i32> = opening.into_iter().chain([76, -76].repeat(6)).collect();
        assert_eq!(run(&six), (7, 6, false));
        // OpenSSH 5 guessing with its own client: first a key, then three passwords of padded length.
        let sizes = [21, -32, 1448, 144, -952, 24, -280, 272, -848, 16, 56, -56, 72, -56, 376, -56];
        let three: Vec<i32> = sizes.into_iter().chain([152, -56].repeat(3)).collect();
        assert_eq!(run(&three), (5, 0, false));
        // `ssh host true` with a key, with chacha20-poly1305 and with AES-CTR.
        let key = [41, -41, 1560, -1088, 1208, -1564, 16, 44, -44, 60, -76, 140, -100, 308, -28, 112, -256];
        assert!(run(&key).2);
        let old =
            [31, -63, 1448, 520, -544, 24, -424, 416, -736, 16, 48, -48, 64, -96, 144, -96, 144, -32, 64];
        assert!(run(&old).2);
        // `NEWKEYS` in a segment of its own, then a successful login.
        assert!(run(&[21, -21, 900, -900, 48, -400, -16, 16, 44, -44, 60, -76, 148, -28, 112]).2);
        // SSH 1, with somebody typing.
        let typed: Vec<i32> = [-41, 20, -436, 284, -12, 20].into_iter().chain([-12, 20].repeat(40)).collect();
        assert_eq!(run(&typed), (0, 0, false));
        // ssh-keyscan disconnects before any attempt.
        assert_eq!(run(&[-41, 25, 1056, -1088, 1208, -1248]), (0, 0, false));
    }

    proptest::proptest! {
        #[test]
        fn any_sizes_are_accepted(sizes in proptest::collection::vec(proptest::prelude::any::<i32>(), 0..600)) {
            let (refusals, refused_passwords, _) = run(&sizes);
            proptest::prop_assert!(refused_passwords <= refusals);
        }
    }
}
