//! The machine that all connections share, and one connection to it.

use crate::{
    Model, Observation, Persona,
    classes::VARIANTS,
    files::built_in,
    sources::{Facet, Sources},
    view::{Scene, View, Visitor},
};
use std::{
    fmt,
    net::IpAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::UNIX_EPOCH,
};

type IsHoneytoken = Box<dyn Fn(&str) -> bool + Send + Sync>;

/// A persona with its files, its model and what sources have changed.
pub struct Machine {
    persona: Persona,
    state: Mutex<State>,
}

struct State {
    scene: Scene,
    sources: Sources,
    is_honeytoken: IsHoneytoken,
    visits: u64,
}

impl Machine {
    pub fn new(persona: Persona) -> Arc<Self> {
        let variants = VARIANTS.iter().map(|variant| built_in(&persona, variant.name)).collect();
        let scene =
            Scene { common: built_in(&persona, ""), variants, model: Model::default(), next_decoy: None };
        let state =
            State { scene, sources: Sources::default(), is_honeytoken: Box::new(|_| false), visits: 0 };
        Arc::new(Self { persona, state: Mutex::new(state) })
    }

    pub fn persona(&self) -> &Persona {
        &self.persona
    }

    /// Sets the model for content that a source has not seen yet.
    pub fn set_model(&self, model: Model) {
        self.state().scene.model = model;
    }

    /// Sets the address that `known_hosts` and `.env` name. Without one they name this machine.
    pub fn set_next_decoy(&self, address: Option<IpAddr>) {
        self.state().scene.next_decoy = address;
    }

    /// Sets the test for users and passwords that log in at once.
    pub fn set_honeytokens(&self, is_honeytoken: IsHoneytoken) {
        self.state().is_honeytoken = is_honeytoken;
    }

    /// Begins a connection, whose observations go to `report`.
    pub fn visit(
        self: &Arc<Self>,
        visitor: Visitor,
        report: Box<dyn Fn(Observation) + Send + Sync>,
    ) -> Visit {
        let mut state = self.state();
        state.visits += 1;
        Visit(Arc::new(Connection {
            machine: self.clone(),
            visitor,
            report,
            number: state.visits,
            began: now(),
        }))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// One connection. Dropping its last clone reports the files that are not reported yet.
#[derive(Clone)]
pub struct Visit(Arc<Connection>);

struct Connection {
    machine: Arc<Machine>,
    visitor: Visitor,
    report: Box<dyn Fn(Observation) + Send + Sync>,
    number: u64,
    began: u64,
}

impl Visit {
    pub fn persona(&self) -> &Persona {
        &self.0.machine.persona
    }

    pub fn visitor(&self) -> &Visitor {
        &self.0.visitor
    }

    pub fn report(&self, observation: Observation) {
        (self.0.report)(observation);
    }

    /// Reports a login, and returns whether it succeeds.
    pub fn log_in(&self, user: &str, password: &str) -> bool {
        let honeytoken = [user, password].into_iter().any(&self.0.machine.state().is_honeytoken);
        let accepted = honeytoken
            || password == self.persona().planted_password(user)
            || self.view(user, |view| view.source.accepts(view.persona, view.visitor.source, user, password));
        self.report(Observation::Login { user: user.to_owned(), password: password.to_owned(), accepted });
        accepted
    }

    /// Returns the title of the web login.
    pub fn web_title(&self) -> String {
        self.view("root", |view| VARIANTS[view.variant(Facet::Title)].title.to_owned())
    }

    /// Returns what precedes the first prompt, including the shell's own greeting.
    pub fn message_of_the_day(&self) -> String {
        self.view("root", |view| view.answer("(login)") + &view.answer("(greeting)"))
    }

    /// Calls `action` with the machine as this source sees it, and reports what happened after releasing the lock.
    pub(crate) fn view<T>(&self, user: &str, action: impl FnOnce(&mut View<'_>) -> T) -> T {
        let Connection { ref machine, ref visitor, number: visit, began, .. } = *self.0;
        let (mut state, persona, now) = (machine.state(), self.persona(), now());
        let State { scene, sources, .. } = &mut *state;
        let source = sources.get(visitor.source, visitor.memory, now);
        let (memory, bytes) = (source.memory.get(), source.changes.bytes);
        let mut view = View {
            persona,
            scene,
            source,
            visitor,
            user,
            visit,
            began,
            now,
            work: 0.into(),
            observed: Vec::new(),
        };
        let result = action(&mut view);
        let View { source, mut observed, .. } = view;
        observed.extend(Some(source.memory.get()).filter(|new| *new != memory).map(Observation::Remember));
        if source.changes.bytes > bytes {
            sources.make_space();
        }
        drop(state);
        observed.into_iter().for_each(&self.0.report);
        result
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        let files = self
            .machine
            .state()
            .sources
            .known
            .get_mut(&self.visitor.source)
            .map(|source| source.changes.take_written_by(self.number));
        files
            .into_iter()
            .flatten()
            .for_each(|(path, content)| (self.report)(Observation::File { path, content }));
    }
}

fn now() -> u64 {
    UNIX_EPOCH.elapsed().unwrap_or_default().as_secs()
}

impl fmt::Debug for Machine {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.persona.fmt(formatter)
    }
}

impl fmt::Debug for Visit {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.visitor.fmt(formatter)
    }
}
