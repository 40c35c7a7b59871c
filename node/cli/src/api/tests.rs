//! Tests of the requests that `mpss api call` builds from the real OpenAPI document.

use clap::Parser;
use serde_json::{Value, json};

use super::call::{Draft, draft};
use super::operation::Operation;
use crate::arguments::api::ApiSubcommand;
use crate::arguments::staff::StaffSubcommand;
use crate::{Arguments, Subcommand};

fn document() -> Value {
    serde_json::from_str(include_str!("../../../server/tests/openapi.json")).expect("the document is JSON")
}

/// Builds the request of a command line. `current` is the response to every read.
fn build(document: &Value, line: &str, current: Option<&Value>) -> Result<Draft, String> {
    let parsed = Arguments::try_parse_from(shlex::split(line).expect(line)).expect(line);
    let Subcommand::Staff(StaffSubcommand::Api { action: ApiSubcommand::Call(arguments), .. }) = parsed.subcommand
    else {
        unreachable!("{line}")
    };
    let file = arguments.body.as_ref().map(|_| b"{}".as_slice());
    let operation = Operation::named(document, &arguments.operation).map_err(|failure| failure.message)?;
    draft(&operation, &arguments, file, &|_| Ok(current.cloned())).map_err(|failure| failure.message)
}

fn call(words: &str, current: Option<&Value>) -> Result<Draft, String> {
    build(&document(), &format!("mpss api call {words}"), current)
}

#[test]
fn example_of_every_operation_builds_a_request() {
    let document = document();
    let all = Operation::all(&document);
    assert!(all.len() > 400);
    let failure = |operation: &Operation<'_>| match build(&document, &operation.example(), None) {
        Ok(draft) => draft.target.contains('{').then_some(draft.target),
        Err(error) => Some(format!("{}: {error}", operation.example())),
    };
    assert_eq!(all.iter().filter_map(failure).collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn replacement_keeps_the_other_values_and_names_the_next_version() {
    let current = json!({
        "approval_from_fen": 500, "settle": { "delay_days": 1 }, "version": 3, "valid_from": "2026-01-01", "unknown": 1,
    });
    let changed = call("set_agreement counterparty=sp:* settle.delay_days=2", Some(&current)).expect("a request");
    assert_eq!(changed.target, "/v1/agreements/sp%3A%2A");
    assert_eq!(changed.body, Some(json!({ "approval_from_fen": 500, "settle": { "delay_days": 2 }, "version": 4 })));
    assert_eq!(changed.changes.expect("a record"), [["settle.delay_days", "1", "2"]]);

    let reset = call("set_agreement counterparty=bank settle.delay_days=1 --reset", Some(&current)).expect("a request");
    assert_eq!(reset.changes.expect("a record"), [["approval_from_fen", "500", "(none)"]]);
    let with_file = call("set_agreement counterparty=bank --body terms.json", Some(&current)).expect("a request");
    assert_eq!(with_file.changes, Some(Vec::new()));
}

#[test]
fn values_are_read_in_the_common_notations() {
    for (words, body) in [
        ("set_policy retention_ms=90d", json!({ "retention_ms": 7_776_000_000_u64 })),
        ("set_policy closing_refund_max=¥1,200.5", json!({ "closing_refund_max": "1200.50" })),
        (
            "set_fee_plan id=S1 rules.0.ppm=0.6% valid_from=2027/1/5",
            json!({ "rules": [{ "ppm": 6_000 }], "valid_from": "2027-01-05" }),
        ),
        (
            "set_roles id=mei roles=finance,auditor 'msisdn=+86 189 2200 0105' sp_id:=null --reset",
            json!({ "roles": ["finance", "auditor"], "msisdn": "18922000105", "sp_id": null }),
        ),
    ] {
        assert_eq!(call(words, None).expect(words).body, Some(body));
    }
}

#[test]
fn mistake_is_refused_with_the_name_of_its_field() {
    let masked = json!({ "bank": "icbc", "name": "**明" });
    for (words, message) in [
        ("set_agreemen", "similar: set_agreement"),
        ("get_agreement", "counterparty: this parameter is required"),
        ("get_agreement counterparty=..", "counterparty: give exactly one value"),
        ("get_agreement counterparty=bank counterparty=upp", "counterparty: give exactly one value"),
        ("get_agreement counterparty=bank colour=red", "colour: no such parameter"),
        ("set_agreement counterparty=bank settle.delay=2", "settle.delay: no such field"),
        ("set_agreement counterparty=bank tolerance_fen=1.50", "tolerance_fen: a whole number of fen"),
        ("set_fee_plan id=S1 rules.1.ppm=5", "rules.1.ppm: an item of this list has a number from 0 to 0"),
        ("set_fee_plan id=S1 rules.0.ppm=0.00001%", "rules.0.ppm: parts per million"),
        ("set_roles id=mei roles=finance", "msisdn, sp_id: this operation replaces all fields"),
        ("set_payout_account counterparty=bank number=1", "name: the current value is masked"),
        ("install_number_plan epoch=2", "--body: a file is required"),
    ] {
        let error = call(words, Some(&masked)).expect_err(words);
        assert!(error.contains(message), "{words}: {error}");
    }
}

#[test]
fn search_finds_an_operation_by_field_and_by_chinese_title() {
    let document = document();
    for words in ["tolerance_fen PUT", mpss_domain::staff::Permission::AgreementSet.rule().zh] {
        let words: Vec<_> = words.split(' ').map(str::to_owned).collect();
        let found = Operation::matching(&document, &words);
        assert!(found.len() < 20 && found.iter().any(|operation| operation.name() == "set_agreement"), "{words:?}");
    }
}
