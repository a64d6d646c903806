//! The bytes of a capture: from a file or from standard input, decompressed by an external program where necessary.

use super::{FileError, read_up_to};
use netguard_client::progress::Progress;
use std::{
    fmt,
    fs::{self, File},
    io::{self, BufRead as _, BufReader, Cursor, IsTerminal as _, Read},
    os::unix::fs::FileTypeExt as _,
    path::Path,
    process::{Child, Command, Stdio},
    thread,
};

/// The path that means standard input, as in other programs.
const STANDARD_INPUT: &str = "-";
/// Layers of compression that are removed. A file with more of them is no capture.
const MAX_LAYERS: usize = 3;
/// Bytes by which the format of a file is recognised.
const START_BYTES: usize = 32;
const BUFFER_BYTES: usize = 256 << 10;
/// Bytes of a program's error message that are reported at most.
const MAX_ERROR_BYTES: u64 = 600;

/// The bytes of a capture, from any input.
pub struct CaptureInput(BufReader<Box<dyn Read + Send>>);

impl CaptureInput {
    /// Whether it begins as text does. The first bytes of pcapng are ends of lines.
    pub(crate) fn is_text(&mut self) -> bool {
        match self.0.fill_buf().unwrap_or_default() {
            [] | [b'\n', b'\r', b'\r', ..] => false,
            [0xef, 0xbb, 0xbf, ..] | [0xff, 0xfe, ..] | [0xfe, 0xff, ..] => true,
            // Some formats of captures begin with their name, which a zero byte ends.
            start if start.iter().take(START_BYTES).any(|byte| *byte == 0) => false,
            start => start.iter().take(6).all(|byte| byte.is_ascii_graphic() || byte.is_ascii_whitespace()),
        }
    }
}

impl Read for CaptureInput {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.0.read(buffer)
    }
}

impl fmt::Debug for CaptureInput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("CaptureInput").finish()
    }
}

/// A compression format, recognised by the first bytes of a file, and the program that decompresses it.
struct Compression {
    magic: &'static [u8],
    program: &'static str,
    /// The Debian package with the program.
    package: &'static str,
    /// The program's exit code for a warning, after which the output is complete nevertheless.
    warning_code: Option<i32>,
}

const COMPRESSIONS: &[Compression] = &[
    Compression { magic: b"\x1f\x8b", program: "gzip", package: "gzip", warning_code: Some(2) },
    Compression { magic: b"\xfd7zXZ\0", program: "xz", package: "xz-utils", warning_code: Some(2) },
    Compression { magic: b"\x28\xb5\x2f\xfd", program: "zstd", package: "zstd", warning_code: None },
    Compression { magic: b"BZh", program: "bzip2", package: "bzip2", warning_code: None },
    Compression { magic: b"\x04\x22\x4d\x18", program: "lz4", package: "lz4", warning_code: None },
];

/// Opens a capture; `-` is standard input.
///
/// Errors: it cannot be read, or it is compressed and the program to decompress it is not installed.
pub(crate) fn open(path: &Path) -> Result<CaptureInput, FileError> {
    let failed = |error| FileError::Open { path: path.to_owned(), error };
    let source: Box<dyn Read + Send> = if path == Path::new(STANDARD_INPUT) {
        Box::new(io::stdin())
    } else {
        let file = File::open(path).map_err(failed)?;
        let metadata = file.metadata().map_err(failed)?;
        if metadata.is_dir() {
            return Err(failed(io::ErrorKind::IsADirectory.into()));
        }
        // Records that reach the terminal, also through another program, would mix with the line of progress.
        let is_piped = fs::metadata("/dev/stdout").is_ok_and(|out| out.file_type().is_fifo());
        let progress = if is_piped || io::stdout().is_terminal() {
            Progress::default()
        } else {
            Progress::start("reading")
        };
        Box::new(progress.reading(file, metadata.len()))
    };
    Ok(buffered(unpacked(source, path)?))
}

/// Removes all layers of compression from the content of a file.
///
/// Errors: as [`open`].
pub(crate) fn unpacked(
    mut source: Box<dyn Read + Send>,
    path: &Path,
) -> Result<Box<dyn Read + Send>, FileError> {
    let failed = |error| FileError::Open { path: path.to_owned(), error };
    for _ in 0..MAX_LAYERS {
        let mut start = vec![0; START_BYTES];
        let got = read_up_to(&mut source, &mut start).map_err(failed)?;
        start.truncate(got);
        let compression = COMPRESSIONS.iter().find(|known| start.starts_with(known.magic));
        let input = Cursor::new(start).chain(source);
        source = match compression {
            Some(compression) => Box::new(Decompressor::start(compression, input)?),
            None => return Ok(Box::new(input)),
        };
    }
    Ok(source)
}

fn buffered(source: impl Read + Send + 'static) -> CaptureInput {
    CaptureInput(BufReader::with_capacity(BUFFER_BYTES, Box::new(source)))
}

/// The output of a program that decompresses a capture.
struct Decompressor {
    compression: &'static Compression,
    child: Child,
    is_finished: bool,
}

impl Decompressor {
    fn start(
        compression: &'static Compression,
        mut compressed: impl Read + Send + 'static,
    ) -> Result<Self, FileError> {
        let Compression { program, package, .. } = *compression;
        let mut child = Command::new(program)
            .arg("-dc")
            .env("LC_ALL", "C")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .map_err(|error| FileError::Compressed { program, package, error })?;
        if let Some(mut stdin) = child.stdin.take() {
            // The thread ends with the input, or when the program exits.
            thread::spawn(move || io::copy(&mut compressed, &mut stdin));
        }
        Ok(Self { compression, child, is_finished: false })
    }

    /// Waits until the program exits.
    ///
    /// Errors: the program failed, for example because the file is truncated.
    fn finish(&mut self) -> io::Result<()> {
        self.is_finished = true;
        let mut message = String::new();
        if let Some(stderr) = self.child.stderr.take() {
            stderr.take(MAX_ERROR_BYTES).read_to_string(&mut message)?;
        }
        let status = self.child.wait()?;
        let warned =
            self.compression.warning_code.is_some() && status.code() == self.compression.warning_code;
        if status.success() || warned {
            return Ok(());
        }
        let message = message.trim().trim_start_matches(self.compression.program).trim_start_matches(": ");
        Err(io::Error::other(format!("{}: {message}", self.compression.program)))
    }
}

impl Read for Decompressor {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let got = match &mut self.child.stdout {
            Some(stdout) if !self.is_finished => stdout.read(buffer)?,
            _ => 0,
        };
        if got == 0 && !buffer.is_empty() && !self.is_finished {
            self.finish()?;
        }
        Ok(got)
    }
}

impl Drop for Decompressor {
    fn drop(&mut self) {
        if !self.is_finished {
            let _ = self.child.kill();
            let _ = self.child.wait();
        }
    }
}
