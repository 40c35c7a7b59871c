//! Holds the shape of the workspace: who may depend on whom, who may touch the world, and that
//! `docs/ARCHITECTURE.md` names only what is there.

#![allow(clippy::expect_used, reason = "a test")]

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use cargo_metadata::{DependencyKind, MetadataCommand};

/// Which of our crates a crate may build upon. Tests see everything.
const MAY_USE: &[(&str, &[&str])] = &[
    ("mpss-domain", &[]),
    ("mpss-runtime", &[]),
    ("mpss-config", &["mpss-domain"]),
    ("mpss-routing", &["mpss-domain", "mpss-runtime"]),
    ("mpss-cluster", &["mpss-domain", "mpss-runtime"]),
    // The node, from the ground.
    ("mpss-formats", &["mpss-domain"]),
    ("mpss-secrets", &["mpss-domain", "mpss-runtime", "mpss-config", "mpss-routing"]),
    ("mpss-tls", &["mpss-domain", "mpss-runtime", "mpss-config", "mpss-routing"]),
    ("mpss-gateways", &["mpss-domain", "mpss-runtime", "mpss-config", "mpss-secrets"]),
    ("mpss-simulators", &["mpss-domain", "mpss-runtime", "mpss-secrets", "mpss-gateways", "mpss-formats"]),
    (
        "mpss-core",
        &[
            "mpss-domain",
            "mpss-runtime",
            "mpss-config",
            "mpss-routing",
            "mpss-cluster",
            "mpss-secrets",
            "mpss-gateways",
            "mpss-formats",
        ],
    ),
    (
        "mpss-test-province",
        &[
            "mpss-domain",
            "mpss-runtime",
            "mpss-config",
            "mpss-routing",
            "mpss-cluster",
            "mpss-secrets",
            "mpss-gateways",
            "mpss-core",
        ],
    ),
    (
        "mpss-channels",
        &[
            "mpss-domain",
            "mpss-runtime",
            "mpss-config",
            "mpss-routing",
            "mpss-cluster",
            "mpss-secrets",
            "mpss-gateways",
            "mpss-formats",
            "mpss-core",
        ],
    ),
    (
        "mpss-portal",
        &[
            "mpss-domain",
            "mpss-runtime",
            "mpss-config",
            "mpss-secrets",
            "mpss-gateways",
            "mpss-formats",
            "mpss-core",
            "mpss-channels",
        ],
    ),
    (
        "mpss-node",
        &[
            "mpss-domain",
            "mpss-runtime",
            "mpss-config",
            "mpss-routing",
            "mpss-cluster",
            "mpss-secrets",
            "mpss-gateways",
            "mpss-formats",
            "mpss-core",
            "mpss-channels",
            "mpss-portal",
            "mpss-tls",
        ],
    ),
    (
        "mpss-devtools",
        &[
            "mpss-domain",
            "mpss-runtime",
            "mpss-config",
            "mpss-routing",
            "mpss-cluster",
            "mpss-secrets",
            "mpss-gateways",
            "mpss-simulators",
            "mpss-core",
            "mpss-channels",
            "mpss-tls",
            "mpss-node",
        ],
    ),
    ("mpss", &["mpss-node", "mpss-devtools"]),
    // Above everything.
    (
        "mpss-simulations",
        &[
            "mpss-domain",
            "mpss-runtime",
            "mpss-config",
            "mpss-routing",
            "mpss-cluster",
            "mpss-secrets",
            "mpss-gateways",
            "mpss-formats",
            "mpss-simulators",
            "mpss-core",
            "mpss-channels",
            "mpss-node",
        ],
    ),
    (
        "mpss-tests",
        &[
            "mpss-domain",
            "mpss-runtime",
            "mpss-config",
            "mpss-routing",
            "mpss-cluster",
            "mpss-secrets",
            "mpss-gateways",
            "mpss-formats",
            "mpss-simulators",
            "mpss-core",
            "mpss-channels",
            "mpss-simulations",
        ],
    ),
];

