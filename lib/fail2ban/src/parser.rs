//! Writes the nodes of a parser that treats a line as a filter does.
//!
//! The nodes run in their order, and `jail_state` says how far a line has come: `new`, `ready` once `jail_text`
//! has the text that fail2ban would search, `open` after `prefregex`, and at last `matched` or `skipped`.

use crate::{
    filter::Filter,
    pattern::{Definitions, Pattern, date_patterns},
    settings::lines,
    sources::{OWN_LOG, PROGRAM, Sources},
};
use anyhow::{Context as _, Result, ensure};
use serde_json::{Value, json};

const TEXT: &str = "evt.Parsed.jail_text";
/// Most expressions of one option. The filter for sshd has about 30.
const MAX_PATTERNS: usize = 256;

#[derive(Debug, Default)]
pub(crate) struct Parser {
    pub(crate) definitions: Definitions,
    pub(crate) nodes: Vec<Value>,
}

pub(crate) fn in_state(state: &str) -> String {
    format!("evt.Parsed.jail_state == '{state}'")
}

fn set(field: &str, value: &str) -> Value {
    json!({ "parsed": format!("jail_{field}"), "value": value })
}

fn set_text(expression: &str) -> Value {
    json!({ "parsed": "jail_text", "expression": expression })
}

fn search(text: &str, pattern: &str, statics: &[Value]) -> Value {
    json!({ "expression": text, "pattern": pattern, "statics": statics })
}

