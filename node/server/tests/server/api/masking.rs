//! Every personal field in a response to staff is masked or reviewed.

use std::collections::BTreeSet;

use mpss_api::access::masking::{Masking, mask};
use mpss_api::access::operations::Operation;
use mpss_server::capabilities::ROUTES;
use serde_json::{Value, json};

/// Words that mark a field as personal data.
const PERSONAL: &str = "msisdn phone mobile address recipient contact holder payer payee customer email birth passport";

/// Fields that look like personal data and that staff receive without automatic masking, as (part of the operation id, field).
const REVIEWED: &[(&str, &str)] = &[
    // The caller has sent this number in the request.
    ("request_award", "msisdn"),
    ("record_tier", "msisdn"),
    ("send_member_file", "msisdn"),
    // The handler masks it.
    ("list_users", "msisdn"),
    // Reviewers must be able to call an applicant. Each read is audited.
    ("_sp_application", "contact_name"),
    ("_sp_application", "contact_phone"),
    // Not personal data.
    ("get_subscriber", "customer_code"),
    ("get_identity", "customer_code"),
    ("_person", "customer_code"),
    ("_risk_", "customer_code"),
    ("_blocklist_entr", "customer_code"),
    ("list_corporate_customers", "customers"),
    ("list_payer_accounts", "payer_accounts"),
    ("_collections", "payer_name"),
    ("get_subscriber_overview", "customer_action"),
    ("explain_order", "customer_action"),
    ("list_purchases", "customer_action"),
    ("list_rejections", "customer_action"),
    ("_agreement", "payer"),
    ("_work_order", "customer"),
    ("get_cluster", "raft_address"),
    ("get_topology", "raft_address"),
    ("change_members", "raft_address"),
];

/// Returns the names of the fields in `schema`, at any depth, that look like personal data and reach the caller.
fn exposed_fields(document: &Value, schema: &Value, is_masked: bool) -> BTreeSet<String> {
    let mut exposed = BTreeSet::new();
    let mut visited = BTreeSet::new();
    let mut pending = vec![schema];
    while let Some(schema) = pending.pop() {
        if let Some(reference) = schema["$ref"].as_str().filter(|reference| visited.insert(*reference)) {
            pending.push(document.pointer(&reference[1..]).unwrap());
        }
        for (name, field) in schema["properties"].as_object().into_iter().flatten() {
            let is_phone_number = mask(&mut field["example"].clone()) > 0;
            let is_personal = name.split('_').any(|word| PERSONAL.split(' ').any(|known| word.starts_with(known)))
                && !["_masked", "_id", "_home"].iter().any(|suffix| name.ends_with(suffix));
            let is_exposed = if is_phone_number { !is_masked } else { is_personal };
            if is_exposed {
                exposed.insert(name.clone());
            }
        }
        pending.extend(schema.as_object().into_iter().flat_map(|fields| fields.values()));
        pending.extend(schema.as_array().into_iter().flatten());
    }
    exposed
}

/// Returns each operation that staff may call, with the media types and schemas of its successful responses.
fn staff_responses(document: &Value) -> Vec<(&'static Operation, &str, &Value)> {
    let mut found = Vec::new();
    for (path, operations) in &ROUTES.operations {
        for operation in
            operations.iter().filter(|op| op.permissions.iter().any(|permission| !permission.rule().makers.is_empty()))
        {
            let responses = document["paths"][path][operation.method.to_lowercase()]["responses"].as_object().unwrap();
            for (_, response) in responses.iter().filter(|(status, _)| status.starts_with('2')) {
                let contents = response["content"].as_object().into_iter().flatten();
                found.extend(contents.map(|(media_type, content)| (operation, media_type.as_str(), content)));
            }
        }
    }
    found
}

#[test]
fn personal_data_in_staff_responses_is_masked_or_reviewed() {
    let document = serde_json::to_value(&ROUTES.document).unwrap();
    let (mut unreviewed, mut unused) = (BTreeSet::new(), REVIEWED.to_vec());
    for (operation, _, schema) in staff_responses(&document) {
        for field in exposed_fields(&document, schema, operation.masking != Masking::Off) {
            if let Some(entry) = REVIEWED.iter().find(|(id, name)| operation.id.contains(id) && *name == field) {
                unused.retain(|other| other != entry);
            } else {
                unreviewed.insert(format!("{}: {field}", operation.id));
            }
        }
    }
    assert!(unreviewed.is_empty(), "mask these fields, or add them to REVIEWED with a reason: {unreviewed:#?}");
    assert!(unused.is_empty(), "remove from REVIEWED: {unused:?}");
}

#[test]
fn new_personal_field_is_detected_behind_a_reference() {
    let document = json!({"Buyer": {"properties": {
        "owner": {"example": "18912345678"}, "home_address": {}, "msisdn_masked": {}, "status": {},
    }}});
    let schema = json!({"properties": {"buyers": {"items": {"$ref": "#/Buyer"}}}});
    assert_eq!(Vec::from_iter(exposed_fields(&document, &schema, true)), ["home_address"]);
    assert_eq!(Vec::from_iter(exposed_fields(&document, &schema, false)), ["home_address", "owner"]);
}

#[test]
fn masked_routes_return_only_json() {
    let document = serde_json::to_value(&ROUTES.document).unwrap();
    for (operation, media_type, _) in staff_responses(&document) {
        let is_maskable = media_type == "application/json";
        assert!(is_maskable || operation.masking == Masking::Off, "{} returns {media_type}", operation.id);
    }
}
