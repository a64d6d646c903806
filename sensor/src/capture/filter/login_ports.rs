//! Captures more of the frames of SIP, MQTT and DNS, whose credentials and answers often lie beyond the usual snap length.

use super::{Instruction, MAX_INSTRUCTIONS, assemble::assemble, compile::compile, expression, op, step};
use netguard_detect::{evidence::PARSED_LOGIN_PORTS, packet::LinkType};

const LOGIN_SNAP_LENGTH: u32 = 4_096;

/// Lets a program that accepts `snap` bytes of a frame accept more on these ports, if it has room for that.
pub(crate) fn capture_whole_logins(program: &mut Vec<Instruction>, link: LinkType, snap: u32) {
    let ports = PARSED_LOGIN_PORTS.map(|port| format!("port {port}")).join(" or ");
    // The length comes first, since a load beyond the end of a frame would drop it.
    let wanted = expression::parse(&format!("greater {snap} and ({ports} or port 53)")).ok();
    let Some(test) = wanted.and_then(|wanted| compile(&wanted, link).ok()) else { return };
    let choice = assemble(&test, LOGIN_SNAP_LENGTH);
    if snap >= LOGIN_SNAP_LENGTH || program.len() + choice.len() > MAX_INSTRUCTIONS {
        return;
    }
    let (accept, reject) = (step(op::RETURN, snap), step(op::RETURN, 0));
    for (to_end, instruction) in (0..).zip(program.iter_mut().rev()) {
        if *instruction == accept {
            *instruction = step(op::JUMP, to_end);
        }
    }
    program.extend(
        choice.into_iter().map(|instruction| if instruction == reject { accept } else { instruction }),
    );
}
