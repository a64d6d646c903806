//! The share of a guest, with the files below `/srv`.
//!
//! Invariant: a link can make a file manager list and read it, so only an upload is an act.

use super::{
    Answer, HEADER, NOT_SUPPORTED, SUCCESS, error, information,
    server_service::{self, SHARE},
};
use crate::{
    handles::Handles,
    intent::report_harmless,
    wire::{from_utf16, little, number_at},
};
use netguard_persona::{FileStatus, Observation, Visit};

const ROOT: &str = "/srv";
const TREE_CONNECT: usize = 3;
const TREE_DISCONNECT: usize = 4;
const CREATE: usize = 5;
const CLOSE: usize = 6;
const FLUSH: usize = 7;
const READ: usize = 8;
pub(super) const WRITE: usize = 9;
const LOCK: usize = 10;
const IOCTL: usize = 11;
const QUERY_DIRECTORY: usize = 14;
const QUERY_INFO: usize = 16;
const SET_INFO: usize = 17;
const NO_MORE_FILES: u32 = 0x8000_0006;
const NO_SUCH_FILE: u32 = 0xc000_000f;
const END_OF_FILE: u32 = 0xc000_0011;
const NAME_NOT_FOUND: u32 = 0xc000_0034;
const NAME_COLLISION: u32 = 0xc000_0035;
const BAD_NETWORK_NAME: u32 = 0xc000_00cc;
const NOT_FOUND: u32 = 0xc000_0225;
const PIPE_TRANSCEIVE: usize = 0x0011_c017;
const DFS_REFERRALS: usize = 0x0006_0194;
/// Options of `CREATE`.
const DIRECTORY: usize = 1;
const DELETE_ON_CLOSE: usize = 0x1000;
/// The types of the two shares, which are also the ids of their trees.
const DISK: u8 = 1;
const PIPES: u8 = 2;
const MAX_NAME_BYTES: usize = 1_024;
const MAX_LISTING: usize = 32 << 10;

pub(super) struct Share {
    visit: Visit,
    pub(super) files: Handles,
    /// The tree of the current request.
    pub(super) tree: u8,
    /// The answer that waits in the pipe.
    piped: Vec<u8>,
}

/// A request. Places count from the end of its header.
#[derive(Clone, Copy)]
pub(super) struct Request<'a>(pub(super) &'a [u8]);

impl<'a> Request<'a> {
    pub(super) fn number(self, place: usize, width: usize) -> Option<usize> {
        number_at(self.0, HEADER + place, width)
    }

    pub(super) fn file_offset(self) -> Option<u64> {
        Some(u64::from_le_bytes(*self.0.get(HEADER + 8..)?.first_chunk()?))
    }

    fn buffer(self, offset_at: usize, length: usize) -> Option<&'a [u8]> {
        self.0.get(self.number(offset_at, 2)?..).unwrap_or_default().get(..length)
    }

    fn name(self, place: usize) -> Option<String> {
        self.buffer(place, self.number(place + 2, 2).filter(|length| *length <= MAX_NAME_BYTES)?)
            .map(from_utf16)
    }
}

fn path_of(name: &str) -> Option<String> {
    name.split(['\\', '/'])
        .all(|component| component != "..")
        .then(|| format!("{ROOT}/{}", name.replace('\\', "/")))
}

/// Returns whether file managers and office programs write such a file when they only show a folder or a document.
fn is_written_automatically(path: &str) -> bool {
    let name = path.rsplit('/').next().unwrap_or_default().to_lowercase();
    name.starts_with(['.', '~'])
        || name.contains(':')
        || ["thumbs.db", "desktop.ini", ".tmp"].iter().any(|it| name.ends_with(it))
}

fn with_output(output: Vec<u8>) -> Answer {
    (SUCCESS, [&[9, 0, 72, 0], &little::<4>(output.len())[..], &output].concat())
}

pub(super) fn written(length: usize) -> Answer {
    (SUCCESS, [17, length, 0, 0].map(little::<4>).concat())
}

