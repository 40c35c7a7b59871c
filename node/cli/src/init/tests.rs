//! Tests of `mpss init`, and of the commands that use its files without a running node.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::PathBuf;

use clap::Parser;
use mpss_config::Settings;
use mpss_tls::{Certificate, Request, Root};

use crate::{Arguments, Printer, ca, execute, settings_of};

mod sealed;

const THREE_HOSTS: &str = "--hosts 192.0.2.1,192.0.2.2,192.0.2.3";

/// A temporary directory, for which `@` stands in command lines. `~` is a space within an argument.
struct Workspace(tempfile::TempDir);

impl Workspace {
    fn new() -> Self {
        Self(tempfile::tempdir().expect("a directory"))
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn try_run(&self, line: &str) -> Result<(), String> {
        let words =
            line.split(' ').map(|word| word.replace('~', " ").replace('@', &format!("{}/", self.0.path().display())));
        let arguments = Arguments::try_parse_from(std::iter::once("mpss".to_owned()).chain(words));
        let printer = &mut Printer::to(Box::new(std::io::sink()));
        let done = execute(&arguments.map_err(|error| error.to_string())?.subcommand, printer);
        done.map_err(|failure| failure.message)
    }

    fn run(&self, line: &str) {
        assert_eq!(self.try_run(line), Ok(()), "{line}");
    }

    fn fails(&self, line: &str, reason: &str) {
        let error = self.try_run(line).expect_err(line);
        assert!(error.contains(reason), "{line}: {error}");
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).expect(name)
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.path(name), text).expect(name);
    }

    fn settings(&self, name: &str) -> Settings {
        settings_of(&self.path(name)).expect(name)
    }

    fn certificate(&self, name: &str) -> Certificate {
        Certificate::all_in(&self.read(name)).expect(name).swap_remove(0)
    }

    fn mode(&self, name: &str) -> u32 {
        fs::metadata(self.path(name)).expect(name).permissions().mode() & 0o777
    }
}

#[test]
fn generated_settings_are_valid_for_each_kind_of_host() {
    for (options, dir, names) in [
        ("--development", "gd", ""),
        ("--province 00", "gd/nodes", "127.0.0.1 localhost"),
        ("--hosts 192.0.2.1,2001:db8::2,c.test --alias lb.test", "gd/nodes", "192.0.2.1 2001:db8::2 c.test lb.test"),
    ] {
        let at = Workspace::new();
        at.run(&format!("init @gd {options}"));
        at.fails("init @gd", "already has the files of a province; nothing was changed");
        at.fails("init @", "is not empty");
        let nodes = [1, 2, 3].map(|number| at.settings(&format!("{dir}/node-{number}.toml")));
        for (node, number) in nodes.iter().zip(1_u64..) {
            let members = node.initial_members_by_number();
            assert_eq!((node.node.number, members.len()), (number, 3));
            assert_eq!(members[&number].raft_address, node.advertised(node.listen.raft));
            assert_eq!((node.auth.is_development(), node.backup.dir.is_empty()), (names.is_empty(), names.is_empty()));
            assert_eq!(node.vault.key, nodes[0].vault.key);
        }
        if !names.is_empty() {
            assert_eq!(at.certificate("gd/nodes/tls/server.pem").names().join(" "), names);
            assert!(!at.read("gd/nodes/node-1.toml").contains(&nodes[0].vault.key));
            let private = ["nodes/secrets.toml", "nodes/tls/server.pem", "server-ca.key", "prometheus/monitor.token"];
            assert_eq!(private.map(|name| at.mode(&format!("gd/{name}"))), [0o600; 4]);
        }
    }
}