impl Parser {
    /// Errors: no `failregex` can be used, or the parser would count lines that the filter does not.
    pub(crate) fn new(filter: &Filter, sources: &Sources, notes: &mut Vec<String>) -> Result<Self> {
        let mut parser = Self::default();
        let prefix = parser.translate(filter, "prefregex")?;
        let ignored = parser.translate(filter, "ignoreregex")?;
        let failures = parser.translate(filter, "failregex")?;
        ensure!(prefix.len() <= 1, "prefregex has several lines");
        ensure!(!ignored.iter().any(|it| it.is_relaxed), "ignoreregex has a lookaround or a backreference");
        check(filter, prefix.first(), &failures, notes)?;

        parser
            .nodes
            .push(json!({ "statics": [set("state", "new"), set("address", "-"), set("content", "\n")] }));
        parser.cut_date(filter, sources)?;
        parser.restore_header(sources, if prefix.is_empty() { &failures } else { &prefix }, &ignored);
        // With few of them, fail2ban applies ignoreregex to the whole line too.
        if !prefix.is_empty() && ignored.len() + 2 < failures.len() {
            ignored.iter().for_each(|pattern| parser.step("ready", pattern, "skipped"));
        }
        for pattern in &prefix {
            parser.step("ready", pattern, "open");
            let content = set_text(r#"evt.Parsed.jail_content + "\n""#);
            parser.nodes.push(
                json!({ "filter": r#"evt.Parsed.jail_content not in ["", "\n"]"#, "statics": [content] }),
            );
        }
        let open = if prefix.is_empty() { "ready" } else { "open" };
        failures.iter().for_each(|pattern| parser.step(open, pattern, "matched"));
        ignored.iter().for_each(|pattern| parser.step("matched", pattern, "skipped"));
        Ok(parser)
    }

    fn translate(&mut self, filter: &Filter, key: &str) -> Result<Vec<Pattern>> {
        let (value, has_names) = (filter.get(key)?, filter.get("usedns")? != "no");
        ensure!(lines(&value).count() <= MAX_PATTERNS, "{key} has more than {MAX_PATTERNS} lines");
        let translate = |(number, text)| {
            Pattern::new(text, has_names, &mut self.definitions).with_context(|| format!("{key} {number}"))
        };
        (1..).zip(lines(&value)).map(translate).collect()
    }

    /// Handles the lines that sensors have left whole. Where the program does not show that, a date does.
    fn cut_date(&mut self, filter: &Filter, sources: &Sources) -> Result<()> {
        let is_whole = format!("{PROGRAM} in ['{OWN_LOG}', 'nginx', 'apache2']");
        let mut is_new = format!("{} && evt.Line.Src != 'journal'", in_state("new"));
        if sources.has_only_headers {
            is_new += &format!(" && ({PROGRAM} == '' || evt.Line.Src == '' && {is_whole})");
        }
        let cut =
            [set_text(r#"evt.Parsed.jail_before + evt.Parsed.jail_after + "\n""#), set("state", "ready")];
        for date in
            date_patterns(&filter.get("datepattern")?, &mut self.definitions).context("datepattern")?
        {
            self.nodes.push(json!({ "filter": is_new, "grok": search("evt.Line.Raw", &date, &cut) }));
        }
        let undated = [set_text(r#"evt.Line.Raw + "\n""#), set("state", "ready")];
        self.nodes.push(json!({ "filter": format!("{is_new} && {is_whole}"), "statics": undated }));
        Ok(())
    }

    /// Handles the lines that have lost their header. It gets a process id if one of the `first` patterns then matches.
    fn restore_header(&mut self, sources: &Sources, first: &[Pattern], ignored: &[Pattern]) {
        let space = if sources.files.is_empty() { "" } else { " " };
        let [short, long] =
            ["", "[1]"].map(|id| format!(r#"'{space}host ' + {PROGRAM} + '{id}: ' + evt.Line.Raw + "\n""#));
        let mut nodes = vec![json!({ "statics": [set_text(&short), set("state", "ready")] })];
        nodes.extend(first.iter().map(|it| json!({ "grok": search(&long, &it.grok, &[set_text(&long)]) })));
        for text in [&short, &long] {
            nodes.extend(
                ignored
                    .iter()
                    .map(|it| json!({ "grok": search(text, &it.grok, &[set("state", "skipped")]) })),
            );
        }
        nodes.push(json!({ "statics": [set("address", "-")] }));
        self.nodes
            .push(json!({ "filter": format!("{} && {PROGRAM} != ''", in_state("new")), "nodes": nodes }));
    }

    /// Moves the lines that match from one state to another.
    fn step(&mut self, from: &str, pattern: &Pattern, to: &str) {
        let mut nodes = Vec::new();
        for check in &pattern.checks {
            if let Some((text, pattern)) = &check.search {
                nodes.push(json!({ "statics": [set("found", "no")] }));
                nodes.push(json!({ "grok": search(text, pattern, &[set("found", "yes")]) }));
            }
            nodes.push(json!({ "filter": check.fails_if, "statics": [set("state", "skipped")] }));
        }
        // The children of a node run even if its pattern does not match.
        let checks = (!nodes.is_empty()).then(|| json!({ "filter": in_state(to), "nodes": nodes }));
        let grok = search(TEXT, &pattern.grok, &[set("state", to)]);
        self.nodes.push(json!({ "filter": in_state(from), "grok": grok, "nodes": checks.as_slice() }));
    }
}

/// Names the patterns that count fewer lines than in fail2ban.
///
/// Errors: none counts any line.
fn check(
    filter: &Filter,
    prefix: Option<&Pattern>,
    failures: &[Pattern],
    notes: &mut Vec<String>,
) -> Result<()> {
    let limit = |pattern: &Pattern| match pattern.unsupported {
        Some(what) if pattern.skips_all => Some(format!("it has {what}")),
        Some(what) => Some(format!("the lines for which it needs {what}")),
        None => pattern
            .is_relaxed
            .then(|| "lines in which a lookahead or backreference fails at the first try".to_owned()),
    };
    notes.extend(prefix.and_then(limit).map(|why| format!("prefregex: {why}")));
    let has_several_lines = !matches!(filter.get("maxlines")?.as_str(), "" | "1");
    if has_several_lines {
        notes.push("maxlines: packs match each line by itself".to_owned());
    }
    let mut is_usable = false;
    for ((number, pattern), text) in (1..).zip(failures).zip(lines(&filter.get("failregex")?)) {
        let why = if text.contains("<SKIPLINES>") || has_several_lines && text.contains(r"\n") {
            Some("it spans several lines".to_owned())
        } else if !pattern.has_address && !prefix.is_some_and(|prefix| prefix.has_address) {
            Some("it has no <HOST> or <ADDR>".to_owned())
        } else {
            is_usable |= !pattern.skips_all;
            limit(pattern)
        };
        notes.extend(why.map(|why| format!("failregex {number}: {why}")));
    }
    ensure!(
        is_usable && !prefix.is_some_and(|prefix| prefix.skips_all),
        "it has no failregex that a pack can use"
    );
    Ok(())
}
