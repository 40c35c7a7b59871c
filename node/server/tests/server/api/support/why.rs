//! Explanations of orders, with two real provinces. `--nocapture` shows the sentences.

use std::collections::BTreeSet;

use mpss_client::support::why::WhyResponse;
use mpss_core::staff::built_in::add_sp_user;
use mpss_domain::rails::call::{CallStep, Phase};
use mpss_domain::sps::keys::SpKeyAlgorithm;
use mpss_domain::{OrderId, OrderStatus};
use mpss_partners::faults::FaultProfile;
use mpss_test_province::{SpMode, eventually};
use mpss_values::TimelineStepKind;

use self::provinces::{Link, Provinces, of_beijing};
use crate::api::payments::bank_balance::bound;
use crate::api::payments::sp::TestSp;
use crate::api::*;

mod provinces;

/// Guangdong's merchants, and the orders that the test has explained.
struct Shop {
    provinces: Provinces,
    /// Answers only through the signed API.
    partner: TestSp,
    keys: Mutex<u32>,
    causes: Mutex<Vec<(String, bool)>>,
}

fn why(order: OrderId) -> TestRequest {
    TestRequest::get(format!("/v1/orders/{order}/why"))
}

async fn explained(api: &TestApi, request: TestRequest) -> WhyResponse {
    serde_json::from_slice(&api.execute(request).await.is(200).bytes).unwrap()
}

fn kinds(response: &WhyResponse) -> Vec<&str> {
    response.timeline.iter().map(|step| step.kind.name()).collect()
}

impl Shop {
    async fn open() -> Self {
        let provinces = Box::pin(Provinces::open()).await;
        provinces.guangdong.node.sps.behave("an SP", SpMode::Silent);
        let partner = provinces.guangdong.partner(SpKeyAlgorithm::HmacSha256, 1).await;
        Self { provinces, partner, keys: Mutex::new(0), causes: Mutex::default() }
    }

    fn api(&self) -> &TestApi {
        &self.provinces.guangdong
    }

    fn request(&self, method: &'static str, path: &str, body: &Value) -> TestRequest {
        let mut keys = self.keys.lock();
        *keys += 1;
        TestRequest::change(method, path, &format!("why-{keys}"), body)
    }

    async fn post(&self, path: &str, body: Value) -> TestResponse {
        self.api().execute(self.request("POST", path, &body)).await
    }

    async fn post_as_sp(&self, path: &str, body: Value) -> TestResponse {
        self.api().as_sp(&self.partner, self.request("POST", path, &body)).await
    }

    /// Publishes a product for one yuan, of a new SP that behaves as `mode` says.
    async fn product(&self, sp: &str, scope: Scope, mode: SpMode) -> String {
        self.api().node.sps.behave(sp, mode);
        self.api().node.product_of(sp, scope, 60_000).await.to_string()
    }

    /// Orders for `yuan`, with `changes` to the request. A declined payment names its order too.
    async fn order(&self, buyer: Msisdn, product: &str, yuan: u32, changes: Value) -> OrderId {
        let mut body = purchase(1, product);
        (body["msisdn"], body["quantity"]) = (json!(buyer.to_string()), json!(yuan));
        let fields = body.as_object_mut().unwrap();
        fields.extend(changes.as_object().unwrap().clone());
        fields.retain(|_, value| !value.is_null());
        let response = self.post("/v1/orders", body).await.json();
        response["order_id"].as_str().unwrap_or_else(|| panic!("{response}")).parse().unwrap()
    }

    /// Orders the partner's product for 20 yuan.
    async fn buy(&self, last: u64, changes: Value) -> OrderId {
        self.order(local(last), &self.partner.product, 20, changes).await
    }

    async fn buy_by_sms(&self, last: u64) -> OrderId {
        self.buy(last, json!({"payment_password": null, "confirm_by_sms": true})).await
    }

