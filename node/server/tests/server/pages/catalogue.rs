//! The generated forms of all staff operations.

use std::collections::BTreeMap;

use mpss_pages::catalogue::Kind;
use mpss_pages::field_labels;
use mpss_pages::lang::Lang;
use mpss_server::capabilities::SITE_MAP;

#[test]
fn every_operation_has_its_own_chinese_title_and_labels() {
    let (mut titles, mut missing) = (BTreeMap::new(), Vec::new());
    for operation in SITE_MAP.catalogue.operations.iter() {
        missing.extend(
            titles
                .insert(operation.title(Lang::Chinese), operation.id)
                .map(|other| format!("{} or {other} needs a title in its capability's form_labels.rs", operation.id)),
        );
        let unlabelled = operation.inputs.iter().filter(|input| input.labels[0].contains(char::is_lowercase));
        missing.extend(unlabelled.map(|input| {
            format!("{} of {} needs a label in its capability's form_labels.rs", input.name, operation.id)
        }));
    }
    assert!(titles.len() > 100 && missing.is_empty(), "{missing:#?}");
}

#[test]
fn label_in_a_response_depends_on_the_schema() {
    let cases = [
        ("get_phone_bill_file", None, "lines", "总行数"),
        ("list_phone_bill_files", Some("files"), "lines", "总行数"),
        ("list_phone_bill_results", None, "lines", "逐行结果"),
        ("get_payer_statement", None, "lines", "代付明细"),
        ("get_payer_statement", Some("lines"), "number", "号码"),
        ("list_corporate_customers", Some("customers"), "name", "单位名称"),
        ("list_payer_accounts", Some("payer_accounts"), "name", "付费账户名称"),
        ("list_payer_accounts", Some("unknown"), "name", "户名"),
    ];
    for (id, list, field, expected) in cases {
        let operation = SITE_MAP.catalogue.operations.iter().find(|operation| operation.id == id).expect(id);
        let schema = list.map_or(operation.response_schema(), |list| operation.item_schema(list));
        assert_eq!(field_labels::label_in(Lang::Chinese, schema, field), expected, "{id}");
    }
}

#[test]
fn help_of_an_amount_in_yuan_does_not_mention_fen() {
    let inputs = SITE_MAP.catalogue.operations.iter().flat_map(|operation| &operation.inputs);
    let wrong = inputs.filter(|input| matches!(input.kind, Kind::Fen) && input.help.contains(" fen"));
    assert_eq!(wrong.map(|input| &*input.help).collect::<Vec<_>>(), [""; 0]);
}
