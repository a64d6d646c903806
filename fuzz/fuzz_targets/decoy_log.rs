//! Reads the records of a decoy or a log of Cowrie: they are refused, or a model can be trained with them.
#![cfg_attr(fuzzing, no_main)]

use netguard_fuzz::fuzz_target;
use netguard_persona::Sessions;

fuzz_target!(|input: &[u8]| {
    let mut sessions = Sessions::default();
    if sessions.read(input).is_ok() {
        let training = sessions.train();
        assert!(training.chain_loss.is_finite() && training.lstm_loss.is_finite());
    }
});
