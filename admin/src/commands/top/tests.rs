//! Views of a made-up fleet, compared with stored texts.

use super::{
    Action, draw_once,
    fleet::{Answers, Update},
    rows::Pane,
    screen::Screen,
};
use netguard_core::event::{Event, EventRecord};
use netguard_proto::v1::{self, Agent, Coordinator, Decision, Origin, Prefix, Score, Target, Verb, target};
use netguard_proto::{convert::AgentStatus, hosts};
use ratatui::crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use serde_json::{Value, json};
use std::{fs, path::Path, time::Duration};

const NOW: u64 = 1_700_000_000_000_000;
const SECOND: u64 = 1_000_000;
/// [`NOW`] as events have it.
const AT: &str = "2023-11-14T22:13:20.000000+0000";
const HOSTILE: &str = "evil\u{1b}[2J\u{9b}1m\u{202e}\r\nx";

fn decision(last: u8, score: u64, kinds: &[&str]) -> Decision {
    let source = Prefix { address: vec![203, 0, 113, last], length: 32 };
    Decision {
        id: vec![last; 16],
        verb: Verb::Block.into(),
        target: Some(Target { of: Some(target::Of::Source(source)), signature: None }),
        origin: Origin::Detector.into(),
        kinds: kinds.iter().map(|kind| (*kind).to_owned()).collect(),
        score: Some(Score { total_milli: score * 1_000, parts: vec![] }),
        sensors: vec!["web-1".into(), "web-2".into()],
        created_at: NOW - u64::from(last) * SECOND,
        expires_at: NOW + 600 * SECOND,
        revision: 20 - u64::from(last),
        ..Decision::default()
    }
}

fn agent(id: &str, role: &str) -> Agent {
    Agent {
        id: id.into(),
        role: role.into(),
        connected: true,
        coordinator: 1,
        last_seen: NOW - SECOND,
        effective_revision: 19,
        ..Agent::default()
    }
}

fn answers() -> Answers {
    let coordinator = Coordinator { id: 1, live: true, leader: true, ..Coordinator::default() };
    let status = v1::Status {
        cluster: "prod".into(),
        mode: "enforce".into(),
        revision: 19,
        decisions: 3,
        simulated: 1,
        sensors: 2,
        sensors_connected: 2,
        responders: 2,
        responders_connected: 2,
        responders_effective: 1,
        leader: 1,
        coordinators: vec![coordinator],
        ..v1::Status::default()
    };
    let admin = Decision {
        origin: Origin::Admin.into(),
        reason: "seen in the mail log".into(),
        score: None,
        sensors: vec![],
        ..decision(3, 0, &[])
    };
    let decisions = v1::ListDecisionsResponse {
        decisions: vec![
            decision(1, 97, &["port_scan"]),
            Decision { simulated: true, ..decision(2, 84, &["brute_force", "port_scan"]) },
            admin,
        ],
        revision: 19,
        stopped: vec![v1::Stopped { decision_id: vec![1; 16], packets: 1_812, bytes: 99 }],
        ..v1::ListDecisionsResponse::default()
    };
    let behind = Agent { effective_revision: 18, ..agent("web-2", "responder") };
    let lossy = Agent { losses: [("capture.ring".to_owned(), 7)].into(), ..agent("web-1", "sensor") };
    let revoked = Agent { revoked: true, ..agent("old", "sensor") };
    let agents = vec![lossy, agent("web-1", "responder"), behind, agent("web-2", "sensor"), revoked];
    let statuses: Vec<AgentStatus> = agents.iter().cloned().map(Into::into).collect();
    let rows = statuses.iter().map(|agent| hosts::Row::of(agent, 19)).collect();
    let (_, page) = hosts::select(rows, &v1::HostQuery::default()).unwrap();
    Answers { status, decisions, agents: v1::ListAgentsResponse { agents, revision: 19, page: Some(page) } }
}

fn event(event_type: &str, netguard: &Value) -> Update {
    let event = json!({ "timestamp": AT, "event_type": event_type, "netguard": netguard });
    let record = EventRecord::from_json(&event.to_string()).unwrap();
    assert!(!matches!(record.event, Event::Other(_)), "{record:?}");
    Update::Event(Box::new(record))
}

