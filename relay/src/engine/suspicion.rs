//! Detects an event that always makes the target fail, such as one that a web server cannot process.
//!
//! A failure without an explanation usually means that the target is unavailable, so all events wait. But if the target
//! accepts other events in between, this event is the cause. It is then refused, so that it does not delay the others.
//!
//! If the order of the events matters, no other one may arrive before the suspected one. So the next event follows only
//! after many failures, and immediately after the last of them. If the target accepts it, the suspected event is refused and
//! never sent again.

/// Number of failures with the event alone after which it is refused. Each has to be followed by accepted events; if the
/// order matters, only the last one.
const MAX_FAILURES: u32 = 10;
/// Number of attempts in a row with the event before it is refused. If the suspect and other events always took turns, a load
/// balancer with one of two servers down would send only the suspect to that server.
const LAST_ATTEMPTS: u32 = 4;

/// An event with which the target failed although there was no other one in the request.
#[derive(Debug)]
struct Suspect {
    number: u64,
    failures: u32,
    /// Number of failures without other events in between.
    failures_in_row: u32,
    why: String,
    turn: Turn,
}

/// The next request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Turn {
    /// Other events, which show whether the target works.
    Others,
    /// The suspect alone.
    Suspect,
    /// The suspect is in flight.
    InFlight,
}

/// The suspected event, of which there is at most one. It is always sent alone.
#[derive(Debug)]
pub(super) struct Suspicion {
    suspect: Option<Suspect>,
    /// Whether the order of the events matters.
    keeps_order: bool,
}

impl Suspicion {
    pub(super) fn new(keeps_order: bool) -> Self {
        Self { suspect: None, keeps_order }
    }

    /// Records that the target failed with a single event. Returns whether this event is suspected. If another one is,
    /// this one has to be sent again with others. `has_others`: other events can be sent now.
    pub(super) fn failed_alone(&mut self, number: u64, why: &str, has_others: bool) -> bool {
        let suspect = self.suspect.get_or_insert_with(|| Suspect {
            number,
            failures: 0,
            failures_in_row: 0,
            why: String::new(),
            turn: Turn::Others,
        });
        let is_suspected = suspect.number == number;
        if is_suspected {
            (suspect.why, suspect.turn) = (why.to_owned(), Turn::Others);
        }
        if is_suspected && !self.keeps_order {
            suspect.failures_in_row = suspect.failures_in_row.saturating_add(1);
            if suspect.failures + 1 == MAX_FAILURES && suspect.failures_in_row < LAST_ATTEMPTS {
                suspect.turn = Turn::Suspect;
            }
        }
        if is_suspected && self.keeps_order {
            suspect.failures += 1;
            if suspect.failures < MAX_FAILURES || !has_others {
                suspect.turn = Turn::Suspect;
            }
        }
        is_suspected
    }

    /// Ends the suspicion against an event, because the target has answered about it.
    pub(super) fn clear(&mut self, number: u64) {
        if self.suspect.as_ref().is_some_and(|suspect| suspect.number == number) {
            self.suspect = None;
        }
    }

    /// Returns the suspect if it has to be sent now: when it is its turn, or when there is nothing else to send.
    pub(super) fn take_turn(&mut self, has_others: bool) -> Option<u64> {
        let suspect = self.suspect.as_mut()?;
        let is_next = match suspect.turn {
            Turn::Others => !has_others,
            Turn::Suspect => true,
            Turn::InFlight => false,
        };
        if !is_next {
            return None;
        }
        suspect.turn = Turn::InFlight;
        Some(suspect.number)
    }

    /// Returns whether a suspect waits to be sent.
    pub(super) fn is_waiting(&self) -> bool {
        self.suspect.as_ref().is_some_and(|suspect| suspect.turn != Turn::InFlight)
    }

    /// Returns whether the next event has to follow at once, although the target has just failed.
    pub(super) fn needs_comparison(&self) -> bool {
        self.keeps_order && self.suspect.as_ref().is_some_and(|suspect| suspect.turn == Turn::Others)
    }

    /// Records whether the target accepted events of a request. Returns the suspect with the reason if it has to be
    /// refused.
    pub(super) fn judge(&mut self, sent: &[u64], has_accepted: bool) -> Option<(u64, String)> {
        let suspect = self.suspect.as_mut()?;
        if suspect.turn != Turn::Others || sent.contains(&suspect.number) {
            return None;
        }
        (suspect.turn, suspect.failures_in_row) = (Turn::Suspect, 0);
        suspect.failures += u32::from(has_accepted && !self.keeps_order);
        if !has_accepted || suspect.failures < MAX_FAILURES {
            return None;
        }
        let Suspect { number, why, .. } = self.suspect.take()?;
        let why = format!(
            "the target failed {MAX_FAILURES} times with this event alone, and accepted others in between: {why}"
        );
        Some((number, why))
    }
}
