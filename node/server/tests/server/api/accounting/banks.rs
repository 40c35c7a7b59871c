//! A province with two simulated banks: `bank` and `bank:icbc`.

use mpss_core::external::{BankClients, Rails};
use mpss_core::supervision::Tree;
use mpss_domain::LedgerAccount;
use mpss_gateways::bank::rail::BankRail;
use mpss_partners::bank::BankSimulator;
use mpss_partners::faults::{FaultProfile, ScriptedFault};

use super::*;
use crate::api::payments::bank_balance::{TOKEN, acquirer};

const FIRST_KEY: [u8; 32] = [1; 32];
const ICBC_KEY: [u8; 32] = [2; 32];
const OTHER_ICBC_KEY: [u8; 32] = [3; 32];

async fn two_banks() -> (TestApi, [BankSimulator; 2], Tree) {
    let mut node = TestNode::start().await;
    let banks = [1, 2].map(BankSimulator::new);
    let [first, rail] = banks.clone().map(|bank| Some(Arc::new(BankRail::new(Arc::new(bank), acquirer()))));
    let icbc = BankClients {
        rail,
        inbound_key: Some(ICBC_KEY.into()),
        other_inbound_key: Some(OTHER_ICBC_KEY.into()),
        ..BankClients::default()
    };
    node.context.rails.bank = first;
    node.context.rails.bank_inbound_key = Some(FIRST_KEY.into());
    node.context.rails.named_banks = Arc::new(BTreeMap::from([("icbc".parse().unwrap(), icbc)]));
    let actors = node.actors().await;
    (TestApi::with_node(node, |_| {}), banks, actors)
}

async fn as_bank(api: &TestApi, key: [u8; 32], request: TestRequest) -> TestResponse {
    api.execute(request.signed(&key, api.node.context.env.clock.real_ms())).await
}

fn card() -> Value {
    json!({"bank": "01020000", "card_token": TOKEN, "card_last_four": "4567", "mode": "real_time"})
}

/// Binds and confirms a card, and returns the path of its binding.
async fn bind(api: &TestApi, key: [u8; 32], last: u64) -> String {
    let (mut body, msisdn) = (card(), local(last).to_string());
    body["msisdn"] = json!(msisdn);
    body["holder_checked"] = json!(true);
    let bound = as_bank(api, key, change("POST", "/v1/bank/bindings", body)).await.is(201);
    let code = format!("{:06}", api.state().waiting_binding(local(last)).unwrap().code);
    let confirm = json!({"msisdn": msisdn, "code": code, "payment_password": TEST_PASSWORD});
    api.send("/v1/bindings/confirm", confirm).await.is(201);
    bound.header("location").unwrap().to_owned()
}

fn owed_by_icbc(api: &TestApi) -> i128 {
    api.state().traded(LedgerAccount::BankClearing("icbc".parse().unwrap()))
}

#[tokio::test(start_paused = true)]
async fn card_is_debited_at_its_bank_while_the_other_does_not_respond() {
    let (api, [first, icbc], _actors) = two_banks().await;
    first.faults.set_profile(FaultProfile { next: vec![ScriptedFault::Lost; 8], ..FaultProfile::default() });
    let opening = icbc.host.lock().card(TOKEN).balance;
    // The first debit times out, and its reversal is still being retried during the second.
    for (key, last, status) in [(FIRST_KEY, 1, "refused"), (ICBC_KEY, 2, "credited")] {
        let wallet = api.account(last, 0).await;
        bind(&api, key, last).await;
        let top_up = json!({"method": "bank_card", "amount": "50.00", "payment_password": TEST_PASSWORD});
        let accepted = api.send(&format!("/v1/accounts/{wallet}/top-ups"), top_up).await.is(202);
        let result = TestRequest::get(accepted.header("location").unwrap()).header("prefer", "wait=10");
        assert_eq!(api.execute(result).await.is(200).json()["status"], status);
    }
    let debited = [first, icbc].map(|bank| (opening - bank.host.lock().card(TOKEN).balance).as_fen());
    assert_eq!((debited, owed_by_icbc(&api)), ([0, 5_000], 5_000));
}