/// Libraries a crate must never name, and why.
const MUST_NOT_USE: &[(&str, &[&str], &str)] = &[
    (
        "mpss-domain",
        &["tokio", "openraft", "ractor", "sled", "reqwest", "tracing", "config", "rand", "parking_lot", "rust_decimal"],
        "replicas must compute equal bytes",
    ),
    (
        "mpss-routing",
        &["openraft", "sled", "ractor", "axum", "config"],
        "it decides where, not how it is stored or supervised",
    ),
    (
        "mpss-cluster",
        &["ractor", "axum", "config", "reqwest", "rust_decimal"],
        "replication must not know what a prize is",
    ),
    ("mpss-core", &["openraft", "sled", "bincode", "axum"], "logs are the cluster's, sockets are the channels'"),
    ("mpss-channels", &["openraft", "sled", "bincode", "ractor"], "they bring requests and keep nothing"),
    ("mpss-node", &["openraft", "sled", "bincode"], "only through the cluster's types"),
    ("mpss-devtools", &["openraft", "sled", "bincode"], "only through the cluster's types"),
    ("mpss-formats", &["tokio", "rand", "tracing"], "the same bytes must give the same lines on every replica"),
    ("mpss-config", &["tokio", "openraft", "ractor", "axum"], "settings are plain data"),
];

/// Libraries that keep secrets, for one crate alone: who reviews it has seen them all. Digests that prove nothing by
/// themselves are anybody's; the MAC and the PIN block of ISO 8583 stay with their codec.
const KEEP_SECRETS: &[&str] = &["hmac", "hpke", "chacha20poly1305", "argon2", "ed25519-dalek", "sm2"];

/// Calls that reach the world past the seams, and the places that are the seams.
const WORLD: &[&str] = &[
    "Instant::now",
    "SystemTime::now",
    "tokio::spawn",
    "task::spawn_blocking",
    "tokio::time::sleep",
    "tokio::time::timeout",
    "tokio::time::interval",
    "std::thread::spawn",
    "rand::rng()",
];
const SEAMS: &[&str] = &[
    "runtime/src/real",
    "runtime/src/testing",
    // openraft asks for its runtime here; tokio's timers are virtual when the simulator pauses them.
    "cluster/src/raft_runtime.rs",
    "node/simulators",
    "node/test-province",
    "node/devtools",
    "node/src/command_line",
    "node/src/telemetry.rs",
];

/// Folders of the crates that a node is made of.
const SOURCES: &[&str] = &[
    "domain/src",
    "runtime/src",
    "config/src",
    "routing/src",
    "cluster/src",
    "node/secrets/src",
    "node/tls/src",
    "node/formats/src",
    "node/gateways/src",
    "node/core/src",
    "node/channels/src",
    "node/portal/src",
    "node/src",
    "node/devtools/src",
];

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("tests lies in the workspace").to_path_buf()
}

fn rust_files(folder: &Path, found: &mut Vec<PathBuf>) {
    let Ok(entries) = std::fs::read_dir(folder) else { return };
    for entry in entries {
        let path = entry.expect("a readable entry").path();
        if path.is_dir() {
            rust_files(&path, found);
        } else if path.extension().is_some_and(|ending| ending == "rs") {
            found.push(path);
        }
    }
}

/// The part of a file before its unit tests.
fn without_tests(text: &str) -> &str {
    text.split("#[cfg(test)]").next().unwrap_or(text)
}

#[test]
fn crates_depend_in_one_direction_only() {
    let metadata =
        MetadataCommand::new().manifest_path(root().join("Cargo.toml")).no_deps().exec().expect("cargo metadata");
    let may_use: BTreeMap<_, BTreeSet<_>> =
        MAY_USE.iter().map(|(who, whom)| (*who, whom.iter().copied().collect())).collect();
    for package in &metadata.packages {
        let name = package.name.as_str();
        let allowed =
            may_use.get(name).unwrap_or_else(|| panic!("{name} is not in the architecture: add it with its reason"));
        for dependency in package.dependencies.iter().filter(|dependency| dependency.kind == DependencyKind::Normal) {
            if dependency.name.starts_with("mpss-") {
                assert!(allowed.contains(dependency.name.as_str()), "{name} must not depend on {}", dependency.name);
            }
            for (who, banned, why) in MUST_NOT_USE {
                assert!(
                    *who != name || !banned.contains(&dependency.name.as_str()),
                    "{name} must not depend on {}: {why}",
                    dependency.name
                );
            }
        }
    }
}

#[test]
fn one_crate_keeps_secrets() {
    let metadata =
        MetadataCommand::new().manifest_path(root().join("Cargo.toml")).no_deps().exec().expect("cargo metadata");
    let users: BTreeSet<_> = metadata
        .packages
        .iter()
        .filter(|package| package.dependencies.iter().any(|library| KEEP_SECRETS.contains(&library.name.as_str())))
        .map(|package| package.name.as_str())
        .collect();
    assert_eq!(users, BTreeSet::from(["mpss-secrets"]));
}

