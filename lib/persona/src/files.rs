//! Files in memory: those that the machine has, and the changes of one source.

use crate::{
    persona::{DAY, Persona},
    template::{fill, sections},
};
use std::{collections::BTreeMap, sync::LazyLock};

pub(crate) const MAX_SOURCE_BYTES: usize = 1 << 20;
pub(crate) const MAX_PATH: usize = 255;
/// What an entry counts beside its bytes: its path, the target of a link, and the node. A source thus has at most 1,024.
const ENTRY_BYTES: usize = 1024;

/// What `busybox` prints.
pub(crate) const BUSYBOX: &str = include_str!("../data/busybox.txt");
pub(crate) static APPLETS: LazyLock<Vec<&str>> =
    LazyLock::new(|| BUSYBOX.rsplit(':').next().unwrap_or_default().split(',').map(str::trim).collect());

/// The text of `strerror`.
pub(crate) type Errno = &'static str;
pub(crate) const MISSING: Errno = "No such file or directory";
pub(crate) const IS_DIRECTORY: Errno = "Is a directory";
const FULL: Errno = "No space left on device";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Content {
    Directory,
    Link(String),
    /// A character device, with its minor number.
    Device(u8),
    /// BusyBox itself.
    Program,
    Template(&'static str),
    Written(Vec<u8>),
}

#[derive(Debug, Clone)]
pub(crate) struct Node {
    pub(crate) content: Content,
    pub(crate) mode: u32,
    pub(crate) modified: u64,
    /// The visit that wrote the file, until the file is reported.
    pub(crate) writer: Option<u64>,
}

impl Node {
    pub(crate) fn is_directory(&self) -> bool {
        self.content == Content::Directory
    }

    pub(crate) fn written(&self) -> &[u8] {
        if let Content::Written(bytes) = &self.content { bytes } else { &[] }
    }
}

/// Nodes by their absolute path. That of the root is empty.
pub(crate) type Tree = BTreeMap<String, Node>;

/// Returns the files of a variant, or for the empty name those that all sources see.
pub(crate) fn built_in(persona: &Persona, variant: &str) -> Tree {
    let links = APPLETS.iter().map(|name| (format!("/bin/{name} link /bin/busybox"), ""));
    let listed = sections(include_str!("../data/files.txt"));
    let (mut tree, installed) = (Tree::new(), persona.installed());
    for (title, text) in
        links.chain(listed.map(|(title, text)| (fill(title, &|name| persona.value(name)), text)))
    {
        let Some(title) = title.strip_prefix(variant).filter(|title| title.starts_with('/')) else {
            continue;
        };
        let words: Vec<_> = title.split(' ').collect();
        let (content, mode) = match words[1..] {
            ["link", target] => (Content::Link(target.to_owned()), 0o777),
            ["device", minor] => (Content::Device(minor.parse().unwrap_or(0)), 0o666),
            ["program"] => (Content::Program, 0o755),
            ["directory", mode] => (Content::Directory, u32::from_str_radix(mode, 8).unwrap_or(0)),
            [mode] => (Content::Template(text), u32::from_str_radix(mode, 8).unwrap_or(0)),
            _ => (Content::Template(text), 0o644),
        };
        let modified = match words[0].split('/').nth(1) {
            Some("proc" | "sys" | "dev" | "run" | "tmp") => persona.booted(),
            Some("srv" | "root" | "home") => installed.saturating_add(persona.number(title, 0, 190 * DAY)),
            _ => installed,
        };
        for (end, _) in words[0].match_indices('/') {
            let directory = Node { content: Content::Directory, mode: 0o755, modified, writer: None };
            tree.entry(title[..end].to_owned()).or_insert(directory);
        }
        tree.insert(words[0].to_owned(), Node { content, mode, modified, writer: None });
    }
    tree
}

/// What a source has changed. An entry without a node hides a built-in file.
#[derive(Debug, Default)]
pub(crate) struct Changes {
    pub(crate) nodes: BTreeMap<String, Option<Node>>,
    pub(crate) bytes: usize,
}

impl Changes {
    fn cost(node: &Option<Node>) -> usize {
        ENTRY_BYTES + node.as_ref().map_or(0, |node| node.written().len())
    }

    pub(crate) fn set(&mut self, path: &str, node: Option<Node>) -> Result<(), Errno> {
        let bytes = self.bytes - self.nodes.get(path).map_or(0, Self::cost) + Self::cost(&node);
        self.bytes = Some(bytes).filter(|bytes| *bytes <= MAX_SOURCE_BYTES).ok_or(FULL)?;
        self.nodes.insert(path.to_owned(), node);
        Ok(())
    }

    pub(crate) fn forget(&mut self, path: &str) {
        self.bytes -= self.nodes.remove(path).as_ref().map_or(0, Self::cost);
    }

    /// Appends as many bytes as fit to a written file. Other nodes discard them.
    pub(crate) fn append(&mut self, path: &str, bytes: &[u8], visit: u64) -> Result<(), Errno> {
        let Some(Some(Node { content: Content::Written(content), writer, .. })) = self.nodes.get_mut(path)
        else {
            return Ok(());
        };
        let fitting = bytes.len().min(MAX_SOURCE_BYTES - self.bytes);
        content.reserve_exact(fitting);
        content.extend(&bytes[..fitting]);
        self.bytes += fitting;
        *writer = (fitting > 0).then_some(visit).or(*writer);
        if fitting == bytes.len() { Ok(()) } else { Err(FULL) }
    }

    /// Returns the content of a file that is not reported yet, once.
    pub(crate) fn take_unreported(&mut self, path: &str) -> Option<Vec<u8>> {
        let node = self.nodes.get_mut(path)?.as_mut()?;
        node.writer.take().map(|_| node.written().to_vec())
    }

    /// Returns the paths and contents of a visit's files that are not reported yet, once.
    pub(crate) fn take_written_by(&mut self, visit: u64) -> Vec<(String, Vec<u8>)> {
        let files = self.nodes.iter_mut().filter_map(|(path, node)| {
            node.as_mut()?.writer.take_if(|writer| *writer == visit)?;
            Some((path.clone(), node.as_ref()?.written().to_vec()))
        });
        files.collect()
    }
}
