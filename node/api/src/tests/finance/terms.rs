//! Terms wait for a second person, also where names are only claimed.

use mpss_formats::Layout;

use super::*;

const BANK: &str = "/v1/agreements/bank";
const APPROVAL: &str = "/v1/agreements/bank/approval";

#[tokio::test(start_paused = true)]
async fn an_agreement_counts_once_another_person_has_approved_it() {
    let shop = Shop::open_desk().await;
    shop.decide(APPROVAL, "approve", CHECKER).await.problem(404, "act_not_found");
    let terms = json!({"their_cut": "23:00", "file_due": null, "settle": {"reserve_ppm": "5 %"}});
    let asking = change("PUT", BANK, terms).token(MAKER);
    let asked = shop.ask(asking.clone()).await.is(202);
    assert_eq!(asked.a("Agreement")["status"], "awaiting_approval");
    shop.get(BANK).await.problem(404, "no_agreement");
    shop.decide(APPROVAL, "approve", MAKER).await.problem(422, "decided_by_maker");
    let approving = change("POST", APPROVAL, json!({"decision": "approve"}));
    let approved = shop.ask(approving.clone()).await.is(200);

    let mut shown = shop.get(BANK).await.is(200).a("Agreement");
    assert_eq!(
        [&shown["version"], &shown["valid_from"], &shown["file_due"]],
        [&json!(1), &json!("2020-01-01"), &json!(null)]
    );
    assert_eq!(shown["settle"]["reserve_ppm"], 50_000);
    assert_eq!(shop.get("/v1/agreements").await.a("Agreements")["agreements"], json!([shown]));
    shop.ask(change("PUT", BANK, shown.clone())).await.problem(422, "agreement_not_newer");
    shown["version"] = json!(2);
    shop.ask(change("PUT", BANK, shown)).await.is(202);

    // Repeated requests get their first answers, and leave the second version waiting.
    assert_eq!(shop.ask(asking).await.bytes, asked.bytes);
    assert_eq!(shop.ask(approving).await.bytes, approved.bytes);
    assert_eq!(shop.decide(APPROVAL, "reject", CHECKER).await.is(200).text("status"), "rejected");
    assert_eq!(shop.get(BANK).await.json()["version"], 1);
}

#[tokio::test(start_paused = true)]
async fn terms_that_can_not_be_used_are_refused_by_their_field() {
    let shop = Shop::open_desk().await;
    for (path, terms, status, code, field) in [
        (BANK, json!({"wait_files": 8}), 422, "terms_unsound", "wait_files"),
        (BANK, json!({"settle": {"period": "weekly", "day": 8}}), 422, "terms_unsound", "settle.period"),
        (BANK, json!({"layout": "none"}), 422, "layout_unknown", "layout"),
        (BANK, json!({"their_cut": "24:00"}), 400, "invalid_time", "their_cut"),
        (BANK, json!({"counterparty": "ismp"}), 400, "conflicting_fields", "counterparty"),
        ("/v1/accounting-policy", json!({"records_max": 0}), 422, "terms_unsound", "records_max"),
        ("/v1/layouts/theirs", json!({"text": "what = 1"}), 422, "terms_unsound", "text"),
    ] {
        assert_eq!(shop.ask(change("PUT", path, terms)).await.problem(status, code).as_deref(), Some(field));
    }
}

#[tokio::test(start_paused = true)]
async fn a_policy_keeps_what_is_left_out_and_a_layout_is_taken_as_toml() {
    let shop = Shop::open_desk().await;
    let path = "/v1/accounting-policy";
    shop.agree(path, json!({"records_max": 500, "net_debit_cap_fen": 7})).await;
    shop.agree(path, shop.get(path).await.a("AccountingPolicy")).await;
    let policy = shop.agree(path, json!({"net_debit_cap_fen": null})).await;
    assert_eq!(
        [&policy["version"], &policy["records_max"], &policy["net_debit_cap_fen"]],
        [&json!(3), &json!(500), &json!(null)]
    );

    let toml = Layout::BUILT_IN[0].1;
    shop.ask(change("PUT", "/v1/layouts/theirs", json!({})).header("content-type", "text/plain").body(toml))
        .await
        .is(202);
    shop.get("/v1/layouts/theirs").await.problem(404, "layout_unknown");
    shop.decide("/v1/layouts/theirs/approval", "approve", CHECKER).await.is(200);
    assert_eq!(shop.get("/v1/layouts/theirs").await.a("Layout"), json!({"name": "theirs", "version": 1, "text": toml}));
    assert_eq!(shop.agree(BANK, json!({"layout": "theirs"})).await["layout"], "theirs");
}