#[test]
fn the_world_is_reached_through_the_seams_only() {
    let mut found = Vec::new();
    for name in SOURCES {
        rust_files(&root().join(name), &mut found);
    }
    let mut wrong = Vec::new();
    for path in found {
        let relative = path.strip_prefix(root()).expect("below the root").to_string_lossy().replace('\\', "/");
        if SEAMS.iter().any(|seam| relative.starts_with(seam))
            || relative.ends_with("tests.rs")
            || relative.contains("/tests/")
        {
            continue;
        }
        let text = std::fs::read_to_string(&path).expect("readable source");
        for (number, line) in without_tests(&text).lines().enumerate() {
            let code = line.split("//").next().unwrap_or(line);
            for call in WORLD.iter().filter(|call| code.contains(**call)) {
                wrong.push(format!("{relative}:{}: {call}", number + 1));
            }
        }
    }
    assert!(wrong.is_empty(), "these reach the world past the seams:\n{}", wrong.join("\n"));
}

/// Which files of the domain each of its files takes names from, by their module paths.
fn domain_imports() -> BTreeMap<String, BTreeSet<String>> {
    let source = root().join("domain/src");
    let mut found = Vec::new();
    rust_files(&source, &mut found);
    let module = |path: &Path| {
        let path = path.strip_prefix(&source).expect("below").with_extension("");
        let path = path.to_string_lossy().replace('\\', "/").replace('/', "::");
        path.trim_end_matches("::mod").to_owned()
    };
    let known: BTreeSet<String> = found.iter().map(|path| module(path)).collect();
    // The longest part of a path that is a file.
    let file_of = |path: &str| {
        let mut path = path;
        loop {
            if known.contains(path) {
                return Some(path.to_owned());
            }
            path = path.rsplit_once("::")?.0;
        }
    };
    let mut imports = BTreeMap::new();
    for path in &found {
        let here = module(path);
        if here == "lib" || here.starts_with("frozen") {
            continue;
        }
        let text = std::fs::read_to_string(path).expect("readable source");
        let code: String = without_tests(&text)
            .lines()
            .map(|line| line.split("//").next().unwrap_or(line))
            .flat_map(|line| [line, "\n"])
            .collect();
        let mut taken = BTreeSet::new();
        // What the file calls a module, and which one it is.
        let mut modules = BTreeMap::new();
        for statement in code.split("use crate::").skip(1) {
            let statement = statement.split(';').next().expect("a statement").replace(['\n', ' '], "");
            for name in flattened(&statement) {
                if known.contains(&name) {
                    modules.insert(name.rsplit("::").next().expect("a name").to_owned(), name.clone());
                } else {
                    taken.extend(file_of(&name));
                }
            }
        }
        for piece in code.split(|char: char| !(char.is_alphanumeric() || char == '_' || char == ':')) {
            let Some((first, rest)) = piece.split_once("::") else { continue };
            if first == "crate" {
                taken.extend(file_of(rest));
            } else if let Some(module) = modules.get(first) {
                taken.extend(file_of(&format!("{module}::{rest}")));
            }
        }
        taken.remove(&here);
        imports.insert(here, taken);
    }
    imports
}

/// `a::{b, c::{d, e}}` as `a::b`, `a::c::d`, `a::c::e`.
fn flattened(tree: &str) -> Vec<String> {
    let Some((before, inside)) = tree.split_once('{') else {
        return vec![tree.trim_end_matches("::self").to_owned()];
    };
    let inside = inside.strip_suffix('}').expect("braces close");
    let (mut depth, mut from, mut parts) = (0, 0, Vec::new());
    for (at, char) in inside.char_indices() {
        match char {
            '{' => depth += 1,
            '}' => depth -= 1,
            ',' if depth == 0 => {
                parts.push(&inside[from..at]);
                from = at + 1;
            }
            _ => {}
        }
    }
    parts.push(&inside[from..]);
    let parts = parts.into_iter().filter(|part| !part.is_empty());
    parts.flat_map(|part| flattened(&format!("{before}{part}"))).collect()
}

