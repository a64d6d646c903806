//! Which client used which service, how often and how much, in a window of time.

mod conn_state;
mod totals;

pub use conn_state::ConnState;
pub use totals::{ConnStates, Conversation, ConversationTotals, ConversationWindow, keep_largest};
