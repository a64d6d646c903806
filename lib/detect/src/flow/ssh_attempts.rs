//! Follows the login attempts of an SSH session by the sizes of its segments alone.
//!
//! After the key exchange the server confirms the service (`SERVICE_ACCEPT`, 17 bytes before padding), then answers
//! each attempt. A refusal lists the remaining methods and is never shorter than that confirmation; `SUCCESS` has one
//! byte and is always shorter (RFC 4252 sections 5.1 and 6, RFC 4253 section 6). Zeek's SSH analyser uses the same
//! fact. A client that forces tiny segments with a small window can hide from this, but not from the service's own
//! log.
//!
//! Only passwords can be guessed, so requests that offer a key are distinguished from them: by their size, and by the
//! delay with which the server refuses a password.

use netguard_core::time::Timestamp;

/// Server segments of the key exchange are at least this long: they carry a host key and a signature.
const SMALLEST_KEY_EXCHANGE: u32 = 120;
/// Length of `NEWKEYS`, which may come in a segment of its own.
const NEW_KEYS: u32 = 16;
/// Length of the shortest confirmation: 17 bytes, a length, and at least 4 bytes of padding, in blocks of 8. Anything
/// shorter is SSH 1.
const SHORTEST_CONFIRMATION: u32 = 32;
/// A refusal lists a few methods and is shorter than this; longer segments are a banner or session data.
const LARGEST_REFUSAL: u32 = 200;
/// A first request that exceeds the confirmation by this number of bytes has space for a password. A shorter one
/// queries the methods, with a user name of up to 12 letters.
const PASSWORD_OVER_CONFIRMATION: u8 = 32;
/// A request that exceeds the confirmation by this number of bytes carries a key of any type but Ed25519, or a signature.
const KEY_OVER_CONFIRMATION: u8 = 128;
/// The offer of an Ed25519 key is 77 bytes longer than the query of the methods, give or take the padding. OpenSSH pads
/// some passwords to the same size.
const ED25519_OVER_QUERY: std::ops::RangeInclusive<u8> = 64..=80;
/// Sizes of the confirmation with the ciphers that clients prefer since they know Ed25519: ChaCha20 and AES-GCM.
const MODERN_CONFIRMATIONS: [u8; 2] = [44, 52];
/// Times are kept in units of 2^17 µs, in a number that wraps every 33 s.
const UNIT_SHIFT: u32 = 17;
/// Units from which a refusal is that of a password, whatever the size of the request: a second. PAM delays it by two
/// seconds, give or take a half. A key is refused at once.
const PASSWORD_DELAY: u8 = 8;

/// The server's answers to the login attempts of an SSH session.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct SshAttempts {
    /// Refusals.
    pub refusals: u8,
    /// Refused requests that neither offered a key nor queried the methods.
    pub refused_passwords: u8,
    /// Whether an attempt succeeded.
    pub succeeded: bool,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Stage {
    #[default]
    Opening,
    KeysExchanged,
    KeyOffered,
    /// A refusal was delayed, so quick answers are none: keyboard-interactive logins prompt for each password.
    Delaying,
    /// The session is not SSH 2, so nothing can be read from its sizes.
    Other,
}

/// Follows an SSH session segment by segment. Sizes are kept up to 255, and are 0 before the message is seen.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct SshAttemptTracker {
    stage: Stage,
    /// Size of the server's confirmation.
    confirmation: u8,
    /// Size of the first request after it, which mostly queries the methods.
    query: u8,
    /// Size and time of a later request that is not answered yet.
    request: u8,
    requested_at: u8,
    attempts: SshAttempts,
}

#[inline]
#[expect(clippy::cast_possible_truncation, reason = "the number wraps, and only differences count")]
fn units(at: Timestamp) -> u8 {
    (at.as_micros() >> UNIT_SHIFT) as u8
}

impl SshAttemptTracker {
    #[inline]
    pub(super) fn on_client_segment(&mut self, size: u32, at: Timestamp) {
        let size = u8::try_from(size).unwrap_or(u8::MAX);
        if self.query > 0 {
            (self.request, self.requested_at) = (size, units(at));
        } else if self.confirmation > 0 {
            self.query = size;
        }
    }

    pub(super) fn on_server_segment(&mut self, size: u32, at: Timestamp) {
        match (self.confirmation, size) {
            _ if self.attempts.succeeded || self.stage == Stage::Other => {}
            (0, SMALLEST_KEY_EXCHANGE..) => self.stage = Stage::KeysExchanged,
            (0, NEW_KEYS) => {}
            (0, _) if self.stage == Stage::Opening => {}
            (0, ..SHORTEST_CONFIRMATION) => self.stage = Stage::Other,
            (0, _) => self.confirmation = u8::try_from(size).unwrap_or(u8::MAX),
            (confirmation, _) if size < u32::from(confirmation) => self.attempts.succeeded = true,
            (_, ..LARGEST_REFUSAL) => self.on_refusal(at),
            _ => {}
        }
    }

