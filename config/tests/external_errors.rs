//! Exact error messages for the settings of external systems and their listeners.
#![allow(clippy::unwrap_used, reason = "a test that cannot go on has failed")]

use mpss_config::Settings;

use crate::valid::{VALID, message};

#[test]
fn recharge_platform_requires_vault_key() {
    let url = "[recharge]\nurl = \"https://10.44.0.40:7003\"\n";
    assert_eq!(
        message(url, &[]),
        ["recharge.url = \"https://10.44.0.40:7003\" (file x.toml, line 9): needs vault.key, which encrypts PINs"]
    );
    let key = ("MPSS__VAULT__KEY".to_owned(), "00".repeat(32));
    let settings = Settings::parse(&format!("{VALID}{url}"), "file x.toml", [key]).unwrap();
    assert_eq!(settings.recharge.url, "https://10.44.0.40:7003");
    assert!(Settings::parse(VALID, "file x.toml", []).unwrap().recharge.url.is_empty());
    assert!(message("[recharge]\nurl = \"nowhere\"\n", &[])[0].starts_with("recharge.url = \"nowhere\""));
}

#[test]
fn bank_with_example_identity_is_rejected() {
    let bank = "[rails]\nbank_address = \"tls://10.44.0.30:6001\"\n";
    let errors = message(bank, &[]);
    for key in ["rails.bank_institution", "rails.bank_terminal", "rails.bank_merchant"] {
        assert!(errors.iter().any(|error| error.starts_with(key)), "{key}: {errors:?}");
    }
    let own = "bank_institution = \"48024400\"\nbank_terminal = \"MPSS4401\"\nbank_merchant = \"898440148140001\"\n";
    Settings::parse(&format!("{VALID}{bank}{own}"), "file x.toml", []).unwrap();
}

#[test]
fn published_key_requires_a_signing_key() {
    let variable = |name: &str, byte: &str| (format!("MPSS__SP__{name}"), byte.repeat(32));
    let alone = Settings::parse(VALID, "file x.toml", [variable("PUBLISHED_KEY", "5a")]).unwrap_err().to_string();
    assert!(alone.contains("sp.published_key needs sp.webhook_key"), "{alone}");
    let keys = [variable("WEBHOOK_KEY", "a5"), variable("PUBLISHED_KEY", "5a")];
    let settings = Settings::parse(VALID, "file x.toml", keys).unwrap();
    assert_eq!(settings.sp.webhook_key_bytes().as_deref().map(Vec::as_slice), Some([0xa5; 32].as_slice()));
    assert_eq!(settings.sp.published_key_bytes().as_deref().map(Vec::as_slice), Some([0x5a; 32].as_slice()));
    let printed = format!("{settings:?}");
    assert!(!printed.contains("5a5a") && !printed.contains("a5a5"), "a key is never printed");
    assert!(Settings::parse(VALID, "file x.toml", []).unwrap().sp.webhook_key_bytes().is_none());
    for wrong in ["webhook_algorithm = \"md5\"", "target_scheme = \"ftp\"", "nonces_max = 10"] {
        assert!(message(&format!("[sp]\n{wrong}\n"), &[])[0].starts_with("sp."), "{wrong}");
    }
}

#[test]
fn upp_webhook_requires_a_key() {
    let url = "[upp]\nwebhook_url = \"https://10.0.0.50:7005/upp/v1/webhooks\"\n";
    assert_eq!(
        message(url, &[]),
        [
            "upp.webhook_url = \"https://10.0.0.50:7005/upp/v1/webhooks\" (file x.toml, line 9): needs upp.inbound_key, which signs webhooks"
        ]
    );
    let key = ("MPSS__UPP__INBOUND_KEY".to_owned(), "5a".repeat(32));
    let settings = Settings::parse(&format!("{VALID}{url}"), "file x.toml", [key]).unwrap();
    assert_eq!(settings.upp.inbound_key_bytes().as_deref().map(Vec::as_slice), Some([0x5a; 32].as_slice()));
    assert!(!format!("{settings:?}").contains("5a5a"), "a key is never printed");
    assert!(Settings::parse(VALID, "file x.toml", []).unwrap().upp.inbound_key_bytes().is_none());
    let short = ("MPSS__UPP__INBOUND_KEY".to_owned(), "5a".to_owned());
    let refused = Settings::parse(VALID, "file x.toml", [short]).unwrap_err().to_string();
    assert!(refused.contains("upp.inbound_key"), "{refused}");
}

