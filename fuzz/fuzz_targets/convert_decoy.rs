//! Converts the events and reports of decoys: each is rejected, or has no control characters in its texts.
#![cfg_attr(fuzzing, no_main)]

use netguard_fuzz::fuzz_target;
use netguard_proto::convert::{AgentEvent, decoy_report};
use prost::Message;

fuzz_target!(|bytes: &[u8]| {
    let mut texts = match AgentEvent::read("decoy", bytes) {
        Ok(AgentEvent::Session(session)) => (session.logins.into_iter())
            .flat_map(|login| [login.user, login.password])
            .chain(session.files.into_iter().map(|file| file.path))
            .chain([session.commands, session.urls, vec![session.client, session.fingerprint]].concat())
            .collect(),
        Ok(AgentEvent::Port(port)) => vec![port.service, port.reason],
        Ok(AgentEvent::Honeytoken(used)) => vec![used.seen_in],
        Err(_) => Vec::new(),
    };
    if let Ok(Ok(report)) = Message::decode(bytes).map(decoy_report) {
        texts.extend([report.persona, report.worker_problem, report.records_problem]);
        texts.extend(report.listeners.into_iter().flat_map(|listener| [listener.protocol, listener.reason]));
    }
    assert!(!texts.concat().contains(char::is_control));
});
