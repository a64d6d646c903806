//! The file system of a view: a source's changes over the built-in files. Except in `resolve`, paths are resolved.

use super::View;
use crate::{
    Observation,
    files::{Content, Errno, IS_DIRECTORY, MAX_PATH, MISSING, Node, Tree},
    sources::Facet,
};
use base64::{Engine, prelude::BASE64_STANDARD};
use netguard_learn::Random;
use std::collections::BTreeSet;

/// What reading a device or a program returns.
const STREAM_BYTES: usize = 32 << 10;
/// The size of Debian's `/bin/busybox`.
const PROGRAM_BYTES: usize = 1_982_256;
const MAX_LINKS: usize = 8;

impl View<'_> {
    fn tree(&self, path: &str) -> &Tree {
        if path.starts_with("/srv/") {
            &self.scene.variants[self.variant(Facet::Files)]
        } else {
            &self.scene.common
        }
    }

    pub(crate) fn node(&self, path: &str) -> Result<&Node, Errno> {
        self.source
            .changes
            .nodes
            .get(path)
            .map_or_else(|| self.tree(path).get(path), Option::as_ref)
            .ok_or(MISSING)
    }

    /// Returns the absolute path of `name`, whose directory has to exist. `follow` applies to a link at its end.
    pub(crate) fn resolve(&self, directory: &str, name: &str, follow: bool) -> Result<String, Errno> {
        if name.is_empty() || name.len() > MAX_PATH {
            return Err(if name.is_empty() { MISSING } else { "File name too long" });
        }
        let mut path = if name.starts_with('/') { "" } else { directory }.to_owned();
        let (mut remaining, mut links) = (Vec::from_iter(name.trim_end_matches('/').rsplit('/')), 0);
        while let Some(component) = remaining.pop() {
            self.spend(100).then_some(()).ok_or("Interrupted system call")?;
            self.node(&path)?.is_directory().then_some(()).ok_or("Not a directory")?;
            let parent = path.len();
            match component {
                "" | "." => continue,
                ".." => path.truncate(path.rfind('/').unwrap_or(0)),
                _ => path.extend(["/", component]),
            }
            if let Ok(Node { content: Content::Link(target), .. }) = self.node(&path)
                && (follow || !remaining.is_empty())
            {
                links = Some(links + 1)
                    .filter(|links| *links <= MAX_LINKS)
                    .ok_or("Too many levels of symbolic links")?;
                path.truncate(if target.starts_with('/') { 0 } else { parent });
                remaining.extend(target.rsplit('/'));
            }
        }
        Ok(path)
    }

    /// Returns the names in a directory.
    pub(crate) fn list(&self, path: &str) -> BTreeSet<String> {
        // The digit 0 follows the slash in ASCII.
        let range = format!("{path}/")..format!("{path}0");
        let built_in = self.tree(&range.start).range(range.clone()).map(|(path, _)| path);
        let below = built_in.chain(self.source.changes.nodes.range(range).map(|(path, _)| path));
        let named = below.take_while(|_| self.spend(100)).map(|full| (full, &full[path.len() + 1..]));
        named
            .filter(|(full, name)| !name.contains('/') && self.node(full).is_ok())
            .map(|(_, name)| name.to_owned())
            .collect()
    }

    /// Returns what to append to `path` to name itself and all below it, each directory before its entries.
    pub(crate) fn walk(&self, path: &str) -> Vec<String> {
        let (mut found, mut remaining) = (Vec::new(), vec![String::new()]);
        while let Some(suffix) = remaining.pop().filter(|_| self.spend(300)) {
            remaining.extend(
                self.list(&format!("{path}{suffix}")).iter().rev().map(|name| format!("{suffix}/{name}")),
            );
            found.push(suffix);
        }
        found
    }

    pub(crate) fn read(&self, path: &str) -> Result<Vec<u8>, Errno> {
        let noise = |mut random: Random| (0..STREAM_BYTES).map(move |_| random.below(256).to_le_bytes()[0]);
        let bytes = match &self.node(path)?.content {
            Content::Directory => return Err(IS_DIRECTORY),
            Content::Link(target) => target.clone().into_bytes(),
            Content::Device(3) => Vec::new(),
            Content::Device(5) => vec![0; STREAM_BYTES],
            Content::Device(_) => {
                noise(Random(self.now << 24 ^ self.visit << 12 ^ self.work.get() as u64)).collect()
            }
            Content::Program => {
                let header = BASE64_STANDARD.decode(self.answer("(header)").trim()).unwrap_or_default();
                header.into_iter().chain(noise(Random(self.persona.installed()))).collect()
            }
            Content::Template(template) => self.render(template).into_bytes(),
            Content::Written(bytes) => bytes.clone(),
        };
        self.spend(bytes.len());
        Ok(bytes)
    }

    pub(crate) fn size(&self, path: &str) -> usize {
        match self.node(path).map(|node| &node.content) {
            _ if path.starts_with("/proc") => 0,
            Ok(Content::Directory) => 4096,
            Ok(Content::Program) => PROGRAM_BYTES,
            Ok(Content::Device(_)) => 0,
            Ok(Content::Written(bytes)) => bytes.len(),
            _ => self.read(path).map_or(0, |bytes| bytes.len()),
        }
    }

    /// Reports a written file, unless it is unchanged since its last report.
    pub(crate) fn complete(&mut self, path: &str) {
        if let Some(content) = self.source.changes.take_unreported(path) {
            self.observe(Observation::File { path: path.to_owned(), content });
        }
    }

    /// Creates or replaces a node.
    pub(crate) fn put(&mut self, path: &str, content: Content, mode: u32) -> Result<(), Errno> {
        let node = Node { content, mode, modified: self.now, writer: None };
        self.spend(300 + node.written().len());
        match self.node(path) {
            _ if path.len() > MAX_PATH => return Err("File name too long"),
            Err(error) if path.starts_with("/proc/") || path.starts_with("/sys/") => return Err(error),
            Ok(old) if old.is_directory() && !node.is_directory() => return Err(IS_DIRECTORY),
            _ => self.complete(path),
        }
        self.source.changes.set(path, Some(node))
    }

    /// Prepares a file for `append`, and empties it unless `keep` is set.
    pub(crate) fn open(&mut self, path: &str, keep: bool) -> Result<(), Errno> {
        let (bytes, mode) = match self.node(path) {
            Ok(Node { content: Content::Device(_), .. }) => return Ok(()),
            Ok(Node { content: Content::Written(_), .. }) if keep => return Ok(()),
            Ok(_) if path == "/bin/busybox" => return Err("Text file busy"),
            Ok(node) => (if keep { self.read(path)? } else { Vec::new() }, node.mode),
            Err(_) => (Vec::new(), 0o644),
        };
        self.put(path, Content::Written(bytes), mode)
    }

    pub(crate) fn append(&mut self, path: &str, bytes: &[u8]) -> Result<(), Errno> {
        self.spend(300 + bytes.len());
        self.source.changes.append(path, bytes, self.visit)
    }

    /// Removes a node with all below it.
    pub(crate) fn remove(&mut self, path: &str) -> Result<(), Errno> {
        self.node(path)?;
        for below in self.walk(path).iter().rev().map(|suffix| format!("{path}{suffix}")) {
            if self.spend(300) && !below.is_empty() {
                self.complete(&below);
                self.source.changes.forget(&below);
                if self.node(&below).is_ok() {
                    self.source.changes.set(&below, None)?;
                }
            }
        }
        Ok(())
    }
}
