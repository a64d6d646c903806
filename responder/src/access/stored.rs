//! Stores the access rules, so that they hold after a boot without a coordinator.
//!
//! The file has eight unused bytes, the settings in protobuf, and a CRC-32C of both in little-endian order.

use netguard_daemon::replace;
use netguard_proto::v1::AccessSettings;
use prost::Message as _;
use std::{fs, path::Path};

/// Releases up to 0.5.0 have stored the end of the rules in these bytes.
const UNUSED: [u8; 8] = [0; 8];

/// Returns the settings, unless the file is missing or damaged.
pub(crate) fn read(file: &Path) -> Option<AccessSettings> {
    let bytes = fs::read(file).ok()?;
    let (content, checksum) = bytes.split_last_chunk()?;
    let settings =
        content.get(UNUSED.len()..).filter(|_| crc32c::crc32c(content) == u32::from_le_bytes(*checksum))?;
    AccessSettings::decode(settings).ok()
}

pub(crate) fn write(file: &Path, settings: Option<AccessSettings>) {
    if let Some(settings) = settings {
        let mut bytes = UNUSED.to_vec();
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
    fn rules_return_until_they_are_removed() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("access");
        let settings = AccessSettings { fronts: vec!["192.0.2.1".into()], ..AccessSettings::default() };
        write(&file, Some(settings.clone()));
        assert_eq!(read(&file), Some(settings));
        write(&file, None);
        assert_eq!(read(&file), None);
    }

    #[test]
    fn the_access_rules_of_0_5_0_are_read() {
        let file = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/0.5.0/access"));
        let settings = read(file).unwrap();
        let rule: netguard_core::policy::AccessRule = serde_json::from_str(&settings.rules["staff"]).unwrap();
        assert_eq!(serde_json::to_string(&rule).unwrap(), settings.rules["staff"]);
        assert!(!settings.ranges["office"].is_empty());
        // The unused bytes and the checksum take 12 bytes.
        assert_eq!(settings.encoded_len() + 12, fs::read(file).unwrap().len());
    }
}
