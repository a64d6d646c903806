//! The information classes of files, directories and volumes (MS-FSCC).

use crate::wire::{little, utf16};
use netguard_persona::FileStatus;

/// The seconds from 1601 to 1970.
const EPOCH: u64 = 11_644_473_600;
/// The size of the volume and its free space, in KiB.
const SPACE: [u64; 2] = [961_301_832, 412_775_140];

fn times(file: FileStatus) -> Vec<u8> {
    file.modified.saturating_add(EPOCH).saturating_mul(10_000_000).to_le_bytes().repeat(4)
}

fn sizes(file: FileStatus) -> Vec<u8> {
    if file.is_directory { 0 } else { file.size }.to_le_bytes().repeat(2)
}

fn attributes(file: FileStatus) -> [u8; 4] {
    little(if file.is_directory { 0x10 } else { 0x80 })
}

/// Returns the times, sizes and attributes, with which many answers begin.
pub(super) fn summary(file: FileStatus) -> Vec<u8> {
    [&times(file)[..], &sizes(file), &attributes(file)].concat()
}

fn counted(name: &str) -> Vec<u8> {
    [&little::<4>(utf16(name).len())[..], &utf16(name)].concat()
}

/// Returns an entry of a directory, without its link to the next.
pub(super) fn entry(class: usize, name: &str, file: FileStatus) -> Option<Vec<u8>> {
    // The classes differ in the fields between the name and its length: extended attributes, a short name, an id.
    let between = match class {
        1 => 0,
        2 => 4,
        3 => 30,
        37 => 40,
        38 => 16,
        12 => return Some([vec![0; 4], counted(name)].concat()),
        _ => return None,
    };
    Some(
        [&[0; 4][..], &summary(file), &little::<4>(utf16(name).len()), &vec![0; between], &utf16(name)]
            .concat(),
    )
}

/// Answers a query about a file (kind 1) or its volume (kind 2).
pub(super) fn query(kind: usize, class: usize, file: FileStatus) -> Option<Vec<u8>> {
    let basic = [&times(file)[..], &attributes(file), &[0; 4]].concat();
    let standard = [&sizes(file)[..], &[1, 0, 0, 0, 0, file.is_directory.into(), 0, 0]].concat();
    let ([total, free], sectors) = (SPACE.map(u64::to_le_bytes), [2, 512].map(little::<4>).concat());
    Some(match (kind, class) {
        (1, 4) => basic,
        (1, 5) => standard,
        (1, 6) => vec![0; 8],
        (1, 7) => vec![0; 4],
        (1, 18) => [basic, standard, vec![0; 32], counted("\\")].concat(),
        (1, 34) => [summary(file), vec![0; 4]].concat(),
        (2, 1) => vec![0; 24],
        (2, 3) => [&total[..], &free, &sectors].concat(),
        (2, 4) => [7, 0x20].map(little::<4>).concat(),
        (2, 5) => [[7, 255].map(little::<4>).concat(), counted("NTFS")].concat(),
        (2, 7) => [&total[..], &free, &free, &sectors].concat(),
        _ => return None,
    })
}