    async fn reply(&self, last: u64, order: OrderId, decision: &str) {
        let open = |state: &mpss_domain::State| state.confirmations_of(local(last)).next().unwrap().code;
        let code = format!("{:06}", self.api().node.context.replica.read(open));
        let body = json!({"msisdn": local(last).to_string(), "order_id": order.to_string(), "code": code, "decision": decision});
        self.post("/v1/confirmations", body).await;
    }

    async fn deliver(&self, order: OrderId) {
        self.post_as_sp(&format!("/v1/sp/orders/{order}/delivery"), json!({"result": "accepted"})).await.is(200);
    }

    async fn until(&self, order: OrderId, status: OrderStatus) {
        let has_status = |state: &mpss_domain::State| (state.order(order)?.status == status).then_some(());
        self.api().node.until(status.name(), has_status).await;
    }

    /// Returns a visitor's order for 60 yuan whose merchant has answered only with garbage.
    async fn timed_out_roaming_order(&self, buyer: Msisdn) -> OrderId {
        let product = self.product("garbled", Scope::Roaming, SpMode::Garbage).await;
        let order = self.order(buyer, &product, 60, json!({})).await;
        let (sp, log) = (self.api().node.order(order).sp, &self.api().node.context.webhooks);
        eventually("a webhook attempt", || !log.attempts(sp).is_empty()).await;
        self.provinces.advance(61_000).await;
        self.until(order, OrderStatus::Reversed).await;
        order
    }

    /// Asks an agent of the buyer's home province. Each of `zh` and `en` is the sentence, and a part of the next step.
    #[allow(clippy::print_stdout, reason = "the sentences are for people to read")]
    async fn expect(&self, order: OrderId, cause: &str, zh: [&str; 2], en: [&str; 2]) -> WhyResponse {
        let of_visitor =
            |state: &mpss_domain::State| state.order(order).is_some_and(|row| row.home != state.province());
        let is_roaming = self.api().node.context.replica.read(of_visitor);
        let home = if is_roaming { &self.provinces.beijing } else { self.api() };
        let response = explained(home, why(order).token("dev-service")).await;
        let found = &response.explanation;
        let sentence = &found.sentence;
        let action = &found.customer_action;
        let staff = found.staff_action.as_ref().unwrap();
        println!("{} ({})", found.cause, if is_roaming { "Beijing in Guangdong" } else { "local" });
        println!("  {}\n  {}\n  客户：{}\n  Customer: {}", sentence.zh, sentence.en, action.zh, action.en);
        println!("  客服：{}\n  Staff: {}\n", staff.zh, staff.en);
        assert_eq!([found.cause.as_str(), sentence.zh.as_str(), sentence.en.as_str()], [cause, zh[0], en[0]]);
        assert!(action.zh.contains(zh[1]) && action.en.contains(en[1]), "{action:?}");
        assert!(response.missing_provinces.is_empty(), "{response:?}");
        self.causes.lock().push((found.cause.clone(), is_roaming));
        response
    }
}

