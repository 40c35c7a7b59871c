//! Keeps the tasks of a node in its supervision tree. `clippy.toml` does that for every crate except the command line.

#![allow(clippy::expect_used, reason = "a test")]

use std::path::Path;

#[test]
fn command_line_spawns_no_unsupervised_task() {
    let mut dirs = vec![Path::new(env!("CARGO_MANIFEST_DIR")).join("../node/cli/src")];
    let mut found = Vec::new();
    while let Some(dir) = dirs.pop() {
        for entry in std::fs::read_dir(dir).expect("a directory") {
            let path = entry.expect("an entry").path();
            if path.is_dir() {
                dirs.push(path);
            } else if std::fs::read_to_string(&path).is_ok_and(|text| text.contains("tokio::spawn(")) {
                found.push(path);
            }
        }
    }
    assert!(found.is_empty(), "use mpss_runtime::Supervisor in {found:?}");
}
