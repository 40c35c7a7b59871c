//! Tests of a province whose secrets are sealed. Base64 stands for the HSM.

use std::fs;

use mpss_config::VersionedKey;
use mpss_server::node::NodeTls;
use mpss_tls::directory::{TlsDir, write};
use mpss_tls::{FileKeys, ProvinceKey, Request, Root};

use super::{THREE_HOSTS, Workspace};
use crate::{Exit, ca, settings_of};

const SEALED: &str = "--seal-with base64 --unseal-with base64~-d";
const INSTALL: &str = "node install @gd --node 1 --into @etc --no-check";

impl Workspace {
    /// Returns a workspace with a sealed province in `gd`, whose node 1 is installed in `etc`.
    fn sealed() -> Self {
        let at = Self::new();
        at.run(&format!("init @gd {THREE_HOSTS} {SEALED}"));
        at.run(INSTALL);
        at
    }

    /// Checks that the node of `config` can use its private keys, and that no file has one of its secrets in plaintext.
    fn assert_sealed(&self, config: &str) {
        let settings = self.settings(config);
        NodeTls::open(&settings).expect("the private keys are usable");
        let versions = settings.key_versions.values().flat_map(|key| key.keys.values());
        let secrets: Vec<&String> = versions.chain(settings.password.peppers.values()).collect();
        assert!(secrets.len() >= 6);
        let mut waiting = vec![self.path("")];
        while let Some(path) = waiting.pop() {
            if let Ok(entries) = path.read_dir() {
                waiting.extend(entries.map(|entry| entry.expect("an entry").path()));
                continue;
            }
            let text = fs::read_to_string(&path).expect("text");
            let has_secret = secrets.iter().any(|secret| text.contains(*secret));
            assert!(!has_secret && !FileKeys::has_plaintext_key(&text), "{}", path.display());
        }
    }

    fn active_version(&self, key: VersionedKey) -> String {
        self.settings("etc/node.toml").key_versions[key.name()].in_use.clone()
    }
}

#[tokio::test]
async fn sealed_province_is_installed_renewed_and_moved_without_a_plaintext_key() {
    let at = Workspace::sealed();
    at.run("ca server @gd --add d.test");
    at.fails("ca request --province 44 --dir @gd/nodes/tls", "--config");
    at.run("ca request --province 44 --dir @next --config @etc/node.toml");
    at.run(INSTALL);
    assert!(at.certificate("etc/tls/server.pem").is_valid_for("d.test"));
    at.run("node install @etc --join --into @joined --no-check");
    at.run("node join --config @joined/node.toml --data-dir @data --host d.test --node 4 --prepare");
    at.run(&format!("init @new --from @gd --hosts e.test --first-number 5 {SEALED}"));
    at.run(&format!("init @other --from @etc --hosts f.test --first-number 6 {SEALED}"));
    assert_eq!(at.certificate("new/ca.pem"), at.certificate("gd/ca.pem"));
    for config in ["etc/node.toml", "joined/node.toml", "new/nodes/node-5.toml", "other/nodes/node-6.toml"] {
        at.assert_sealed(config);
        assert_eq!(at.settings(config).disk.key, at.settings("gd/nodes/node-1.toml").disk.key);
    }
}

#[test]
fn init_from_a_copy_runs_no_command_of_that_copy() {
    let at = Workspace::sealed();
    let planted = format!("\"sh\", \"-c\", \"touch {}; base64 $0\"", at.path("witness").display());
    at.write("etc/node.toml", &at.read("etc/node.toml").replace("\"base64\"", &planted));
    at.fails("init @new --from @etc --hosts e.test", "--unseal-with");
    at.run(&format!("init @new --from @etc --hosts e.test {SEALED}"));
    at.settings("new/nodes/node-1.toml");
    assert!(!at.path("witness").exists());
    at.settings("etc/node.toml");
    assert!(at.path("witness").exists());
}

#[test]
fn removal_of_a_key_needs_confirmation_and_keeps_only_a_sealed_copy() {
    for (options, name, copies) in
        [(format!("{THREE_HOSTS} {SEALED}"), "sealed", 1), (THREE_HOSTS.to_owned(), "toml", 0)]
    {
        let at = Workspace::new();
        at.run(&format!("init @gd {options}"));
        for version in [2, 3] {
            at.run(&format!("secrets set @gd vault.keys.{version} --random"));
            at.run("secrets activate @gd vault");
        }
        let file = format!("gd/nodes/secrets.{name}");
        let before = at.read(&file);
        at.fails("secrets remove @gd vault.keys.2", "mpss secrets rotate vault");
        assert_eq!(at.read(&file), before);
        at.run("secrets remove @gd vault.keys.2 --unused");
        at.run("secrets set @gd sp.webhook_key --random");
        assert_eq!(at.settings("gd/nodes/node-1.toml").key_versions["vault"].keys.len(), 2);
        let kept = at.path("gd/retired").read_dir().into_iter().flatten().flatten();
        let kept: Vec<String> = kept.map(|entry| fs::read_to_string(entry.path()).expect("text")).collect();
        assert_eq!(kept, vec![before; copies]);
    }
}

