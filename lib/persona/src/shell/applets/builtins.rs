//! Commands that change the shell or start other commands.

use super::call::{Call, Outcome};
use crate::{
    Observation,
    files::{APPLETS, Content, MAX_PATH, MAX_SOURCE_BYTES},
    shell::{
        arithmetic::integer,
        interpret::assignment,
        run::{ITEM, Jump, Run, bytes},
    },
};

const BUILTINS: &str = ". : [ [[ alias bg break cd chdir command continue echo eval exec exit export false fg getopts hash help \
    history jobs kill let local printf pwd read readonly return set shift source test times trap true type ulimit umask unalias unset wait";

pub(super) fn is_builtin(name: &str) -> bool {
    BUILTINS.split(' ').any(|builtin| builtin == name)
}

impl Run<'_, '_> {
    /// Runs a script in a new shell. `arguments` begin with `$0`.
    pub(super) fn child(&mut self, script: &str, arguments: &[&str], line: Option<usize>) -> u8 {
        self.subshell(|run| {
            run.scope.variables.retain(|_, (_, exported)| *exported);
            let mut arguments = arguments.iter().map(ToString::to_string);
            run.scope.name = format!("{:.MAX_PATH$}", arguments.next().unwrap_or("sh".to_owned()));
            (run.scope.arguments, run.scope.line) = (arguments.collect(), line);
            run.script(script)
        })
    }

    /// Returns the file that a command's name stands for.
    pub(super) fn search(&self, name: &str) -> Option<String> {
        self.view.spend(0).then_some(())?;
        let directories = if name.contains('/') { "" } else { self.scope.variable("PATH") }.split(':');
        let candidates = directories.map(|directory| {
            if directory.is_empty() { name.to_owned() } else { format!("{directory}/{name}") }
        });
        candidates
            .take_while(|path| self.view.spend(ITEM + path.len()))
            .find(|path| self.find(path, true).is_ok())
    }

    fn load(&mut self, name: &str) -> Result<String, String> {
        self.path(name, true).iter().for_each(|path| self.view.complete(path));
        self.read(name).map_err(|error| format!("can't open '{name}': {error}"))
    }
}

pub(super) fn shell(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let (options, rest) =
        call.words.split_at(call.words.iter().take_while(|word| word.starts_with('-')).count());
    let has = |letter| options.iter().any(|option| option.contains(letter));
    Ok(match rest {
        [script, arguments @ ..] if has('c') => run.child(script, arguments, None),
        [file, ..] if !has('s') => match run.load(file) {
            Ok(script) => run.child(&script, rest, Some(0)),
            Err(message) => {
                run.note(&format!("sh: {message}"));
                2
            }
        },
        _ if run.has_terminal() && run.stdin.is_empty() && !run.scope.is_subshell => {
            run.scope.nested = run.scope.nested.saturating_add(1);
            run.print(run.view.answer("(greeting)"));
            0
        }
        _ => {
            let script = std::mem::take(&mut run.stdin);
            if !script.is_empty() {
                let content = bytes(&script).into_iter().take(MAX_SOURCE_BYTES).collect();
                run.view.observe(Observation::File { path: "/dev/stdin".to_owned(), content });
            }
            run.child(&script, &[&["sh"], rest].concat(), None)
        }
    })
}

pub(super) fn change_directory(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let name = match call.operand(0) {
        "" => run.scope.variable("HOME"),
        "-" => run.scope.variable("OLDPWD"),
        name => name,
    };
    let path =
        run.path(&format!("{name}/."), true).map_err(|error| format!("can't cd to {name}: {error}"))?;
    let previous = std::mem::replace(&mut run.scope.directory, path.clone());
    run.set("OLDPWD", &format!("{previous:/<1}"), true);
    run.set("PWD", &format!("{path:/<1}"), true);
    Ok(if call.operand(0) == "-" { run.call(&["pwd"]) } else { 0 })
}

pub(super) fn jump(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    run.jump = Some(match call.name {
        "break" => Jump::Break,
        "continue" => Jump::Continue,
        "return" => Jump::Return,
        _ => Jump::Exit,
    });
    Ok(call.operand(0).parse().unwrap_or(run.scope.status))
}

