//! Parts that several pages share.

mod actor;
mod assets;
mod conversations;
mod decisions;
mod link;
mod missing;
mod page;
mod shell;
mod time;

pub(crate) use actor::{action, actor};
pub(crate) use assets::asset;
pub(crate) use conversations::{affected_peers, conversations, flows_of};
pub(crate) use decisions::{Enforcement, count, counted, decisions_table, explain_link, state};
pub(crate) use link::link;
pub(crate) use missing::{Gap, describe_gap, find_gaps, gap, host_link, notices};
pub(crate) use page::{Place, page};
pub(crate) use shell::shell;
pub(crate) use time::{Moment, format_length};