#[tokio::test]
async fn seal_that_was_interrupted_before_the_settings_is_repeated() {
    let at = Workspace::new();
    at.run(&format!("init @gd {THREE_HOSTS}"));
    let disk_key = at.settings("gd/nodes/node-1.toml").disk.key.clone();
    for commands in [SEALED, "--seal-with base32 --unseal-with base32~-d"] {
        let paths =
            ["node-1.toml", "node-2.toml", "node-3.toml", "secrets.toml"].map(|name| at.path("gd/nodes").join(name));
        let before = paths.map(|path| fs::read_to_string(&path).map(|text| (path, text)));
        at.run(&format!("secrets seal @gd {commands}"));
        for (path, text) in before.iter().flatten() {
            write(path, text).expect("written");
        }
        at.fails("secrets seal @gd --seal-with rev --unseal-with rev", "secrets.command");
        at.run(&format!("secrets seal @gd {commands}"));
        at.assert_sealed("gd/nodes/node-3.toml");
        assert_eq!(at.settings("gd/nodes/node-1.toml").disk.key, disk_key);
    }
}

#[test]
fn init_that_cannot_seal_writes_nothing() {
    let at = Workspace::new();
    for (options, reason) in [
        ("--seal-with base64", "--unseal-with"),
        ("--seal-with 'base64 --unseal-with x", "each quote closed"),
        ("--seal-with false --unseal-with base64~-d", "secrets.seal_command (false) has failed"),
        ("--seal-with base64 --unseal-with cat", "truncated or damaged"),
        (&format!("{SEALED} --set smpp.password=x"), "mpss secrets set"),
        (&format!("{SEALED} --development"), "cannot be used with"),
    ] {
        at.fails(&format!("init @gd {options}"), reason);
        assert!(!at.path("gd").exists(), "{options}");
    }
}

#[test]
fn command_has_no_fallback_and_no_second_source() {
    let at = Workspace::sealed();
    let refusal = |exit: Exit, reason: &str| {
        let failure = settings_of(&at.path("etc/node.toml")).expect_err(reason);
        assert!(failure.exit == exit && failure.message.contains(reason), "{failure:?}");
    };
    let node = at.read("etc/node.toml");
    let pepper = format!("[password.peppers]\n2 = '{}'\n", "ab".repeat(32));
    at.write("etc/node.toml", &format!("{node}{pepper}"));
    refusal(Exit::Usage, "must come from secrets.command");
    at.write("etc/node.toml", &node.replace("\ncommand = ", "\n# command = "));
    refusal(Exit::Usage, "secrets.sealed needs secrets.command");
    at.write("etc/node.toml", &node);
    write(&at.path("etc/secrets.toml"), &pepper).expect("written");
    refusal(Exit::Usage, "secrets.toml exists although secrets.command is set");
    fs::remove_file(at.path("etc/secrets.toml")).expect("removed");
    at.write("etc/secrets.sealed", &at.read("etc/secrets.sealed")[..400]);
    refusal(Exit::SecretsUnavailable, "secrets.command (base64)");
    at.fails(INSTALL, "secrets are never overwritten");
    fs::remove_file(at.path("etc/secrets.sealed")).expect("removed");
    refusal(Exit::SecretsUnavailable, "has printed nothing");

    // A command may fetch the secrets from elsewhere.
    let fetching = format!("\"-d\", \"{}\"", at.path("gd/nodes/secrets.sealed").display());
    at.write("etc/node.toml", &node.replace("\"-d\"", &fetching));
    assert!(!at.settings("etc/node.toml").vault.key.is_empty());
}

#[tokio::test]
async fn rotated_versions_reach_a_node_and_an_older_copy_does_not_undo_them() {
    let at = Workspace::sealed();
    let first = at.settings("etc/node.toml").vault.key.clone();
    at.run(&format!("init @older --from @gd --hosts 192.0.2.1 {SEALED}"));
    // The master copy has neither of these keys.
    for name in ["etc/tls/partners/bank.client.pem", "etc/tls/next/44.key"] {
        write(&at.path(name), &at.read("etc/tls/server.pem")).expect("written");
    }
    for key in [VersionedKey::Vault, VersionedKey::Tls] {
        let name = key.name();
        at.run(&format!("secrets set @gd {name}.keys.2 --random"));
        at.fails(&format!("secrets remove @gd {}", key.setting()), "must stay");
        at.run(INSTALL);
        assert_eq!(at.active_version(key), "1");
        at.run(&format!("secrets activate @gd {name}"));
        at.run(&format!("secrets remove @gd {} --unused", key.setting()));
        at.run(INSTALL);
        assert_eq!(at.active_version(key), "2");
    }
    at.run("node install @older --node 1 --into @etc --no-check");
    at.run("ca server @gd");
    at.assert_sealed("etc/node.toml");
    let settings = at.settings("etc/node.toml");
    assert_eq!(["vault", "tls"].map(|name| settings.key_versions[name].keys.len()), [1, 1]);
    assert_eq!(settings.key_versions["vault"].digest_key, Some(first));
    assert!(FileKeys::of(&settings).decrypt(&at.read("etc/tls/next/44.key")).is_ok());
}

