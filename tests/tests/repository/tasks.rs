//! Keeps the tasks of a node in its supervision tree. `clippy.toml` does that for every crate except the command line.

#![allow(clippy::expect_used, reason = "a test")]

use std::path::Path;

fn spawns(path: &Path, text: &str) -> bool {
    let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
    // Its thread reports to systemd while the node starts, and ends before the node serves.
    let may_start_thread = path.ends_with("systemd.rs");
    ["tokio::spawn", "task::spawn(", "task::spawn;", "JoinSet"].iter().any(|call| code.contains(call))
        || (!may_start_thread && ["thread::spawn", "thread::Builder"].iter().any(|call| code.contains(call)))
}

#[test]
fn command_line_spawns_no_unsupervised_task() {
    let mut dirs = vec![Path::new(env!("CARGO_MANIFEST_DIR")).join("../node/cli/src")];
    let mut found = Vec::new();
    while let Some(dir) = dirs.pop() {
        for entry in std::fs::read_dir(dir).expect("a directory") {
            let path = entry.expect("an entry").path();
            if path.is_dir() {
                dirs.push(path);
            } else if std::fs::read_to_string(&path).is_ok_and(|text| spawns(&path, &text)) {
                found.push(path);
            }
        }
    }
    assert!(found.is_empty(), "use mpss_runtime::Supervisor in {found:?}");
}
