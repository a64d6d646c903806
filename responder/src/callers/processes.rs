//! Reads processes from `/proc`, and finds the one that made a call.

use netguard_ebpf::Call;
use std::{
    collections::BTreeMap,
    fs,
    os::unix::fs::MetadataExt as _,
    path::PathBuf,
    time::{Duration, Instant},
};

/// The inode of the kernel's first PID namespace (`PROC_PID_INIT_INO`).
const FIRST_NAMESPACE: u64 = 0xEFFF_FFFC;
/// A new process is read again for this time, in which it starts its program.
const STARTS_WITHIN: Duration = Duration::from_millis(100);
/// The most new processes in one reading, and the most that are remembered.
const MAX_NEW: u32 = 64;
const MAX_REMEMBERED: usize = 4_096;

#[derive(Debug, Clone)]
pub(super) struct Process {
    pub(super) id: u32,
    pub(super) parent: u32,
    user: u32,
    pub(super) name: String,
    /// Ends with ` (deleted)` if the file is gone.
    pub(super) path: PathBuf,
    pub(super) command: String,
    /// The device and inode of its program.
    pub(super) file: (u64, u64),
}

impl Process {
    fn read(id: u32) -> Option<Self> {
        let status = fs::read(format!("/proc/{id}/status")).ok()?;
        let status = String::from_utf8_lossy(&status);
        let field = |name: &str| status.lines().find_map(|line| line.strip_prefix(name)).map(str::trim);
        let command = fs::read(format!("/proc/{id}/cmdline")).ok()?;
        let program = format!("/proc/{id}/exe");
        Some(Self {
            id,
            parent: field("PPid:")?.parse().ok()?,
            user: field("Uid:")?.split_whitespace().last()?.parse().ok()?,
            name: field("Name:")?.to_owned(),
            command: String::from_utf8_lossy(&command).replace('\0', " ").trim().to_owned(),
            file: fs::metadata(&program).map(|file| (file.dev(), file.ino())).ok()?,
            path: fs::read_link(&program).ok()?,
        })
    }
}

/// Returns the id of a call's process, if `/proc` has the same ids as the kernel. In a container it has others.
fn id_of(call: &Call) -> Option<u32> {
    let is_first =
        fs::metadata("/proc/self/ns/pid").is_ok_and(|namespace| namespace.ino() == FIRST_NAMESPACE);
    (is_first && call.process != 0).then_some(call.process)
}

/// Returns the name of a call's process while that runs, and otherwise the kernel's name of its thread.
pub(super) fn program_of(call: &Call) -> String {
    let name = id_of(call).and_then(|id| fs::read_to_string(format!("/proc/{id}/comm")).ok());
    name.as_deref().unwrap_or(&call.program).trim().to_owned()
}

fn all_ids() -> impl Iterator<Item = u32> {
    fs::read_dir("/proc")
        .into_iter()
        .flatten()
        .flatten()
        .filter_map(|it| it.file_name().to_str()?.parse().ok())
}

/// Returns the links that the descriptors of sockets with a call's peer have, in the network of a process.
fn sockets_of(id: u32, call: &Call) -> Vec<PathBuf> {
    let tables =
        ["tcp", "tcp6", "udp", "udp6"].map(|name| fs::read_to_string(format!("/proc/{id}/net/{name}")));
    let link = |row: &str| {
        let mut fields = row.split_whitespace();
        let (address, port) = crate::host::parse::parse_endpoint(fields.nth(2)?)?;
        (call.peer == (address.to_canonical(), port).into()).then_some(())?;
        Some(format!("socket:[{}]", fields.nth(6)?).into())
    };
    tables.iter().flatten().flat_map(|table| table.lines()).filter_map(link).collect()
}

/// Returns a process that has a socket with a call's peer open.
fn connected(call: &Call) -> Option<Process> {
    let mut networks = BTreeMap::new();
    let is_connected = |id: &u32| {
        let network = fs::read_link(format!("/proc/{id}/ns/net")).ok();
        let sockets = networks.entry(network).or_insert_with(|| sockets_of(*id, call));
        let mut open = fs::read_dir(format!("/proc/{id}/fd")).into_iter().flatten().flatten();
        !sockets.is_empty()
            && open.any(|file| fs::read_link(file.path()).is_ok_and(|link| sockets.contains(&link)))
    };
    all_ids().filter(is_connected).find_map(Process::read)
}

/// The processes that have started lately, since one may end before its call is read.
#[derive(Debug, Default)]
pub(super) struct Processes {
    last_id: u32,
    starting: Vec<(u32, Instant)>,
    remembered: BTreeMap<u32, Process>,
}

impl Processes {
    pub(super) fn read_new(&mut self) {
        let load = fs::read_to_string("/proc/loadavg").unwrap_or_default();
        let Some(last) = load.split_whitespace().last().and_then(|id| id.parse::<u32>().ok()) else { return };
        let known = std::mem::replace(&mut self.last_id, last).max(last.saturating_sub(MAX_NEW));
        self.starting.retain(|(_, since)| since.elapsed() < STARTS_WITHIN);
        self.starting.extend((known + 1..=last).map(|id| (id, Instant::now())));
        if self.remembered.len() >= MAX_REMEMBERED {
            self.remembered.clear();
        }
        self.remembered.extend(self.starting.iter().filter_map(|(id, _)| Some((*id, Process::read(*id)?))));
    }

    pub(super) fn get(&self, id: u32) -> Option<Process> {
        Process::read(id).or_else(|| self.remembered.get(&id).cloned())
    }

    /// Returns the process that made a call, unless that is uncertain.
    pub(super) fn caller(&self, call: &Call) -> Option<Process> {
        // A process that was last read before it started its program still has the name of its parent.
        let is_alike = |process: &Process| process.name == call.program && process.user == call.user;
        if let Some(id) = id_of(call) {
            return Process::read(id).or_else(|| self.get(id).filter(is_alike)).or_else(|| connected(call));
        }
        connected(call).or_else(|| {
            let ids = all_ids().chain(self.starting.iter().map(|(id, _)| *id));
            let mut alike = ids.filter_map(|id| self.get(id)).filter(is_alike);
            alike
                .next()
                .filter(|first| alike.all(|other| other.command == first.command && other.file == first.file))
        })
    }
}
