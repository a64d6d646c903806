//! Lists, pipelines, redirections and compound commands. Jobs in the background run at once.

use super::{
    pattern::Pattern,
    run::{ITEM, Jump, Run, Sink},
    syntax::{Command, List, Redirection, Stage, parse},
};
use crate::files::MISSING;

/// How deep commands, functions, scripts and substitutions nest together.
const MAX_DEPTH: usize = 40;
const COMMAND_WORK: usize = 600;

/// Splits `NAME=VALUE`.
pub(super) fn assignment(word: &str) -> Option<(&str, &str)> {
    let is_name = |name: &str| {
        !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
    };
    word.split_once('=').filter(|(name, _)| is_name(name))
}

impl Run<'_, '_> {
    pub(super) fn script(&mut self, text: &str) -> u8 {
        self.scope.status = self.nested(text.len() * ITEM, |run| match parse(text) {
            Ok(list) => run.list(&list),
            Err(error) => run.error(2, format!("syntax error: {}", error.message)),
        });
        self.scope.status
    }

    /// Calls `action` unless the line is over. Every recursion of commands passes here.
    pub(super) fn nested(&mut self, work: usize, action: impl FnOnce(&mut Self) -> u8) -> u8 {
        if !self.view.spend(if self.depth < MAX_DEPTH { COMMAND_WORK + work } else { usize::MAX })
            || self.jump.is_some()
        {
            return self.scope.status;
        }
        self.depth += 1;
        let status = action(self);
        self.depth -= 1;
        status
    }

    fn list(&mut self, list: &List<'_>) -> u8 {
        for pipeline in list {
            if self.jump.is_some() || !self.view.spend(ITEM) {
                break;
            }
            if pipeline.after_success.is_none_or(|success| success == (self.scope.status == 0)) {
                let status = self.pipeline(&pipeline.stages);
                self.scope.status = if pipeline.negated { u8::from(status == 0) } else { status };
            }
        }
        if list.is_empty() { 0 } else { self.scope.status }
    }

