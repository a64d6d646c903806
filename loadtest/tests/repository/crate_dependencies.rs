//! Checks the dependencies between the crates as in docs/architecture.md, and those of the pure core.

use cargo_metadata::{DependencyKind, Metadata, MetadataCommand, Package};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
};

/// For each crate, the crates of this workspace that it may depend on. A crate without a row is an error.
const ALLOWED_DEPENDENCIES: &[(&str, &[&str])] = &[
    ("netguard-core", &[]),
    ("netguard-applications", &["netguard-core"]),
    ("netguard-attacks", &["netguard-core"]),
    ("netguard-challenge", &["netguard-core"]),
    ("netguard-access", &["netguard-core"]),
    ("netguard-detect", &["netguard-attacks", "netguard-suffixes", "netguard-core"]),
    ("netguard-intel", &["netguard-suffixes", "netguard-core"]),
    ("netguard-suspects", &["netguard-core"]),
    ("netguard-judge", &["netguard-core", "netguard-suspects"]),
    ("netguard-ledger", &["netguard-core", "netguard-suspects"]),
    (
        "netguard-cluster",
        &["netguard-core", "netguard-kubernetes", "netguard-ledger", "netguard-proto", "netguard-daemon"],
    ),
    ("netguard-ebpf", &["netguard-netlink"]),
    ("netguard-fail2ban", &["netguard-applications", "netguard-core", "netguard-detect", "netguard-rules"]),
    ("netguard-features", &[]),
    ("netguard-kubernetes", &["netguard-core"]),
    ("netguard-learn", &[]),
    ("netguard-world", &["netguard-core", "netguard-testkit"]),
    ("netguard-http", &[]),
    ("netguard-netlink", &[]),
    ("netguard-suffixes", &[]),
    ("netguard-zeek", &["netguard-core", "netguard-detect"]),
    ("netguard-persona", &["netguard-learn"]),
    ("netguard-imitation", &["netguard-persona"]),
    ("netguard-honeytoken", &["netguard-core"]),
    (
        "netguard-decoy",
        &[
            "netguard-core",
            "netguard-proto",
            "netguard-client",
            "netguard-daemon",
            "netguard-evidence",
            "netguard-imitation",
            "netguard-persona",
        ],
    ),
    (
        "netguard-feeds",
        &["netguard-http", "netguard-core", "netguard-intel", "netguard-client", "netguard-daemon"],
    ),
    ("netguard-proto", &["netguard-core"]),
    ("netguard-client", &["netguard-core", "netguard-proto"]),
    ("netguard-daemon", &["netguard-http", "netguard-core", "netguard-client"]),
    ("netguard-evidence", &["netguard-core", "netguard-proto", "netguard-client", "netguard-daemon"]),
    (
        "netguard-sensor",
        &[
            "netguard-access",
            "netguard-applications",
            "netguard-netlink",
            "netguard-core",
            "netguard-proto",
            "netguard-client",
            "netguard-daemon",
            "netguard-detect",
            "netguard-evidence",
            "netguard-intel",
            "netguard-rules",
            "netguard-learn",
            "netguard-zeek",
        ],
    ),
    (
        "netguard-coordinator",
        &[
            "netguard-access",
            "netguard-http",
            "netguard-core",
            "netguard-proto",
            "netguard-client",
            "netguard-daemon",
            "netguard-rules",
            "netguard-feeds",
            "netguard-honeytoken",
            "netguard-intel",
            "netguard-learn",
            "netguard-judge",
            "netguard-ledger",
            "netguard-cluster",
            "netguard-kubernetes",
            "netguard-report",
            "netguard-suspects",
        ],
    ),
    (
        "netguard-responder",
        &[
            "netguard-attacks",
            "netguard-challenge",
            "netguard-access",
            "netguard-netlink",
            "netguard-core",
            "netguard-ebpf",
            "netguard-proto",
            "netguard-client",
            "netguard-daemon",
        ],
    ),
    (
        "netguard-console",
        &[
            "netguard-access",
            "netguard-http",
            "netguard-core",
            "netguard-intel",
            "netguard-proto",
            "netguard-client",
            "netguard-daemon",
        ],
    ),
    (
        "netguard-relay",
        &[
            "netguard-http",
            "netguard-core",
            "netguard-intel",
            "netguard-proto",
            "netguard-client",
            "netguard-daemon",
        ],
    ),
    (
        "netguard-replay",
        &[
            "netguard-client",
            "netguard-core",
            "netguard-detect",
            "netguard-judge",
            "netguard-ledger",
            "netguard-proto",
            "netguard-sensor",
            "netguard-suspects",
        ],
    ),
    ("netguard-report", &["netguard-core"]),
    ("netguard-rules", &["netguard-core"]),
    (
        "netguard-admin",
        &[
            "netguard-access",
            "netguard-core",
            "netguard-intel",
            "netguard-kubernetes",
            "netguard-proto",
            "netguard-client",
        ],
    ),
    ("netguard-testkit", &[]),
];

