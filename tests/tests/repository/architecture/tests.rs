//! Tests of the parser and the rules on small crates.

use super::imports::imports;
use super::rules;
use super::source::Package;

/// Parses a crate whose root is the first of `files`.
fn package(name: &str, files: &[(impl AsRef<str>, impl AsRef<str>)]) -> Package {
    let read = |path: &str| files.iter().find(|file| file.0.as_ref() == path).map(|file| file.1.as_ref().to_owned());
    Package::parse(name, &[files[0].0.as_ref().to_owned()], &read)
}

/// A crate in which each of `size` files imports from the next, and the last from the first.
fn ring(name: &str, size: usize) -> [Package; 1] {
    let mut files = vec![("src/lib.rs".to_owned(), (0..size).map(|n| format!("mod m{n};")).collect::<String>())];
    files.extend((0..size).map(|n| (format!("src/m{n}.rs"), format!("fn f() {{ super::m{}::f() }}", (n + 1) % size))));
    [package(name, &files)]
}

#[test]
fn every_form_of_path_resolves_to_the_defining_file() {
    for (code, is_import) in [
        ("use crate::a::inner::Item;", true),
        ("use super::{a::{self, inner::{Item as Other}}};", true),
        ("use crate::a::Renamed;", true),
        ("use crate::Renamed;", true),
        ("use crate::a::inner; fn f(_: Vec<self::inner::Item>) {}", true),
        ("use crate::a::*; impl Renamed {}", true),
        ("use crate::a::inner as both; fn f() { both() }", true),
        ("fn f() { crate::a::inner::generated_by_macro() }", true),
        ("fn f() { println!(\"{:?}\", S { field: crate::Renamed::new() }) }", true),
        ("mod nested { use super::super::Renamed; }", true),
        ("pub use crate::Renamed; fn f(_: Renamed) {}", true),
        ("#[cfg(test)] mod tests; use crate::Renamed;", true),
        ("pub use crate::Renamed;", false),
        ("use crate::{a, *}; use other::Item;", false),
        ("#[cfg(test)] use crate::Renamed;", false),
        ("impl S { #[cfg(test)] fn f(_: crate::Renamed) {} }", false),
        ("/// [`crate::Renamed`]\nconst S: &str = \"crate::Renamed\";", false),
    ] {
        let files = [
            ("src/lib.rs", "mod a; mod b; pub use a::*;"),
            ("src/a/mod.rs", "pub mod inner; pub use inner::{Item as Renamed, inner}; pub use crate::*;"),
            ("src/a/inner.rs", "pub struct Item; pub fn inner() {}"),
            ("src/b.rs", code),
        ];
        let expected = Vec::from_iter(is_import.then_some(("src/b.rs", "src/a/inner.rs")));
        assert_eq!(Vec::from_iter(imports(&package("x", &files)).into_keys()), expected, "{code}");
    }
}

#[test]
fn cycle_over_the_limit_is_reported_with_its_files_and_one_import_to_remove() {
    assert_eq!(rules::import_cycles(&ring("x", 10)), [""; 0]);
    let report = rules::import_cycles(&ring("x", 11)).concat();
    assert!(report.contains("cycle of 11 files") && (0..11).all(|n| report.contains(&format!("\"src/m{n}.rs\""))));
    assert_eq!(report.matches("imports {\"f\"} from").count(), 1, "{report}");
    assert!(rules::import_cycles(&ring("mpss-domain", 2)).concat().contains("cycle of 2 files"));
}

#[test]
fn upward_import_or_mutating_state_method_in_the_domain_is_reported() {
    let feature = "use crate::state::State; impl State { pub fn a(&self) {} fn b(&self) {} pub fn c(&mut self) {} }";
    let files = [
        ("domain/src/lib.rs", "mod base; mod ledger; mod state; mod sms;"),
        ("domain/src/base/mod.rs", "use crate::ledger::Books;"),
        ("domain/src/ledger/mod.rs", "use crate::{base::Money, sms::Message};"),
        ("domain/src/state/mod.rs", "use crate::sms::Message; impl State { fn d(&mut self) {} }"),
        ("domain/src/sms/mod.rs", feature),
    ];
    let domain = package("mpss-domain", &files);
    assert_eq!(
        [rules::domain_layers(&domain), rules::state_methods(&domain)].concat(),
        [
            "domain/src/base/mod.rs must not import {\"Books\"} from domain/src/ledger/mod.rs",
            "domain/src/ledger/mod.rs must not import {\"Message\"} from domain/src/sms/mod.rs",
            "domain/src/sms/mod.rs must not import {\"State\"} from domain/src/state/mod.rs",
            "domain/src/sms/mod.rs: State::b is not a public query: make it a function",
            "domain/src/sms/mod.rs: State::c is not a public query: make it a function",
        ]
    );
}

#[test]
fn restricted_call_or_undescribed_metric_after_a_test_item_is_reported() {
    let code = "#[cfg(test)]\nmod tests {}\nfn f() { replica\n    .propose(c); counter!(\"a\"); gauge!(\"b\"); }";
    let telemetry =
        package("mpss-server", &[("node/server/src/telemetry.rs", "const HELP: T = [(\"a\", \"Text.\")];")]);
    let packages = [package("mpss-portal", &[("src/lib.rs", code)]), telemetry];
    assert!(rules::restricted_calls(&packages).concat().ends_with("is called in [\"src/lib.rs\"]"));
    assert_eq!(
        rules::metric_descriptions(&packages),
        ["src/lib.rs: add a description of b to node/server/src/telemetry.rs"]
    );
}
