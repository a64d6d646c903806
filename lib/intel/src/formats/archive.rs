//! Unpacks gzip and ZIP, and refuses other containers.

use crate::UnreadableList;
use flate2::read::MultiGzDecoder;
use std::{
    borrow::Cow,
    io::{Cursor, Read},
};
use zip::ZipArchive;

/// The first bytes of containers that are not unpacked, with what they are, and how to make a list of them. The advice names no
/// command of NetGuard, since the same file may be meant for `import` or for the allowlist.
const OTHER_CONTAINERS: [(&[u8], &str, &str); 6] = [
    (b"BZh", "compressed with bzip2", "unpack it with `bunzip2`"),
    (b"\xfd7zXZ\0", "compressed with xz", "unpack it with `unxz`"),
    (b"\x28\xb5\x2f\xfd", "compressed with zstd", "unpack it with `unzstd`"),
    (b"\xd0\xcf\x11\xe0", "a workbook", "save the sheet as CSV"),
    (b"%PDF", "a PDF document", "get the list as text"),
    (b"SQLite format 3\0", "a database", "export the list as text"),
];

/// Returns the one list in an archive, or the bytes themselves.
pub(super) fn unpack(bytes: &[u8], max_bytes: usize) -> Result<Cow<'_, [u8]>, UnreadableList> {
    match bytes {
        _ if bytes.len() > max_bytes => Err(UnreadableList::TooLarge(max_bytes)),
        [0x1f, 0x8b, ..] => read_all(max_bytes, &mut MultiGzDecoder::new(bytes)),
        [b'P', b'K', 3, 4, ..] => {
            let mut archive = ZipArchive::new(Cursor::new(bytes)).map_err(|_| UnreadableList::Damaged)?;
            let count = archive.len();
            let is_list = |index: &usize| {
                let Ok(file) = archive.by_index_raw(*index) else { return true };
                let path = String::from_utf8_lossy(file.name_raw()).to_lowercase();
                !file.is_dir()
                    && !["__macosx", ".ds_store", "readme", "licen"].iter().any(|it| path.contains(it))
            };
            let [index] = (0..count).filter(is_list).take(2).collect::<Vec<_>>()[..] else {
                let (what, how) = (
                    "a workbook, or a ZIP archive of several files",
                    "save the sheet as CSV, or unpack the archive",
                );
                return Err(UnreadableList::NotText { what, how });
            };
            read_all(max_bytes, &mut archive.by_index(index).map_err(|_| UnreadableList::Damaged)?)
        }
        _ => match OTHER_CONTAINERS.iter().find(|(magic, ..)| bytes.starts_with(magic)) {
            Some(&(_, what, how)) => Err(UnreadableList::NotText { what, how }),
            None => Ok(bytes.into()),
        },
    }
}

fn read_all(max_bytes: usize, file: &mut dyn Read) -> Result<Cow<'static, [u8]>, UnreadableList> {
    let mut bytes = Vec::new();
    file.take(max_bytes as u64 + 1).read_to_end(&mut bytes).map_err(|_| UnreadableList::Damaged)?;
    if bytes.len() > max_bytes { Err(UnreadableList::TooLarge(max_bytes)) } else { Ok(bytes.into()) }
}