#[test]
fn assigned_settings_get_their_type_and_their_file() {
    let at = Workspace::new();
    let assignments = [
        "http.connections_max=777",
        "node.site=room-{number}",
        "outbound.plaintext_hosts=a.test,b.test",
        r#"outbound.webhook_exceptions=["c.test:80"]"#,
        "alarms.snmp_auth_password=12345678",
    ];
    at.run(&format!("init @gd {THREE_HOSTS} --set {}", assignments.join(" --set ")));
    let node = at.settings("gd/nodes/node-2.toml");
    assert_eq!((node.http.connections_max, node.node.site.as_str()), (777, "room-2"));
    assert!(at.read("gd/nodes/node-2.toml").contains(r#"plaintext_hosts = ["a.test", "b.test"]"#));
    assert!(at.read("gd/nodes/secrets.toml").contains(r#"snmp_auth_password = "12345678""#));
}

#[test]
fn invalid_option_is_named_and_nothing_is_written() {
    let at = Workspace::new();
    for (options, reason) in [
        ("--set outbox.sms_ur=x", "outbox.sms_ur (--set): there is no such setting; did you mean outbox.sms_url?"),
        ("--set http.connections_max=many", "(--set): must be a whole number"),
        ("--set node.number=7", "use --first-number"),
        ("--set disk.key=", "a secret must be set"),
        ("--hosts a,b", "odd number"),
        ("--hosts a,b,c,d,e --sites x,y,z", "one site for each of the 5 nodes"),
        ("--hosts a,b,a", "(--hosts): must differ"),
        ("--hosts a:8080,b,c", "without a port"),
        ("--alias a/b", "neither a DNS name nor an IP address"),
        ("--alias 44.MPSS.internal", "reserved for node certificates"),
        ("--hosts a,b,c --set listen.metrics=127.0.0.1:8085", "8085 of node 1 use the same port"),
        ("--set listen.metrics=127.0.0.1:9999", "9999 of node 2 use the same port"),
    ] {
        at.fails(&format!("init @gd {options}"), reason);
        assert!(!at.path("gd").exists(), "{options}");
    }
}

#[test]
fn new_machines_keep_the_secrets_and_cas_but_get_no_initial_users() {
    let at = Workspace::new();
    at.run(&format!("init @gz --province 52 --port 9000 {THREE_HOSTS} --set http.connections_max=777"));
    at.run("node install @gz --node 2 --into @etc --no-check");
    for (old, new, keeps_server_ca) in [("gz", "a", true), ("etc", "b", false)] {
        at.run(&format!("init @{new} --from @{old} --hosts d.test,e.test,f.test --first-number 4"));
        let node = at.settings(&format!("{new}/nodes/node-6.toml"));
        assert_eq!(node.initial_members.keys().cloned().collect::<Vec<_>>(), ["4", "5", "6"]);
        assert_eq!((node.advertised(node.listen.raft).as_str(), node.http.connections_max), ("f.test:9002", 777));
        assert!(!at.read(&format!("{new}/nodes/node-6.toml")).contains("initial_users"));
        let is_kept = |name: &str| at.read(&format!("{new}/{name}")) == at.read(&format!("gz/{name}"));
        assert!(is_kept("nodes/secrets.toml") && is_kept("nodes/tls/52.key"));
        assert_eq!(at.certificate(&format!("{new}/ca.pem")) == at.certificate("gz/ca.pem"), keeps_server_ca);
    }
}

#[test]
fn new_nodes_keep_the_backup_directory_and_share_no_data_directory() {
    let at = Workspace::new();
    at.run("init @gd --backup-dir @kept");
    at.run("init @local --from @gd --first-number 4");
    assert_eq!(at.settings("local/nodes/node-4.toml").backup.dir, at.settings("gd/nodes/node-1.toml").backup.dir);

    let on_hosts = format!("init @new --from @gd --first-number 4 {THREE_HOSTS}");
    at.fails(&on_hosts, "--set 'node.data_dir=DIR/node-{number}'");
    at.run(&format!("{on_hosts} --set node.data_dir=/data/{{number}}"));
    assert_eq!(at.settings("new/nodes/node-5.toml").node.data_dir, std::path::Path::new("/data/5"));
}

#[test]
fn each_node_gets_its_site_and_another_machine_inherits_none() {
    let at = Workspace::new();
    let site = |file: &str| at.settings(file).node.site;
    at.run("init @gd --hosts a.test,b.test,c.test,d.test,e.test --sites x,x,y,y,z");
    assert_eq!([1, 2, 3, 4, 5].map(|number| site(&format!("gd/nodes/node-{number}.toml"))), ["x", "x", "y", "y", "z"]);

    at.run("init @new --from @gd --hosts a.test,e.test,f.test --first-number 6");
    assert_eq!([6, 7].map(|number| site(&format!("new/nodes/node-{number}.toml"))), ["default"; 2]);

    let join = |number: u32| {
        let files = format!("--template @gd/nodes/node-5.toml --config @gd/nodes/node-{number}.toml");
        format!("node join {files} --data-dir @data --node {number} --prepare")
    };
    at.run(&join(6));
    at.fails(&format!("{} --host f.test", join(7)), "--site must name");
    at.run(&format!("{} --host f.test --site w", join(7)));
    assert_eq!([6, 7].map(|number| site(&format!("gd/nodes/node-{number}.toml"))), ["z", "w"]);
}

#[test]
fn installation_from_a_flat_directory_finds_its_node() {
    let at = Workspace::new();
    at.run("init @gd --hosts 192.0.2.1,127.0.0.2,192.0.2.3");
    assert_eq!(at.read("gd/nodes/node-1.toml").matches("over TLS").count(), 1);
    at.write("gd/nodes/tls/partners/bank.ca.pem", &at.read("gd/ca.pem"));
    fs::create_dir(at.path("flat")).expect("created");
    let dirs = ["gd/nodes", "gd/nodes/tls", "gd/nodes/tls/partners"];
    for entry in dirs.into_iter().flat_map(|dir| at.path(dir).read_dir().expect("a directory")) {
        let path = entry.expect("an entry").path();
        if path.is_file() {
            symlink(&path, at.path("flat").join(path.file_name().expect("a name"))).expect("linked");
        }
    }
    at.run("node install @flat --node 2 --into @etc --no-check");
    let node = at.settings("etc/node.toml");
    assert_eq!((node.node.number, node.tls.dir()), (2, Some(at.path("etc/tls").as_path())));
    let names = ["tls", "secrets.toml", "tls/44.key", "tls/partners/bank.ca.pem", "ca.pem"];
    assert_eq!(names.map(|name| at.mode(&format!("etc/{name}"))), [0o700, 0o600, 0o600, 0o600, 0o644]);

    // The later number replaces node 2 on the same host.
    let files = "--template @gd/nodes/node-2.toml --config @gd/nodes/node-4.toml --data-dir @data";
    at.run(&format!("node join {files} --node 4 --prepare"));
    for other in ["gd/nodes/node-1.toml", "gd/nodes/node-3.toml"] {
        fs::remove_file(at.path(other)).expect("removed");
    }
    at.run("node install @gd/nodes --into @etc --no-check");
    let (node, template) = (at.settings("etc/node.toml"), at.settings("etc/template.toml"));
    assert_eq!((node.node.number, node.initial_members.len(), template.initial_members.len()), (4, 0, 3));
}

#[test]
fn repeated_installation_updates_the_server_certificate_but_loses_no_secret_or_chain() {
    let at = Workspace::new();
    let install = "node install @gd/nodes --node 1 --into @etc --no-check";
    at.run(&format!("init @gd {THREE_HOSTS}"));
    let root = Root::generate("中国电信", ca::now()).expect("a root");
    let request = Request::from_pem(&at.read("gd/nodes/tls/44.csr")).expect("a request");
    let chain = |age: i64| root.sign(&request, ca::now() - age, 30).expect("signed").to_pem();
    let (older, newer) = (chain(1_000), chain(0));
    at.write("gd/nodes/tls/44.chain.pem", &older);
    at.run(install);
    assert_eq!(at.read("etc/tls/44.chain.pem"), older);

    let first = at.read("etc/secrets.toml");
    let rotated = format!("{first}\n[vault.keys]\n2 = '{}'\n", "ab".repeat(32));
    at.write("etc/secrets.toml", &rotated);
    at.write("etc/tls/44.chain.pem", &newer);
    at.run("ca server @gd --add d.test");
    at.run(install);
    assert_eq!((at.read("etc/secrets.toml"), at.read("etc/tls/44.chain.pem")), (rotated.clone(), newer));
    assert_eq!(at.certificate("etc/tls/server.pem").names().join(" "), "192.0.2.1 192.0.2.2 192.0.2.3 d.test");

    at.write("etc/secrets.toml", &first);
    at.write("gd/nodes/secrets.toml", &rotated);
    at.run(install);
    assert_eq!(at.read("etc/secrets.toml"), rotated);

    at.run(&format!("init @other {THREE_HOSTS}"));
    let installed = at.read("etc/node.toml");
    at.fails("node install @other/nodes --node 1 --into @etc --no-check", "secrets are never overwritten");
    assert_eq!(at.read("etc/node.toml"), installed);
    fs::remove_file(at.path("other/nodes/secrets.toml")).expect("removed");
    at.fails("node install @other/nodes --node 1 --into @new --no-check", "has no secrets.toml");
    assert!(!at.path("new").exists());
}

#[test]
fn installation_does_not_copy_the_target_of_an_installed_link() {
    let at = Workspace::new();
    at.run(&format!("init @gd {THREE_HOSTS}"));
    at.write("private.toml", "password = 'of another service'");
    fs::create_dir(at.path("etc")).expect("a directory");
    for name in ["etc/node.toml", "etc/secrets.toml"] {
        symlink(at.path("private.toml"), at.path(name)).expect("a link");
        at.fails("node install @gd --node 1 --into @etc --no-check", &format!("{name} is a symbolic link"));
        fs::remove_file(at.path(name)).expect("removed");
    }
    assert_eq!(fs::read_dir(at.path("etc")).expect("a directory").count(), 0);
}
