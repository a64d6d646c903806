//! The state of the shell while it answers one line: variables, streams and limits.

use crate::{
    files::{Errno, MAX_SOURCE_BYTES, Node},
    view::View,
};
use std::collections::BTreeMap;

pub(super) const MAX_OUTPUT: usize = 64 << 10;
/// The size of a shell's variables, functions and arguments.
const MAX_SCOPE: usize = 32 << 10;
/// What a line or word counts beside its characters, as work and as memory.
pub(super) const ITEM: usize = 48;
const KILLED: &str = "Killed\n";

pub(super) fn text(bytes: &[u8]) -> String {
    bytes.iter().copied().map(char::from).collect()
}

pub(super) fn bytes(text: &str) -> Vec<u8> {
    text.chars().map(|letter| u8::try_from(letter).unwrap_or(b'?')).collect()
}

/// What a shell keeps between lines, and what a subshell cannot change.
#[derive(Debug, Clone, Default)]
pub(super) struct Scope {
    pub(super) directory: String,
    /// Values, and whether they are exported. A function is the variable `NAME()`.
    pub(super) variables: BTreeMap<String, (String, bool)>,
    /// `$0`.
    pub(super) name: String,
    pub(super) arguments: Vec<String>,
    pub(super) status: u8,
    /// The number of interactive shells that were started inside the first.
    pub(super) nested: u8,
    pub(super) is_subshell: bool,
    /// The current line, if a script from a file runs.
    pub(super) line: Option<usize>,
}

impl Scope {
    pub(super) fn new(name: &str, environment: &str) -> Self {
        let pairs = environment.lines().filter_map(|line| line.split_once('='));
        let variables = pairs.map(|(name, value)| (name.to_owned(), (value.to_owned(), true))).collect();
        Self { directory: "/root".to_owned(), variables, name: name.to_owned(), ..Self::default() }
    }

    pub(super) fn variable(&self, name: &str) -> &str {
        self.variables.get(name).map_or("", |(value, _)| value)
    }

    pub(super) fn size(&self) -> usize {
        let variables = self.variables.iter().flat_map(|(name, (value, _))| [name, value]);
        variables.chain(&self.arguments).chain([&self.name]).map(|text| ITEM + text.len()).sum()
    }
}

#[derive(Clone, PartialEq, Eq)]
pub(super) enum Sink {
    /// The client's output (0) and errors (1), or a pipe.
    Buffer(usize),
    File(String),
}

/// Why the following commands are skipped.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Jump {
    Break,
    Continue,
    Return,
    Error,
    Exit,
}

pub(super) struct Run<'a, 'm> {
    pub(super) view: &'a mut View<'m>,
    pub(super) scope: &'a mut Scope,
    pub(super) interactive: bool,
    pub(super) stdin: String,
    /// Where the descriptors 1 and 2 lead.
    pub(super) sinks: [Sink; 2],
    pub(super) jump: Option<Jump>,
    pub(super) depth: usize,
    /// Whether the current command has printed an error.
    pub(super) failed: bool,
    pub(super) write_error: Option<Errno>,
    buffers: Vec<String>,
}

impl<'a, 'm> Run<'a, 'm> {
    pub(super) fn new(view: &'a mut View<'m>, scope: &'a mut Scope, interactive: bool) -> Self {
        let (sinks, buffers) = ([0, usize::from(!interactive)].map(Sink::Buffer), vec![String::new(); 2]);
        let (stdin, jump, depth, failed, write_error) = Default::default();
        Self { view, scope, interactive, stdin, sinks, jump, depth, failed, write_error, buffers }
    }

    /// Returns output and errors, 64 KiB together. A line that exceeded a limit ends like a process without memory.
    pub(super) fn finish(self) -> [String; 2] {
        if self.scope.size() > MAX_SCOPE {
            self.scope.arguments = Vec::new();
        }
        let mut space = 0..MAX_OUTPUT - KILLED.len();
        let mut streams = [0, 1].map(|index| {
            self.buffers[index].chars().zip(&mut space).map(|(letter, _)| letter).collect::<String>()
        });
        if !self.view.spend(0) {
            streams[usize::from(!self.interactive)] += KILLED;
            self.scope.status = 137;
        }
        streams
    }