#[tokio::test(start_paused = true)]
async fn binding_of_another_bank_is_not_found() {
    let (api, _banks, _actors) = two_banks().await;
    for (own, other, last) in [(FIRST_KEY, ICBC_KEY, 1), (ICBC_KEY, FIRST_KEY, 2)] {
        let path = bind(&api, own, last).await;
        let action = |name: &str| change("POST", &format!("{path}/{name}"), json!({}));
        for (key, status) in [(other, 404), (own, 200)] {
            for request in [
                TestRequest::get(path.as_str()),
                change("PUT", &format!("{path}/card"), card()),
                action("freeze"),
                action("unfreeze").body(Vec::new()),
                action("revoke").body(Vec::new()),
            ] {
                as_bank(&api, key, request).await.is(status);
            }
        }
    }
}

#[tokio::test(start_paused = true)]
async fn same_reference_is_credited_once_for_each_bank() {
    let (api, _banks, _actors) = two_banks().await;
    let wallet = api.account(1, 0).await;
    for (key, status) in [(FIRST_KEY, 201), (ICBC_KEY, 201), (OTHER_ICBC_KEY, 201), ([4; 32], 401)] {
        let push = json!({"msisdn": local(1).to_string(), "amount": "5.00", "bank_reference": "R1"});
        as_bank(&api, key, change("POST", "/v1/bank/top-ups", push)).await.is(status);
    }
    assert_eq!(api.get(&format!("/v1/accounts/{wallet}")).await.json()["balance"], "10.00");
    assert_eq!(owed_by_icbc(&api), 500);
}

#[test]
fn card_number_goes_to_the_bank_with_the_longest_prefix() {
    let banks = [("abc", "622848"), ("icbc", "622")].map(|(name, prefix)| {
        (name.parse().unwrap(), BankClients { card_prefixes: vec![prefix.to_owned()], ..BankClients::default() })
    });
    let rails = Rails { named_banks: Arc::new(BTreeMap::from(banks)), ..Rails::default() };
    for (number, bank) in [("6228480000", Some("abc")), ("6222020000", Some("icbc")), ("4111111111", None)] {
        assert_eq!(rails.bank_of_card(number).map(|name| name.to_string()).as_deref(), bank);
    }
}

#[tokio::test(start_paused = true)]
async fn bill_of_wechat_or_alipay_is_read_with_the_agreed_layout() {
    let api = TestApi::open().await;
    let day: BusinessDay = "2026-11-23".parse().unwrap();
    let bills: [(&str, &[u8]); 2] = [
        ("wechat", include_bytes!("../../../../../libs/formats/golden/wechat_trade.csv")),
        ("alipay", include_bytes!("../../../../../libs/formats/golden/alipay_trade.zip")),
    ];
    for (name, bill) in bills {
        api.agree(&format!("/v1/agreements/{name}"), json!({"layout": format!("{name}_trade")})).await;
        let upload = TestRequest::get(format!("/v1/reconciliations/{name}/files?day={day}"));
        api.execute(TestRequest { method: "POST", ..upload }.body(bill)).await.is(202);
        assert!(api.state().run_of(&format!("bank:{name}").parse().unwrap(), day).is_some());
    }
}

#[tokio::test(start_paused = true)]
async fn zip_in_the_inbox_is_imported() {
    let node = TestNode::start_with(|settings| settings.accounting.inbox = "inbox".into()).await;
    let api = TestApi::with_node(node, |_| {});
    api.agree("/v1/agreements/alipay", json!({"layout": "alipay_trade"})).await;
    let (inbox, name) = (api.node.dir.path().join("inbox"), "RECON-alipay-2026-11-23-1.zip");
    std::fs::create_dir_all(&inbox).unwrap();
    std::fs::write(inbox.join(name), include_bytes!("../../../../../libs/formats/golden/alipay_trade.zip")).unwrap();
    std::fs::write(inbox.join(format!("{name}.ok")), "").unwrap();
    let _actors = api.node.actors().await;
    assert_eq!(api.node.until("the import", |state| state.runs().find_map(|run| Some(run.file()?.lines))).await, 2);
}
