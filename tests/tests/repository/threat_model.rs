//! `docs/design/threat-model.md` lists every endpoint.

#![allow(clippy::expect_used, reason = "a test")]

use std::collections::BTreeSet;

use mpss_domain::sms::keyword::TABLE;
use mpss_gateways::parlay_x::names::Interface;
use serde_json::Value;

use crate::architecture::{read, sources};

/// Returns the text between `start` and the next closing brace at the start of a line.
fn item<'a>(source: &'a str, start: &str) -> Option<&'a str> {
    source.split_once(start)?.1.split("\n}").next()
}

/// Returns the id of each operation of the public and SP listeners, and the permissions of all other operations.
fn api_operations() -> Vec<String> {
    let document = serde_json::to_value(&mpss_server::capabilities::ROUTES.document).expect("the document is JSON");
    let paths = document["paths"].as_object().expect("paths").values().filter_map(Value::as_object);
    let mut names = Vec::new();
    for operation in paths.flat_map(|methods| methods.values()) {
        let listeners = operation["x-mpss-listener"].as_array().expect("listeners");
        if listeners.iter().any(|listener| listener == "public" || listener == "sp") {
            names.push(&operation["operationId"]);
        } else {
            names.extend(operation["x-mpss-permission"].as_array().expect("permissions"));
        }
    }
    names.iter().map(|name| name.as_str().expect("a name").to_owned()).collect()
}

/// Returns the first segment of each path in the portal's route tables.
fn portal_sections() -> Vec<String> {
    let files = ["node/web/pages/src", "node/capabilities", "node/portal/src"].map(sources).concat();
    let tables = files.iter().filter_map(|source| item(source, "fn pages() -> Vec<Page>"));
    let paths = tables.flat_map(|table| table.split('"').skip(1).step_by(2));
    paths.filter_map(|path| path.split('/').nth(1)).map(|segment| format!("/{segment}")).collect()
}

fn peer_paths() -> Vec<String> {
    let files = ["node/channels/src/peer", "node/core/src", "routing/src"].map(sources).concat();
    let lines = files.iter().flat_map(|source| source.lines());
    let declarations = lines.filter(|line| line.contains("const ") || line.contains(".route("));
    let literals = declarations.filter_map(|line| line.split('"').nth(1));
    literals.filter(|path| path.starts_with("/peer/v1/")).map(str::to_owned).collect()
}

fn replica_messages() -> Vec<String> {
    let source = read("cluster/src/network/wire.rs");
    let variants = item(&source, "enum Kind {").expect("the request types").lines();
    variants.filter_map(|line| line.trim().split_once(" = ")).map(|(name, _)| name.to_owned()).collect()
}

#[test]
fn threat_model_lists_every_endpoint() {
    let text = read("docs/design/threat-model.md");
    let (_, section) = text.split_once("\n## Endpoints\n").expect("the section on endpoints");
    let listed: BTreeSet<&str> = section.split('`').skip(1).step_by(2).collect();
    let sms_commands = TABLE.iter().filter_map(|usage| usage.en.split(' ').next());
    for (kind, mut names) in [
        ("API operations or permissions", api_operations()),
        ("SOAP interfaces", Interface::ALL.map(|interface| interface.name().to_owned()).to_vec()),
        ("SMS commands", sms_commands.map(str::to_owned).collect()),
        ("portal sections", portal_sections()),
        ("paths between provinces", peer_paths()),
        ("messages between replicas", replica_messages()),
    ] {
        assert!(!names.is_empty(), "no {kind} were found");
        names.retain(|name| !listed.contains(name.as_str()));
        assert!(names.is_empty(), "review these {kind} and add them to docs/design/threat-model.md: {names:?}");
    }
}
