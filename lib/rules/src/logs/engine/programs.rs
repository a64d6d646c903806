//! Finds the programs whose lines the parsers of each pack need.

use super::LogRules;
use std::collections::BTreeSet;

impl LogRules {
    /// Returns the names of the packs that have a parser for the lines of this program in particular.
    pub fn packs_for<'a>(&'a self, program: &'a str) -> impl Iterator<Item = &'a str> {
        let packs = self.program_parsers.iter();
        let found = packs.filter(move |(_, parsers)| parsers.iter().any(|parser| parser.accepts(program)));
        found.map(|(pack, _)| pack.as_str())
    }

    /// Returns the name of each pack, with the programs that the filters of its parsers name in full.
    pub fn programs_of_packs(&self) -> impl Iterator<Item = (&str, Vec<String>)> {
        self.program_parsers.iter().map(|(pack, parsers)| {
            let programs: BTreeSet<String> =
                parsers.iter().flat_map(|parser| parser.named_programs()).collect();
            (pack.as_str(), programs.into_iter().collect())
        })
    }
}
