//! A node as a service: notifications to systemd, `mpss node health` and `mpss config check`.

use std::os::unix::net::UnixDatagram;
use std::path::Path;

use mpss_cli::secret_files::write_private;
use mpss_tests::fixture::TIMEOUT;
use mpss_tests::process::Process;
use mpss_tests::{binary, ports};

use crate::init::{printed, run};

/// Returns the lines of the notifications up to the first that has the line `last`.
fn receive_until(socket: &UnixDatagram, last: &str) -> Vec<String> {
    let (mut lines, mut buffer) = (Vec::new(), [0; 1_024]);
    while !lines.iter().any(|line| line == last) {
        let length = socket.recv(&mut buffer).unwrap_or_else(|error| panic!("no {last} after {lines:?}: {error}"));
        lines.extend(String::from_utf8_lossy(&buffer[..length]).lines().map(str::to_owned));
    }
    lines
}

#[tokio::test]
async fn node_without_a_quorum_starts_and_feeds_the_watchdog_but_is_not_ready() {
    let directory = tempfile::tempdir().expect("a directory");
    let (dir, mpss) = (directory.path().display(), binary::mpss().to_str().expect("a UTF-8 path"));
    let first = ports::free_range(5);
    let [public, peer, raft, other_public, other_raft] =
        [0, 1, 2, 3, 4].map(|offset| format!("{}:{}", first.ip(), first.port() + offset));
    let (config, pepper) = (format!("{dir}/node.toml"), "5a".repeat(32));
    let settings = format!(
        "node = {{ province = '44', number = 1, data_dir = '{dir}/data' }}
         listen = {{ public = '{public}', peer = '{peer}', raft = '{raft}' }}
         initial_members.1 = {{ raft_address = '{raft}', public_url = 'http://{public}' }}
         initial_members.2 = {{ raft_address = '{other_raft}', public_url = 'http://{other_public}' }}
         auth.mode = 'development'
         password.peppers.1 = '{pepper}'"
    );
    write_private(Path::new(&config), &settings).expect("written");
    let variable = format!("MPSS_CONFIG={config}");
    let command = |arguments: &[&str]| {
        let output = run(Path::new("env"), &[&[variable.as_str(), mpss][..], arguments].concat());
        (output.status.code(), printed(&output))
    };
    assert_eq!(command(&["node", "health"]).0, Some(1), "the node is not running yet");

    let socket = UnixDatagram::bind(directory.path().join("notify")).expect("a socket");
    socket.set_read_timeout(Some(TIMEOUT)).expect("a timeout");
    let notify = format!("NOTIFY_SOCKET={dir}/notify");
    let arguments = [variable.as_str(), notify.as_str(), "WATCHDOG_USEC=200000", mpss, "serve"];
    let node = Process::new("node 1", Path::new("env"), &arguments, &directory.path().join("log"));
    node.start();
    let starting = receive_until(&socket, "READY=1");
    assert!(starting.iter().any(|line| line.starts_with("EXTEND_TIMEOUT_USEC=")), "{starting:?}");
    receive_until(&socket, "STATUS=running, without a leader");
    for _ in 0..3 {
        receive_until(&socket, "WATCHDOG=1");
    }

    // The node blocks if its notifications are not read.
    let last_notifications = tokio::task::spawn_blocking(move || receive_until(&socket, "STOPPING=1"));
    for (arguments, code, expected) in [
        (&["node", "health"][..], 0, "node 1 of province 44 is alive"),
        (&["node", "health", "--ready"][..], 1, "is not ready"),
        (&["config", "check"][..], 0, "the node is running and holds its ports"),
        (&["--version"][..], 0, concat!("mpss ", env!("CARGO_PKG_VERSION"), " (")),
    ] {
        let (exit, output) = command(arguments);
        assert!(exit == Some(code) && output.contains(expected), "{arguments:?} exits {exit:?}:\n{output}");
    }
    node.terminate();
    last_notifications.await.expect("the node reports its stop");
    assert!(node.wait_for_exit(TIMEOUT).await.success(), "{}", node.log_tail());
}

#[test]
fn invalid_argument_with_json_prints_one_object() {
    let output = run(binary::mpss(), &["init", "unused", "--port", "0", "--json"]);
    let result: serde_json::Value = serde_json::from_slice(&output.stdout).expect("one JSON object");
    assert_eq!((output.status.code(), result["ok"].as_bool()), (Some(2), Some(false)));
    assert!(result["summary"].as_str().is_some_and(|summary| summary.contains("--port")), "{result}");
}
