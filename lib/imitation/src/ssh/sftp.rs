//! SFTP, version 3 (draft-ietf-secsh-filexfer-02). `russh-sftp` would start a task, and await its files.

use crate::{
    dialogue::{Dialogue, Step},
    handles::Handles,
    wire::{take_counted, text},
};
use netguard_persona::{FileStatus, Visit};
use time::{OffsetDateTime, macros::format_description};

const INIT: u8 = 1;
const OPEN: u8 = 3;
const CLOSE: u8 = 4;
const READ: u8 = 5;
const WRITE: u8 = 6;
const LSTAT: u8 = 7;
const FSTAT: u8 = 8;
const SETSTAT: u8 = 9;
const FSETSTAT: u8 = 10;
const OPENDIR: u8 = 11;
const READDIR: u8 = 12;
const REMOVE: u8 = 13;
const MKDIR: u8 = 14;
const RMDIR: u8 = 15;
const REALPATH: u8 = 16;
const STAT: u8 = 17;
const RENAME: u8 = 18;
const STATUS: u8 = 101;
const HANDLE: u8 = 102;
const DATA: u8 = 103;
const NAME: u8 = 104;
const ATTRS: u8 = 105;
/// The flags of `OPEN` that create or empty a file.
const CREATES: u32 = 0x08 | 0x10;
/// The entries in an answer, as with OpenSSH.
const MAX_NAMES: usize = 100;

/// A type, and what follows the id of the request.
type Answer = (u8, Vec<u8>);

pub(super) struct Sftp {
    files: Handles,
    /// The handle and the permissions of the last new file, which exists once it is closed.
    new_mode: Option<(u32, u32)>,
}

fn take<const N: usize>(input: &mut &[u8]) -> Option<[u8; N]> {
    input.split_off(..N)?.try_into().ok()
}

fn count(number: usize) -> [u8; 4] {
    u32::try_from(number).unwrap_or(u32::MAX).to_be_bytes()
}

fn counted(bytes: impl AsRef<[u8]>) -> Vec<u8> {
    [&count(bytes.as_ref().len()), bytes.as_ref()].concat()
}

fn status(code: usize, message: &str) -> Answer {
    (STATUS, [&count(code)[..], &counted(message), &count(0)].concat())
}

/// Returns the permissions among attributes, which may begin with a size and with owners.
fn mode_in(mut attributes: &[u8]) -> Option<u32> {
    let [.., flags] = take::<4>(&mut attributes).filter(|[.., flags]| flags & 4 != 0)?;
    take(&mut attributes.get((flags & 3).count_ones() as usize * 8..)?).map(u32::from_be_bytes)
}

fn attributes(file: FileStatus) -> Vec<u8> {
    let mode = file.mode | if file.is_directory { 0o040_000 } else { 0o100_000 };
    let modified = file.modified.try_into().unwrap_or(0);
    [
        &count(0xf)[..],
        &file.size.to_be_bytes(),
        &[0, 0, mode, modified, modified].map(u32::to_be_bytes).concat(),
    ]
    .concat()
}

fn names(entries: &[(String, FileStatus)]) -> Option<Answer> {
    let mut body = count(entries.len()).to_vec();
    for (name, file) in entries {
        let bits = u32::from(file.is_directory) << 9 | file.mode & 0o777;
        let mode: String = (0..10)
            .rev()
            .zip("drwxrwxrwx".chars())
            .map(|(bit, c)| if bits >> bit & 1 == 1 { c } else { '-' })
            .collect();
        let date = OffsetDateTime::from_unix_timestamp(file.modified.try_into().ok()?).ok()?;
        let date = date.format(format_description!("[month repr:short] [day padding:space]  [year]")).ok()?;
        let line = format!("{mode}    1 root     root     {:8} {date} {name}", file.size);
        body.extend([counted(name), counted(line), attributes(*file)].concat());
    }
    Some((NAME, body))
}