#[test]
fn upp_accounts_require_url_and_key() {
    let section = |text: &str| format!("[upp]\n{text}\n");
    let unreachable = message(&section("virtual_accounts = \"upp\""), &[]);
    assert_eq!(unreachable, ["upp.virtual_accounts = \"upp\" (file x.toml, line 9): needs upp.account_url"]);
    let url = section("account_url = \"https://10.0.0.50:7005\"");
    assert_eq!(
        message(&url, &[]),
        [
            "upp.account_url = \"https://10.0.0.50:7005\" (file x.toml, line 9): needs upp.inbound_key, which requests are signed with"
        ]
    );
    assert!(message(&section("virtual_accounts = \"there\""), &[])[0].starts_with("upp.virtual_accounts = \"there\""));
    let key = ("MPSS__UPP__INBOUND_KEY".to_owned(), "5a".repeat(32));
    let text = format!("{VALID}{url}virtual_accounts = \"upp\"\n");
    assert!(Settings::parse(&text, "file x.toml", [key]).unwrap().upp.keeps_virtual_accounts());
    assert!(!Settings::parse(VALID, "file x.toml", []).unwrap().upp.keeps_virtual_accounts());
}

#[test]
fn isag_sps_are_keyed_by_number() {
    let sp = |number: &str, serial: u8| {
        format!("[isag_sps.{number}]\nsp_id = \"S20260101120000000-44-0000{serial}\"\nwebhook_url = \"\"\n")
    };
    let text = format!("{VALID}{}{}", sp("35100123", 1), sp("35100124", 2));
    let settings = Settings::parse(&text, "file x.toml", []).unwrap();
    assert_eq!(settings.isag_sps["35100123"].sp_id, "S20260101120000000-44-00001");
    assert!(settings.isag.checks_headers());
    assert!(Settings::parse(VALID, "file x.toml", []).unwrap().isag_sps.is_empty());
    let named = message(&sp("3510012", 1), &[]);
    assert_eq!(named, ["isag_sps.3510012 (file x.toml, line 8): an SP is named by its number at the ISAG, 8 digits"]);
    let twice = message(&format!("{}{}", sp("35100123", 1), sp("35100124", 1)), &[]);
    assert!(twice[0].starts_with("isag_sps.35100124.sp_id"), "{twice:?}");
    assert!(twice[0].contains("must differ from isag_sps.35100123.sp_id"), "{twice:?}");
    for (text, key) in [
        (sp("35100123", 1).replace("S2026", "G2026"), "isag_sps.35100123.sp_id"),
        (sp("35100123", 1).replace("\"\"", "\"ftp://h:1/\""), "isag_sps.35100123.webhook_url"),
        ("[isag]\nheader_check = \"perhaps\"\n".to_owned(), "isag.header_check"),
    ] {
        assert!(message(&text, &[])[0].starts_with(key), "{text}");
    }
}

#[test]
fn smpp_requires_system_id_and_excludes_other_transports() {
    let section = |text: &str| format!("[smpp]\n{text}\n");
    let nameless = message(&section("address = \"tls://10.0.0.60:2775\""), &[]);
    assert_eq!(nameless, ["smpp.system_id = \"\" (default): needed with smpp.address"]);
    let both = "[smpp]\naddress = \"tls://10.0.0.60:2775\"\nsystem_id = \"mpss44\"\n[outbox]\nsms_url = \"https://10.0.0.61:9/\"\n";
    let both = message(both, &[]);
    assert!(both.len() == 1 && both[0].contains("only one SMS transport"), "{both:?}");
    // A password that does not fit is refused without being shown.
    let long = message("", &[("MPSS__SMPP__PASSWORD", "secret-secret")]);
    assert_eq!(long, ["smpp.password (environment variable MPSS__SMPP__PASSWORD): must be up to 8 letters of ASCII"]);
    let password = ("MPSS__SMPP__PASSWORD".to_owned(), "secret08".to_owned());
    let text = format!("{VALID}{}", section("address = \"tls://10.0.0.60:2775\"\nsystem_id = \"mpss44\""));
    let settings = Settings::parse(&text, "file x.toml", [password]).unwrap();
    assert_eq!(settings.smpp.password().as_str(), "secret08");
    assert!(!format!("{settings:?}").contains("secret08"), "a password is never printed");
    let wait = message(&section("receipt_wait_ms = 3600000\ngive_up_ms = 100"), &[]);
    assert!(wait.len() == 1 && wait[0].starts_with("smpp.receipt_wait_ms"), "{wait:?}");
}