/// Who reads a rule can read what it stands on first, and never comes back to where he began.
#[test]
fn no_files_of_the_domain_import_each_other_in_a_circle() {
    let mut left = domain_imports();
    assert!(left.len() > 100, "only {} files were found", left.len());
    loop {
        let ground: Vec<String> = left
            .iter()
            .filter(|(_, taken)| taken.iter().all(|from| !left.contains_key(from)))
            .map(|(file, _)| file.clone())
            .collect();
        if ground.is_empty() {
            break;
        }
        for file in ground {
            left.remove(&file);
        }
    }
    // What only leans on a circle is not part of one.
    let circle: Vec<_> = left.keys().filter(|file| left.values().any(|taken| taken.contains(*file))).collect();
    assert!(circle.is_empty(), "these lean on each other: {circle:?}");
}

#[test]
fn the_ground_of_the_domain_knows_nothing_above_it() {
    for (file, taken) in domain_imports() {
        let may: &[&str] = match file.split("::").next() {
            Some("base") => &["base"],
            Some("ledger") => &["base", "ledger"],
            _ => continue,
        };
        for from in taken {
            assert!(may.contains(&from.split("::").next().expect("a room")), "{file} must not know {from}");
        }
    }
}

/// The state stands on data, rules stand on the state: a call of a rule names its module, and what others may do with a
/// state is read it.
#[test]
fn the_state_stands_on_data_and_rules_stand_on_the_state() {
    let source = root().join("domain/src");
    let mut found = Vec::new();
    rust_files(&source, &mut found);
    for path in found {
        let name = path.strip_prefix(&source).expect("below").to_string_lossy().replace('\\', "/");
        let above = ["state/", "machine/", "frozen/", "lib.rs"];
        if above.iter().any(|room| name.starts_with(room)) {
            continue;
        }
        let text = std::fs::read_to_string(&path).expect("readable source");
        let code = without_tests(&text);
        if name.ends_with("/mod.rs") {
            assert!(
                !code.contains("state::State;"),
                "{name} is what a capability keeps: rules about the state stand beside it"
            );
        }
        for block in code.split("\nimpl State {").skip(1) {
            let block = block.split("\n}").next().expect("a block");
            for line in block.lines().filter(|line| line.starts_with("    ") && !line.starts_with("     ")) {
                if line.contains("fn ") {
                    assert!(line.starts_with("    pub fn "), "{name}: `{}` is a function of its module", line.trim());
                }
            }
            assert!(!block.contains("(&mut self"), "{name}: a state is changed by functions of its module");
        }
    }
}

/// The name without what it stands in, without its number and in the singular.
fn bare(name: &str) -> &str {
    let name = name.trim_start_matches(|letter: char| letter.is_ascii_digit() || letter == '_');
    name.trim_start_matches("sp_").trim_end_matches('s')
}

/// Whoever has found the rules of a capability finds its channel and its business script by the same name.
#[test]
fn a_capability_has_one_name() {
    let names_in = |folder: &str| {
        let mut names = BTreeSet::new();
        let mut folders = vec![root().join(folder)];
        while let Some(folder) = folders.pop() {
            for entry in std::fs::read_dir(folder).expect("a folder") {
                let path = entry.expect("a readable entry").path();
                let stem = path.file_stem().expect("a name").to_string_lossy().into_owned();
                names.insert(bare(&stem).to_owned());
                if path.is_dir() {
                    folders.push(path);
                }
            }
        }
        names
    };
    let (channels, scripts) = (names_in("node/channels/src/http"), names_in("domain/tests/scripts"));
    let mut capabilities = 0;
    for room in std::fs::read_dir(root().join("domain/src")).expect("the rooms") {
        let room = room.expect("a readable entry").path();
        for capability in room.read_dir().into_iter().flatten().map(|entry| entry.expect("a readable entry").path()) {
            let name = capability.file_name().expect("a name").to_string_lossy().into_owned();
            // Awards and draws are two capabilities.
            if !capability.is_dir() || name == "lottery" {
                continue;
            }
            assert!(channels.contains(bare(&name)), "{name} has another name in node/channels/src/http");
            assert!(scripts.contains(bare(&name)), "{name} has another name in domain/tests/scripts");
            capabilities += 1;
        }
    }
    assert!(capabilities > 10, "only {capabilities} were found");
}