async fn failures_of_merchants_and_staff(shop: &Shop) {
    shop.api().account(1, 500).await;
    let refusing = shop.product("refusing", Scope::Local, SpMode::Refuses).await;
    let order = shop.order(local(1), &refusing, 20, json!({})).await;
    shop.until(order, OrderStatus::Reversed).await;
    let zh = ["商户拒绝发货，订单已自动冲正，20.00 元已退回钱包余额。", "另选商品"];
    let en = [
        "The merchant refused to deliver, so the order was reversed; 20.00 yuan is back in the wallet.",
        "another product",
    ];
    shop.expect(order, "sp_refused", zh, en).await;

    let order = shop.buy(1, json!({})).await;
    shop.provinces.advance(61_000).await;
    shop.deliver(order).await;
    let zh = ["商户超过 60 秒的时限才接受订单，订单已自动冲正，20.00 元已退回钱包余额。", "重新购买"];
    let en = [
        "The merchant accepted the order only after the deadline of 60 s, so the order was reversed; 20.00 yuan is back in the wallet.",
        "Buy again",
    ];
    shop.expect(order, "accepted_too_late", zh, en).await;

    let order = shop.buy(1, json!({})).await;
    shop.post_as_sp(&format!("/v1/sp/orders/{order}/reversal"), json!({"reason": "sold out"})).await.is(200);
    let zh = ["商户撤销了这笔交易，订单已冲正，20.00 元已退回钱包余额。", "向商户了解原因"];
    let en = [
        "The merchant cancelled the sale, so the order was reversed; 20.00 yuan is back in the wallet.",
        "Ask the merchant",
    ];
    shop.expect(order, "sp_requested", zh, en).await;

    let order = shop.buy(1, json!({})).await;
    shop.post(&format!("/v1/orders/{order}/reversal"), json!({"reason": "bought twice"})).await.is(200);
    let zh = ["客服撤销了这笔交易，订单已冲正，20.00 元已退回钱包余额。", "核对退回的款项"];
    let en = [
        "Customer service cancelled the sale, so the order was reversed; 20.00 yuan is back in the wallet.",
        "money is back",
    ];
    let response = shop.expect(order, "reversed_by_staff", zh, en).await;
    let staff: Vec<_> = response
        .timeline
        .iter()
        .filter(|step| step.kind == TimelineStepKind::Staff)
        .map(|step| &step.text.en)
        .collect();
    assert!(staff[0].contains("bought twice") && staff[1].ends_with("(maker mei, checker chen)"), "{staff:?}");

    let order = shop.buy(1, json!({})).await;
    shop.deliver(order).await;
    let refund = json!({"amount": "5.00", "reason": "damaged"});
    shop.post_as_sp(&format!("/v1/sp/orders/{order}/refunds"), refund).await.is(201);
    let zh = ["商户办理了退款，5.00 元已退回钱包余额（订单金额 20.00 元）。", "核对退款"];
    let en = [
        "The merchant granted a refund; 5.00 yuan is back in the wallet (the order was for 20.00 yuan).",
        "Check the refund",
    ];
    let response = shop.expect(order, "refunded_by_merchant", zh, en).await;
    assert!(kinds(&response).contains(&"settlement") && kinds(&response).contains(&"reconciliation"), "{response:?}");
}

async fn failures_of_confirmations(shop: &Shop) {
    let order = shop.buy_by_sms(1).await;
    shop.reply(1, order, "refuse").await;
    let zh = ["用户回复不同意支付，或三次输错了确认码，购买未成功，没有扣款。", "重新下单"];
    let en = [
        "The subscriber refused the purchase or entered three wrong codes, so the purchase failed; nothing was debited.",
        "order again",
    ];
    shop.expect(order, "confirmation_refused", zh, en).await;

    let order = shop.buy_by_sms(1).await;
    shop.provinces.advance(301_000).await;
    let zh = ["用户没有在 5 分钟内回复确认短信，购买未成功，没有扣款。", "5 分钟内"];
    let en = [
        "The subscriber did not reply to the confirmation SMS within 5 minutes, so the purchase failed; nothing was debited.",
        "reply to the SMS",
    ];
    shop.expect(order, "confirmation_expired", zh, en).await;

    let charge =
        json!({"msisdn": local(1).to_string(), "product_id": shop.partner.product, "quantity": 20, "reserve": true});
    let order =
        shop.post_as_sp("/v1/sp/charges", charge).await.is(201).json()["order_id"].as_str().unwrap().parse().unwrap();
    shop.reply(1, order, "agree").await;
    shop.provinces.advance(3_601_000).await;
    let zh =
        ["商户在 1 小时内没有对预留的款项扣款，订单已自动冲正，钱包上预留的 20.00 元已解除，没有扣款。", "重新购买"];
    let en = [
        "The merchant did not charge the reservation within 1 hour, so the order was reversed; the hold of 20.00 yuan on the wallet was released.",
        "buy again",
    ];
    shop.expect(order, "reservation_expired", zh, en).await;

    let account = shop.api().account(2, 3).await;
    let order = shop.buy_by_sms(2).await;
    shop.reply(2, order, "agree").await;
    let zh = ["钱包的可用余额只有 3.00 元，不足以支付本笔 20.00 元，购买未成功，没有扣款。", "充值"];
    let en = [
        "The wallet's available balance of 3.00 yuan was too low for 20.00 yuan, so the purchase failed; nothing was debited.",
        "Add money",
    ];
    shop.expect(order, "insufficient_funds", zh, en).await;

    shop.post(&format!("/v1/accounts/{account}/freeze"), json!({"payment_password": TEST_PASSWORD})).await.is(200);
    let order = shop.buy_by_sms(2).await;
    shop.reply(2, order, "agree").await;
    let zh = ["钱包处于冻结状态，购买未成功，没有扣款。", "解冻"];
    shop.expect(
        order,
        "account_frozen",
        zh,
        ["The wallet was frozen, so the purchase failed; nothing was debited.", "unfreeze"],
    )
    .await;
}