fn screen() -> Screen {
    let mut screen = Screen::new(NOW - 65 * SECOND);
    screen.apply(Update::Answers(Box::new(answers())), NOW);
    let warning = json!({ "target": "198.51.100.9", "kinds": ["port_sweep"], "score": 61, "sensors": ["web-2"],
        "reason": "", "first_packet_at": AT });
    screen.apply(event("warning", &warning), NOW);
    for (back, took) in [(95, 31_000), (40, 12_000), (2, 7_400)] {
        let enforced = json!({ "responder": "web-1", "verb": "block", "target": "x", "effective_at": AT,
            "after_commit_us": took });
        screen.apply(event("enforced", &enforced), NOW - back * SECOND);
    }
    screen
}

fn press(screen: &mut Screen, code: KeyCode) -> Action {
    screen.handle_key(KeyEvent::new(code, KeyModifiers::NONE), NOW)
}

fn type_in(screen: &mut Screen, text: &str) {
    for character in text.chars() {
        assert_eq!(press(screen, KeyCode::Char(character)), Action::Nothing);
    }
}

fn shown(screen: &Screen, size: (u16, u16)) -> String {
    draw_once(screen, size, NOW).unwrap()
}

/// Compares the view with a stored one. With `NETGUARD_BLESS=1` it is stored instead.
fn compare(name: &str, picture: &str) {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/commands/top/tests").join(name);
    if std::env::var_os("NETGUARD_BLESS").is_some() {
        fs::write(&file, format!("{picture}\n")).unwrap();
    }
    assert_eq!(picture, fs::read_to_string(&file).unwrap().trim_end(), "{}", file.display());
}

#[test]
fn a_wide_terminal_shows_everything() {
    compare("wide.txt", &shown(&screen(), (120, 22)));
}

#[test]
fn a_terminal_of_80_columns_shows_the_panes_below_each_other() {
    compare("usual.txt", &shown(&screen(), (80, 24)));
}

#[test]
fn every_size_can_be_drawn_and_a_small_one_shows_the_focused_pane() {
    let mut screen = screen();
    press(&mut screen, KeyCode::Tab);
    assert!(shown(&screen, (60, 10)).contains("Latest decisions"));
    for sheet in [false, true] {
        if sheet {
            press(&mut screen, KeyCode::Char('?'));
        }
        for width in [0, 1, 2, 5, 30, 110] {
            for height in [0, 1, 2, 3, 6, 13, 21, 40] {
                shown(&screen, (width, height));
            }
        }
    }
}

#[test]
fn text_from_other_sources_is_escaped() {
    let mut answers = answers();
    answers.status.cluster = HOSTILE.into();
    answers.status.mode = HOSTILE.into();
    for decision in &mut answers.decisions.decisions {
        decision.reason = HOSTILE.into();
        decision.kinds = vec![HOSTILE.into()];
        decision.sensors = vec![HOSTILE.into()];
    }
    for agent in &mut answers.agents.agents {
        agent.id = HOSTILE.into();
        agent.not_effective = vec![HOSTILE.into()];
        agent.quarantined_for = HOSTILE.into();
    }
    let mut screen = Screen::new(NOW);
    screen.apply(Update::Answers(Box::new(answers)), NOW);
    let held = json!({ "verb": "block", "target": HOSTILE, "kinds": [HOSTILE], "score_milli": 99_000, "score_parts": [],
        "proof": "none", "sensors": [], "sample_flows": [], "reason": "", "simulated": false, "created_at": AT,
        "decision_revision": 0, "decision_trace_id": "", "held_back_by": HOSTILE });
    screen.apply(event("held_back", &held), NOW);
    screen.apply(Update::Unreachable(HOSTILE.into()), NOW);
    let harmless = |picture: String| {
        assert!(picture.contains("evil\\u{1b}"), "{picture}");
        let dangerous = ['\u{1b}', '\u{9b}', '\u{202e}', '\r'];
        assert!(!picture.contains(dangerous), "{picture:?}");
    };
    harmless(shown(&screen, (200, 50)));
    press(&mut screen, KeyCode::Enter);
    screen.apply(Update::Explained { what: HOSTILE.into(), text: HOSTILE.into() }, NOW);
    harmless(shown(&screen, (200, 50)));
}

