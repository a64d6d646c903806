//! Sigma rules for the logs of web servers, sshd, syslog and auditd, and for processes, as far as the records of
//! auditd show them.
//!
//! [`SigmaReader`] parses the files of a pack, [`SigmaRules`] compiles several packs, and [`SigmaEngine`] judges
//! lines. A rule is about one event. Correlations define how many events are an attack.
//!
//! rsigma-eval 0.23 is not used, since the size of its regular expressions cannot be limited. Each may take the
//! default of 10 MiB, instead of 256 KiB.
//!
//! Invariants: a rule that cannot work as its author intended is disabled and reported; a rule runs only on lines
//! that contain one of its texts; the events that are counted on this host are limited.

mod audit;
mod check;
mod condition;
mod correlation;
mod counts;
mod definition;
mod detection;
mod engine;
mod expression;
mod field;
mod file;
mod log_source;
mod modifiers;
mod needed_texts;
mod output;
mod pack;
mod pattern;
mod processes;
mod reader;
mod record;
mod regular_expression;
mod selection;
mod severity;
mod text_index;

pub use engine::{SigmaEngine, SigmaRules};
pub use pack::SigmaPack;
pub use reader::SigmaReader;

#[cfg(test)]
mod tests;