async fn failures_of_the_bank(shop: &Shop) {
    bound(shop.api(), 3, false).await;
    let (by_card, faults) = (|| json!({"account_kind": "bank"}), &shop.provinces.bank.faults);
    let order = shop.buy(3, by_card()).await;
    shop.until(order, OrderStatus::Delivering).await;
    shop.deliver(order).await;
    shop.post(&format!("/v1/orders/{order}/refunds"), json!({"amount": "20.00", "reason": "goodwill"})).await.is(201);
    let is_refunded = |state: &mpss_domain::State| {
        state.calls().any(|call| (call.step, call.phase) == (CallStep::Refund, Phase::Approved)).then_some(())
    };
    shop.api().node.until("the bank's refund", is_refunded).await;
    let zh = ["客服办理了退款，20.00 元已退回银行卡。", "核对退款"];
    let en = ["Customer service granted a refund; 20.00 yuan is back on the bank card.", "Check the refund"];
    let response = shop.expect(order, "refunded_by_staff", zh, en).await;
    assert_eq!(kinds(&response).iter().filter(|kind| **kind == "rail_call").count(), 2, "{response:?}");

    let declined = async |code: &str| {
        faults.set_profile(FaultProfile { refused: 1_000_000, refusal: code.into(), ..FaultProfile::default() });
        let order = shop.buy(3, by_card()).await;
        shop.until(order, OrderStatus::Declined).await;
        order
    };
    let zh = ["银行答复该卡已过期、已挂失或不允许此类交易，购买未成功，没有扣款。", "联系发卡银行"];
    let en = [
        "The bank reported the card as expired, lost or not allowed for this payment, so the purchase failed; nothing was debited.",
        "Contact the bank",
    ];
    shop.expect(declined("54").await, "card_unusable", zh, en).await;
    let zh = ["银行拒绝了这笔扣款，购买未成功，没有扣款。", "向银行查询"];
    let en = ["The bank declined the debit, so the purchase failed; nothing was debited.", "another account"];
    shop.expect(declined("05").await, "declined_by_provider", zh, en).await;

    // The bank loses the debit and its reversal, so the money's state stays open.
    faults.set_profile(FaultProfile { lost: 1_000_000, ..FaultProfile::default() });
    let order = shop.buy(3, by_card()).await;
    shop.until(order, OrderStatus::Reversed).await;
    let zh = ["银行没有及时答复扣款请求，订单已自动冲正，如有扣款，会自动原路退回。", "改用其他账户"];
    let en = [
        "The bank did not answer the debit request in time, so the order was reversed; any debit is returned automatically.",
        "another account",
    ];
    shop.expect(order, "provider_no_response", zh, en).await;
}

