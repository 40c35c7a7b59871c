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

/// Proposes `terms` and approves them. Returns the field, the old and the new value of each change that the checker saw.
async fn approved_changes(api: &TestApi, path: &str, terms: Value) -> Vec<[String; 3]> {
    let pending = api.execute(change("PUT", path, terms).token(MAKER)).await.is(202).json();
    let approval = format!("/v1/approvals/{}", pending["approval_id"].as_str().unwrap());
    let shown = api.execute(TestRequest::get(&approval).token(CHECKER)).await.is(200).json();
    api.decide(&pending, true, CHECKER).await.is(200);
    let changes = shown["changes"].as_array().unwrap().iter().filter(|row| row["field"] != "valid_from");
    changes.map(|row| ["field", "before", "after"].map(|part| row[part].as_str().unwrap().to_owned())).collect()
}

#[tokio::test(start_paused = true)]
async fn first_own_agreement_keeps_the_inherited_terms() {
    let api = TestApi::open_for_finance().await;
    let sp = api.send("/v1/sps", json!({"name": "one", "webhook_url": "https://sp.example"})).await.text("sp_id");
    for (class, party) in [("sp:*", format!("sp:{sp}")), ("agent:*", "agent:counter".to_owned())] {
        let inherited = json!({"approval_from_fen": 0, "exposure_limit_fen": 100, "settle": {"reserve_ppm": "5 %"}});
        api.agree(&format!("/v1/agreements/{class}"), inherited).await;
        let path = format!("/v1/agreements/{party}");
        assert_eq!(api.get(&path).await.is(200).json()["inherited_from"], class);

        let changes = approved_changes(&api, &path, json!({"settle": {"period": "weekly", "day": 1}})).await;
        assert_eq!(changes, [["settle.day", "", "1"], ["settle.period", "daily", "weekly"]]);
        let own = api.get(&path).await.json();
        assert_eq!([&own["approval_from_fen"], &own["exposure_limit_fen"]], [0, 100]);
        assert_eq!(own["valid_from"], api.state().open_day().to_string());
    }
}

#[tokio::test(start_paused = true)]
async fn omitted_terms_are_kept_and_null_clears_them() {
    let api = TestApi::open_for_finance().await;
    let first = json!({
        "approval_from_fen": 0, "exposure_limit_fen": 5, "payer": "银联", "merchant_number": "898", "tax_id": "91",
        "invoice_name": "中国银联", "auto": {}, "settle": {"period": "weekly", "day": 2, "automatic": false},
        "channel_fees": {"ppm": 6_000, "max_fen": 2_000, "itemized": false, "kinds": {"credit": {"fixed_fen": 100}}},
    });
    api.agree(BANK, first).await;
    for (terms, changed) in [
        (json!({"channel_fees": {"ppm": 5_000}, "settle": {"period": "weekly"}}), ["channel_fees.ppm", "6000", "5000"]),
        (json!({"settle": {"day": 3}}), ["settle.day", "2", "3"]),
        (json!({"channel_fees": {"max_fen": null}}), ["channel_fees.max_fen", "2000", ""]),
        (json!({"exposure_limit_fen": null}), ["exposure_limit_fen", "5", ""]),
        (json!({"payer": ""}), ["payer", "银联", ""]),
    ] {
        assert_eq!(approved_changes(&api, BANK, terms).await, [changed]);
    }
    assert_eq!(api.agree(BANK, json!({"channel_fees": null})).await["channel_fees"], json!(null));
}

#[tokio::test(start_paused = true)]
async fn scheduled_terms_that_a_change_replaces_are_shown_to_the_checker() {
    let api = TestApi::open_for_finance().await;
    api.agree(BANK, json!({})).await;
    api.agree(BANK, json!({"valid_from": "2099-01-01", "approval_from_fen": 0})).await;
    let changes = approved_changes(&api, BANK, json!({"payer": "银联"})).await;
    assert_eq!(changes, [["approval_from_fen", "0", "100000"], ["payer", "", "银联"]]);
}

#[tokio::test(start_paused = true)]
async fn new_rate_keeps_the_revenue_shares_and_the_refund_rule() {
    let api = TestApi::open_for_finance().await;
    let mut sps = Vec::new();
    for name in ["one", "other"] {
        sps.push(api.send("/v1/sps", json!({"name": name, "webhook_url": "https://sp.example"})).await.text("sp_id"));
    }
    let path = format!("/v1/sps/{}/fee-plan", sps[0]);
    let shares = json!([{"sp_id": sps[0], "ppm": "70 %"}, {"sp_id": sps[1], "ppm": "30 %"}]);
    api.agree(&path, json!({"rules": [{"ppm": "2 %"}], "refund_fee": "kept", "shares": shares})).await;
    let changes = approved_changes(&api, &path, json!({"rules": [{"ppm": "0.6 %"}]})).await;
    assert_eq!(changes, [["general.ppm", "20000", "6000"]]);
}

#[tokio::test(start_paused = true)]
async fn next_fee_plan_is_never_a_cancelled_one() {
    let api = TestApi::open_for_finance().await;
    let sp = api.send("/v1/sps", json!({"name": "one", "webhook_url": "https://sp.example"})).await.text("sp_id");
    let path = format!("/v1/sps/{sp}/fee-plan");
    let today = api.node.context.replica.read(mpss_domain::State::open_day);
    for days in [3, 1, 4] {
        let day = mpss_domain::BusinessDay(today.0 + days).to_string();
        api.agree(&path, json!({"rules": [{"ppm": days}], "valid_from": day})).await;
    }
    api.next_day().await;
    let shown = api.get(&path).await.json();
    assert_eq!([&shown["active"]["rules"][0]["ppm"], &shown["next"]["rules"][0]["ppm"]], [1, 4], "{shown}");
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
        (plan.as_str(), json!({"rules": [{"ppm": 1}]}), "general.ppm"),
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