/// These crates may depend on all others.
const UNRESTRICTED: &[&str] = &["netguard", "netguard-fuzz", "netguard-lab"];

/// The core, and the crates that are as pure.
const PURE: [&str; 6] = [
    "netguard-attacks",
    "netguard-core",
    "netguard-detect",
    "netguard-judge",
    "netguard-ledger",
    "netguard-report",
];

/// All dependencies of these crates, including those for building them. None of them does I/O, reads a clock or
/// draws random numbers, except for the clock of `time`, which the lints forbid.
const CORE_DEPENDENCIES: &[&str] = &[
    "aho-corasick",
    "base64",
    "data-encoding",
    "datasketches",
    "foldhash",
    "hashbrown",
    "humantime",
    "ipnet",
    "memchr",
    "netguard-attacks",
    "netguard-core",
    "netguard-suffixes",
    "netguard-suspects",
    "percent-encoding",
    "postcard",
    "prefetch-index",
    "rpds",
    "schemars",
    "serde",
    "serde_json",
    "sha1",
    "sha2",
    "thiserror",
    "time",
];

/// Crates that must not be in the core's dependency tree at all: runtimes, sockets, databases, sources of
/// randomness.
const FORBIDDEN_IN_CORE: &[&str] = &[
    "async-std",
    "getrandom",
    "hyper",
    "libc",
    "mio",
    "openraft",
    "pnet_datalink",
    "rand",
    "rand_core",
    "redb",
    "rustix",
    "rustls",
    "sled",
    "socket2",
    "tokio",
    "tonic",
    "chrono",
];

pub(crate) fn metadata() -> Metadata {
    MetadataCommand::new()
        .manifest_path(concat!(env!("CARGO_MANIFEST_DIR"), "/../Cargo.toml"))
        .other_options(
            ["--locked", "--offline", "--filter-platform", "x86_64-unknown-linux-gnu"].map(str::to_owned),
        )
        .exec()
        .expect("cargo metadata reads the workspace")
}

/// Returns the dependencies for building and running a package. Those for its tests are not restricted.
fn dependencies(package: &Package) -> BTreeSet<String> {
    package
        .dependencies
        .iter()
        .filter(|dependency| dependency.kind != DependencyKind::Development)
        .map(|dependency| dependency.name.clone())
        .collect()
}

#[test]
fn every_crate_depends_only_on_those_it_may() {
    let metadata = metadata();
    let crates: BTreeMap<String, BTreeSet<String>> = metadata
        .workspace_packages()
        .into_iter()
        .map(|package| (package.name.to_string(), dependencies(package)))
        .collect();
    let allowed: BTreeMap<&str, &[&str]> = ALLOWED_DEPENDENCIES.iter().copied().collect();
    for (name, dependencies) in &crates {
        let workspace_dependencies: Vec<_> =
            dependencies.iter().filter(|name| crates.contains_key(*name)).collect();
        if UNRESTRICTED.contains(&name.as_str()) {
            continue;
        }
        let allowed_dependencies = allowed
            .get(name.as_str())
            .unwrap_or_else(|| panic!("the crate {name} has no allowed dependencies: add a row for it"));
        for other in workspace_dependencies {
            assert!(allowed_dependencies.contains(&other.as_str()), "{name} must not depend on {other}");
        }
    }
    for (name, _) in ALLOWED_DEPENDENCIES {
        assert!(
            crates.contains_key(*name),
            "{name} has allowed dependencies but is not a crate of this workspace"
        );
    }
}

#[test]
fn the_code_map_lists_each_crate_below_those_that_it_depends_on() {
    let metadata = metadata();
    let page = fs::read_to_string(metadata.workspace_root.join("docs/architecture.md")).unwrap();
    let cells: String = page.lines().filter_map(|line| line.strip_prefix("| ")?.split('|').next()).collect();
    let place = |package: &Package| {
        let directory =
            package.manifest_path.parent().unwrap().strip_prefix(&metadata.workspace_root).unwrap();
        cells.find(&format!("`{directory}/`")).unwrap_or_else(|| panic!("the code map lacks {directory}"))
    };
    let packages = metadata.workspace_packages();
    for package in &packages {
        for needed in packages.iter().filter(|other| dependencies(package).contains(other.name.as_str())) {
            assert!(place(needed) < place(package), "{} belongs below {}", package.name, needed.name);
        }
    }
}

