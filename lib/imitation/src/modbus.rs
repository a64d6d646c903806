//! Modbus over TCP: a controller that identifies itself, and whose registers can only be read.

use crate::{
    dialogue::{Dialogue, Step},
    wire::{little, take_counted},
};
use netguard_persona::{Observation, Visit};
use time::OffsetDateTime;

/// The functions that write coils, registers and files.
const WRITES: [u8; 7] = [5, 6, 15, 16, 21, 22, 23];
const REGISTERS: usize = 1024;
const ILLEGAL_FUNCTION: u8 = 1;
const ILLEGAL_ADDRESS: u8 = 2;
const ILLEGAL_VALUE: u8 = 3;

pub(crate) struct Modbus(pub(crate) Visit);

impl Modbus {
    /// Returns the data of the answer, or an exception.
    fn answer(&self, function: u8, data: &[u8], now: OffsetDateTime) -> Result<Vec<u8>, u8> {
        let seed = self.0.persona().derive("modbus");
        match (function, data) {
            (3 | 4, &[high, low, 0, count @ 1..=125]) => {
                let first = usize::from(u16::from_be_bytes([high, low]));
                let addresses = first..first + usize::from(count);
                if addresses.end > REGISTERS {
                    return Err(ILLEGAL_ADDRESS);
                }
                // Input registers are measurements, which drift.
                let drift = if function == 4 { now.minute() % 8 } else { 0 };
                let values =
                    addresses.flat_map(|at| [seed[at % 31] % 4, seed[at % 32] ^ seed[at % 29] ^ drift]);
                Ok([count * 2].into_iter().chain(values).collect())
            }
            (43, &[14, 4, 3..=255]) => Err(ILLEGAL_ADDRESS),
            (43, &[14, access @ 1..=4, first]) => {
                let revision = format!("v2.{}", 4 + seed[0] % 6);
                let objects = ["Schneider Electric", "BMX P34 2020", &revision];
                let first = if first > 2 { 0 } else { first };
                let count = if access == 4 { 1 } else { 3 - first };
                let mut answer = vec![14, access, 0x81, 0, 0, count];
                for (id, object) in (0..3).zip(objects).skip(first.into()).take(count.into()) {
                    answer.extend([&[id], &little::<1>(object.len()), object.as_bytes()].concat());
                }
                Ok(answer)
            }
            (3 | 4, _) | (43, [14, ..]) => Err(ILLEGAL_VALUE),
            _ => Err(ILLEGAL_FUNCTION),
        }
    }
}

impl Dialogue for Modbus {
    fn step(&mut self, input: &mut &[u8], now: OffsetDateTime) -> Option<Step> {
        // The protocol number and the high byte of the length are zero.
        let header @ [_, _, 0, 0, 0] = input.split_off(..5)? else { return Some(Step::last([])) };
        let &[unit, function, ref data @ ..] = take_counted(input, 1)? else { return Some(Step::last([])) };
        let line = format!("unit {unit} function {function} {data:02x?}");
        let harmless = !WRITES.contains(&function);
        self.0.report(Observation::Request { line, content: String::new(), harmless });
        let answer = match self.answer(function, data, now) {
            Ok(data) => [vec![unit, function], data].concat(),
            Err(exception) => vec![unit, function | 0x80, exception],
        };
        Some(Step::send([header, &little::<1>(answer.len()), &answer].concat()))
    }
}