async fn failures_of_visitors(shop: &Shop) {
    let (beijing, buyer) = (&shop.provinces.beijing, of_beijing(1));
    let account = beijing.node.open(buyer, Money::yuan(500)).await;
    let order = shop.timed_out_roaming_order(buyer).await;
    let zh = ["商户在 60 秒内没有答复发货通知，订单已自动冲正，60.00 元已退回钱包余额。", "重新购买"];
    let en = [
        "The merchant did not answer within 60 s, so the order was reversed; 60.00 yuan is back in the wallet.",
        "Buy again",
    ];
    shop.expect(order, "delivery_timed_out", zh, en).await;

    let product = shop.product("prompt", Scope::Roaming, SpMode::Accepts).await;
    *shop.provinces.to_beijing.link.lock() = Link::Refused;
    let order = shop.order(buyer, &product, 20, json!({})).await;
    shop.until(order, OrderStatus::Reversing).await;
    *shop.provinces.to_beijing.link.lock() = Link::Up;
    shop.until(order, OrderStatus::Reversed).await;
    let zh = ["北京平台没能及时受理广东平台的扣款请求，订单已自动冲正，没有扣款。", "稍后重新购买"];
    let en = [
        "The debit request from Guangdong did not get through to Beijing in time, so the order was reversed; nothing was debited.",
        "Try again later",
    ];
    shop.expect(order, "home_not_reached", zh, en).await;

    let limits = json!({"payment_password": TEST_PASSWORD, "per_payment_limit": "50.00", "daily_limit": "60.00"});
    beijing.execute(shop.request("PATCH", &format!("/v1/accounts/{account}"), &limits)).await.is(200);
    let order = shop.order(buyer, &product, 51, json!({})).await;
    let zh = ["金额 51.00 元超过了钱包的单笔限额 50.00 元，购买未成功，没有扣款。", "调高单笔限额"];
    let en = [
        "The amount of 51.00 yuan was above the wallet's per-payment limit of 50.00 yuan, so the purchase failed; nothing was debited.",
        "raise the per-payment limit",
    ];
    let response = shop.expect(order, "per_payment_limit_exceeded", zh, en).await;
    let limit = response.timeline.iter().find(|step| step.kind == TimelineStepKind::Limit).unwrap();
    assert_eq!((limit.text.en.as_str(), limit.failed), ("Above the limit (policy version 1, limit 50.00 yuan)", true));
    // The limit is the subscriber's own, so no key of the policy has decided.
    assert_eq!((response.policy_version, response.rule.as_deref()), (Some(1), Some("per_payment_limit_exceeded")));

    shop.order(buyer, &product, 40, json!({})).await;
    let order = shop.order(buyer, &product, 30, json!({})).await;
    let zh = ["钱包当日已支付 40.00 元，再付本笔 30.00 元将超过每日限额 60.00 元，购买未成功，没有扣款。", "次日零点"];
    let en = [
        "The amount of 30.00 yuan, on top of 40.00 yuan paid that day, was more than the wallet's daily limit of 60.00 yuan allows, so the purchase failed; nothing was debited.",
        "after midnight",
    ];
    shop.expect(order, "daily_limit_exceeded", zh, en).await;

    let guess = || shop.order(buyer, &product, 1, json!({"payment_password": "111213"}));
    let zh = ["输入的支付密码不正确，购买未成功，没有扣款。", "重置"];
    let en = ["The payment password was wrong, so the purchase failed; nothing was debited.", "reset it"];
    shop.expect(guess().await, "wrong_password", zh, en).await;
    for _ in 0..4 {
        guess().await;
    }
    let order = shop.order(buyer, &product, 1, json!({})).await;
    let zh = ["支付密码因多次输错被锁定至 11 月 24 日 00:00，购买未成功，没有扣款。", "解锁"];
    let en = [
        "The payment password was locked until 00:00 on 2026-11-24 after too many wrong attempts, so the purchase failed; nothing was debited.",
        "unlock it",
    ];
    shop.expect(order, "password_locked", zh, en).await;
}

#[tokio::test(start_paused = true)]
async fn twenty_orders_that_ended_badly_get_their_true_cause_and_next_step() {
    let shop = Box::pin(Shop::open()).await;
    Box::pin(failures_of_merchants_and_staff(&shop)).await;
    Box::pin(failures_of_confirmations(&shop)).await;
    Box::pin(failures_of_visitors(&shop)).await;
    Box::pin(failures_of_the_bank(&shop)).await;
    let causes = shop.causes.lock().clone();
    assert_eq!(causes.iter().map(|(cause, _)| cause).collect::<BTreeSet<_>>().len(), 20);
    assert_eq!(causes.iter().filter(|(_, is_roaming)| *is_roaming).count(), 6);
}