impl Share {
    pub(super) fn new(visit: Visit) -> Self {
        Self { files: Handles::new(visit.shell("root", false)), visit, tree: 0, piped: Vec::new() }
    }

    /// Returns the handle at a place. In a chain of requests, it may stand for the file that was just opened.
    pub(super) fn handle(&self, request: Request<'_>, place: usize) -> Option<u32> {
        request
            .number(place, 4)?
            .try_into()
            .ok()
            .map(|id| if id == u32::MAX { self.files.newest } else { id })
    }

    /// Returns `None` for a malformed request.
    pub(super) fn answer(&mut self, command: usize, request: Request<'_>) -> Option<Answer> {
        self.tree = request.0.get(36).copied().filter(|tree| *tree != u8::MAX).unwrap_or(self.tree);
        let is_pipe = self.tree == PIPES;
        Some(match command {
            TREE_CONNECT => self.connect(&request.name(4)?),
            TREE_DISCONNECT | FLUSH | LOCK => (SUCCESS, vec![4, 0, 0, 0]),
            CREATE => self.create(request).unwrap_or_else(|| error(NAME_NOT_FOUND)),
            CLOSE => {
                self.close(self.handle(request, 8)?);
                (SUCCESS, [&[60][..], &[0; 59]].concat())
            }
            READ => self.read(request)?,
            WRITE => {
                let data = request.buffer(2, request.number(4, 4)?)?;
                match is_pipe {
                    true => self.piped = server_service::answer(data)?,
                    false => self.files.write(self.handle(request, 16)?, request.file_offset()?, data)?,
                }
                written(data.len())
            }
            IOCTL if is_pipe && request.number(4, 4)? == PIPE_TRANSCEIVE => {
                let output = server_service::answer(request.buffer(24, request.number(28, 4)?)?)?;
                let places = [112, 0, 112, output.len(), 0, 0].map(little::<4>).concat();
                (
                    SUCCESS,
                    [&[49, 0, 0, 0], request.0.get(HEADER + 4..HEADER + 24)?, &places, &output].concat(),
                )
            }
            IOCTL if request.number(4, 4)? == DFS_REFERRALS => error(NOT_FOUND),
            QUERY_DIRECTORY => self.list(request)?,
            QUERY_INFO => {
                let file =
                    self.files.path(self.handle(request, 24)?).and_then(|path| self.files.status(&path));
                let output = information::query(
                    request.number(2, 1)?,
                    request.number(3, 1)?,
                    file.unwrap_or_default(),
                );
                output.map_or_else(|| error(NOT_SUPPORTED), with_output)
            }
            SET_INFO => self.set(request).map(|()| (SUCCESS, vec![2, 0]))?,
            _ => error(NOT_SUPPORTED),
        })
    }

    fn connect(&mut self, path: &str) -> Answer {
        let name = path.rsplit('\\').next().unwrap_or_default();
        report_harmless(&self.visit, format!("connect {name}"), "");
        self.tree = match &*name.to_lowercase() {
            SHARE => DISK,
            "ipc$" => PIPES,
            _ => return error(BAD_NETWORK_NAME),
        };
        (SUCCESS, [&[16, 0, self.tree, 0][..], &[0; 8], &little::<4>(0x001f_01ff)].concat())
    }

    fn create(&mut self, request: Request<'_>) -> Option<Answer> {
        let (name, disposition, options) =
            (request.name(44)?, request.number(36, 4)?, request.number(40, 4)?);
        let opened = |id: u32, action, file| {
            let id = u64::from(id).to_le_bytes().repeat(2);
            (
                SUCCESS,
                [&[89, 0, 0, 0, action, 0, 0, 0][..], &information::summary(file), &[0; 4], &id, &[0; 8]]
                    .concat(),
            )
        };
        if self.tree == PIPES {
            return name
                .eq_ignore_ascii_case("srvsvc")
                .then(|| opened(u32::MAX - 1, 1, FileStatus::default()));
        }
        let path = path_of(&name)?;
        // The dispositions are: supersede, open, create, open or create, overwrite, overwrite or create.
        let creates = match (disposition, self.files.status(&path)) {
            (2, Some(_)) => return Some(error(NAME_COLLISION)),
            (1, _) | (3, Some(_)) | (4, None) => false,
            _ => true,
        };
        if creates && options & DIRECTORY != 0 {
            self.files.shell.make_directory(&path)?;
        }
        let id = self.files.open(&path, creates && options & DIRECTORY == 0)?;
        self.files.get(id)?.is_deleted = options & DELETE_ON_CLOSE != 0;
        Some(opened(id, 1 + u8::from(creates), self.files.status(&path)?))
    }

