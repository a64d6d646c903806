//! Captures that cannot be read, or only in part. The message names the cause, and none of them looks like a quiet
//! network.

use crate::forms::{ByteOrder, PORTS, TestDirectory, errors, ethernet, has_programs, pcap, ports, scan};
use netguard_testkit::programs::program;
use std::{fs, process::Command};

/// Asserts that `--read` and `--evidence` refuse a file for this reason.
fn refused(place: &TestDirectory, name: &str, reason: &str) {
    for arguments in [&[][..], &["--evidence"]] {
        let output = Command::new(program("sensor"))
            .arg("--read")
            .arg(place.at(name))
            .args(arguments)
            .output()
            .unwrap();
        let message = errors(&output);
        assert!(!output.status.success() && message.contains(reason), "{name} {arguments:?}: {message}");
    }
}

#[test]
fn a_file_that_is_no_capture_is_reported_with_the_cause() {
    let place = TestDirectory::new();
    for (name, bytes, reason) in [
        ("empty", &b""[..], "it is empty"),
        ("text", b"12:00:01.000 IP 192.0.2.1 > 192.0.2.2: Flags [S]\n", "`tcpdump -w FILE` writes packets"),
        ("archive.zip", b"PK\x03\x04\x14\0\0\0", "unzip -p FILE"),
        ("other", b"GMBU\0\x02\0\0\0\0\0\0", "editcap -F pcapng"),
    ] {
        fs::write(place.at(name), bytes).unwrap();
        refused(&place, name, reason);
    }
    refused(&place, "nowhere", "No such file");
}

#[test]
fn a_capture_without_a_packet_is_fine() {
    let place = TestDirectory::new();
    fs::write(place.at("header"), pcap(1, ByteOrder::Little, &[])).unwrap();
    let output = place.read("header");
    assert!(output.status.success() && errors(&output).is_empty(), "{}", errors(&output));
}

#[test]
fn unsupported_link_types_are_reported_with_their_number() {
    let place = TestDirectory::new();
    fs::write(place.at("usb"), pcap(189, ByteOrder::Little, &scan(<[u8]>::to_vec))).unwrap();
    refused(&place, "usb", "all 60 frames have link type 189 (USB), which is not read");
    // The file claims to contain bare IP packets, but contains Ethernet frames.
    fs::write(place.at("mislabelled"), pcap(101, ByteOrder::Little, &scan(ethernet))).unwrap();
    refused(&place, "mislabelled", "names the right link type");
    if !has_programs(&["mergecap"]) {
        return;
    }
    place.run("mergecap -w both clean.pcap usb");
    let output = place.read("both");
    assert!(output.status.success());
    assert!(errors(&output).contains("60 of 120 frames have link type 189 (USB)"), "{}", errors(&output));
    assert_eq!(ports(&output).len(), usize::from(PORTS));
}

#[test]
fn encrypted_wifi_is_reported() {
    let place = TestDirectory::new();
    let encrypted = |packet: &[u8]| {
        let header = [0x08, 0x41, 0, 0, 2, 0, 0, 0, 0, 3, 2, 0, 0, 0, 0, 2, 2, 0, 0, 0, 0, 1, 0, 0];
        [
            &header[..],
            &[1, 0, 0, 0x20, 0, 0, 0, 0],
            &packet.iter().map(|byte| byte ^ 0x5a).collect::<Vec<_>>(),
        ]
        .concat()
    };
    fs::write(place.at("wpa"), pcap(105, ByteOrder::Little, &scan(encrypted))).unwrap();
    refused(&place, "wpa", "all 60 frames are encrypted Wi-Fi");
}

#[test]
fn a_truncated_capture_is_read_up_to_its_end() {
    let place = TestDirectory::new();
    let whole = fs::read(place.at("clean.pcap")).unwrap();
    fs::write(place.at("cut"), &whole[..whole.len() - 7]).unwrap();
    let output = place.read("cut");
    assert!(!output.status.success() && errors(&output).contains("read only in part"), "{}", errors(&output));
    assert_eq!(ports(&output).len(), usize::from(PORTS) - 1);
    // The evidence up to there can be judged, so this is no error; a remark mentions the rest.
    let evidence = Command::new(program("sensor"))
        .arg("--read")
        .arg(place.at("cut"))
        .arg("--evidence")
        .output()
        .unwrap();
    assert!(evidence.status.success() && !evidence.stdout.is_empty());
    assert!(errors(&evidence).contains("read only in part: cut off at offset"), "{}", errors(&evidence));
}

#[test]
fn a_truncated_compressed_capture_is_read_up_to_its_end() {
    if !has_programs(&["gzip"]) {
        return;
    }
    let place = TestDirectory::new();
    // Many copies of the records, so that gzip writes some of them before it finds that the end is missing.
    let mut long = fs::read(place.at("clean.pcap")).unwrap();
    let records = long[24..].to_vec();
    (0..200).for_each(|_| long.extend(&records));
    fs::write(place.at("long"), long).unwrap();
    place.run("gzip -c long | head -c -50 >cut.gz");
    let output = place.read("cut.gz");
    let message = errors(&output);
    assert!(
        !output.status.success() && message.contains("read only in part") && message.contains("gzip: "),
        "{message}"
    );
    assert_eq!(ports(&output).len(), usize::from(PORTS));
}

#[test]
fn a_missing_decompressor_is_named_in_the_error() {
    if !has_programs(&["zstd"]) {
        return;
    }
    let place = TestDirectory::new();
    place.run("zstd -q clean.pcap");
    let output = Command::new(program("sensor"))
        .arg("--read")
        .arg(place.at("clean.pcap.zst"))
        .env("PATH", "/nowhere")
        .output();
    let message = errors(&output.unwrap());
    assert!(message.contains("it is compressed") && message.contains("apt-get install zstd"), "{message}");
}