/// Whatever asks whether every replica can read a command stands before the one place that writes the log.
#[test]
fn one_place_writes_the_log() {
    let mut found = Vec::new();
    for name in SOURCES {
        rust_files(&root().join(name), &mut found);
    }
    let writes = |path: &&PathBuf| {
        without_tests(&std::fs::read_to_string(path).expect("readable source")).contains(".client_write(")
    };
    let writers: Vec<_> = found.iter().filter(writes).collect();
    assert!(matches!(writers[..], [one] if one.ends_with("cluster/src/proposer.rs")), "{writers:?}");
}

/// A change meets its caller in `Context::propose`, so that who may ask for what can be decided in one place for every
/// channel. What a node does of its own accord is proposed by those who drive effects.
#[test]
fn what_a_caller_asks_for_is_proposed_with_the_caller() {
    let mut found = Vec::new();
    for name in ["node/core/src", "node/channels/src", "node/portal/src"] {
        rust_files(&root().join(name), &mut found);
    }
    let is_test = |path: &Path| path.components().any(|part| part.as_os_str() == "tests") || path.ends_with("tests.rs");
    let proposes = |path: &PathBuf| {
        let source = std::fs::read_to_string(path).expect("readable source");
        let code: String = without_tests(&source).split_whitespace().collect();
        code.contains("replica.propose(")
    };
    let found = found.iter().filter(|path| !is_test(path) && proposes(path));
    let proposers: BTreeSet<_> = found.map(|path| path.strip_prefix(root()).expect("a file of ours")).collect();
    let known =
        ["actors/leadership.rs", "context.rs", "serving/payment.rs"].map(|name| Path::new("node/core/src").join(name));
    assert_eq!(proposers, known.iter().map(PathBuf::as_path).collect());
}

/// A counter that nobody can read the meaning of is of no use at night.
#[test]
fn every_metric_is_explained() {
    let mut found = Vec::new();
    for name in SOURCES {
        rust_files(&root().join(name), &mut found);
    }
    let text = std::fs::read_to_string(root().join("node/src/telemetry.rs")).expect("telemetry");
    let mut counted = 0;
    for path in found.into_iter().filter(|path| !path.ends_with("telemetry.rs")) {
        let source = std::fs::read_to_string(&path).expect("readable source");
        for call in ["counter!(", "gauge!(", "histogram!("] {
            for after in source.split(call).skip(1) {
                let name = after.split('"').nth(1).expect("a metric has a name");
                assert!(text.contains(&format!("(\"{name}\", \"")), "{} tells {name} without HELP", path.display());
                counted += 1;
            }
        }
    }
    assert!(counted > 10, "only {counted} metrics were found");
}

#[test]
fn a_reader_can_guess_the_file() {
    let mut found = Vec::new();
    for name in SOURCES.iter().chain(&["simulations", "tests"]) {
        rust_files(&root().join(name), &mut found);
    }
    for path in found {
        let stem = path.file_stem().expect("a file name").to_string_lossy().to_string();
        for hiding in ["util", "utils", "helper", "helpers", "common", "misc", "manager"] {
            assert_ne!(stem, hiding, "{} does not say what is inside", path.display());
        }
    }
}

#[test]
fn the_architecture_document_names_only_what_is_there() {
    let text = std::fs::read_to_string(root().join("docs/ARCHITECTURE.md")).expect("docs/ARCHITECTURE.md");
    let mut checked = 0;
    // Every other piece between back-ticks is code; those with a slash or a Rust ending are paths.
    for piece in text.split('`').skip(1).step_by(2) {
        let looks_like_a_path =
            piece.ends_with(".rs") || piece.ends_with('/') || piece.ends_with(".toml") || piece.ends_with(".md");
        if looks_like_a_path && !piece.contains(' ') && !piece.contains('*') && !piece.starts_with('/') {
            assert!(root().join(piece).exists(), "docs/ARCHITECTURE.md names {piece}, which is not there");
            checked += 1;
        }
    }
    assert!(checked > 30, "the document names {checked} paths only: it is no map");
}

#[test]
fn the_gate_runs_the_commands_of_the_readme() {
    let readme = std::fs::read_to_string(root().join("README.md")).expect("README.md");
    let gate = std::fs::read_to_string(root().join(".ci/run")).expect(".ci/run");
    for (in_readme, in_gate) in [
        ("cargo test --workspace", "cargo test --workspace"),
        ("cargo run -- demo --once", "cargo run --locked -- demo --once"),
    ] {
        assert!(readme.contains(in_readme), "the README does not show `{in_readme}`");
        assert!(gate.contains(in_gate), "the gate does not run `{in_gate}`");
    }
}
