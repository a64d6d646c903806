//! Answers about people and their API tokens.

use super::at;
use netguard_proto::v1::*;

pub(in crate::tests) fn people() -> ListPeopleResponse {
    let session = Session {
        id: "0123456789abcdef".into(),
        person: "alice".into(),
        role: "admin:owner".into(),
        started_at: at(1),
        last_used_at: at(2),
        expires_at: at(3),
        ends_at: at(4),
        address: "192.0.2.7".into(),
        current: true,
    };
    let alice = Person {
        name: "alice".into(),
        role: "admin:owner".into(),
        disabled: true,
        issuer: "https://login.example.org".into(),
        subject: "248289761001".into(),
        has_password: true,
        has_second_factor: true,
        recovery_codes_left: 10,
        link_expires_at: at(5),
        created_by: "spiffe://prod/admin:owner/bob".into(),
        created_at: at(6),
        last_used_at: at(7),
        session_count: 8,
        token_count: 9,
        sessions: vec![session],
    };
    ListPeopleResponse { people: vec![alice], console_url: "https://netguard.example.org".into() }
}

pub(in crate::tests) fn changed_person() -> SetPersonResponse {
    SetPersonResponse {
        outcome: "alice has the role admin:owner".into(),
        log_index: 901,
        link: "ngl_x".into(),
        link_expires_at: at(1),
        link_url: "https://netguard.example.org/ui/link/ngl_x".into(),
    }
}

pub(in crate::tests) fn api_token() -> ApiToken {
    ApiToken {
        name: "backup".into(),
        person: "alice".into(),
        role: "admin:viewer".into(),
        created_at: at(1),
        expires_at: at(2),
        last_used_at: at(3),
    }
}
