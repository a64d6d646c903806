//! The codes of a second factor: those of an app (TOTP, RFC 6238), and recovery codes.

use super::SignInError;
use data_encoding::BASE32_NOPAD;
use netguard_core::time::Timestamp;
use netguard_ledger::people::{CodeProof, RECOVERY_CODES, SecondFactor, SecretHash};
use ring::{
    hmac,
    rand::{SecureRandom as _, SystemRandom},
};

/// The defaults of RFC 6238, which all apps support.
const STEP_SECONDS: u64 = 30;
const DIGITS: usize = 6;
/// Number of characters that are read of a typed code.
const MAX_TYPED: usize = 64;

/// Returns what a typed code proves, or `None` if it is wrong or was used.
pub(super) fn check(factor: &SecondFactor, typed: &str, now: Timestamp) -> Option<CodeProof> {
    let code = normalise(typed);
    let step = now.as_secs() / STEP_SECONDS;
    // One step before and after allows for typing, and for the clock of a phone.
    let of_app = (step.saturating_sub(1)..=step + 1)
        .rev()
        .find(|step| code.len() == DIGITS && code.parse::<u32>() == Ok(app_code(&factor.key, *step)));
    let proof = of_app.map_or_else(|| CodeProof::Recovery(SecretHash::of(&code)), CodeProof::Step);
    factor.after_use(&proof).map(|_| proof)
}

fn normalise(typed: &str) -> String {
    let characters = typed.chars().take(MAX_TYPED).filter(char::is_ascii_alphanumeric);
    characters.map(|character| character.to_ascii_lowercase()).collect()
}

/// Computes HOTP (RFC 4226 section 5.3) for a time step.
fn app_code(key: &[u8], step: u64) -> u32 {
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, key), &step.to_be_bytes());
    let bytes: &[u8] = tag.as_ref();
    let offset = bytes.last().map_or(0, |last| usize::from(last & 0x0f));
    let number =
        bytes.iter().skip(offset).take(4).fold(0_u32, |number, byte| (number << 8) | u32::from(*byte));
    (number & 0x7fff_ffff) % 1_000_000
}

/// Generates recovery codes, and returns them with their digests. Each has 80 bits, so that a fast hash is enough.
pub(super) fn recovery_codes() -> Result<(Vec<String>, Vec<SecretHash>), SignInError> {
    let mut codes = Vec::with_capacity(RECOVERY_CODES);
    for _ in 0..RECOVERY_CODES {
        let text = BASE32_NOPAD.encode(&random::<10>()?).to_ascii_lowercase();
        let groups: Vec<_> = text.as_bytes().chunks(4).map(String::from_utf8_lossy).collect();
        codes.push(groups.join("-"));
    }
    let digests = codes.iter().map(|code| SecretHash::of(&normalise(code))).collect();
    Ok((codes, digests))
}

pub(super) fn random<const N: usize>() -> Result<[u8; N], SignInError> {
    let mut bytes = [0; N];
    let filled = SystemRandom::new().fill(&mut bytes);
    filled.map_err(|_| SignInError::Internal("the operating system returned no random numbers"))?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: [u8; 20] = *b"12345678901234567890";

    /// The last six digits of RFC 6238 appendix B.
    #[test]
    fn codes_are_those_of_the_rfc() {
        let seconds = [59, 1_111_111_109, 1_111_111_111, 1_234_567_890, 2_000_000_000, 20_000_000_000_u64];
        let codes = seconds.map(|seconds| app_code(&KEY, seconds / STEP_SECONDS));
        assert_eq!(codes, [287_082, 81_804, 50_471, 5_924, 279_037, 353_130]);
    }

    #[test]
    fn a_code_is_valid_one_step_before_and_after_its_own_unless_it_was_used() {
        let factor = SecondFactor { key: KEY, last_step: 0, recovery_codes: Vec::new() };
        let own = 1_111_111_109 / STEP_SECONDS;
        let at = |step: u64| Timestamp::from_secs(step * STEP_SECONDS);
        let valid: Vec<_> =
            (own - 3..=own + 3).filter(|step| check(&factor, " 081 804", at(*step)).is_some()).collect();
        assert_eq!(valid, [own - 1, own, own + 1]);
        for wrong in ["", "81804", "0081804", "081805"] {
            assert_eq!(check(&factor, wrong, at(own)), None, "{wrong}");
        }
        assert_eq!(check(&SecondFactor { last_step: own, ..factor }, "081804", at(own)), None);
    }

    #[test]
    fn a_recovery_code_is_read_in_any_case_and_grouping() {
        let (codes, digests) = recovery_codes().unwrap();
        let factor = SecondFactor { key: KEY, last_step: 0, recovery_codes: digests.clone() };
        let typed = codes[9].to_uppercase().replace('-', " ");
        assert_eq!((codes.len(), typed.len()), (10, 19));
        assert_eq!(check(&factor, &typed, Timestamp::from_secs(60)), Some(CodeProof::Recovery(digests[9])));
    }
}