#[tokio::test(start_paused = true)]
async fn each_reader_gets_its_own_part_of_the_timeline_and_a_stopped_province_is_named() {
    let shop = Box::pin(Shop::open()).await;
    let Provinces { guangdong, beijing, to_guangdong, to_beijing, .. } = &shop.provinces;
    let (buyer, stranger) = (of_beijing(1), of_beijing(2));
    beijing.node.open(buyer, Money::yuan(73)).await;
    let order = Box::pin(shop.timed_out_roaming_order(buyer)).await;
    let as_agent = |order| why(order).token("dev-service");

    // The home province's agent sees both provinces, in the order of cause and effect.
    let whole = explained(beijing, as_agent(order)).await;
    let steps = whole.timeline.iter().filter(|step| !["webhook", "sms", "reconciliation"].contains(&step.kind.name()));
    let steps: Vec<String> = steps.map(|step| format!("{} {}", step.province, step.kind)).collect();
    let expected = "44 order, 44 visibility, 44 order, 11 password, 11 limit, 11 payment, 44 order, 44 order, 44 order, 11 payment, 44 order";
    assert_eq!(steps.join(", "), expected);
    assert!(kinds(&whole).contains(&"sms") && whole.order.msisdn == buyer.masked(), "{whole:?}");
    assert!(
        whole.timeline.iter().any(|step| step.text.en == "Delivery webhook, attempt 1: the response was malformed")
    );

    // The home province has no row of the order, but its audit log names the buyer.
    let log = beijing.execute(TestRequest::get("/v1/audit").token("dev-auditor")).await.is(200).json();
    let lines = log["lines"].as_array().unwrap().iter().filter_map(Value::as_str);
    let reads: Vec<&str> = lines.filter(|line| line.contains("explain_order")).collect();
    assert!(!reads.is_empty() && reads.iter().all(|line| line.contains(&buyer.masked())), "{reads:?}");

    // The subscriber gets the same sentence without internals, and another subscriber nothing.
    let own = explained(beijing, why(order).subscriber(buyer)).await;
    assert_eq!((&own.explanation.sentence, &own.explanation.staff_action), (&whole.explanation.sentence, &None));
    assert!(!kinds(&own).iter().any(|kind| ["limit", "webhook", "reconciliation"].contains(kind)), "{own:?}");
    beijing.execute(why(order).subscriber(stranger)).await.problem(404, "order_not_found");

    // Only the buyer and the home province's staff learn the balance.
    let product = shop.product("prompt", Scope::Roaming, SpMode::Accepts).await;
    let poor = shop.order(buyer, &product, 80, json!({})).await;
    for request in [as_agent(poor), why(poor).subscriber(buyer)] {
        assert!(explained(beijing, request).await.explanation.sentence.en.contains("73.00"));
    }
    let visited = explained(guangdong, as_agent(poor)).await;
    assert!(
        visited.explanation.cause == "insufficient_funds" && !format!("{visited:?}").contains("73.00"),
        "{visited:?}"
    );
    add_sp_user(&guangdong.node.context, guangdong.node.order(poor).sp).await.unwrap();
    let sold = explained(guangdong, why(poor).token("dev-sp")).await;
    assert_eq!(
        (sold.explanation.cause.as_str(), sold.explanation.article.as_str()),
        ("payment_declined", "for-merchants")
    );
    for private in ["balance", "wallet", "limit", buyer.to_string().as_str()] {
        assert!(!format!("{sold:?}").contains(private), "{private}: {sold:?}");
    }
    guangdong.execute(why(order).token("dev-sp")).await.problem(404, "order_not_found");

    // A signed request reaches only the SP's own orders.
    guangdong.account(1, 50).await;
    let open = shop.buy(1, json!({})).await;
    let signed =
        |order: OrderId| guangdong.as_sp(&shop.partner, TestRequest::get(format!("/v1/sp/orders/{order}/why")));
    let response = signed(open).await.is(200).json();
    assert_eq!(
        [&response["explanation"]["cause"], &response["order"]["msisdn"]],
        [&json!("delivering"), &json!(local(1).masked())]
    );
    signed(order).await.problem(404, "order_not_found");

    // A third province cannot read the payment by inventing a subscriber or a user.
    let forged = || why(order).anonymous().header("mpss-forwarded", "51");
    beijing.execute(forged().header("mpss-forwarded-for", buyer.to_string())).await.problem(403, "not_permitted");
    let user = json!({"user": "tao", "number": 1007, "role": "service_2"}).to_string();
    beijing.execute(forged().header("mpss-forwarded-staff", user)).await.problem(403, "not_permitted");

    // With either province stopped, the other answers within two seconds and says what is missing.
    *to_beijing.link.lock() = Link::Stopped;
    *to_guangdong.link.lock() = Link::Stopped;
    for (asked, missing, gap, money) in [
        (guangdong, "11", "Beijing did not answer", "Beijing has agreed to return 60.00 yuan to the wallet."),
        (beijing, "44", "Guangdong did not answer", "60.00 yuan is back in the wallet."),
    ] {
        let started = tokio::time::Instant::now();
        let partial = explained(asked, as_agent(order)).await;
        assert!(started.elapsed() <= Duration::from_secs(2), "virtual time: {:?}", started.elapsed());
        assert_eq!(json!(partial.missing_provinces), json!([missing]));
        let (gaps, known): (Vec<_>, Vec<_>) =
            partial.timeline.iter().partition(|step| step.province.as_str() == missing);
        assert!(gaps.len() == 1 && gaps[0].text.en.starts_with(gap) && known.len() >= 4, "{partial:?}");
        assert!(partial.explanation.sentence.en.ends_with(money), "{partial:?}");
    }
    beijing.execute(why(order).subscriber(stranger)).await.problem(503, "unavailable");
}