    fn on_refusal(&mut self, at: Timestamp) {
        self.attempts.refusals = self.attempts.refusals.saturating_add(1);
        let request = std::mem::take(&mut self.request);
        // Some clients request the service again before each attempt.
        if request <= self.confirmation {
            return;
        }
        let has_size_of_key = request - self.confirmation >= KEY_OVER_CONFIRMATION
            || MODERN_CONFIRMATIONS.contains(&self.confirmation)
                && ED25519_OVER_QUERY.contains(&request.saturating_sub(self.query));
        let is_delayed = units(at).wrapping_sub(self.requested_at) >= PASSWORD_DELAY;
        match (self.stage == Stage::Delaying, is_delayed) {
            (true, false) => {}
            (false, true) => (self.stage, self.attempts.refused_passwords) = (Stage::Delaying, 1),
            (false, false) if has_size_of_key => self.stage = Stage::KeyOffered,
            _ => self.attempts.refused_passwords = self.attempts.refused_passwords.saturating_add(1),
        }
    }

    pub(super) fn attempts(self) -> SshAttempts {
        // Many tools send a password without a query before it.
        let began_with_password = self.attempts.refusals > 0
            && self.stage != Stage::KeyOffered
            && (PASSWORD_OVER_CONFIRMATION..KEY_OVER_CONFIRMATION)
                .contains(&self.query.saturating_sub(self.confirmation));
        let refused_passwords = self.attempts.refused_passwords.max(began_with_password.into());
        SshAttempts { refused_passwords, ..self.attempts }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Positive sizes are the client's segments, negative ones the server's. At a 0, two seconds pass.
    fn run(sizes: &[i32]) -> (u8, u8, bool) {
        let (mut tracker, mut second) = (SshAttemptTracker::default(), 1_800_000_000);
        for size in sizes {
            match size.signum() {
                0 => second += 2,
                1 => tracker.on_client_segment(size.unsigned_abs(), Timestamp::from_secs(second)),
                _ => tracker.on_server_segment(size.unsigned_abs(), Timestamp::from_secs(second)),
            }
        }
        let attempts = tracker.attempts();
        (attempts.refusals, attempts.refused_passwords, attempts.succeeded)
    }

    #[test]
    fn keys_are_no_passwords_and_a_password_cannot_be_padded_to_pass_for_one() {
        let passwords =
            |attempts: &[i32]| run(&[&[41, -41, 1288, -1088, 48, -524, 16, 44, -44], attempts].concat()).1;
        assert_eq!(passwords(&[60, -76]), 0, "no key is loaded");
        assert_eq!(passwords(&[60, -76, 140, -76, 500, -76, 196, -76]), 0, "Ed25519, RSA and ECDSA");
        assert_eq!(passwords(&[76, -76, 156, -76]), 0, "a long user name");
        assert_eq!(passwords(&[60, -100, -76, 140, -76]), 0, "a banner before the first refusal");
        assert_eq!(passwords(&[60, -332, 140, -76]), 0, "extensions in the segment of the first refusal");
        assert_eq!(passwords(&[60, 0, -76, 140, -76]), 0, "the server looks up the client's name");
        assert_eq!(passwords(&[700, -76, 44, -44, 700, -76]), 0, "a library that signs at once");
        assert_eq!(passwords(&[60, -76, 140, -76, 84, -76, 148, -76]), 2, "passwords that OpenSSH pads");
        assert_eq!(passwords(&[76, -76]), 1, "a password without a query");
        assert_eq!(passwords(&[60, -76, 140, 0, -76, 500, 0, -76]), 2, "passwords of the size of keys");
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
        assert_eq!(run(&three), (5, 3, false));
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

    #[test]
    fn the_prompts_of_a_keyboard_interactive_login_are_no_refusals() {
        let (mut tracker, mut second) = (SshAttemptTracker::default(), 1_800_000_000);
        let attempts = [(92, 60, 0), (84, 68, 2)].repeat(3);
        for (request, answer, delay) in [(48, 500, 0), (44, 44, 0), (68, 68, 0)].into_iter().chain(attempts) {
            tracker.on_client_segment(request, Timestamp::from_secs(second));
            second += delay;
            tracker.on_server_segment(answer, Timestamp::from_secs(second));
        }
        assert_eq!(tracker.attempts().refused_passwords, 3);
    }
}
