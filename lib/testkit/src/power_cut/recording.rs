//! Runs a process and returns its changes to the files below one directory, in order. `recorder.c` records them inside
//! the process.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

/// One change or one sync. Files are identified by their inode, and names are relative to the directory.
#[derive(Debug)]
pub enum Operation {
    Create { name: String, file: u64 },
    CreateDir { name: String, file: u64 },
    Write { file: u64, at: usize, data: Vec<u8> },
    Resize { file: u64, length: usize },
    Sync { file: u64, how: Sync },
    Rename { from: String, to: String },
    Remove { name: String },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sync {
    /// `fsync`
    All,
    /// `fdatasync`
    Data,
}

/// The compiled library of `recorder.c`.
#[derive(Debug)]
pub struct Recorder(PathBuf);

impl Recorder {
    /// Compiles the library in `dir`. A C compiler is always there, since the dependency `ring` needs one.
    pub fn build(dir: &Path) -> Self {
        let (source, library) = (dir.join("recorder.c"), dir.join("recorder.so"));
        fs::write(&source, include_str!("recorder.c")).unwrap();
        let mut compiler = Command::new("cc");
        compiler.args(["-shared", "-fPIC", "-O1", "-pthread", "-o"]).arg(&library).arg(&source);
        assert!(compiler.status().unwrap().success(), "{compiler:?}");
        Self(library)
    }

    /// Runs `command` until it ends, and returns what it changed below `dir`.
    pub fn record(&self, dir: &Path, command: &mut Command) -> Vec<Operation> {
        let records = self.0.with_extension("records");
        let _ = fs::remove_file(&records);
        command
            .env("LD_PRELOAD", &self.0)
            .env("NETGUARD_RECORD_BELOW", dir)
            .env("NETGUARD_RECORD_TO", &records);
        let output = command.output().unwrap();
        let printed = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "{printed}");
        let bytes = fs::read(&records).unwrap();
        let mut rest = bytes.as_slice();
        let mut operations = Vec::new();
        while !rest.is_empty() {
            operations.push(Operation::read(&mut rest));
        }
        operations
    }
}

impl Operation {
    /// Reads one record as `note` in `recorder.c` writes it.
    fn read(bytes: &mut &[u8]) -> Self {
        let (what, name_length) = (number::<4>(bytes), number::<4>(bytes));
        let [file, at, length, data_length] = [(); 4].map(|()| number::<8>(bytes));
        let name = String::from_utf8(take(bytes, name_length).to_vec()).unwrap();
        let data = take(bytes, data_length).to_vec();
        let text = |data: Vec<u8>| String::from_utf8(data).unwrap();
        let file = file as u64;
        match what {
            1 => Self::Create { name, file },
            2 => Self::CreateDir { name, file },
            3 => Self::Write { file, at, data },
            4 => Self::Resize { file, length },
            5 => Self::Sync { file, how: Sync::All },
            6 => Self::Sync { file, how: Sync::Data },
            7 => Self::Rename { from: name, to: text(data) },
            8 => Self::Remove { name },
            _ => panic!("{name} {}: the recorder does not know how that survives a power cut", text(data)),
        }
    }
}

fn take<'a>(bytes: &mut &'a [u8], length: usize) -> &'a [u8] {
    let (taken, rest) = bytes.split_at(length);
    *bytes = rest;
    taken
}

fn number<const WIDTH: usize>(bytes: &mut &[u8]) -> usize {
    let mut wide = [0; 8];
    wide[..WIDTH].copy_from_slice(take(bytes, WIDTH));
    usize::try_from(u64::from_le_bytes(wide)).unwrap()
}
