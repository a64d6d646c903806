//! Stores the access rules, so that they hold after a boot without a coordinator.
//!
//! The file has the end of the rules in seconds, the settings in protobuf, and a CRC-32C of both. Numbers are little-endian.

use netguard_core::time::Timestamp;
use netguard_daemon::replace;
use netguard_proto::v1::AccessSettings;
use prost::Message as _;
use std::{fs, path::Path};

/// Returns the settings with their end, unless that has passed or the file is damaged.
pub(crate) fn read(file: &Path, now: Timestamp) -> Option<(AccessSettings, Timestamp)> {
    let bytes = fs::read(file).ok()?;
    let (content, checksum) = bytes.split_last_chunk()?;
    let (until, settings) =
        content.split_first_chunk().filter(|_| crc32c::crc32c(content) == u32::from_le_bytes(*checksum))?;
    let until = Timestamp::from_secs(u64::from_le_bytes(*until));
    AccessSettings::decode(settings).ok().filter(|_| until > now).map(|settings| (settings, until))
}

pub(crate) fn write(file: &Path, settings: Option<AccessSettings>, until: Timestamp) {
    if let Some(settings) = settings {
        let mut bytes = until.as_secs().to_le_bytes().to_vec();
        bytes.extend(settings.encode_to_vec());
        bytes.extend(crc32c::crc32c(&bytes).to_le_bytes());
        let Err(error) = replace::file_without_sync(file, &bytes, 0o600) else { return };
        tracing::warn!(file = %file.display(), %error, "cannot store the access rules: check the disk");
    }
    // Former rules could lock people out. Most hosts have no such file.
    let _ = fs::remove_file(file);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_that_have_ended_or_were_removed_do_not_return() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("access");
        let [before, end] = [1, 2].map(Timestamp::from_secs);
        write(&file, Some(AccessSettings::default()), end);
        assert_eq!([read(&file, before), read(&file, end)], [Some((AccessSettings::default(), end)), None]);
        write(&file, None, end);
        assert_eq!(read(&file, before), None);
    }

    #[test]
    fn the_access_rules_of_0_5_0_are_read() {
        let file = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/0.5.0/access"));
        let (settings, _) = read(file, Timestamp::default()).unwrap();
        let rule: netguard_core::policy::AccessRule = serde_json::from_str(&settings.rules["staff"]).unwrap();
        assert_eq!(serde_json::to_string(&rule).unwrap(), settings.rules["staff"]);
        assert!(!settings.ranges["office"].is_empty());
        // The end and the checksum take 12 bytes.
        assert_eq!(settings.encoded_len() + 12, fs::read(file).unwrap().len());
    }
}
