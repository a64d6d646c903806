//! File formats, compressed files, and pipes.

use crate::forms::{
    ByteOrder, PORTS, TestDirectory, errors, ethernet, has_programs, pcap, piped, ports, records, scan,
};
use netguard_testkit::programs::program;
use std::{fs, process::Command};

#[test]
fn every_format_of_editcap_and_mergecap_gives_the_same_records() {
    if !has_programs(&["editcap", "mergecap"]) {
        return;
    }
    let place = TestDirectory::new();
    let clean = place.read("clean.pcap");
    assert!(clean.status.success() && errors(&clean).is_empty(), "{}", errors(&clean));
    assert_eq!(ports(&clean), (1..=PORTS).collect::<Vec<_>>());
    for kind in ["pcap", "nsecpcap", "modpcap", "nokiapcap", "rh6_1pcap", "suse6_3pcap", "pcapng", "snoop"] {
        place.run(&format!("editcap -F {kind} clean.pcap {kind}"));
    }
    place.run(
        "editcap -r clean.pcap first 1-30; editcap clean.pcap second 1-30; mergecap -w merged first second",
    );
    place.run("mergecap -F pcap -w merged.pcap second first; cat merged pcapng >sections");
    for name in [
        "pcap",
        "nsecpcap",
        "modpcap",
        "nokiapcap",
        "rh6_1pcap",
        "suse6_3pcap",
        "pcapng",
        "snoop",
        "merged",
        "merged.pcap",
    ] {
        let output = place.read(name);
        assert!(output.status.success(), "{name}: {}", errors(&output));
        assert_eq!(records(&output), records(&clean), "{name}");
    }
    // Two files that `cat` joined, which makes several sections of pcapng.
    assert!(place.read("sections").status.success());
    fs::write(place.at("big"), pcap(1, ByteOrder::Big, &scan(ethernet))).unwrap();
    assert_eq!(records(&place.read("big")), records(&clean), "big endian");
}

#[test]
fn joined_and_preallocated_captures_are_read_completely() {
    let place = TestDirectory::new();
    let frames = scan(ethernet);
    let (first, second) = frames.split_at(20);
    fs::write(place.at("first"), pcap(1, ByteOrder::Little, first)).unwrap();
    fs::write(place.at("second"), pcap(1, ByteOrder::Big, second)).unwrap();
    place.run("truncate -s 100000 first; cat first second >joined");
    let output = place.read("joined");
    assert!(output.status.success(), "{}", errors(&output));
    assert_eq!(ports(&output), (1..=PORTS).collect::<Vec<_>>());
    assert!(errors(&output).contains("zero bytes were skipped"), "{}", errors(&output));
}

#[test]
fn other_capture_formats_are_reported_with_a_program_that_converts_them() {
    if !has_programs(&["editcap"]) {
        return;
    }
    let place = TestDirectory::new();
    for kind in ["netmon2", "ngsniffer", "lanalyzer", "visual", "5views", "observer", "k12text"] {
        place.run(&format!("editcap -F {kind} clean.pcap {kind}"));
        let output = place.read(kind);
        let message = errors(&output);
        assert!(!output.status.success() && message.contains("editcap"), "{kind}: {message}");
        assert_eq!(message.contains("it is text"), kind == "k12text", "{kind}: {message}");
    }
}

#[test]
fn compressed_captures_are_read_directly() {
    if !has_programs(&["gzip", "xz", "zstd", "bzip2", "lz4"]) {
        return;
    }
    let place = TestDirectory::new();
    let clean = records(&place.read("clean.pcap"));
    for program in ["gzip", "xz", "zstd -q", "bzip2", "lz4 -q"] {
        place.run(&format!("{program} -c <clean.pcap >packed"));
        let output = place.read("packed");
        assert!(output.status.success(), "{program}: {}", errors(&output));
        assert_eq!(records(&output), clean, "{program}");
    }
    // Compressed in two parts that were joined, as log rotation does, and compressed twice.
    place.run("head -c 900 clean.pcap | gzip >parts; tail -c +901 clean.pcap | gzip >>parts; gzip <parts | xz >twice");
    for name in ["parts", "twice"] {
        assert_eq!(records(&place.read(name)), clean, "{name}");
    }
}

#[test]
fn captures_can_come_through_pipes_compressed_or_not() {
    if !has_programs(&["gzip"]) {
        return;
    }
    let place = TestDirectory::new();
    let clean = records(&place.read("clean.pcap"));
    place.run("gzip -k clean.pcap");
    for name in ["clean.pcap", "clean.pcap.gz"] {
        for input in ["-", "/dev/stdin"] {
            let output = piped(&program("sensor"), &["--read", input], &place.at(name));
            assert!(output.status.success(), "{name} by {input}: {}", errors(&output));
            assert_eq!(records(&output), clean, "{name} by {input}");
        }
    }
}

#[test]
fn a_reader_that_stops_early_is_no_error() {
    let place = TestDirectory::new();
    let script = format!("{} --read {} | head -n 1", program("sensor"), place.at("clean.pcap").display());
    let output = Command::new("bash").args(["-o", "pipefail", "-ec", &script]).output().unwrap();
    assert!(output.status.success() && errors(&output).is_empty(), "{}", errors(&output));
}
