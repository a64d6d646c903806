//! Adopts the subjects of another coordinator's judge, ages them and copies them again.
#![cfg_attr(fuzzing, no_main)]

use netguard_core::{policy::Policy, time::Timestamp};
use netguard_fuzz::fuzz_target;
use netguard_judge::{CopyRequest, Judge};

fuzz_target!(|bytes: &[u8]| {
    let (mut judge, policy, now) = (Judge::new(1), Policy::default(), Timestamp::from_secs(1_800_000_600));
    if judge.adopt(bytes, false, &policy, now) {
        judge.tick(now);
        let request = CopyRequest {
            holder: 1,
            reader: 2,
            live: vec![1, 2],
            is_catching_up: true,
            ..Default::default()
        };
        assert!(Judge::new(2).adopt(&judge.copy(&request, now).subjects, true, &policy, now));
    }
});