#[test]
fn tests_of_sibling_crates_do_not_depend_on_each_other() {
    let siblings = [
        "netguard-sensor",
        "netguard-coordinator",
        "netguard-responder",
        "netguard-relay",
        "netguard-console",
    ];
    for package in metadata().workspace_packages() {
        if !siblings.contains(&package.name.as_str()) {
            continue;
        }
        // The tests of a crate may depend on the crate itself with another feature.
        for dependency in package.dependencies.iter().filter(|other| other.name != package.name.as_str()) {
            assert!(
                !siblings.contains(&dependency.name.as_str()),
                "{} must not depend on {}",
                package.name,
                dependency.name
            );
        }
    }
}

/// The only files that may contain unsafe code: the allocator's settings, attaching eBPF programs, the random numbers of a simulated cluster,
/// memory shared with the kernel, and the time zone.
const FILES_WITH_UNSAFE_CODE: [&str; 5] = [
    "lib/daemon/src/free_memory.rs",
    "lib/ebpf/src/tcx.rs",
    "loadtest/src/simulate/randomness.rs",
    "sensor/src/capture/live/ring/sys.rs",
    "sensor/src/logs/local_clock.rs",
];

/// The lints reject unsafe code, and unsafe code without a reason, unless a file permits it.
#[test]
fn unsafe_code_is_allowed_in_five_files() {
    let root = Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/.."));
    let lints = fs::read_to_string(root.join("Cargo.toml")).unwrap();
    assert!(
        lints.contains("unsafe_code = \"deny\"") && lints.contains("undocumented_unsafe_blocks = \"warn\"")
    );
    let mut files = Vec::new();
    for package in metadata().workspace_packages() {
        let manifest = fs::read_to_string(&package.manifest_path).unwrap();
        assert!(manifest.contains("[lints]\nworkspace = true"), "{}", package.name);
        collect_sources(package.manifest_path.parent().unwrap().as_std_path(), &mut files);
    }
    assert!(files.len() > 100);
    let allows_unsafe_code = |file: &PathBuf| {
        let text: String = fs::read_to_string(file).unwrap().split_whitespace().collect();
        [concat!("allow", "(unsafe_code"), concat!("expect", "(unsafe_code")]
            .iter()
            .any(|lint| text.contains(lint))
    };
    let allowing: BTreeSet<_> = files
        .iter()
        .filter(|file| allows_unsafe_code(file))
        .map(|file| fs::canonicalize(file).unwrap())
        .collect();
    assert_eq!(
        allowing,
        FILES_WITH_UNSAFE_CODE.map(|file| fs::canonicalize(root.join(file)).unwrap()).into()
    );
}

pub(crate) fn collect_sources(folder: &Path, files: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let path = entry.path();
        if path.is_dir() {
            collect_sources(&path, files);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(path);
        }
    }
}

#[test]
fn the_core_has_only_pure_dependencies() {
    let metadata = metadata();
    let mut pure = metadata.workspace_packages();
    pure.retain(|package| PURE.contains(&package.name.as_str()));
    assert_eq!(pure.len(), PURE.len());
    for package in &pure {
        let lints = fs::read_to_string(package.manifest_path.with_file_name("clippy.toml")).unwrap();
        assert!(lints.contains("SystemTime::now"), "the lints of {} allow a clock", package.name);
        if dependencies(package).contains("time") {
            let clocks = ["time::OffsetDateTime::now_utc", "time::UtcDateTime::now"];
            assert!(clocks.iter().all(|clock| lints.contains(clock)), "{} may read a clock", package.name);
        }
    }
    let expected: BTreeSet<_> = CORE_DEPENDENCIES.iter().map(|name| (*name).to_owned()).collect();
    assert_eq!(
        pure.iter().flat_map(|package| dependencies(package)).collect::<BTreeSet<_>>(),
        expected,
        "add a new dependency of the core to this list only if it is pure"
    );

    // The whole dependency tree, with the features that the core itself requests.
    let libraries =
        super::features::libraries(&format!("--edges=normal --package={}", PURE.join(" --package=")));
    let dependency_tree: BTreeSet<_> = libraries.iter().filter_map(|line| line.split(' ').next()).collect();
    assert!(dependency_tree.contains("postcard"), "{dependency_tree:?}");
    for forbidden in FORBIDDEN_IN_CORE {
        assert!(
            !dependency_tree.contains(forbidden),
            "the core is not pure: {forbidden} is in its dependency tree: {dependency_tree:?}"
        );
    }
}