    pub(super) fn set(&mut self, name: &str, value: &str, export: bool) {
        if !self.view.spend(0) {
            return;
        }
        let size = self.scope.size() - self.scope.variable(name).len() + 2 * ITEM + name.len() + value.len();
        if self.view.spend(if size > MAX_SCOPE { usize::MAX } else { size / 8 }) {
            let variable = self.scope.variables.entry(name.to_owned()).or_default();
            *variable = (value.to_owned(), export || variable.1);
        }
    }

    fn write(&mut self, stream: usize, text: &str) {
        match &self.sinks[stream] {
            _ if !self.view.spend(ITEM + text.len() / 2) => {}
            Sink::Buffer(index) if self.buffers[*index].len() > 2 * MAX_SOURCE_BYTES => {}
            Sink::Buffer(index) => self.buffers[*index] += text,
            Sink::File(path) => self.write_error = self.view.append(path, &bytes(text)).err(),
        }
    }

    pub(super) fn print(&mut self, text: impl AsRef<str>) {
        self.write(0, text.as_ref());
    }

    pub(super) fn line(&mut self, text: impl std::fmt::Display) {
        self.write(0, &format!("{text}\n"));
    }

    /// Prints a line to the descriptor 2.
    pub(super) fn note(&mut self, text: &str) {
        self.write(1, &format!("{text}\n"));
    }

    pub(super) fn fail(&mut self, message: String) {
        self.note(&message);
        self.failed = true;
    }

    /// Prints an error of the shell itself, and returns `status`.
    pub(super) fn error(&mut self, status: u8, message: String) -> u8 {
        let name = self.scope.name.trim_start_matches(|letter| letter == '-' && self.scope.nested > 0);
        let line = self.scope.line.map(|line| format!("line {line}: ")).unwrap_or_default();
        self.note(&format!("{name}: {line}{message}"));
        status
    }

    pub(super) fn has_terminal(&self) -> bool {
        self.interactive && self.sinks[0] == Sink::Buffer(0)
    }

    pub(super) fn subshell(&mut self, action: impl FnOnce(&mut Self) -> u8) -> u8 {
        self.view.spend(self.scope.size());
        let (scope, jump) = (self.scope.clone(), self.jump);
        self.scope.is_subshell = true;
        let status = action(self);
        (*self.scope, self.jump) = (scope, jump);
        status
    }

    /// Returns the output and the status of a subshell.
    pub(super) fn capture(&mut self, action: impl FnOnce(&mut Self) -> u8) -> (String, u8) {
        let sink = std::mem::replace(&mut self.sinks[0], Sink::Buffer(self.buffers.len()));
        self.buffers.push(String::new());
        let status = self.subshell(action);
        self.sinks[0] = sink;
        (self.buffers.pop().unwrap_or_default(), status)
    }

    pub(super) fn path(&self, name: &str, follow: bool) -> Result<String, Errno> {
        self.view.resolve(&self.scope.directory, name, follow)
    }

    /// Returns the path and the node of a file that exists.
    pub(super) fn find(&self, name: &str, follow: bool) -> Result<(String, &Node), Errno> {
        self.path(name, follow).and_then(|path| self.view.node(&path).map(|node| (path, node)))
    }

    /// Reads a file, or for `-` the standard input.
    pub(super) fn read(&mut self, name: &str) -> Result<String, Errno> {
        let content = if name == "-" {
            std::mem::take(&mut self.stdin)
        } else {
            text(&self.view.read(&self.path(name, true)?)?)
        };
        Ok(if self.view.spend(content.len() / 2 + content.matches('\n').count() * ITEM) {
            content
        } else {
            String::new()
        })
    }

    pub(super) fn save(&mut self, name: &str, content: &str, append: bool) -> Result<String, Errno> {
        let path = self.path(name, true)?;
        self.view.open(&path, append)?;
        self.view.append(&path, &bytes(content)).map(|()| path)
    }
}
