//! Counts the events that a target refuses. A few refusals mean bad events; many mean that the target expects
//! another format.

use std::collections::VecDeque;

/// Maximum number of refused events that the ledger lists for an output.
const MAX_LISTED: usize = 1_000;
/// The number of latest events of which a share may be refused, and that share.
const WINDOW: usize = 1_000;
const MAX_IN_WINDOW: usize = WINDOW / 10;

/// The refusals of one output.
#[derive(Debug)]
pub(super) struct Refusals {
    listed: usize,
    /// Whether each of the latest events was refused.
    latest: VecDeque<bool>,
    /// The number of refused events in `latest`.
    in_window: usize,
}

impl Refusals {
    pub(super) fn new(listed: usize) -> Self {
        Self { listed, latest: VecDeque::with_capacity(WINDOW), in_window: 0 }
    }

    /// Sets the number of listed events. It decreases when an admin lets them be sent again.
    pub(super) fn set_listed(&mut self, listed: usize) {
        self.listed = listed;
    }

    /// Forgets the latest events, after a person has acted on the refused ones.
    pub(super) fn forget(&mut self) {
        self.latest.clear();
        self.in_window = 0;
    }

    /// Counts a refused event.
    ///
    /// Errors: too many events are refused, so this one has to wait.
    pub(super) fn count_refused(&mut self) -> Result<(), String> {
        if self.in_window >= MAX_IN_WINDOW {
            return Err(format!(
                "the target refused {MAX_IN_WINDOW} of the last {WINDOW} events, so it may expect other fields: check its settings, then continue with `netguard outputs retry`"
            ));
        }
        if self.listed >= MAX_LISTED {
            return Err(format!(
                "{MAX_LISTED} refused events are listed: correct the reason and send them again with `netguard outputs retry`, or remove them from the list with `netguard outputs forget`"
            ));
        }
        self.listed += 1;
        self.push(true);
        Ok(())
    }

    pub(super) fn count_delivered(&mut self, events: u64) {
        for _ in 0..events.min(WINDOW as u64) {
            self.push(false);
        }
    }

    fn push(&mut self, is_refused: bool) {
        if self.latest.len() == WINDOW && self.latest.pop_front() == Some(true) {
            self.in_window -= 1;
        }
        self.latest.push_back(is_refused);
        self.in_window += usize::from(is_refused);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tenth_of_the_latest_events_may_be_refused() {
        let mut refusals = Refusals::new(0);
        for _ in 0..MAX_IN_WINDOW {
            assert_eq!(refusals.count_refused(), Ok(()));
        }
        assert!(refusals.count_refused().unwrap_err().contains("100 of the last 1000"));
        refusals.forget();
        for _ in 0..MAX_IN_WINDOW {
            assert_eq!(refusals.count_refused(), Ok(()), "a person has decided to continue");
        }
        assert!(refusals.count_refused().is_err());
        refusals.count_delivered(5_000);
        assert_eq!(refusals.count_refused(), Ok(()));
    }

    #[test]
    fn the_list_in_the_ledger_is_limited() {
        let mut refusals = Refusals::new(MAX_LISTED);
        assert!(refusals.count_refused().unwrap_err().contains("outputs retry"));
        refusals.set_listed(0);
        assert_eq!(refusals.count_refused(), Ok(()));
    }
}
