//! Translates Python's regular expressions, with the tags of fail2ban, to grok patterns.
//!
//! Sensors match in linear time, so they have neither lookaheads nor backreferences. A pattern is written without these
//! assertions, and they are checked after the match. A match that passes is the one that Python finds, since it is the
//! first among more candidates. After a failed check Python would search on, whereas the pack skips the line.

mod date;
mod parse;
mod tree;
mod write;

pub(crate) use date::date_patterns;
pub(crate) use write::{Definitions, Pattern};
