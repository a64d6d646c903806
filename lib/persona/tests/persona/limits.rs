//! Lines that would take all time or memory.

use crate::{machine, run, visit};
use proptest::{collection::vec, prelude::*, sample::select};

#[test]
fn endless_work_is_killed_and_the_shell_continues() {
    let machine = machine(0);
    let lines = [
        "while :; do :; done",
        "f() { f | f & }; f",
        "f() { echo \"${a:-$(f)}\"; }; f",
        "echo 'sh a' >a; sh a",
        "a=x; while :; do a=$a$a; done",
        "set -- a; while :; do set -- \"$@\" \"$@\"; done",
        "while :; do wget 192.0.2.1; done",
        "while :; do cat /dev/zero; done",
        "echo /*/../*/../*/../*/../*/../*/../*",
        "cat /dev/zero | sed 's/.*x\\|./&&&&/g'",
        "yes | awk '{a = a a $0}'",
        "yes busybox | xargs busybox",
    ];
    for (line, source) in lines.into_iter().zip(0..) {
        let mut shell = visit(&machine, source).shell("root", true);
        let output = shell.run(line.as_bytes(), b"");
        assert!(output.stdout.ends_with(b"Killed\n") && output.stdout.len() <= 64 << 10, "{line}");
        assert_eq!(shell.run(b"echo $?", b"").stdout, b"137\n");
    }
}

#[test]
fn output_and_nesting_are_bounded() {
    let visit = visit(&machine(0), 0);
    assert!((65_000..=64 << 10).contains(&run(&visit, "yes; yes >&2").len()));
    for opening in ["$(", "(", "{ ", "\"${a:-", "if ", "f() "] {
        assert!(run(&visit, &opening.repeat(2000)).starts_with("sh: syntax error"), "{opening}");
    }
}

#[test]
fn a_source_stores_a_mebibyte_and_old_sources_give_way() {
    let machine = machine(0);
    for source in 0..70 {
        assert!(visit(&machine, source).shell("root", false).store("a", vec![0; 1023 << 10]));
    }
    let kept = (0..70).filter(|source| run(&visit(&machine, *source), "ls") == "a\n");
    assert_eq!(Vec::from_iter(kept), Vec::from_iter(7..70));
    let last = visit(&machine, 69);
    assert_eq!(run(&last, "echo >>a"), "sh: write error: No space left on device\n");
    assert_eq!(run(&last, "rm a; touch $(seq 1025)"), "touch: 1025: No space left on device\n");
}

#[test]
fn every_file_and_applet_answers() {
    let machine = machine(0);
    assert!(
        !run(&visit(&machine, 0), "cat $(find /etc /proc /sys /root /home /var -type f)")
            .contains(['{', '}'])
    );
    for (applet, source) in run(&visit(&machine, 0), "busybox --list").lines().zip(1..) {
        let line =
            format!("for a in '' -a -l -h é 'a / ..'; do {applet} $a; done >/dev/null 2>&1; echo done");
        assert_eq!(run(&visit(&machine, source), &line), "done\n", "{applet}");
    }
}

proptest! {
    #[test]
    fn no_damaged_command_panics(
        line in select(Vec::from_iter(include_str!("recorded.txt").lines().filter_map(|line| line.strip_prefix("$ ")))),
        damage in vec((any::<usize>(), 0..3_usize, select(Vec::from_iter("é,\\,',\",`,$,${,},(,),-,/,%,*,[,<<, ,\n,0,,99999999999999999,18446744073709551615".split(',')))), 1..4),
    ) {
        static MACHINE: std::sync::LazyLock<std::sync::Arc<netguard_persona::Machine>> = std::sync::LazyLock::new(|| machine(0));
        let (mut line, source) = (line.replace('␤', "\n").into_bytes(), damage[0].0 as u64);
        for (position, removed, text) in damage {
            let start = position % (line.len() + 1);
            line.splice(start..line.len().min(start + removed), text.bytes());
        }
        let output = visit(&MACHINE, source).shell("root", false).run(&line, b"\xff a\n");
        prop_assert!(output.stdout.len() + output.stderr.len() <= 64 << 10);
    }
}