impl Sftp {
    pub(super) const fn new(files: Handles) -> Self {
        Self { files, new_mode: None }
    }

    /// Returns `None` if the request is malformed, or its file is missing.
    fn answer(&mut self, kind: u8, mut fields: &[u8]) -> Option<Answer> {
        let (first, files) = (take_counted(&mut fields, 4)?, &mut self.files);
        let (path, id) = (text(first), first.try_into().ok().map(u32::from_be_bytes));
        let (success, end) = (|()| status(0, "Success"), || Some(status(1, "End of file")));
        match kind {
            OPEN | OPENDIR => {
                let creates = kind == OPEN && u32::from_be_bytes(take(&mut fields)?) & CREATES != 0;
                let id = files.open(&path, creates)?;
                self.new_mode = Some(id).zip(mode_in(fields).filter(|_| creates));
                Some((HANDLE, counted(id.to_be_bytes())))
            }
            CLOSE => {
                let (path, closed) = (files.path(id?)?, files.close(id?));
                if let Some((_, mode)) = self.new_mode.take_if(|(of, _)| Some(*of) == id) {
                    files.shell.change(&path, &path, Some(mode));
                }
                closed.map(success)
            }
            READ => {
                let (offset, length) =
                    (u64::from_be_bytes(take(&mut fields)?), u32::from_be_bytes(take(&mut fields)?));
                let data = files.read(id?, offset, length as usize)?;
                if data.is_empty() { end() } else { Some((DATA, counted(data))) }
            }
            WRITE => {
                let written =
                    files.write(id?, u64::from_be_bytes(take(&mut fields)?), take_counted(&mut fields, 4)?);
                Some(written.map_or_else(|| status(4, "Failure"), success))
            }
            READDIR => {
                let (all, handle) = (files.list(id?)?, files.get(id?)?);
                let Some(next) = all.get(handle.listed..).and_then(|rest| rest.chunks(MAX_NAMES).next())
                else {
                    return end();
                };
                handle.listed += next.len();
                names(next)
            }
            FSETSTAT => {
                self.new_mode = id.zip(mode_in(fields)).or(self.new_mode);
                Some(success(()))
            }
            STAT | LSTAT => Some((ATTRS, attributes(files.status(&path)?))),
            FSTAT => Some((ATTRS, attributes(files.status(&files.path(id?)?)?))),
            SETSTAT => files.shell.change(&path, &path, mode_in(fields)).map(success),
            REMOVE | RMDIR => files.shell.remove(&path).map(success),
            MKDIR => files.shell.make_directory(&path).map(success),
            REALPATH => names(&[(files.shell.absolute(&path)?, FileStatus::default())]),
            RENAME => files.shell.change(&path, &text(take_counted(&mut fields, 4)?), None).map(success),
            _ => Some(status(8, "Operation unsupported")),
        }
    }
}

/// Answers requests without a connection, so that a fuzz target needs no key exchange.
pub fn answer_sftp(visit: &Visit, mut requests: &[u8]) {
    let mut server = Sftp::new(Handles::new(visit.shell("root", false)));
    while server.step(&mut requests, OffsetDateTime::UNIX_EPOCH).is_some_and(|step| step.exit.is_none()) {}
}

impl Dialogue for Sftp {
    fn step(&mut self, input: &mut &[u8], _: OffsetDateTime) -> Option<Step> {
        Some(match take_counted(input, 4)?.split_first_chunk::<5>() {
            None => Step::last([]),
            Some(([INIT, ..], _)) => Step::send(counted([2, 0, 0, 0, 3])),
            Some(([kind, request @ ..], fields)) => {
                let (kind, body) = self.answer(*kind, fields).unwrap_or_else(|| status(2, "No such file"));
                Step::send(counted([&[kind][..], request, &body].concat()))
            }
        })
    }

    fn held_bytes(&self) -> usize {
        self.files.held_bytes()
    }
}
