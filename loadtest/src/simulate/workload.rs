//! Clients that use the cluster during the whole run, and the history of its answers.

use super::{
    cluster::Cluster,
    membership::SECRET,
    registers::{RegisterOperation, RegisterResult},
};
use netguard_cluster::raft::Consensus;
use netguard_core::{
    decision::{DecisionId, Verb},
    identity::Role,
    net::Prefix,
    time::Timestamp,
    trace::TraceParent,
};
use netguard_ledger::{Actor, Command, Outcome, RequestId, TokenId};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
    time::Duration,
};
use tokio::sync::oneshot::{self, error::TryRecvError};

/// Number of clients that read and write.
const CLIENTS: usize = 4;
/// Number of clients that only read.
const READERS: usize = 2;
/// Longest pause of a client between two operations.
const MAX_PAUSE: Duration = Duration::from_millis(400);
/// Time after which a client begins its next operation, although it still waits for the last one. A coordinator without
/// a majority answers writes only after 10 s, so most clients would be waiting there soon, and nobody would use the
/// others.
const PATIENCE: Duration = Duration::from_millis(700);
/// Life of an ordinary block, much longer than a simulation.
const LONG_TTL_SECONDS: u64 = 4 * 3600;
/// Life of a block that ends within a simulation.
const SHORT_TTL_SECONDS: u64 = 1;
/// Number of operations on a register after which clients use the next one, so that all orders of the operations can be
/// checked. They never use two at a time: a stale read would rarely hit the one that has just changed.
const OPERATIONS_PER_REGISTER: usize = 80;
/// Number of join tokens after which the first one is used again.
const TOKENS: usize = 3;

/// The operations of all clients, and the writes that were acknowledged.
#[derive(Debug, Default)]
pub(super) struct History {
    /// Number of operations that ended with an answer.
    pub(super) operations: u64,
    pub(super) blocks: Vec<DecisionId>,
    pub(super) short_blocks: Vec<DecisionId>,
    /// The operations on each register, which is the reason of an allowlist entry.
    pub(super) registers: BTreeMap<u8, Vec<RegisterOperation>>,
    /// The agents that each join token has enrolled.
    pub(super) enrolled: BTreeMap<TokenId, Vec<String>>,
    /// The subjects of all commands that no other command has, as in the audit trail.
    pub(super) unique_subjects: BTreeSet<String>,
    /// Number of begins and ends of operations so far, which orders them.
    moments: u64,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Operation {
    Block(DecisionId),
    ShortBlock(DecisionId),
    Write { register: u8, value: u64 },
    Read { register: u8 },
    CreateToken,
    UseToken { token: TokenId, agent: String },
}

#[derive(Debug)]
enum Answer {
    Applied(Outcome),
    Value(u64),
    Refused,
    /// The operation may have taken effect, or may do so later.
    Unknown,
}

/// An operation that has begun and has no answer yet.
#[derive(Debug)]
struct Pending {
    operation: Operation,
    began: u64,
    answer: oneshot::Receiver<Answer>,
}

#[derive(Debug, Default)]
struct Client {
    only_reads: bool,
    pending: Vec<Pending>,
    next_at: Duration,
}

#[derive(Debug)]
pub(super) struct Workload {
    clients: Vec<Client>,
    pub(super) history: History,
    number: u32,
    /// The register that clients use now.
    register: u8,
    tokens: Vec<TokenId>,
}

impl Workload {
    pub(super) fn new() -> Self {
        Self {
            clients: (0..CLIENTS + READERS)
                .map(|number| Client { only_reads: number >= CLIENTS, ..Client::default() })
                .collect(),
            history: History::default(),
            number: 0,
            register: 0,
            tokens: Vec::new(),
        }
    }

    /// Returns whether a client waits for an answer.
    pub(super) fn is_waiting(&self) -> bool {
        self.clients.iter().any(|client| !client.pending.is_empty())
    }

    /// Records the answers that have arrived, and begins new operations if `begins_more`.
    pub(super) fn step(&mut self, cluster: &mut Cluster, begins_more: bool) {
        let mut clients = std::mem::take(&mut self.clients);
        for client in &mut clients {
            for mut pending in std::mem::take(&mut client.pending) {
                let answer = match pending.answer.try_recv() {
                    Err(TryRecvError::Empty) => {
                        client.pending.push(pending);
                        continue;
                    }
                    // The machine of the coordinator has lost its power.
                    Err(TryRecvError::Closed) => Answer::Unknown,
                    Ok(answer) => answer,
                };
                self.history.record(pending.operation, pending.began, answer);
                let pause = cluster.random.duration(Duration::ZERO, MAX_PAUSE);
                client.next_at = client.next_at.min(cluster.now + pause);
            }
            if begins_more
                && cluster.now >= client.next_at
                && let Some(begun) = self.begin(cluster, client.only_reads)
            {
                client.pending.push(begun);
                client.next_at = cluster.now + PATIENCE;
            }
        }
        self.clients = clients;
    }