#[test]
fn smgp_requires_credentials_that_fit_and_excludes_other_transports() {
    let section = |text: &str| format!("[smgp]\naddress = \"tls://10.0.0.60:8890\"\n{text}\n");
    assert_eq!(
        message(&section(""), &[("MPSS__SMGP__SECRET", "sixteen-letters!")]),
        [
            "smgp.client_id = \"\" (default): must be 1 to 8 ASCII characters without spaces, with smgp.address",
            "smgp.secret (environment variable MPSS__SMGP__SECRET): must be 1 to 15 ASCII characters without spaces, with smgp.address",
        ]
    );
    let whole = section("client_id = \"35100123\"");
    let secret = ("MPSS__SMGP__SECRET".to_owned(), "smgp-secret".to_owned());
    let settings = Settings::parse(&format!("{VALID}{whole}"), "file x.toml", [secret]).unwrap();
    assert_eq!(settings.smgp.secret().as_str(), "smgp-secret");
    let mut gateway = settings.smgp.clone();
    assert!(!gateway.needs_authenticator(), "TLS authenticates the gateway");
    gateway.address = "10.0.0.60:8890".into();
    assert!(gateway.needs_authenticator());
    gateway.accepts_any_authenticator = true;
    assert!(!gateway.needs_authenticator());
    gateway.client_id = "100".into();
    assert_eq!(gateway.hashed_client_id(), "100");
    gateway.pads_client_id = true;
    assert_eq!(gateway.hashed_client_id(), "100\0\0\0\0\0");
    assert!(settings.has_sms_receipts() && !format!("{settings:?}").contains("smgp-secret"));
    for (more, key) in [
        ("service_id = \"elevenchars\"", "smgp.service_id"),
        ("give_up_ms = 1000", "smpp.receipt_wait_ms"),
        ("[outbox]\nsms_url = \"https://10.0.0.61:9/\"", "smgp.address"),
        ("[smpp]\naddress = \"tls://10.0.0.60:1\"\nsystem_id = \"m\"", "smgp.address"),
    ] {
        let problems = message(&format!("{whole}{more}\n"), &[("MPSS__SMGP__SECRET", "s")]);
        assert!(problems.len() == 1 && problems[0].starts_with(key), "{problems:?}");
    }
}

#[test]
fn isag_sms_requires_credentials_and_excludes_other_transports() {
    let section = |text: &str| format!("[isag_sms]\n{text}\n");
    let url = "url = \"https://10.0.0.70:8310/SendSmsService/services/SendSms\"";
    let bare = message(&section(url), &[]);
    assert_eq!(
        bare,
        [
            "isag_sms.notify_url = \"\" (default): needed with isag_sms.url",
            "isag_sms.secret (default): must have at least 22 random characters, with isag_sms.url",
            "isag_sms.sp_number = \"\" (default): must be 8 digits, with isag_sms.url",
        ]
    );
    let notify = "notify_url = \"https://10.44.0.1:8080/isag/services/SmsNotification\"";
    let whole = section(&format!("{url}\n{notify}\nsp_number = \"35100144\""));
    let short = message(&whole, &[("MPSS__ISAG_SMS__SECRET", "isag-secret-012345678")]);
    assert!(short.len() == 1 && short[0].contains("at least 22") && !short[0].contains("isag-secret"), "{short:?}");
    let secret = ("MPSS__ISAG_SMS__SECRET".to_owned(), "isag-secret-0123456789".to_owned());
    let settings = Settings::parse(&format!("{VALID}{whole}"), "file x.toml", [secret]).unwrap();
    assert_eq!(settings.isag_sms.secret().as_str(), "isag-secret-0123456789");
    assert!(settings.has_sms_receipts() && !format!("{settings:?}").contains("isag-secret-0123456789"));
    for other in
        ["[outbox]\nsms_url = \"https://10.0.0.61:9/\"", "[smpp]\naddress = \"tls://10.0.0.60:1\"\nsystem_id = \"m\""]
    {
        let both = message(&format!("{whole}{other}\n"), &[("MPSS__ISAG_SMS__SECRET", "isag-secret-0123456789")]);
        assert!(both.len() == 1 && both[0].contains("only one SMS transport"), "{both:?}");
    }
}

