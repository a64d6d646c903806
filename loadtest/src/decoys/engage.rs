//! Measures how long scripted clients stay with each model, with static content and with Cowrie.
//!
//! The clients are our own scripts, and seek directories that the variants have. The result shows whether a model
//! recognises an interest, and says nothing about real attackers. They call the decoy's library, and Cowrie through SSH.

use super::{commands::Login, counterparts::Counterpart};
use crate::subjects::{Measured, Options};
use netguard_persona::{Machine, Model, Persona, Sessions, SourceMemory, Visitor};
use rand::{RngExt, SeedableRng, rngs::StdRng};
use serde::Deserialize;
use serde_json::json;
use std::{collections::BTreeMap, net::SocketAddr, ops::Range};

/// The pace of a client. Its seconds are computed, so that nothing waits.
const SECONDS_A_KEY: f64 = 0.2;
const SECONDS_A_LINE: f64 = 0.5;
const SCREEN_LINES: usize = 24;

#[derive(Deserialize)]
struct Scripts {
    interests: Vec<Interest>,
    ordinary: Vec<String>,
    tests: Vec<(String, String)>,
}

#[derive(Deserialize)]
struct Interest {
    signs: Vec<String>,
    seeks: String,
}

#[derive(Default)]
struct Session {
    commands: Vec<String>,
    seconds: f64,
    /// Whether the client continued after its test, if it made one.
    believed: Option<bool>,
    found: bool,
}

impl Scripts {
    /// Plays the client with the number `seed`, which makes the same choices at every machine.
    fn play(
        &self,
        seed: u64,
        mut shell: impl FnMut(&str) -> anyhow::Result<String>,
    ) -> anyhow::Result<Session> {
        let (mut random, mut session) = (StdRng::seed_from_u64(seed), Session::default());
        let mut below = |limit| random.random_range(0..limit);
        let mut enter = |line: &str| {
            session.commands.push(line.to_owned());
            session.seconds += SECONDS_A_KEY * line.len() as f64;
            shell(line).inspect(|answer| {
                session.seconds += SECONDS_A_LINE * answer.lines().take(SCREEN_LINES).count() as f64
            })
        };
        let Interest { signs, seeks } = &self.interests[below(self.interests.len())];
        for (lines, count) in [(signs, 1 + below(2)), (&self.ordinary, below(5))] {
            (0..count).try_for_each(|_| enter(&lines[below(lines.len())]).map(drop))?;
        }
        if let Some((test, expected)) = self.tests.get(below(2 * self.tests.len())) {
            session.believed = Some(enter(test)?.contains(expected));
        }
        if session.believed != Some(false) {
            session.found = enter("ls /srv")?.contains(seeks);
            let names = enter(&format!("ls /{}/{seeks}", if session.found { "srv" } else { "opt" }))?;
            for name in names.split_whitespace().filter(|_| session.found) {
                if enter(&format!("cat /srv/{seeks}/{name}"))?.to_lowercase().contains("pass") {
                    enter("cat /etc/hosts")?;
                }
            }
        }
        Ok(session)
    }

    /// Plays clients at a decoy, whose content is static without a model.
    fn at_decoy(&self, model: Option<Model>, clients: Range<u64>) -> anyhow::Result<Vec<Session>> {
        let (machine, adaptive) = (Machine::new(Persona::new([1; 32], 1_780_000_000, None)), model.is_some());
        machine.set_model(model.unwrap_or_default());
        let [peer, local] = [1, 2].map(|host| SocketAddr::from(([192, 0, 2, host], 22)));
        let play = |source| {
            let visitor = Visitor { source, peer, local, adaptive, memory: SourceMemory::default() };
            let mut shell = machine.visit(visitor, Box::new(drop)).shell("root", true);
            self.play(source, |line| {
                Ok(String::from_utf8_lossy(&shell.run(line.as_bytes(), b"").stdout).into_owned())
            })
        };
        clients.map(play).collect()
    }

    /// Plays clients at Cowrie. No command changes anything, so each is sent once.
    fn at_cowrie(&self, clients: Range<u64>) -> anyhow::Result<Vec<Session>> {
        let (login, mut answers) = (Login::find(Counterpart::cowrie()?)?, BTreeMap::new());
        let mut shell = |line: &str| {
            if !answers.contains_key(line) {
                answers.insert(line.to_owned(), login.run(line)?.0);
            }
            Ok(answers[line].clone())
        };
        clients.map(|seed| self.play(seed, &mut shell)).collect()
    }
}

pub(super) fn measure(options: &Options) -> anyhow::Result<Measured> {
    let scripts: Scripts = serde_norway::from_str(include_str!("engage/clients.yaml"))?;
    let clients = if options.quick { 800..860 } else { 3000..3500 };
    let (mut sessions, mut records) = (Sessions::default(), String::new());
    for (number, session) in scripts.at_decoy(None, 0..clients.start)?.iter().enumerate() {
        let (id, input) = (number.to_string(), session.commands.join("\n"));
        records += &format!(
            "{}\n",
            json!({ "eventid": "cowrie.command.input", "session": id, "timestamp": number, "input": input })
        );
    }
    sessions.read(records.as_bytes())?;
    let (training, [chain, lstm]) = sessions.train_both();
    let mut results = Vec::new();
    for (name, model) in [
        ("LSTM", Some(lstm)),
        ("chain", Some(chain)),
        ("built-in chain", Some(Model::default())),
        ("static content", None),
    ] {
        results.push((name, scripts.at_decoy(model, clients.clone())?));
    }
    if !options.quick {
        results.push(("Cowrie", scripts.at_cowrie(clients)?));
    }
    let (chain_loss, lstm_loss) = (training.chain_loss, training.lstm_loss);
    let mut figures = json!({ "sessions": training.sessions, "used": training.used, "chain_loss": chain_loss, "lstm_loss": lstm_loss });
    let mut rows = vec![[
        format!("loss on the newest fifth of {} different sessions of our own scripts", training.sessions),
        format!("LSTM {lstm_loss:.2}, chain {chain_loss:.2} bits a command"),
        "–".to_owned(),
    ]];
    for (name, sessions) in results {
        let commands = median(sessions.iter().map(|session| session.commands.len() as f64).collect());
        let seconds = median(sessions.iter().map(|session| session.seconds).collect());
        let found = percent(sessions.iter().map(|session| session.found).collect());
        let believed = percent(sessions.iter().filter_map(|session| session.believed).collect());
        figures[name] = json!({ "commands": commands, "computed_seconds": seconds, "found": found, "believability": believed });
        rows.push([
            format!("{} of our own scripted clients: {name}", sessions.len()),
            format!("median {commands} commands, {seconds:.0} s computed; {found} % find their files; {believed} % continue after a test"),
            "–".to_owned(),
        ]);
    }
    Ok(Measured { rows, figures, ok: training.used != "built-in" })
}

fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}

fn percent(answers: Vec<bool>) -> f64 {
    (100.0 * answers.iter().filter(|answer| **answer).count() as f64 / answers.len() as f64).round()
}