#[tokio::test(start_paused = true)]
async fn platform_gathers_from_both_provinces_and_finds_the_home_without_the_serving_one() {
    let shop = Box::pin(Shop::open()).await;
    let platform = Box::pin(shop.provinces.platform()).await;
    let Provinces { beijing, to_guangdong, to_beijing, .. } = &shop.provinces;
    beijing.node.open(of_beijing(1), Money::yuan(73)).await;
    let product = shop.product("prompt", Scope::Roaming, SpMode::Accepts).await;
    let order = shop.order(of_beijing(1), &product, 80, json!({})).await;
    let request = || why(order).token("dev-supervisor");

    // Only the home province knows the balance, and only the serving province the status.
    for (serving, home, missing) in [
        (Link::Up, Link::Up, None),
        (Link::Stopped, Link::Up, Some("44")),
        (Link::Refused, Link::Up, Some("44")),
        (Link::Up, Link::Stopped, Some("11")),
    ] {
        *to_guangdong.link.lock() = serving;
        *to_beijing.link.lock() = home;
        let started = tokio::time::Instant::now();
        let found = explained(&platform, request()).await;
        assert!(started.elapsed() <= Duration::from_secs(2), "virtual time: {:?}", started.elapsed());
        assert_eq!(json!(found.missing_provinces), json!(missing.as_slice()));
        assert_eq!([&*found.explanation.cause, &*found.order.home_province], ["insufficient_funds", "11"]);
        assert_eq!(found.explanation.sentence.en.contains("73.00"), home == Link::Up, "{found:?}");
        assert_eq!(found.order.status.is_some(), serving == Link::Up, "{found:?}");
    }

    *to_guangdong.link.lock() = Link::Stopped;
    let silent = platform.execute(request()).await;
    silent.problem(503, "unavailable");
    assert!(silent.json()["detail"].as_str().unwrap().contains("Guangdong"), "{}", silent.json());
}
