//! Inspects HTTP requests with any bytes in any field: earlier requests do not influence the result.
#![cfg_attr(fuzzing, no_main)]

use netguard_detect::web::{AttackDetector, HttpRequest};
use netguard_fuzz::fuzz_target;
use std::cell::RefCell;

thread_local! {
    /// Created once, since building the automaton takes longer than a thousand requests.
    static DETECTOR: RefCell<AttackDetector> = RefCell::new(AttackDetector::new());
}

fuzz_target!(|input: (&[u8], &[u8], &[u8], &[u8])| {
    let (method, target, host, user_agent) = input;
    let request = HttpRequest { method, target, host, user_agent };
    DETECTOR.with_borrow_mut(|detector| {
        let attacks = detector.inspect(&request);
        assert_eq!(detector.inspect(&request), attacks);
        let not_found = detector.inspect_not_found(&request);
        assert!(attacks.iter().all(|attack| not_found.has(attack)));
    });
});
