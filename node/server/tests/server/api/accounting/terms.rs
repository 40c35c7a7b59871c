//! Changes of terms need approval.

use mpss_formats::Layout;

use super::*;

const BANK: &str = "/v1/agreements/bank";

#[tokio::test(start_paused = true)]
async fn agreement_applies_only_after_approval() {
    let api = TestApi::open_for_finance().await;
    let terms = json!({"their_cut": "23:00", "file_due": null, "settle": {"reserve_ppm": "5 %"}});
    let request = change("PUT", BANK, terms).token(MAKER);
    let requested = api.execute(request.clone()).await.is(202).json();
    assert_eq!(requested["status"], "waiting");
    api.get(BANK).await.problem(404, "no_agreement");
    api.decide(&requested, true, MAKER).await.problem(422, "decided_by_maker");
    let approving = decision(&requested, true).token(CHECKER);
    let approved = api.execute(approving.clone()).await.is(200);

    let mut shown = api.get(BANK).await.is(200).json();
    assert_eq!(
        [&shown["version"], &shown["valid_from"], &shown["file_due"]],
        [&json!(1), &json!("2020-01-01"), &json!(null)]
    );
    assert_eq!(shown["settle"]["reserve_ppm"], 50_000);
    assert_eq!(api.get("/v1/agreements").await.json()["agreements"], json!([shown]));
    api.execute(change("PUT", BANK, shown.clone())).await.problem(422, "agreement_not_newer");
    shown["version"] = json!(2);
    let second = api.execute(change("PUT", BANK, shown).token(MAKER)).await.is(202).json();

    // Repeated requests change nothing, and leave the second version pending.
    assert_eq!(api.execute(request).await.is(200).text("status"), "done");
    assert_eq!(api.execute(approving).await.bytes, approved.bytes);
    api.decide(&second, false, CHECKER).await.is(200);
    assert_eq!(api.get(BANK).await.json()["version"], 1);
}

#[tokio::test(start_paused = true)]
async fn channel_fee_plan_is_shown_with_its_defaults() {
    let api = TestApi::open_for_finance().await;
    api.agree(BANK, json!({"channel_fees": {"ppm": "0.6 %", "kinds": {"credit": {"fixed_fen": 100}}}})).await;
    let shown = api.get(BANK).await.json();
    let plan = &shown["channel_fees"];
    assert_eq!([&plan["ppm"], &plan["kinds"]["credit"]["fixed_fen"]], [6_000, 100]);
    assert_eq!(plan["refund_fee"], "returned");
}

#[tokio::test(start_paused = true)]
async fn invalid_terms_name_the_field() {
    let api = TestApi::open_for_finance().await;
    for (path, terms, status, code, field) in [
        (BANK, json!({"channel_fees": {"min_fen": 2, "max_fen": 1}}), 422, "terms_invalid", "channel_fees"),
        (BANK, json!({"wait_files": 8}), 422, "terms_invalid", "wait_files"),
        (BANK, json!({"settle": {"period": "weekly", "day": 8}}), 422, "terms_invalid", "settle.period"),
        (BANK, json!({"layout": "none"}), 422, "layout_unknown", "layout"),
        (BANK, json!({"their_cut": "24:00"}), 400, "invalid_time", "their_cut"),
        (BANK, json!({"counterparty": "ismp"}), 400, "conflicting_fields", "counterparty"),
        ("/v1/accounting-policy", json!({"records_max": 0}), 422, "terms_invalid", "records_max"),
        ("/v1/layouts/theirs", json!({"text": "what = 1"}), 422, "terms_invalid", "text"),
    ] {
        assert_eq!(api.execute(change("PUT", path, terms)).await.problem(status, code).as_deref(), Some(field));
    }
}

#[tokio::test(start_paused = true)]
async fn amount_beyond_the_bound_is_rejected_with_its_field() {
    let api = TestApi::open_for_finance().await;
    let terms =
        |fen: i64| json!({"channel_fees": {"tolerance_fen": fen, "kinds": {"chargeback": {"fixed_fen": 1500}}}});
    let max = mpss_domain::Money::INPUT_MAX.as_fen();
    for fen in [i64::MAX, max + 1, -1] {
        let field = api.execute(change("PUT", BANK, terms(fen))).await.problem(400, "wrong_type");
        assert_eq!(field.as_deref(), Some("channel_fees.tolerance_fen"));
    }
    api.agree(BANK, terms(max)).await;
}

#[tokio::test(start_paused = true)]
async fn policy_keeps_omitted_fields_and_layout_is_accepted_as_toml() {
    let api = TestApi::open_for_finance().await;
    let path = "/v1/accounting-policy";
    api.agree(path, json!({"records_max": 500, "empty_every_open_ms": 7_000})).await;
    api.agree(path, api.get(path).await.json()).await;
    let policy = api.agree(path, json!({"empty_every_open_ms": null})).await;
    assert_eq!(
        [&policy["version"], &policy["records_max"], &policy["empty_every_open_ms"]],
        [&json!(3), &json!(500), &json!(null)]
    );

    let toml = Layout::BUILT_IN[0].1;
    let request = change("PUT", "/v1/layouts/theirs", json!({})).header("content-type", "text/plain").body(toml);
    let pending = api.execute(request.token(MAKER)).await.is(202).json();
    api.get("/v1/layouts/theirs").await.problem(404, "layout_unknown");
    api.decide(&pending, true, CHECKER).await.is(200);
    assert_eq!(api.get("/v1/layouts/theirs").await.json(), json!({"name": "theirs", "version": 1, "text": toml}));
    assert_eq!(api.agree(BANK, json!({"layout": "theirs"})).await["layout"], "theirs");
}

#[tokio::test(start_paused = true)]
async fn terms_that_are_brought_forward_are_shown_to_the_checker() {
    let api = TestApi::open_for_finance().await;
    let sp = api.send("/v1/sps", json!({"name": "one", "webhook_url": "https://sp.example"})).await.text("sp_id");
    let plan = format!("/v1/sps/{sp}/fee-plan");
    for (path, mut terms, field) in [
        (BANK, json!({"approval_from_fen": 900_000}), "approval_from_fen"),
        (plan.as_str(), json!({"rules": [{"ppm": 1}]}), "rules.0.ppm"),
    ] {
        terms["valid_from"] = json!("2099-01-01");
        api.agree(path, terms.clone()).await;
        terms["valid_from"] = json!("2098-01-01");
        let id = api.execute(change("PUT", path, terms).token(MAKER)).await.is(202).text("approval_id");
        let approval = format!("/v1/approvals/{id}");
        let shown = api.execute(TestRequest::get(&approval).token(CHECKER)).await.is(200).json();
        assert!(shown["changes"].as_array().unwrap().iter().any(|row| row["field"] == field), "{shown}");
    }
}