pub(super) fn variables(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let names = &call.operands;
    match call.name {
        "env" | "set" | "export" if call.words.is_empty() => {
            run.view.spend(run.scope.size());
            for (name, (value, exported)) in run.scope.variables.clone() {
                match call.name {
                    "env" if exported => run.line(format!("{name}={value}")),
                    "export" if exported => run.line(format!("export {name}='{value}'")),
                    "set" if !name.ends_with(')') => run.line(format!("{name}='{value}'")),
                    _ => {}
                }
            }
        }
        "env" => {
            let (own, command) = call.words.split_at(
                call.words.iter().take_while(|word| word.starts_with('-') || word.contains('=')).count(),
            );
            return Ok(
                run.subshell(|run| run.call(&[&["export", "--"], own].concat()).max(run.call(command)))
            );
        }
        "set" if call.words.contains(&"--") => {
            run.scope.arguments = names.iter().map(ToString::to_string).collect()
        }
        "set" => {}
        "shift" => {
            _ = run
                .scope
                .arguments
                .drain(..call.operand(0).parse().unwrap_or(1).min(run.scope.arguments.len()))
        }
        "unset" => names.iter().for_each(|name| _ = run.scope.variables.remove(*name)),
        "read" => {
            run.view.spend(run.stdin.len() / 16);
            let line: String =
                run.stdin.drain(..run.stdin.find('\n').map_or(run.stdin.len(), |end| end + 1)).collect();
            let separators = run
                .scope
                .variables
                .get("IFS")
                .map_or(" \t", |(value, _)| value)
                .chars()
                .take(8)
                .collect::<Vec<_>>();
            let mut rest = line.trim_ascii();
            for (name, position) in names.iter().zip(1..) {
                let (value, after) =
                    rest.split_once(&separators[..]).filter(|_| position < names.len()).unwrap_or((rest, ""));
                run.set(name, &value.replace('\0', ""), false);
                rest = after.trim_ascii_start();
            }
            return Ok(u8::from(!line.ends_with('\n')));
        }
        _ => {
            for word in names {
                match assignment(word) {
                    Some((name, value)) => run.set(name, value, call.name == "export"),
                    None => run
                        .scope
                        .variables
                        .get_mut(*word)
                        .into_iter()
                        .for_each(|variable| variable.1 |= call.name == "export"),
                }
            }
        }
    }
    Ok(0)
}

pub(super) fn indirect(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let is_own =
        |word: &&&str| word.starts_with(|letter: char| "-{".contains(letter) || letter.is_ascii_digit());
    let (own, command) = call.words.split_at(call.words.iter().take_while(is_own).count());
    Ok(match call.name {
        "eval" => run.script(&call.words.join(" ")),
        "." | "source" => run.load(call.operand(0)).map(|script| run.script(&script))?,
        "xargs" => {
            let (input, options) = (run.read("-")?, Call::new("", own, "nI"));
            let items: Vec<_> = input.split_ascii_whitespace().take_while(|_| run.view.spend(ITEM)).collect();
            let (command, mark) = (if command.is_empty() { &["echo"] } else { command }, options.value("I"));
            let mut batches =
                items.chunks(mark.map(|_| 1).or(options.number("n")).unwrap_or(usize::MAX).max(1));
            let mut status = 0;
            while let Some(batch) = batches.next().filter(|_| run.view.spend(0)) {
                let words = command.iter().map(|word| if mark == Some(word) { batch[0] } else { word });
                let words: Vec<_> = words.chain(batch.iter().copied().filter(|_| mark.is_none())).collect();
                status = if run.call(&words) == 0 { status } else { 123 };
            }
            status
        }
        _ => run.call(command),
    })
}

pub(super) fn locate(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    if call.name == "command" && call.words.first() != Some(&"-v") {
        return Ok(run.call(call.words));
    }
    let mut status = 0;
    for name in &call.operands {
        let internal =
            call.name != "which" && run.view.spend(1000) && (is_builtin(name) || APPLETS.contains(name));
        match (call.name, if internal { Some(name.to_string()) } else { run.search(name) }) {
            ("type", Some(path)) => {
                run.line(format!("{name} is {}", if is_builtin(name) { "a shell builtin" } else { &path }))
            }
            (_, Some(path)) => run.line(path),
            ("which", None) => status = 1,
            (_, None) => {
                run.print(if call.name == "type" { format!("{name}: not found\n") } else { String::new() });
                status = 127;
            }
        }
    }
    Ok(status)
}

pub(super) fn test(run: &mut Run<'_, '_>, call: &Call<'_>) -> Outcome {
    let holds = |words: &[&str]| match *words {
        [text] | ["-n", text] => !text.is_empty(),
        ["-z", text] => text.is_empty(),
        [test, name] => run.find(name, !matches!(test, "-L" | "-h")).is_ok_and(|(path, node)| {
            match (test, &node.content) {
                ("-e" | "-r" | "-w", _) => true,
                ("-x", _) => node.mode & 0o111 != 0,
                ("-s", _) => run.view.size(&path) > 0,
                (_, Content::Directory) => test == "-d",
                (_, Content::Device(_)) => test == "-c",
                (_, content) => test == "-f" || matches!(content, Content::Link(_)),
            }
        }),
        [left, "=" | "==", right] => left == right,
        [left, "!=", right] => left != right,
        [left, test, right] => match integer(left).cmp(&integer(right)) {
            std::cmp::Ordering::Less => matches!(test, "-lt" | "-le" | "-ne"),
            std::cmp::Ordering::Equal => matches!(test, "-eq" | "-le" | "-ge"),
            std::cmp::Ordering::Greater => matches!(test, "-gt" | "-ge" | "-ne"),
        },
        _ => false,
    };
    let term = |words: &[&str]| words.strip_prefix(&["!"]).map_or_else(|| holds(words), |rest| !holds(rest));
    let words = &call.words[..call.words.len().saturating_sub(usize::from(call.name != "test"))];
    Ok(u8::from(!words.split(|word| *word == "-o").any(|all| all.split(|word| *word == "-a").all(term))))
}