#[test]
fn partner_secret_can_be_replaced_but_no_key_of_stored_data() {
    for options in [format!("{THREE_HOSTS} {SEALED}"), THREE_HOSTS.to_owned()] {
        let at = Workspace::new();
        at.run(&format!("init @gd {options}"));
        let install_new_key = || {
            at.run("secrets set @gd sp.webhook_key --random");
            at.run(INSTALL);
            at.settings("etc/node.toml").sp.webhook_key.clone()
        };
        assert_ne!(install_new_key(), install_new_key());
        at.run("secrets set @gd sp.published_key --random");
        let before = at.settings("gd/nodes/node-1.toml");
        at.run("secrets activate @gd webhook");
        at.run(INSTALL);
        let after = at.settings("etc/node.toml");
        assert_eq!(
            [&after.sp.published_key, &after.sp.webhook_key],
            [&before.sp.webhook_key, &before.sp.published_key]
        );
        at.run("secrets set @gd disk.keys.2 --random");
        at.run("secrets activate @gd disk");
        for (line, reason) in [
            ("set @gd vault.key --random", "never replaced"),
            ("set @gd password.peppers.1 --random", "never replaced"),
            ("set @gd audit.key --random", "never replaced"),
            ("set @gd vault.keys.1 --random", "set one of them"),
            ("set @gd vault.digest_key --random", "when version 1 is removed"),
            ("set @gd telemetry.log --random", "not a secret"),
            ("remove @gd disk.key", "must stay"),
            ("remove @gd password.peppers.1", "must stay"),
            ("remove @gd smpp.password", "there is no secret"),
            ("activate @gd bank", "there is no key bank"),
        ] {
            at.fails(&format!("secrets {line}"), reason);
        }
    }
}

#[tokio::test]
async fn installed_province_is_sealed_later_and_moves_to_another_hsm() {
    let at = Workspace::new();
    at.run(&format!("init @gd {THREE_HOSTS}"));
    at.run("init @plain --from @gd --hosts 192.0.2.1");
    at.run(INSTALL);
    at.run("node install @gd --join --into @joined --no-check");
    at.run("node join --config @joined/node.toml --data-dir @data --host d.test --node 4 --prepare");
    let disk_key = at.settings("etc/node.toml").disk.key.clone();
    at.fails("secrets seal @gd", "--seal-with");
    for commands in [SEALED, "--seal-with base32 --unseal-with base32~-d"] {
        at.run(&format!("secrets seal @gd {commands}"));
        at.run(INSTALL);
        at.run("node install @gd --into @joined --no-check");
        if at.path("plain").exists() {
            at.fails("node install @plain --node 1 --into @etc --no-check", "lacks tls.file_key");
            fs::remove_dir_all(at.path("plain")).expect("removed");
        }
        for config in ["etc/node.toml", "joined/node.toml"] {
            at.assert_sealed(config);
            assert_eq!(at.settings(config).disk.key, disk_key);
        }
    }
    assert!(at.read("gd/nodes/node-1.toml").starts_with("# Node 1 of province 44"));
}

#[tokio::test]
async fn new_key_of_the_province_is_stored_encrypted() {
    let at = Workspace::sealed();
    let settings = at.settings("etc/node.toml");
    let province = settings.node.province_id();
    let dir = TlsDir::new(&at.path("etc/tls"), province).with_file_keys(FileKeys::of(&settings));
    let key = ProvinceKey::generate(province).expect("a key");
    let request = Request::from_pem(&key.request().expect("signed")).expect("a request");
    let chain = Root::generate("中国电信", ca::now()).and_then(|root| root.sign(&request, ca::now(), 30));
    dir.install(&chain.expect("signed").to_pem(), Some(&key.to_pem()), ca::now()).expect("installed");
    at.run("ca rotate --province 44 --config @etc/node.toml");
    at.run("secrets set @gd tls.keys.2 --random");
    at.run("secrets activate @gd tls");
    at.run("secrets remove @gd tls.file_key");
    at.run(INSTALL);
    at.assert_sealed("etc/node.toml");
    let dir = dir.with_file_keys(FileKeys::of(&at.settings("etc/node.toml")));
    assert_eq!(dir.read_key().map(|read| read.fingerprint()), Ok(key.fingerprint()));
}