#[test]
fn sms_inbound_key_is_never_printed() {
    let key = ("MPSS__OUTBOX__SMS_INBOUND_KEY".to_owned(), "5b".repeat(32));
    let settings = Settings::parse(VALID, "file x.toml", [key]).unwrap();
    assert_eq!(settings.outbox.sms_inbound_key_bytes().as_deref().map(Vec::as_slice), Some([0x5b; 32].as_slice()));
    assert!(!format!("{settings:?}").contains("5b5b"));
    assert!(Settings::parse(VALID, "file x.toml", []).unwrap().outbox.sms_inbound_key_bytes().is_none());
}

#[test]
fn additional_bank_is_checked_like_the_first_and_inherits_nothing() {
    let key = "7c".repeat(32);
    let text =
        format!("{VALID}[rails]\nbank_coding = 'text'\n[banks.icbc]\nin_flight_max = 8\ncard_prefixes = ['6222']\n");
    let variable = ("MPSS__BANKS__ICBC__INBOUND_KEY".to_owned(), key.clone());
    let settings = Settings::parse(&text, "file x.toml", [variable]).unwrap();
    let rails = &settings.banks["icbc"].rails;
    assert_eq!((rails.bank_coding.as_str(), rails.bank_in_flight_max, &rails.bank_inbound_key), ("host", 8, &key));
    assert!(!format!("{settings:?}").contains("7c7c"));
    let keyed = format!("[banks.b]\ninbound_key = '{key}'\n");
    let example_identity = "[banks.b]\naddress = 'tls://b:1'\ninstitution = '48024400'\nterminal = 'MPSS4401'\n";
    for (text, setting, fragment) in [
        (format!("{keyed}[rails]\nbank_inbound_key = '{key}'\n"), "banks.b.inbound_key", "rails.bank_inbound_key"),
        (format!("{keyed}[banks.a]\nother_inbound_key = '{key}'\n"), "banks.b.inbound_key", "differ from banks.a"),
        (
            "[banks]\na.card_prefixes = ['62']\nb.card_prefixes = ['62']\n".to_owned(),
            "banks.b.card_prefixes",
            "banks.a",
        ),
        ("[banks.b]\nmac = 'x9_9'\n".to_owned(), "banks.b.mac", "needs banks.b.mac_key"),
        ("[banks.b]\nwebhook_url = 'http://b.example/x'\n".to_owned(), "banks.b.webhook_url", "https://"),
        (example_identity.to_owned(), "banks.b.merchant", "known by at the bank"),
        ("[banks.b_1]\nmac = 'none'\n".to_owned(), "banks.b_1", "letters and digits"),
    ] {
        let found = message(&text, &[]);
        assert!(found.len() == 1 && found[0].starts_with(setting) && found[0].contains(fragment), "{text}: {found:?}");
        assert!(!found[0].contains("7c7c"), "{found:?}");
    }
}

#[test]
fn ivr_gateway_keys_are_distinct_and_never_printed() {
    let gateway = |name: &str, byte: &str| format!("[ivr_gateways.{name}]\nkey = \"{}\"\n", byte.repeat(32));
    let state = format!("[ivr]\nstate_key = \"{}\"\n", "6e".repeat(32));
    let both = format!("{VALID}{state}{}{}", gateway("gz_1", "7c"), gateway("gz_2", "7d"));
    let settings = Settings::parse(&both, "file x.toml", []).unwrap();
    assert_eq!(settings.ivr.state_key_bytes().unwrap().as_slice(), [0x6e; 32]);
    assert_eq!(settings.ivr_gateways["gz_2"].key_bytes().as_slice(), [0x7d; 32]);
    let shown = format!("{settings:?}");
    assert!(!shown.contains("6e6e") && !shown.contains("7c7c"), "{shown}");
    assert!(Settings::parse(VALID, "file x.toml", []).unwrap().ivr.state_key_bytes().is_none());
    for (text, key, fragment) in [
        (gateway("gz_1", "7c"), "ivr.state_key", "needed with gateways"),
        (
            format!("{state}{}{}", gateway("a", "7c"), gateway("b", "7C")),
            "ivr_gateways.b.key",
            "differ from ivr_gateways.a",
        ),
        (format!("{state}{}", gateway("GZ", "7c")), "ivr_gateways.GZ", "lowercase letters"),
        (format!("{state}[ivr_gateways.a]\nkey = \"\"\n"), "ivr_gateways.a.key", "64 hex digits"),
        ("[ivr]\nlanguages = \"french\"\n".to_owned(), "ivr.languages", "\"both\""),
        ("[ivr]\noperator = \"sip:1\"\n".to_owned(), "ivr.operator", "digits"),
        ("[ivr]\nentry_attempts_max = 0\n".to_owned(), "ivr.entry_attempts_max", "from 1 to 9"),
    ] {
        let found = message(&text, &[]);
        assert!(found.len() == 1 && found[0].starts_with(key) && found[0].contains(fragment), "{text}: {found:?}");
        assert!(!found[0].contains("7c7c"), "{found:?}");
    }
}