#[test]
fn a_selected_row_stays_selected_and_can_be_explained() {
    let mut screen = screen();
    press(&mut screen, KeyCode::Down);
    assert_eq!(press(&mut screen, KeyCode::Enter), Action::Explain("203.0.113.2".into()));
    screen.apply(Update::Explained { what: "203.0.113.9".into(), text: "of another".into() }, NOW);
    screen.apply(Update::Explained { what: "203.0.113.2".into(), text: "it tried 17 ports".into() }, NOW);
    let explained = shown(&screen, (80, 24));
    assert!(explained.contains("it tried 17 ports") && !explained.contains("of another"), "{explained}");
    press(&mut screen, KeyCode::Esc);

    let mut later = answers();
    later.decisions.decisions.push(decision(0, 99, &["syn_flood"]));
    screen.apply(Update::Answers(Box::new(later)), NOW);
    assert_eq!(press(&mut screen, KeyCode::Enter), Action::Explain("203.0.113.2".into()), "it moved down");
    press(&mut screen, KeyCode::Esc);

    press(&mut screen, KeyCode::BackTab);
    assert_eq!(screen.focus, Pane::Hosts);
    assert_eq!(press(&mut screen, KeyCode::Enter), Action::Nothing, "the details of a host need no query");
    assert!(shown(&screen, (80, 24)).contains("18 of 19"), "{}", shown(&screen, (80, 24)));
}

#[test]
fn a_filter_shows_only_rows_that_contain_its_text() {
    let mut screen = screen();
    press(&mut screen, KeyCode::Char('/'));
    type_in(&mut screen, "BRUTEq");
    press(&mut screen, KeyCode::Backspace);
    press(&mut screen, KeyCode::Enter);
    let rows: Vec<_> =
        screen.rows(Pane::Decisions, NOW).into_iter().map(|row| row.cells[0].clone()).collect();
    assert_eq!(rows, ["203.0.113.2"]);
    press(&mut screen, KeyCode::Esc);
    assert_eq!(screen.rows(Pane::Decisions, NOW).len(), 3);
}

#[test]
fn a_paused_view_does_not_change_but_still_reports_lost_coordinators() {
    let mut screen = screen();
    press(&mut screen, KeyCode::Char('p'));
    screen.apply(Update::Answers(Box::default()), NOW);
    assert_eq!(screen.rows(Pane::Decisions, NOW).len(), 3);
    assert!(shown(&screen, (80, 24)).contains("paused: press p to continue"));
    screen.apply(Update::Unreachable("c1:7443: connection refused".into()), NOW);
    let lost = shown(&screen, (120, 24));
    assert!(
        lost.contains("no coordinator answers") && lost.contains("c1:7443: connection refused"),
        "{lost}"
    );
    press(&mut screen, KeyCode::Char('p'));
    assert_eq!(screen.rows(Pane::Decisions, NOW).len(), 0);
}

#[test]
fn suspects_disappear_after_ten_minutes() {
    let mut screen = screen();
    let has_suspect =
        |screen: &Screen, now| screen.rows(Pane::Sources, now).iter().any(|row| row.key == "198.51.100.9");
    assert!(has_suspect(&screen, NOW));
    screen.apply(Update::Answers(Box::new(answers())), NOW + 599 * SECOND);
    assert!(has_suspect(&screen, NOW));
    screen.apply(Update::Answers(Box::new(answers())), NOW + 600 * SECOND);
    assert!(!has_suspect(&screen, NOW));
}

#[test]
fn a_single_key_always_quits() {
    for before in [None, Some(KeyCode::Char('?')), Some(KeyCode::Char('/'))] {
        let mut screen = screen();
        if let Some(key) = before {
            press(&mut screen, key);
        }
        let control_c = KeyEvent::new(KeyCode::Char('c'), KeyModifiers::CONTROL);
        assert_eq!(screen.handle_key(control_c, NOW), Action::Quit);
    }
    assert_eq!(press(&mut screen(), KeyCode::Char('q')), Action::Quit);
}

#[test]
fn latencies_from_before_the_start_are_included() {
    let mut screen = Screen::new(NOW);
    screen.apply(Update::Enforced { at: NOW, delay: Duration::from_millis(12) }, NOW);
    screen.apply(Update::Answers(Box::new(answers())), NOW);
    assert!(shown(&screen, (120, 30)).contains("p50 12.0 ms"));
}
