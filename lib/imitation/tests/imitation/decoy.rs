//! A decoy that keeps its observations.

use netguard_imitation::{Protocol, Servers};
use netguard_persona::{Machine, Observation, Persona, SourceMemory, Visit, Visitor};
use std::{
    path::Path,
    process::Stdio,
    sync::{Arc, Mutex},
};
use tempfile::TempDir;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream},
    net::TcpListener,
    process::Command,
    task::JoinSet,
};

pub(crate) struct Decoy {
    pub(crate) servers: Servers,
    machine: Arc<Machine>,
    observed: Arc<Mutex<Vec<Observation>>>,
    home: TempDir,
}

pub(crate) fn persona(secret: u8) -> Persona {
    Persona::new([secret; 32], 1_750_000_000, Some("nas01".to_owned()))
}

impl Decoy {
    /// Creates a decoy that accepts the password `honey` at once.
    pub(crate) fn new() -> Self {
        let machine = Machine::new(persona(1));
        machine.set_honeytokens(Box::new(|text| text.contains("honey")));
        let servers = Servers::new(machine.persona(), None).unwrap();
        Self { servers, machine, observed: Arc::default(), home: TempDir::new().unwrap() }
    }

    pub(crate) fn home(&self) -> &Path {
        self.home.path()
    }

    pub(crate) fn visit(&self) -> Visit {
        let (peer, local) = ("192.0.2.7:40000".parse().unwrap(), "192.0.2.1:22".parse().unwrap());
        let visitor = Visitor { source: 7, peer, local, adaptive: false, memory: SourceMemory::default() };
        let observed = self.observed.clone();
        self.machine.visit(visitor, Box::new(move |observation| observed.lock().unwrap().push(observation)))
    }

    pub(crate) fn observed(&self) -> Vec<Observation> {
        self.observed.lock().unwrap().clone()
    }

    /// Returns whether any observation contains a text.
    pub(crate) fn has_seen(&self, text: &str) -> bool {
        format!("{:?}", self.observed()).contains(text)
    }

    /// Returns the observations that lead to a block.
    pub(crate) fn acts(&self) -> Vec<String> {
        let describe = |observation| match observation {
            Observation::Login { user, password, .. } => Some(format!("login {user}:{password}")),
            Observation::Command { input: line } | Observation::Request { line, harmless: false, .. } => {
                Some(line)
            }
            Observation::LargeFile { path, size, sha256 } => {
                Some(format!("file {path} {size} {}", sha256.map(|byte| format!("{byte:02x}")).concat()))
            }
            Observation::File { path, content } => Some(format!("file {path} {}", content.len())),
            Observation::Forward { host, port } => Some(format!("forward {host}:{port}")),
            _ => None,
        };
        self.observed().into_iter().filter_map(describe).collect()
    }

    pub(crate) fn connect(&self, protocol: Protocol) -> DuplexStream {
        self.connect_with_buffer(protocol, 4096)
    }

    pub(crate) fn connect_with_buffer(&self, protocol: Protocol, bytes: usize) -> DuplexStream {
        let (client, server) = tokio::io::duplex(bytes);
        tokio::spawn(self.servers.serve(protocol, server, self.visit()));
        client
    }

    /// Runs a script while the decoy listens at `$PORT` of the loopback address, and returns all that it prints.
    pub(crate) async fn run(&self, protocol: Protocol, script: &str) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut command = Command::new("bash");
        command.args(["-c", &format!("exec 2>&1; {script}")]).current_dir(self.home()).stdin(Stdio::null());
        command.env_clear().env("PATH", "/usr/bin:/bin").env("HOME", self.home());
        command.env("PORT", listener.local_addr().unwrap().port().to_string());
        let (mut output, mut sessions) = (Box::pin(command.output()), JoinSet::new());
        let output = loop {
            tokio::select! {
                output = &mut output => break output.unwrap(),
                Ok((stream, _)) = listener.accept() => sessions.spawn(self.servers.serve(protocol, stream, self.visit())),
            };
        };
        sessions.join_all().await;
        String::from_utf8_lossy(&output.stdout).into_owned()
    }
}

/// Sends bytes and ends the stream. Returns the answer, and whether the decoy took all bytes.
pub(crate) async fn exchange(stream: DuplexStream, input: impl AsRef<[u8]>) -> (String, bool) {
    let ((mut reader, mut writer), mut answer) = (tokio::io::split(stream), Vec::new());
    let send = async { writer.write_all(input.as_ref()).await.and(writer.shutdown().await) };
    let (sent, _) = tokio::join!(send, reader.read_to_end(&mut answer));
    (String::from_utf8_lossy(&answer).into_owned(), sent.is_ok())
}

pub(crate) const NO_ACTS: [&str; 0] = [];

#[track_caller]
pub(crate) fn assert_contains(text: &str, expected: &str) {
    assert!(text.contains(expected), "{expected:?} is not in {text:?}");
}