#[test]
fn plaintext_beyond_loopback_requires_a_listed_host() {
    let is_refused = |key: &str, value: &str, hosts: &str| {
        let text = format!("{key} = {value:?}\noutbound.plaintext_hosts = [{hosts}]\n{VALID}");
        Settings::parse(&text, "test", []).is_err_and(|error| {
            error.problems().iter().any(|problem| {
                let message = problem.to_string();
                message.starts_with(key) && (message.contains("plaintext_hosts") || message.contains("or empty"))
            })
        })
    };
    let urls = [
        "accounting.cdr_push_url",
        "identity.url",
        "isag_sms.url",
        "isag_sps.35100123.webhook_url",
        "operator.oidc.issuer",
        "outbox.sms_url",
        "rails.bank_webhook_url",
        "rails.ismp_url",
        "recharge.url",
        "upp.account_url",
        "upp.webhook_url",
    ];
    let urls = urls.map(|key| (key, "http://", "https://partner.example/mpss"));
    let addresses =
        ["rails.bank_address", "smpp.address", "smgp.address"].map(|key| (key, "", "tls://partner.example:1"));
    for (key, plain, secure) in urls.into_iter().chain(addresses) {
        assert!(!is_refused(key, secure, ""), "{key}");
        for (address, hosts, expected) in [
            ("10.0.0.9:1", "", true),
            ("10.0.0.9:1", "'10.0.0.8'", true),
            ("127.0.0.1.example:1", "", true),
            ("127.0.0.1:1@x.example", "", true),
            ("10.0.0.9:1", "'10.0.0.9'", false),
            ("[::1]:1", "", false),
        ] {
            assert_eq!(is_refused(key, &format!("{plain}{address}"), hosts), expected, "{key} {address} {hosts}");
        }
    }
}

#[test]
fn user_must_be_in_a_network_of_each_role() {
    use mpss_domain::staff::Role::{Finance, Monitor, Reviewer, Sp};

    let parse = |lines: &str| Settings::parse(&format!("{VALID}\n[operator.networks]\n{lines}"), "test", []);
    let settings = parse("staff = ['10.44.0.0/16']\nfinance = ['10.45.0.8']\nmonitor = []").unwrap();
    for (roles, address, entry) in [
        (&[Reviewer][..], "::ffff:10.44.0.1", None),
        (&[Reviewer], "unknown", Some("staff")),
        (&[Finance], "10.45.0.8", None),
        (&[Finance], "10.44.0.1", Some("finance")),
        (&[Finance, Reviewer], "10.45.0.8", Some("staff")),
        (&[Sp], "192.0.2.1", None),
        (&[Monitor], "192.0.2.1", None),
    ] {
        assert_eq!(settings.operator.forbidding_entry(roles, address.parse().ok()), entry, "{roles:?} {address}");
    }
    assert!(parse("finanse = []").unwrap_err().to_string().contains("after a role"));
    assert!(parse("staff = ['10.44.0.0/33']").unwrap_err().to_string().contains("IP addresses or networks"));
}

#[test]
fn harmful_or_misspelt_proxy_setting_is_refused() {
    for (text, fragment) in [
        ("[proxies]\ntcp = ['127.0.0.0/24']", "this node's address 127.0.0.1"),
        ("[proxies]\nhttp = ['::/0']", "must list only the proxies"),
        ("[outbound.proxy]\npartners = ['bank_icbc']", "may contain only alarms, bank,"),
    ] {
        let found = message(text, &[]);
        assert!(found.len() == 1 && found[0].contains(fragment), "{text}: {found:?}");
    }
}
