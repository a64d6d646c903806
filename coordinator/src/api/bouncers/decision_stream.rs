//! Long responses, which are encoded in pieces from one state of the ledger while the client reads them.

use super::{decision::CrowdsecDecision, names::origin, query::BouncerQuery};
use bytes::Bytes;
use http_body::{Body, Frame};
use netguard_cluster::raft::Consensus;
use netguard_core::{
    decision::{DecisionId, Verb},
    net::Prefix,
    time::Timestamp,
};
use netguard_ledger::{Change, Ledger, Removal};
use std::{
    collections::HashSet,
    convert::Infallible,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};

/// Number of decisions in a piece: about 100 KB, which takes a fraction of a millisecond.
const DECISIONS_PER_PIECE: usize = 512;

/// A response body: `{"new":[…],"deleted":[…]}`.
#[derive(Debug)]
pub(super) struct DecisionStream {
    ledger: Arc<Ledger>,
    query: BouncerQuery,
    now: Timestamp,
    new: NewDecisions,
    deleted: std::vec::IntoIter<Removal>,
    section: Section,
    is_first_entry: bool,
}

/// The decisions of the `new` list.
#[derive(Debug)]
enum NewDecisions {
    /// All decisions in force whose ids follow this one.
    All(Option<DecisionId>),
    These(std::vec::IntoIter<DecisionId>),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Section {
    Start,
    New,
    Deleted,
    End,
}

impl DecisionStream {
    /// Returns everything in force and everything that ended recently. A client that has just started may still have
    /// ended sources in a cache that outlived it.
    pub(super) fn everything(ledger: Arc<Ledger>, query: BouncerQuery, now: Timestamp) -> Self {
        let removals = removals_after(&ledger, &query, 0);
        Self::new(ledger, query, now, NewDecisions::All(None), removals)
    }

    /// Returns what has changed after a revision, and the decisions in `once_more`.
    pub(super) fn since(
        consensus: &Consensus,
        ledger: Arc<Ledger>,
        query: BouncerQuery,
        now: Timestamp,
        revision: u64,
        once_more: Vec<DecisionId>,
    ) -> Self {
        if revision < ledger.removals_complete_after() {
            return Self::everything(ledger, query, now);
        }
        let removals = removals_after(&ledger, &query, revision);
        let put = |change: &Change| match change {
            Change::Put(entry) => Some(entry.decision),
            _ => None,
        };
        let changed: Vec<DecisionId> = match consensus.changes_after(revision) {
            Some(changes) => changes.iter().flat_map(|one| one.changes.iter()).filter_map(put).collect(),
            None => ledger.decisions().filter(|d| d.revision > revision).map(|d| d.id).collect(),
        };
        let new: HashSet<DecisionId> = changed.into_iter().chain(once_more).collect();
        let new: Vec<DecisionId> = new.into_iter().collect();
        Self::new(ledger, query, now, NewDecisions::These(new.into_iter()), removals)
    }

    fn new(
        ledger: Arc<Ledger>,
        query: BouncerQuery,
        now: Timestamp,
        new: NewDecisions,
        deleted: Vec<Removal>,
    ) -> Self {
        Self {
            ledger,
            query,
            now,
            new,
            deleted: deleted.into_iter(),
            section: Section::Start,
            is_first_entry: true,
        }
    }

    fn next_piece(&mut self) -> Option<Bytes> {
        let mut text = String::new();
        match self.section {
            Section::Start => {
                text.push_str("{\"new\":[");
                self.section = Section::New;
            }
            Section::New => {
                if !self.encode_new(&mut text) {
                    text.push_str("],\"deleted\":[");
                    (self.section, self.is_first_entry) = (Section::Deleted, true);
                }
            }
            Section::Deleted => {
                let mut is_any = false;
                for removal in self.deleted.by_ref().take(DECISIONS_PER_PIECE) {
                    is_any = true;
                    push_entry(
                        &mut text,
                        &mut self.is_first_entry,
                        &CrowdsecDecision::from_removal(&removal),
                    );
                }
                if !is_any {
                    text.push_str("]}");
                    self.section = Section::End;
                }
            }
            Section::End => return None,
        }
        Some(text.into())
    }

    /// Encodes the next piece of the `new` list. Returns false at its end.
    fn encode_new(&mut self, text: &mut String) -> bool {
        let Self { ledger, query, now, new, is_first_entry: first, .. } = self;
        let mut examined = 0;
        let mut encode = |decision: &netguard_core::decision::Decision| {
            for decision in CrowdsecDecision::selected(ledger, query, decision, *now) {
                push_entry(text, first, &decision);
            }
        };
        match new {
            NewDecisions::All(after) => {
                for decision in ledger.decisions_after(*after).take(DECISIONS_PER_PIECE) {
                    examined += 1;
                    *after = Some(decision.id);
                    encode(decision);
                }
            }
            NewDecisions::These(ids) => {
                for id in ids.by_ref().take(DECISIONS_PER_PIECE) {
                    examined += 1;
                    ledger.decision(id).into_iter().for_each(&mut encode);
                }
            }
        }
        examined > 0
    }
}

fn push_entry(text: &mut String, first: &mut bool, decision: &CrowdsecDecision) {
    if !std::mem::take(first) {
        text.push(',');
    }
    // Texts and numbers can always be serialised.
    text.push_str(&serde_json::to_string(decision).unwrap_or_default());
}

/// Returns the sources whose decisions ended after a revision, once for each origin under which a client may know them.
/// A source with a decision in force is left out, even if its origin was different before: some clients process the
/// `new` list first and would then remove the source.
fn removals_after(ledger: &Ledger, query: &BouncerQuery, revision: u64) -> Vec<Removal> {
    let verb = query.verb().unwrap_or(Verb::Block);
    let mut listed: HashSet<(Prefix, &'static str)> = HashSet::new();
    let enforced = |removal: &Removal| {
        ledger.decisions_with_part(removal.source, verb).any(|live| {
            !live.is_simulated()
                && !ledger.is_confined(live.id)
                && (live.id == removal.decision || query.matches(live, removal.source))
        })
    };
    ledger
        .removals()
        .take_while(|removal| removal.revision > revision)
        .filter(|removal| removal.verb == verb && query.matches_source(&removal.source, removal.origin))
        .filter(|removal| !enforced(removal) && listed.insert((removal.source, origin(removal.origin))))
        .copied()
        .collect()
}

impl Body for DecisionStream {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        Poll::Ready(self.next_piece().map(|piece| Ok(Frame::data(piece))))
    }
}