    fn pipeline(&mut self, stages: &[Stage<'_>]) -> u8 {
        let [earlier @ .., last] = stages else { return 0 };
        let mut unread = None;
        for stage in earlier {
            if self.view.spend(0) {
                let (output, _) = self.capture(|run| run.stage(stage));
                unread.get_or_insert(std::mem::replace(&mut self.stdin, output));
            }
        }
        let Some(unread) = unread else { return self.stage(last) };
        let status = self.subshell(|run| run.stage(last));
        self.stdin = unread;
        status
    }

    fn stage(&mut self, stage: &Stage<'_>) -> u8 {
        self.nested(0, |run| {
            // Words are expanded before a redirection empties a file that they read.
            let words = if let Command::Simple(words, _) = &stage.command { &words[..] } else { &[] };
            let arguments = run.fields(&words[words.iter().map_while(|word| assignment(word)).count()..]);
            let (sinks, mut unread) = (run.sinks.clone(), None);
            let status = match stage.redirections.iter().try_for_each(|each| run.redirect(*each, &mut unread))
            {
                Ok(()) => run.command(&stage.command, &arguments),
                Err(message) => run.error(1, message),
            };
            run.sinks = sinks;
            run.stdin = unread.unwrap_or_else(|| std::mem::take(&mut run.stdin));
            status
        })
    }

    fn redirect(
        &mut self,
        (descriptor, operator, word): Redirection<'_>,
        unread: &mut Option<String>,
    ) -> Result<(), String> {
        self.view.spend(word.len());
        let target = if operator == "<<'" { word.to_owned() } else { self.expand(word, operator == "<<") };
        let explain = |verb, missing, error| {
            format!("can't {verb} {target}: {}", if error == MISSING { missing } else { error })
        };
        let sink = match (operator, target.as_str()) {
            ("<" | "<<" | "<<'", _) => {
                let input = if operator == "<" { self.read(&target) } else { Ok(target.clone()) };
                let input = input.map_err(|error| explain("open", "no such file", error))?;
                unread.get_or_insert(std::mem::replace(&mut self.stdin, input));
                return Ok(());
            }
            ("<&", _) | (">&", "0" | "-") => Sink::File(String::new()),
            (">&", "1") | (_, "/dev/stdout") => self.sinks[0].clone(),
            (">&", "2") | (_, "/dev/stderr") => self.sinks[1].clone(),
            _ => Sink::File(
                self.save(&target, "", operator == ">>")
                    .map_err(|error| explain("create", "nonexistent directory", error))?,
            ),
        };
        match descriptor {
            _ if operator == "&>" || (operator == ">&" && target.len() > 1) => self.sinks.fill(sink),
            1 | 2 => self.sinks[usize::from(descriptor - 1)] = sink,
            _ => {}
        }
        Ok(())
    }

    fn command(&mut self, command: &Command<'_>, arguments: &[String]) -> u8 {
        match command {
            Command::Simple(words, line) => {
                self.scope.line = self.scope.line.and(Some(*line));
                return self.simple(words, arguments);
            }
            Command::Group(list) => return self.list(list),
            Command::Subshell(list) => return self.subshell(|run| run.list(list)),
            Command::If(branches, otherwise) => {
                let chosen =
                    branches.iter().find(|(condition, _)| self.view.spend(ITEM) && self.list(condition) == 0);
                return self.list(chosen.map_or(otherwise, |(_, branch)| branch));
            }
            Command::Case(word, branches) => {
                let word = self.expand(word, false);
                let mut matches =
                    |pattern: &&str| Pattern::glob(&self.glob(pattern), self.view).matches(&word, self.view);
                let chosen = branches.iter().find(|(patterns, _)| patterns.iter().any(&mut matches));
                return chosen.map_or(0, |(_, branch)| self.list(branch));
            }
            Command::Loop { until, condition, body } => {
                while (self.list(condition) == 0) != *until && self.round(body) {}
            }
            Command::For(name, words, body) => {
                self.fields(words).iter().all(|value| {
                    self.set(name, value, false);
                    self.round(body)
                });
            }
            Command::Function(name, body) => self.set(&format!("{name}()"), body, false),
        }
        self.jump.map_or(0, |_| self.scope.status)
    }

    /// Runs the body of a loop, and returns whether the loop continues.
    fn round(&mut self, body: &List<'_>) -> bool {
        self.list(body);
        let own = self.jump.take_if(|jump| matches!(jump, Jump::Break | Jump::Continue));
        own != Some(Jump::Break) && self.jump.is_none() && self.view.spend(COMMAND_WORK)
    }

    fn simple(&mut self, words: &[&str], arguments: &[String]) -> u8 {
        let mut previous = Vec::new();
        for (name, word) in words.iter().map_while(|word| assignment(word)) {
            let value = self.expand(word, false);
            self.view.spend(name.len() + self.scope.variable(name).len());
            previous.push((name, self.scope.variables.get(name).filter(|_| self.view.spend(0)).cloned()));
            self.set(name, &value, !arguments.is_empty());
        }
        let [name, rest @ ..] = arguments else {
            return if words.iter().any(|word| word.contains("$(") || word.contains('`')) {
                self.scope.status
            } else {
                0
            };
        };
        let function = self.scope.variable(&format!("{name}()")).to_owned();
        let status = if function.is_empty() {
            self.call(&arguments.iter().map(String::as_str).collect::<Vec<_>>())
        } else {
            let outer = std::mem::replace(&mut self.scope.arguments, rest.to_vec());
            self.script(&function);
            self.jump.take_if(|jump| *jump == Jump::Return);
            self.scope.arguments = outer;
            self.scope.status
        };
        // Assignments before a command hold only for that command.
        for (name, variable) in previous.into_iter().rev() {
            self.scope.variables.remove(name);
            variable.into_iter().for_each(|(value, exported)| self.set(name, &value, exported));
        }
        status
    }
}
