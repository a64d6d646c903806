use super::{Numbers, Sample};
use crate::{
    NEWEST_VERSION,
    stored::{Stored, v3, v4},
};
use sha2::{Digest, Sha256};

/// Compares the SHA-256 of the stored samples of a type, which contain every variant and field, and reads
/// them back. Returns the new digest if it differs.
fn check<S: Stored + Sample>(name: &str, golden: &str) -> Option<String> {
    let written = postcard::to_stdvec(&S::samples(&mut Numbers::default())).unwrap();
    let digest: String = Sha256::digest(&written).iter().map(|byte| format!("{byte:02x}")).collect();
    let read: Vec<S> = postcard::from_bytes(&written).unwrap();
    let again: Vec<S> = read.into_iter().map(|stored| S::store(&stored.restore()).unwrap()).collect();
    assert!(postcard::to_stdvec(&again).unwrap() == written, "{name} differs after it was read");
    (digest != golden).then(|| format!("{name}: {digest}"))
}

fn assert_unchanged(differences: [Option<String>; 3]) {
    let changed: Vec<_> = differences.into_iter().flatten().collect();
    assert!(
        changed.is_empty(),
        "the stored form changed. Released versions must never change: declare new fields and variants in the next one, \
         see core/src/stored.rs. If this version is not released yet, put the new digests here: {changed:#?}"
    );
}

/// NetGuard 0.1.0. These digests never change.
#[test]
fn the_stored_format_of_version_3_is_unchanged() {
    assert_unchanged([
        check::<v3::Request>(
            "a version 3 request",
            "fc002ec28f661cc645d34f2c714f0d09e08b89b8806efbce3d9499bd85d918b3",
        ),
        check::<v3::Applied>(
            "a version 3 outcome",
            "86c926d0f45342d83531058cb2ddccd628d5ca502ca71825f4de05d1706dd8a9",
        ),
        check::<v3::Ledger>(
            "a version 3 ledger",
            "87b51cbe8806cb410cd99cc33dca5df5ec68c0e79528ebabd3f5343fc7619214",
        ),
    ]);
}

/// NetGuard 0.2.0. These digests never change once it is released.
#[test]
fn the_stored_format_of_version_4_is_unchanged() {
    assert_unchanged([
        check::<v4::Request>(
            "a version 4 request",
            "a8cdbb70a2b3cc1c54957a4a02360224c3dd0a4d462da8569385d2d4cd7056f9",
        ),
        check::<v4::Applied>(
            "a version 4 outcome",
            "5f5a093ba58cb7511d649468c033a4068a3c8fd9b01c9bb87323bdef650a65d2",
        ),
        check::<v4::Ledger>(
            "a version 4 ledger",
            "3391e9d573bd1d33f4495991be7077d193a94d0314dfea052234ad835b9a7d33",
        ),
    ]);
    assert_eq!(NEWEST_VERSION, 4, "add such a test for the newest version");
}
