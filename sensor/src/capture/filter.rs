//! Leaves out frames before they reach the sensor: those that the operator excludes (`capture.filter`), and the traffic
//! of sensors with the coordinators. That traffic would otherwise cause reports, which cause more of it.
//!
//! All of it becomes one program for the classic packet filter (Documentation/networking/filter.rst). The kernel runs
//! it for the ring; [`Matcher`] runs it for the portable source and for files.
//!
//! Invariants: a program ends for every frame and reads nothing outside of it; an expression that cannot be translated
//! is refused, with the position of the mistake.

mod assemble;
mod bytecode;
mod compile;
mod coordinator_exclusion;
mod expression;
mod filtered;
mod first_packets;
mod interpreter;
mod login_ports;

pub use bytecode::ProgramError;
pub use coordinator_exclusion::MAX_COORDINATORS;
pub use expression::SyntaxError;
pub use filtered::{FilteredError, FilteredSource};
pub(crate) use first_packets::{FIRST_PACKET_BYTES, first_packets};
pub(crate) use login_ports::capture_whole_logins;

use crate::frame::Frame;
use netguard_detect::packet::LinkType;
use serde::Deserialize;
use std::{net::SocketAddr, str::FromStr};

/// One instruction of the filter, as `struct sock_filter` has it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Instruction {
    pub code: u16,
    pub jt: u8,
    pub jf: u8,
    pub k: u32,
}

/// `BPF_MAXINSNS`: the longest program that the kernel accepts.
pub const MAX_INSTRUCTIONS: usize = 4_096;

/// Opcodes (linux/bpf_common.h): class, size and mode in one number.
mod op {
    pub(super) const LOAD_WORD: u16 = 0x20;
    pub(super) const LOAD_HALF: u16 = 0x28;
    pub(super) const LOAD_BYTE: u16 = 0x30;
    pub(super) const LOAD_LENGTH: u16 = 0x80;
    pub(super) const LOAD_NUMBER: u16 = 0x00;
    pub(super) const LOAD_HALF_INDEXED: u16 = 0x48;
    /// X = 4 × (byte & 15): the length of an IPv4 header.
    pub(super) const LOAD_HEADER_LENGTH: u16 = 0xb1;
    pub(super) const A_TO_X: u16 = 0x07;
    pub(super) const AND: u16 = 0x54;
    pub(super) const JUMP: u16 = 0x05;
    pub(super) const JUMP_EQUAL: u16 = 0x15;
    pub(super) const JUMP_GREATER: u16 = 0x25;
    pub(super) const JUMP_GREATER_EQUAL: u16 = 0x35;
    pub(super) const JUMP_ANY_BIT: u16 = 0x45;
    pub(super) const RETURN: u16 = 0x06;
    pub(super) const RETURN_A: u16 = 0x16;
    /// Loads from this address on return what the kernel knows of the packet (linux/filter.h).
    pub(super) const KERNEL_DATA: u32 = 0xffff_f000;
    pub(super) const KERNEL_VLAN_TAG: u32 = KERNEL_DATA + 44;
    pub(super) const KERNEL_VLAN_TAG_PRESENT: u32 = KERNEL_DATA + 48;
}

fn step(code: u16, k: u32) -> Instruction {
    Instruction { code, jt: 0, jf: 0, k }
}

fn branch(code: u16, k: u32, jt: u8, jf: u8) -> Instruction {
    Instruction { code, jt, jf, k }
}

fn length(section: &[Instruction]) -> u32 {
    u32::try_from(section.len()).unwrap_or(u32::MAX)
}

/// Why a filter cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum FilterError {
    #[error(transparent)]
    Syntax(#[from] SyntaxError),
    #[error(transparent)]
    Program(#[from] ProgramError),
    #[error(
        "it needs a program of {instructions} instructions, and the kernel accepts {MAX_INSTRUCTIONS}: combine networks and ports"
    )]
    TooLong { instructions: usize },
    #[error("an expression cannot filter frames with the link type {0:?}")]
    Link(LinkType),
}

/// The frames that the operator wants to capture.
#[derive(Debug, Clone, Default, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct Filter(FilterSource);

impl TryFrom<String> for Filter {
    type Error = FilterError;

    fn try_from(text: String) -> Result<Self, FilterError> {
        text.parse()
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
enum FilterSource {
    #[default]
    Everything,
    Expression(expression::Node),
    Program(Vec<Instruction>),
}

impl FromStr for Filter {
    type Err = FilterError;

    /// Parses an expression in the syntax of pcap-filter(7), or a program as `tcpdump -ddd` prints one.
    fn from_str(text: &str) -> Result<Self, FilterError> {
        let text = text.trim();
        if text.is_empty() {
            return Ok(Self(FilterSource::Everything));
        }
        if bytecode::is_program(text) {
            return Ok(Self(FilterSource::Program(bytecode::parse(text)?)));
        }
        Ok(Self(FilterSource::Expression(expression::parse(text)?)))
    }
}

impl Filter {
    /// Returns the program that accepts up to `snap` bytes of each wanted frame, and nothing of TCP connections with
    /// the `coordinators` (at most [`MAX_COORDINATORS`]).
    ///
    /// Errors: [`FilterError::TooLong`], [`FilterError::Link`].
    pub fn program(
        &self,
        link: LinkType,
        coordinators: &[SocketAddr],
        snap: u32,
    ) -> Result<Vec<Instruction>, FilterError> {
        let mut wanted = match &self.0 {
            FilterSource::Everything => return Ok(coordinator_exclusion::program(link, coordinators, snap)),
            FilterSource::Expression(root) => assemble::assemble(&compile::compile(root, link)?, snap),
            FilterSource::Program(program) => program.clone(),
        };
        for instruction in &mut wanted {
            if instruction.code == op::RETURN {
                instruction.k = instruction.k.min(snap);
            }
        }
        let mut program = coordinator_exclusion::program(link, coordinators, snap);
        // Where the first program accepts a frame, it continues with the operator's filter, which expects both
        // registers to be 0.
        let end = program.len();
        for (at, instruction) in program.iter_mut().enumerate() {
            if *instruction == step(op::RETURN, snap) {
                *instruction = step(op::JUMP, u32::try_from(end - at - 1).unwrap_or(u32::MAX));
            }
        }
        program.extend([step(op::LOAD_NUMBER, 0), step(op::A_TO_X, 0)]);
        program.extend(wanted);
        if program.len() > MAX_INSTRUCTIONS {
            return Err(FilterError::TooLong { instructions: program.len() });
        }
        Ok(program)
    }
}

/// Runs a filter program on frames that no kernel has filtered.
#[derive(Debug, Clone)]
pub struct Matcher(Vec<Instruction>);

impl Matcher {
    /// Compiles a filter for frames of one link type.
    ///
    /// Errors: see [`Filter::program`].
    pub fn new(filter: &Filter, link: LinkType, coordinators: &[SocketAddr]) -> Result<Self, FilterError> {
        filter.program(link, coordinators, u32::MAX).map(Self)
    }

    /// Whether the program accepts the frame.
    #[must_use]
    pub fn matches(&self, frame: &Frame<'_>) -> bool {
        interpreter::run(&self.0, frame.bytes, frame.wire_length, frame.vlan) > 0
    }
}

#[cfg(test)]
mod tests;
