//! Converts a sensor's first message, and its totals.
#![cfg_attr(fuzzing, no_main)]

use netguard_core::identity::is_name;
use netguard_fuzz::fuzz_target;
use netguard_proto::{
    convert::{Hello, evidence_totals},
    v1,
};
use prost::Message;

fuzz_target!(|bytes: &[u8]| {
    if let Ok(Ok(totals)) = v1::EvidenceTotals::decode(bytes).map(evidence_totals) {
        assert!(totals.shed.keys().all(|reason| !reason.contains(char::is_control)));
    }
    let Ok(wire) = v1::SensorHello::decode(bytes) else { return };
    if let Ok(hello) = Hello::try_from(wire) {
        assert!(is_name(&hello.sensor_id));
    }
});