    /// Begins an operation at any coordinator of the cluster.
    fn begin(&mut self, cluster: &mut Cluster, only_reads: bool) -> Option<Pending> {
        let at = cluster.random_member()?;
        let operation = self.draw(cluster, only_reads);
        let request = cluster.request_id();
        let answer = if let Operation::Read { register } = operation {
            cluster.run(at, |consensus| read(consensus, prefix_of(register)))?
        } else {
            let command = self.command(&operation, cluster)?;
            if !matches!(operation, Operation::Write { .. }) {
                self.history.unique_subjects.insert(command.subject());
            }
            cluster.run(at, |consensus| write(consensus, request, command))?
        };
        Some(Pending { operation, began: self.history.next_moment(), answer })
    }

    fn draw(&mut self, cluster: &mut Cluster, only_reads: bool) -> Operation {
        self.number += 1;
        let id = DecisionId(u128::from(self.number));
        let is_full = |operations: &Vec<RegisterOperation>| operations.len() >= OPERATIONS_PER_REGISTER;
        if self.history.registers.get(&self.register).is_some_and(is_full) {
            self.register = self.register.wrapping_add(1);
        }
        let register = self.register;
        match cluster.random.below(12) {
            _ if only_reads => Operation::Read { register },
            0..=2 => Operation::Block(id),
            3 => Operation::ShortBlock(id),
            4..=6 => Operation::Write { register, value: self.number.into() },
            7..=9 => Operation::Read { register },
            _ => match self.tokens.get(cluster.random.below(TOKENS)) {
                Some(token) => {
                    Operation::UseToken { token: *token, agent: format!("sensor-{}", self.number) }
                }
                None => Operation::CreateToken,
            },
        }
    }

    /// Returns the command of an operation, or `None` for a read.
    fn command(&mut self, operation: &Operation, cluster: &mut Cluster) -> Option<Command> {
        let block = |id: DecisionId, ttl_seconds| Command::AdminBlock {
            id,
            verb: Verb::Block,
            prefix: Prefix::host(Ipv4Addr::from_bits(0xc633_0000 + self.number).into()),
            ttl_seconds,
            reason: "simulated".to_owned(),
            canary: false,
        };
        Some(match operation {
            Operation::Read { .. } => return None,
            Operation::Block(id) => block(*id, LONG_TTL_SECONDS),
            Operation::ShortBlock(id) => block(*id, SHORT_TTL_SECONDS),
            Operation::Write { register, value } => Command::AllowlistAdd {
                prefix: prefix_of(*register),
                reason: value.to_string(),
                expires_at: None,
            },
            Operation::UseToken { token, agent } => Command::Enrol {
                token: *token,
                secret_sha256: SECRET,
                agent: agent.clone(),
                certificate_expires_at: Timestamp::MAX_SANE,
            },
            Operation::CreateToken => {
                let id = TokenId(cluster.random.number());
                self.tokens.push(id);
                Command::TokenCreate {
                    id,
                    secret_sha256: SECRET,
                    role: Role::Sensor,
                    name: None,
                    ttl_seconds: 3_600,
                }
            }
        })
    }
}

impl History {
    fn next_moment(&mut self) -> u64 {
        self.moments += 1;
        self.moments
    }

    fn record(&mut self, operation: Operation, began: u64, answer: Answer) {
        let ended = self.next_moment();
        self.operations += u64::from(!matches!(answer, Answer::Unknown));
        match (operation, answer) {
            (Operation::Block(id), Answer::Applied(_)) => self.blocks.push(id),
            (Operation::ShortBlock(id), Answer::Applied(_)) => self.short_blocks.push(id),
            (Operation::Write { register, value }, answer @ (Answer::Applied(_) | Answer::Unknown)) => {
                let ended = matches!(answer, Answer::Applied(_)).then_some(ended);
                let operation = RegisterOperation { began, ended, result: RegisterResult::Written(value) };
                self.registers.entry(register).or_default().push(operation);
            }
            (Operation::Read { register }, Answer::Value(value)) => {
                let operation =
                    RegisterOperation { began, ended: Some(ended), result: RegisterResult::Read(value) };
                self.registers.entry(register).or_default().push(operation);
            }
            (Operation::UseToken { token, agent }, Answer::Applied(Outcome::Enrolled { .. })) => {
                self.enrolled.entry(token).or_default().push(agent);
            }
            _ => {}
        }
    }
}

/// Returns the allowlist entry that is used as a register.
fn prefix_of(register: u8) -> Prefix {
    Prefix::host(Ipv4Addr::new(203, 0, 113, register).into())
}

async fn write(consensus: Consensus, id: RequestId, command: Command) -> Answer {
    match consensus.propose(id, Actor::Leader(1), TraceParent::default(), command).await {
        Ok(applied) => applied.outcome.map_or(Answer::Refused, Answer::Applied),
        Err(_) => Answer::Unknown,
    }
}

/// Reads a register with everything that was acknowledged before. 0 is its first value.
async fn read(consensus: Consensus, prefix: Prefix) -> Answer {
    if consensus.ensure_linearizable().await.is_err() {
        return Answer::Unknown;
    }
    let ledger = consensus.ledger();
    let entry = ledger.allowlist_entry(&prefix);
    Answer::Value(entry.and_then(|entry| entry.reason.parse().ok()).unwrap_or_default())
}
