//! The arguments of an applet.

use crate::{files::IS_DIRECTORY, shell::run::Run};
use std::collections::BTreeMap;

/// A status, or an error that follows the applet's name. An applet that called `Run::fail` has at least the status 1.
pub(super) type Outcome = Result<u8, String>;

pub(super) struct Call<'a> {
    pub(super) name: &'a str,
    pub(super) words: &'a [&'a str],
    /// Short options with their values. `-5` is the option `#` with the value 5.
    pub(super) options: BTreeMap<char, Vec<&'a str>>,
    pub(super) operands: Vec<&'a str>,
}

impl<'a> Call<'a> {
    /// Separates options from operands. The options in `valued` take a value, and long ones are ignored.
    pub(super) fn new(name: &'a str, words: &'a [&'a str], valued: &str) -> Self {
        let mut call = Self { name, words, options: BTreeMap::new(), operands: Vec::new() };
        let mut words = words.iter().copied();
        while let Some(word) = words.next() {
            match word.strip_prefix('-') {
                None | Some("") => call.operands.push(word),
                Some("-") => call.operands.extend(&mut words),
                Some(long) if long.starts_with('-') => {}
                Some(number) if number.parse::<u64>().is_ok() => {
                    call.options.entry('#').or_default().push(number)
                }
                Some(letters) => {
                    for (index, letter) in letters.char_indices() {
                        let values = call.options.entry(letter).or_default();
                        if valued.contains(letter) {
                            values.extend(
                                Some(&letters[index + 1..])
                                    .filter(|rest| !rest.is_empty())
                                    .or_else(|| words.next()),
                            );
                            break;
                        }
                    }
                }
            }
        }
        call
    }

    /// Returns whether any of the options `letters` is given.
    pub(super) fn has(&self, letters: &str) -> bool {
        letters.chars().any(|letter| self.options.contains_key(&letter))
    }

    pub(super) fn value(&self, letters: &str) -> Option<&'a str> {
        letters.chars().find_map(|letter| self.options.get(&letter)?.last().copied())
    }

    pub(super) fn number(&self, letters: &str) -> Option<usize> {
        self.value(letters)?.parse().ok()
    }

    pub(super) fn operand(&self, index: usize) -> &'a str {
        self.operands.get(index).unwrap_or(&"")
    }

    /// Returns the operands from `first` on, or else `default`.
    pub(super) fn files(&self, first: usize, default: &'a str) -> Vec<&'a str> {
        self.operands.get(first..).filter(|files| !files.is_empty()).map_or(vec![default], <[_]>::to_vec)
    }

    /// Reads the operands from `first` on, or else the standard input, and prints the errors.
    pub(super) fn inputs(&self, run: &mut Run<'_, '_>, first: usize) -> Vec<(&'a str, String)> {
        let (name, mut inputs) = (self.name, Vec::new());
        for file in self.files(first, "-") {
            match (run.read(file), name) {
                (Ok(content), _) => inputs.push((file, content)),
                (Err(IS_DIRECTORY), "cat") => run.fail(format!("cat: read error: {IS_DIRECTORY}")),
                (Err(error), "cat" | "tail" | "md5sum" | "sha256sum") => {
                    run.fail(format!("{name}: can't open '{file}': {error}"))
                }
                (Err(error), _) => run.fail(format!("{name}: {file}: {error}")),
            }
        }
        inputs
    }

    pub(super) fn input(&self, run: &mut Run<'_, '_>, first: usize) -> String {
        self.inputs(run, first).into_iter().map(|(_, content)| content).collect()
    }
}

pub(super) fn base_name(path: &str) -> &str {
    path.rsplit('/').find(|name| !name.is_empty()).unwrap_or(path)
}
