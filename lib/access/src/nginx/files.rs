//! Reads the blocks of nginx from its main file and all that it includes.
//!
//! `nginx -T` is no alternative: it opens logs and keys, for which the responder has no rights.

use super::{
    blocks::{Block, Directive},
    includes::{Versions, versions},
    statements::{End, Statement, statements},
};
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, Read as _},
    path::{Path, PathBuf},
};

/// Most bytes of all files, each as often as it is included. A thousand sites with a list of bots each have 50 MiB.
const MAX_BYTES: u64 = 256 << 20;
/// Most files that are read, each as often as it is included: 10,000 sites with twenty snippets each.
const MAX_FILES: usize = 200_000;
/// Most blocks and files within each other. It also ends a file that includes itself.
const MAX_DEPTH: usize = 64;

/// The configuration of nginx, as far as it can be read.
#[derive(Debug, Default)]
pub struct Configuration {
    pub(super) main: Block,
    /// The directory in which relative paths begin.
    pub(super) directory: PathBuf,
    includes: BTreeMap<PathBuf, Versions>,
    failure: Option<String>,
    files_read: usize,
    bytes_read: u64,
    /// Whether a limit was reached, after which nothing is read.
    is_too_large: bool,
}

impl Configuration {
    /// Reads a main file. One file that cannot be read does not keep the others from being checked.
    #[must_use]
    pub fn read(file: &Path) -> Self {
        let mut configuration =
            Self { directory: file.parent().unwrap_or(file).to_owned(), ..Self::default() };
        let mut main = Block::default();
        configuration.include(file, &mut main, 0);
        if !main.blocks.iter().any(|block| matches!(block.name.as_str(), "events" | "http")) {
            configuration.fail(file, &io::Error::other("it has no block `http`, so it is not the main file"));
        }
        Self { main, ..configuration }
    }

    /// Returns the first file that could not be read, with the reason.
    #[must_use]
    pub fn failure(&self) -> Option<&str> {
        self.failure.as_deref()
    }

    /// Returns whether a file was changed, added or removed since it was read.
    #[must_use]
    pub fn has_changed(&self) -> bool {
        self.includes.iter().any(|(pattern, known)| versions(pattern).unwrap_or_default() != *known)
    }

    fn fail(&mut self, file: &Path, error: &io::Error) {
        self.failure.get_or_insert_with(|| format!("{}: {error}", file.display()));
    }

    fn include(&mut self, pattern: &Path, block: &mut Block, depth: usize) {
        let found = versions(pattern).inspect_err(|error| self.fail(pattern, error)).unwrap_or_default();
        for (file, _) in &found {
            if let Err(error) = self.read_file(file, block, depth) {
                self.fail(file, &error);
            }
        }
        self.includes.entry(pattern.to_owned()).or_insert(found);
    }

    fn check_limits(&mut self, depth: usize) -> io::Result<()> {
        self.is_too_large |= depth > MAX_DEPTH || self.files_read > MAX_FILES || self.bytes_read > MAX_BYTES;
        if self.is_too_large {
            return Err(io::Error::other(format!(
                "the configuration has more than {MAX_DEPTH} levels, {MAX_FILES} files or {} MiB",
                MAX_BYTES >> 20
            )));
        }
        Ok(())
    }

    fn read_file(&mut self, file: &Path, block: &mut Block, depth: usize) -> io::Result<()> {
        let metadata = fs::metadata(file)?;
        // A link to /dev/null disables a site, and opening a pipe would wait for ever.
        if !metadata.is_file() && !metadata.is_dir() && depth > 0 {
            return Ok(());
        }
        if !metadata.is_file() {
            return Err(io::Error::other("it is not a regular file"));
        }
        self.files_read += 1;
        self.bytes_read = self.bytes_read.saturating_add(metadata.len());
        self.check_limits(depth)?;
        let mut bytes = Vec::new();
        File::open(file)?.take(metadata.len()).read_to_end(&mut bytes)?;
        let text = String::from_utf8_lossy(&bytes);
        self.fill(block, &mut statements(&text), file, depth, End::File)
    }

    /// Adds statements to a block, up to its closing brace or the end of the file, as `until` says.
    fn fill(
        &mut self,
        block: &mut Block,
        statements: &mut dyn Iterator<Item = Statement>,
        file: &Path,
        depth: usize,
        until: End,
    ) -> io::Result<()> {
        while let Some(Statement { words, line, end, comment }) = statements.next() {
            self.check_limits(depth)?;
            let place = || format!("{}:{line}", file.display());
            let mut words = words.into_iter();
            let name = words.next().unwrap_or_default();
            let arguments: Vec<String> = words.collect();
            let uses_capture = name != "rewrite" && Directive::has_capture(&arguments);
            match (end, name.as_str()) {
                (End::ClosingBrace, "") if until == End::ClosingBrace => return Ok(()),
                (End::ClosingBrace | End::File, _) => {
                    return Err(io::Error::other(format!("line {line} is not understood, see `nginx -t`")));
                }
                (End::OpeningBrace, _) => {
                    let mut inner = Block { name, arguments, place: place(), ..Block::default() };
                    let filled = self.fill(&mut inner, statements, file, depth + 1, End::ClosingBrace);
                    // Other blocks cannot have these directives, but the keys of a `map` can have their names.
                    if matches!(inner.name.as_str(), "events" | "http" | "server" | "location") {
                        block.blocks.push(inner);
                    } else if inner.name == "if" {
                        if inner.arguments.iter().any(|word| word.starts_with('~')) {
                            inner.directives.iter_mut().for_each(|directive| directive.uses_capture = false);
                        }
                        // Its directives act in the block around it.
                        block.directives.append(&mut inner.directives);
                    }
                    filled?;
                }
                (End::Semicolon, _) if Directive::is_checked(&name) || uses_capture => {
                    let directive = Directive { name, arguments, place: place(), comment, uses_capture };
                    if directive.name == "include" {
                        self.include(&self.directory.join(directive.value()), block, depth + 1);
                    }
                    block.directives.push(directive);
                }
                (End::Semicolon, _) => {}
            }
        }
        if until == End::File {
            Ok(())
        } else {
            Err(io::Error::other("a block is not closed, see `nginx -t`"))
        }
    }
}