    fn read(&mut self, request: Request<'_>) -> Option<Answer> {
        let (id, offset) = (self.handle(request, 16)?, request.file_offset()?);
        let data = match self.tree {
            PIPES => std::mem::take(&mut self.piped),
            _ => self.files.read(id, offset, request.number(4, 4)?)?,
        };
        if let Some(path) = self.files.path(id).filter(|_| offset == 0) {
            report_harmless(&self.visit, format!("read {path}"), "");
        }
        let body = [&[17, 0, 80, 0][..], &little::<4>(data.len()), &[0; 8], &data].concat();
        Some(if data.is_empty() { error(END_OF_FILE) } else { (SUCCESS, body) })
    }

    fn close(&mut self, id: u32) {
        let path = self.files.get(id).filter(|handle| handle.has_content()).map(|handle| handle.path.clone());
        self.files.close(id);
        // The block comes after the file, which it would otherwise cut off.
        if let Some(path) = path {
            let (line, harmless) = (format!("write {path}"), is_written_automatically(&path));
            self.visit.report(Observation::Request { line, content: String::new(), harmless });
        }
    }

    fn list(&mut self, request: Request<'_>) -> Option<Answer> {
        const RESTARTS: usize = 0x11;
        let (id, pattern) = (self.handle(request, 8)?, request.name(24)?.to_lowercase().replace("*.*", "*"));
        let mut entries = self.files.list(id)?;
        entries.retain(|(name, _)| match (name.to_lowercase(), pattern.split_once(['*', '<'])) {
            (name, Some((start, end))) => name.starts_with(start) && name.ends_with(end),
            (name, None) => pattern.is_empty() || name == pattern,
        });
        let (handle, room) = (self.files.get(id)?, request.number(28, 4)?.min(MAX_LISTING));
        if request.number(3, 1)? & RESTARTS != 0 {
            handle.listed = 0;
        }
        let (mut output, mut last) = (Vec::new(), 0);
        for (name, file) in entries.iter().skip(handle.listed) {
            let entry = information::entry(request.number(2, 1)?, name, *file)?;
            let length = (4 + entry.len()).next_multiple_of(8);
            if output.len() + length > room {
                break;
            }
            (last, handle.listed) = (output.len(), handle.listed + 1);
            output.extend(little::<4>(length).into_iter().chain(entry));
            output.resize(last + length, 0);
        }
        let Some(link) = output.get_mut(last..last + 4) else {
            return Some(error(if entries.is_empty() { NO_SUCH_FILE } else { NO_MORE_FILES }));
        };
        link.fill(0);
        Some(with_output(output))
    }

    /// Renames or deletes a file. Other changes have no effect.
    fn set(&mut self, request: Request<'_>) -> Option<()> {
        const RENAME: usize = 10;
        const DISPOSITION: usize = 13;
        let (id, value) = (self.handle(request, 16)?, request.buffer(8, request.number(4, 4)?)?);
        match request.number(3, 1)? {
            RENAME => {
                let name = from_utf16(value.get(20..)?.get(..number_at(value, 16, 4)?)?);
                self.files.shell.change(&self.files.path(id)?, &path_of(&name)?, None)?;
            }
            DISPOSITION => self.files.get(id)?.is_deleted = *value.first()? != 0,
            _ => {}
        }
        Some(())
    }
}
