//! Changes of terms need approval.

use mpss_formats::Layout;

use super::*;

const BANK: &str = "/v1/agreements/bank";

#[tokio::test(start_paused = true)]
async fn agreement_applies_only_after_approval() {
    let shop = Shop::open_desk().await;
    let terms = json!({"their_cut": "23:00", "file_due": null, "settle": {"reserve_ppm": "5 %"}});
    let asking = change("PUT", BANK, terms).token(MAKER);
    let asked = shop.ask(asking.clone()).await.is(202).a("ActTaken");
    assert_eq!(asked["status"], "waiting");
    shop.get(BANK).await.problem(404, "no_agreement");
    shop.decide(&asked, true, MAKER).await.problem(422, "decided_by_maker");
    let approving = decision(&asked, true).token(CHECKER);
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
    let second = shop.ask(change("PUT", BANK, shown).token(MAKER)).await.is(202).json();

    // Repeated requests change nothing, and leave the second version pending.
    assert_eq!(shop.ask(asking).await.is(200).text("status"), "done");
    assert_eq!(shop.ask(approving).await.bytes, approved.bytes);
    shop.decide(&second, false, CHECKER).await.is(200);
    assert_eq!(shop.get(BANK).await.json()["version"], 1);
}

#[tokio::test(start_paused = true)]
async fn invalid_terms_name_the_field() {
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
async fn policy_keeps_omitted_fields_and_layout_is_accepted_as_toml() {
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
    let request = change("PUT", "/v1/layouts/theirs", json!({})).header("content-type", "text/plain").body(toml);
    let pending = shop.ask(request.token(MAKER)).await.is(202).json();
    shop.get("/v1/layouts/theirs").await.problem(404, "layout_unknown");
    shop.decide(&pending, true, CHECKER).await.is(200);
    assert_eq!(shop.get("/v1/layouts/theirs").await.a("Layout"), json!({"name": "theirs", "version": 1, "text": toml}));
    assert_eq!(shop.agree(BANK, json!({"layout": "theirs"})).await["layout"], "theirs");
}
