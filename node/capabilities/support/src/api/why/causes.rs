//! The table of causes. A cause is the first clause of a sentence; `explain` adds the outcome and the state of the money.
//!
//! `{was}` is "was", or "is" for a purchase that would be refused now.

use mpss_domain::Refusal;

use super::advice::*;
use super::template::Template;

/// A reason for the outcome of a purchase.
#[derive(Debug)]
pub(super) struct Cause {
    /// The stable name in the API.
    pub(super) name: &'static str,
    pub(super) clause: Template,
    pub(super) advice: &'static Advice,
}

macro_rules! refusal_causes {
    ($($name:literal $advice:ident $zh:literal $en:literal;)*) => {
        /// The causes of refused purchases and declined payments, by error code.
        pub(super) const OF_REFUSALS: &[Cause] = &[$(Cause { name: $name, clause: ($zh, $en), advice: $advice },)*];
    };
}

macro_rules! causes {
    ($($constant:ident $name:literal $advice:ident $zh:literal $en:literal;)*) => {
        $(pub(super) const $constant: &Cause = &Cause { name: $name, clause: ($zh, $en), advice: $advice };)*

        /// The causes that are not error codes.
        #[cfg(test)]
        pub(super) const OF_OUTCOMES: &[&Cause] = &[$($constant,)*];
    };
}

/// Returns the cause of a refusal, or `None` if the refusal never ends a purchase.
pub(super) fn find(refusal: Refusal) -> Option<&'static Cause> {
    let name = if let Refusal::NotVisible(reason) = refusal { reason.name() } else { refusal.code() };
    OF_REFUSALS.iter().find(|cause| cause.name == name)
}

/// Returns `true` if a merchant may learn this reason for a declined payment. All others describe the buyer.
pub(super) const fn is_public(refusal: Refusal) -> bool {
    use Refusal::*;
    matches!(
        refusal,
        ConfirmationRefused
            | ConfirmationExpired
            | PaymentCodeUnknown
            | PaymentCodeUsed
            | PaymentCodeExpired
            | ProvinceDisconnected
            | ExposureLimitExceeded
    )
}

refusal_causes! {
    // The request
    "duplicate_request" TRY_AGAIN "请求号与此前另一笔请求重复" "the request had the id of an earlier, different request";
    "request_too_old" TRY_AGAIN "支付请求送达时已经过期" "the request had expired when it arrived";
    "payment_mismatch" TRY_AGAIN "支付请求与{home}已有的记录不一致" "the request did not match the records of {home}";
    "wrong_platform_for_scope" TRY_AGAIN "商品的销售范围与受理平台不符" "the product's scope did not match the platform that sold it";
    "amount_out_of_range" CORRECT_ORDER "数量或金额超出了允许的范围" "the quantity or the amount {was} outside the allowed range";
    "price_changed" CORRECT_ORDER "商品价格在下单前有变动" "the price changed before the order was placed";
    "reference_used" TRY_AGAIN "商户重复使用了商户订单号" "the merchant had used the same reference for another order";
    "amount_not_open" CORRECT_ORDER "金额[ {amount} 元]与商品价格不符"
        "the amount[ of {amount} yuan] {was} not the product's price";
    "amount_needed" TRY_AGAIN "商户没有填写收款金额" "the merchant had not stated the amount";
    "recipient_needed" CORRECT_ORDER "该商品需要寄送，但没有填写收货信息" "the product is shipped, but the order named no recipient";
    "product_not_shippable" CORRECT_ORDER "该商品无需寄送，却填写了收货信息" "the order named a recipient for a product that is not shipped";
    "bill_needed" CORRECT_ORDER "该商品须按账单缴费，但没有填写账单号" "the product pays a bill, but the order named none";
    "not_for_bills" CORRECT_ORDER "该商品不是缴费业务，却填写了账单号" "the order named a bill for a product that pays none";
    "bill_being_paid" CHECK_BILL "另一笔订单正在缴纳这张账单" "another order was already paying this bill";
    "bill_paid" CHECK_BILL "这张账单已经缴清" "the bill had already been paid";

    // The number
    "unknown_number" CHECK_NUMBER "该号码不在号段表中" "the number {was} not in the number plan";
    "foreign_operator" CHECK_NUMBER "该号码不是中国电信的号码" "the number {was} not a China Telecom number";
    "not_home" TRY_LATER "该号码的归属省正在变更" "the number {was} moving to another home province";

    // The product
    "product_not_found" OTHER_PRODUCT "该商品不存在" "there was no such product";
    "product_not_published" OTHER_PRODUCT "该商品未上架或已下架" "the product was not on sale";
    "sp_suspended" OTHER_PRODUCT "该商户已被暂停营业" "the merchant was suspended";
    "sp_limit_exceeded" SP_LIMIT "这笔交易超过了该商户的单价或当日收款限额"
        "the purchase {was} above the merchant's price limit or its limit for the day";
    "out_of_stock" OTHER_PRODUCT "该商品库存不足" "the product was out of stock";
    "province_busy" TRY_LATER "归属省平台积压的支付过多，无法按时处理" "the home province had more payments than it could handle in time";
    "sp_busy" TRY_LATER "商户积压的订单过多，无法按时发货" "the merchant had more orders than it could deliver in time";
    "draw_closed" NEXT_DRAW "本期投注已经截止" "the draw had closed";
    "not_home_subscriber" OWN_CATALOGUE "该商品只售给{seller}本地的用户" "the product is sold only to subscribers of {seller}";
    "visitors_only" OWN_CATALOGUE "该商品只售给漫游到{seller}的外省用户"
        "the product is sold only to visitors to {seller}, not to its own subscribers";
    "not_visiting" BE_THERE "该商品只售给身在{seller}的漫游用户，而下单时未能确认手机在当地"
        "the product is sold only to visitors who are in {seller}, and the phone was not located there";

    // The payer's proof
    "wrong_password" RETYPE_PASSWORD "输入的支付密码不正确" "the payment password was wrong";
    "password_locked" UNLOCK "支付密码因多次输错被锁定[至 {until}]"
        "the payment password {was} locked[ until {until}] after too many wrong attempts";
    "password_changed" TRY_AGAIN "支付密码恰好在付款过程中被修改" "the payment password was changed during the payment";
    "password_needed" USE_PASSWORD "这笔支付必须输入支付密码，但下单时没有输入"
        "this payment needed the payment password, and none was given";
    "confirmation_refused" CONFIRM_AGAIN "用户回复不同意支付，或三次输错了确认码"
        "the subscriber refused the purchase or entered three wrong codes";
    "confirmation_expired" CONFIRM_AGAIN "用户没有在 5 分钟内回复确认短信"
        "the subscriber did not reply to the confirmation SMS within 5 minutes";
    "confirmations_open" USE_PASSWORD "该号码等待短信确认的订单过多" "too many orders of this number were awaiting confirmation by SMS";
    "sms_limit_reached" USE_PASSWORD "该号码当日未回复的确认短信已达上限"
        "the number had reached its daily limit of unanswered confirmation SMS";
    "payment_code_unknown" NEW_CODE "出示的付款码无效" "the payment code was not valid";
    "payment_code_used" NEW_CODE "出示的付款码已经用过" "the payment code had been used before";
    "payment_code_expired" NEW_CODE "出示的付款码已经过期" "the payment code had expired";
    "amount_above_code" NEW_CODE "金额[ {amount} 元]超过了付款码的金额上限" "the amount[ of {amount} yuan] was above the payment code's limit";
    "payment_codes_locked" NO_CODE "无效的付款码过多，付款码支付被暂停[至 {until}]"
        "payment codes were blocked[ until {until}] after too many invalid ones";
    "not_pay_per_use" NO_CODE "该商品不支持付款码支付" "the product cannot be paid with a payment code";

    // Tills and signs
    "terminal_not_found" NO_TERMINAL "收款终端或收款码不存在" "there was no such till or sign";
    "barcode_licence_missing" NO_TILLS "本平台未开通实体商户条码收款" "payment at tills and signs {was} turned off for lack of a barcode licence";
    "terminal_blocked" NO_TERMINAL "收款终端或收款码已停用" "the till or sign {was} blocked";
    "sale_reversed" NEW_CODE "收款请求送达前已被终端冲正" "the till had reversed the sale before it arrived";
    "amount_above_price" CORRECT_ORDER "金额[ {amount} 元]超过了该商品的单笔收款上限"
        "the amount[ of {amount} yuan] {was} above the most that one sale of the product can take";
    "sign_limit_exceeded" CODE_WITH_PASSWORD "再付本笔[ {amount} 元]将超过当日扫收款码付款的限额"
        "the amount[ of {amount} yuan] {was} more than the daily limit for printed signs allows";
    "password_free_limit_exceeded" CODE_WITH_PASSWORD "再付本笔[ {amount} 元]将超过当日免密支付的限额"
        "the amount[ of {amount} yuan] {was} more than the daily limit for password-free codes allows";

    // The account
    "account_not_found" OPEN_ACCOUNT "该号码没有开通{account}" "{account} {was} not set up for this number";
    "account_pending" ACTIVATE "{account}尚未激活" "{account} {was} not activated yet";
    "account_frozen" UNFREEZE "{account}处于冻结状态" "{account} {was} frozen";
    "account_closed" OPEN_ACCOUNT "{account}已经注销" "{account} {was} closed";
    "account_kind_unsupported" OTHER_ACCOUNT "{account}不能用于这笔支付" "{account} {was} not available for this payment";
    "per_payment_limit_exceeded" PER_PAYMENT_LIMIT "金额[ {amount} 元]超过了{account}的单笔限额[ {limit} 元]"
        "the amount[ of {amount} yuan] {was} above {account}'s per-payment limit[ of {limit} yuan]";
    "daily_limit_exceeded" DAILY_LIMIT "{account}[当日已支付 {used} 元，]再付本笔[ {amount} 元]将超过每日限额[ {limit} 元]"
        "the amount[ of {amount} yuan][, on top of {used} yuan paid that day,] {was} more than {account}'s daily limit[ of {limit} yuan] allows";
    "automatic_limit_exceeded" AUTOMATIC_LIMIT "{account}[当日已支付 {used} 元，]再付本笔[ {amount} 元]将超过系统核定的每日限额[ {limit} 元]"
        "the amount[ of {amount} yuan][, on top of {used} yuan paid that day,] {was} more than {account}'s automatic daily limit[ of {limit} yuan] allows";
    "transaction_not_allowed" NOT_ALLOWED "平台暂时无法受理这笔交易" "the platform {was} unable to accept this transaction";
    "insufficient_funds" TOP_UP "{account}的可用余额[只有 {limit} 元，]不足以支付本笔[ {amount} 元]"
        "{account}'s available balance[ of {limit} yuan] {was} too low[ for {amount} yuan]";
    "identity_required" VERIFY_IDENTITY "付款人尚未实名认证，或本笔[ {amount} 元]超出了当前实名等级允许的余额支付额度，该额度按本人名下所有号码合计"
        "the payer {was} not verified, or the amount[ of {amount} yuan] {was} more than the real-name tier allows from the balance, summed over the person's numbers";
    "yearly_limit_exceeded" OTHER_ACCOUNT "本人名下所有号码当年的余额支付加上本笔[ {amount} 元]将超过年度限额"
        "the amount[ of {amount} yuan] {was} more than the yearly limit on spending from the balance allows, summed over the person's numbers";
    "loss_reported" UNFREEZE "该号码已挂失" "the phone {was} reported lost";
    "restricted_after_reset" AFTER_RESET "支付密码刚重置、解锁或号码刚过户，保护期内不能用银行卡付款"
        "the bank card {was} blocked for a time after a password reset, an unlock or a change of owner";
    "limit_after_reset_exceeded" AFTER_RESET "支付密码刚重置、解锁或号码刚过户，计入本笔金额[ {amount} 元]后超过了保护期内的累计限额[ {limit} 元]"
        "the amount[ of {amount} yuan] {was} above what remained of the total[ of {limit} yuan] that is allowed for a time after a password reset, an unlock or a change of owner";
    "step_up_unavailable" USE_BOTH_FACTORS "这笔支付须同时验证支付密码和短信验证码，而所用的支付方式做不到"
        "the payment needed both the password and an SMS code, which its way of paying cannot provide";
    "step_at_counter" GO_TO_COUNTER "金额[ {amount} 元]或当日累计金额超过了手机支付的上限"
        "the amount[ of {amount} yuan], or the day's total, {was} above the maximum for payments by phone";
    "sim_too_new" WAIT_FOR_SIM "这笔支付须短信验证，但该号码换卡还不满 24 小时"
        "the payment needed an SMS code, and the SIM {was} less than 24 hours old";
    "phone_not_proven" PROVE_PHONE "更换号码后，尚未用新号码发送过支付密码"
        "the number {was} new, and its phone had not yet sent the payment password";
    "too_frequent" SLOW_DOWN "该号码短时间内的支付笔数已达上限" "the number {was} at its limit of payments in a short time";

    // The bank, the ISMP or the UPP
    "declined_by_provider" ASK_PROVIDER "{provider}拒绝了这笔扣款" "{provider} declined the debit";
    "card_unusable" ASK_BANK "银行答复该卡已过期、已挂失或不允许此类交易"
        "the bank reported the card as expired, lost or not allowed for this payment";
    "line_not_in_service" RESTORE_LINE "该号码已停机，不能从话费扣款" "the phone line {was} out of service and could not be charged";
    "rail_busy" TRY_LATER "{provider}积压的扣款过多，无法按时处理" "{provider} had too many debits to handle in time";
    "rail_unavailable" PROVIDER_DOWN "{provider}暂时无法受理扣款" "{provider} {was} unavailable";

    // The platform
    "already_reversed" TRY_LATER "支付还未完成就被撤销" "the payment was cancelled before it completed";
    "unresolved" TRY_LATER "扣款结果没有及时返回" "the result of the debit did not arrive in time";
    "quarantined" TRY_LATER "系统故障，该业务暂时无法办理" "a fault {was} preventing this request";
    "upgrade_in_progress" TRY_LATER "系统正在升级" "the system {was} being upgraded";
    "province_disconnected" PROVINCE_DOWN "{serving}与{home}之间的业务已暂停" "business between {serving} and {home} {was} suspended";
    "exposure_limit_exceeded" PROVINCE_DOWN "{home}对{serving}的未结算款项已达限额" "the unsettled debt of {home} to {serving} {was} at its limit";
}

causes! {
    // Declined payments
    OTHER_REFUSAL "other_refusal" TRY_AGAIN "平台拒绝了这笔请求[（{reason}）]" "the platform refused the request[ ({reason})]";
    PAYMENT_DECLINED "payment_declined" TRY_AGAIN "买家的付款没有获得批准" "the buyer's payment was not approved";
    FREE_ORDERS_EXCEEDED "free_orders_exceeded" TOMORROW "该号码当日订购免费商品的次数已达上限"
        "the number had reached its daily limit of free orders";
    CONFIRMATION_UNDELIVERED "confirmation_undelivered" CHECK_PHONE "确认短信没能送达手机，订单在 5 分钟内未获确认"
        "the confirmation SMS did not reach the phone, and no reply came within 5 minutes";

    // Reversals
    PROVIDER_SILENT "provider_no_response" PROVIDER_DOWN "{provider}没有及时答复扣款请求" "{provider} did not answer the debit request in time";
    HOME_UNREACHED "home_not_reached" PROVINCE_DOWN "{home}没能及时受理{serving}的扣款请求"
        "the debit request from {serving} did not get through to {home} in time";
    HOME_SILENT "home_no_response" PROVINCE_DOWN "{serving}没有及时收到{home}的扣款结果"
        "{serving} did not receive the result of the debit from {home} in time";
    PAYMENT_UNKNOWN "payment_unknown" TRY_LATER "扣款结果没有及时返回" "the result of the debit did not arrive in time";
    SP_REFUSED "sp_refused" ASK_MERCHANT "商户拒绝发货" "the merchant refused to deliver";
    UNDELIVERABLE "recorded_as_undelivered" STAFF_REVERSED "客服代商户登记本单无法发货"
        "customer service recorded that the merchant cannot deliver";
    DELIVERY_TIMED_OUT "delivery_timed_out" SILENT_MERCHANT "商户[在 {wait}内]没有答复发货通知" "the merchant did not answer[ within {wait}]";
    ACCEPTED_TOO_LATE "accepted_too_late" SILENT_MERCHANT "商户超过[ {wait}的]时限才接受订单"
        "the merchant accepted the order only after the deadline[ of {wait}]";
    DRAW_CLOSED_FIRST "draw_closed_first" NEXT_DRAW "商户还未受理投注，本期就已截止" "the draw closed before the merchant accepted the bet";
    DRAW_CANCELLED "draw_cancelled" NEXT_DRAW "商户取消了本期开奖" "the merchant cancelled the draw";
    SP_REVERSED "sp_requested" ASK_MERCHANT "商户撤销了这笔交易" "the merchant cancelled the sale";
    STAFF_REVERSAL "reversed_by_staff" STAFF_REVERSED "客服撤销了这笔交易" "customer service cancelled the sale";
    RESERVATION_EXPIRED "reservation_expired" ASK_MERCHANT "商户[在 {wait}内]没有对预留的款项扣款"
        "the merchant did not charge the reservation[ within {wait}]";

    // Refunds
    SP_REFUND "refunded_by_merchant" REFUNDED "商户办理了退款" "the merchant granted a refund";
    REFUND_HELD "refund_held" REFUND_WAITS "商户[ {returned} 元]的退款正在等待资金补足或财务复核"
        "the merchant's refund[ of {returned} yuan] waits for its funds or for approval by finance";
    REFUND_REJECTED "refund_rejected_by_finance" REFUND_AGAIN "财务未批准商户[ {returned} 元]的退款"
        "finance rejected the merchant's refund[ of {returned} yuan]";
    STAFF_REFUND "refunded_by_staff" REFUNDED "客服办理了退款" "customer service granted a refund";
    DISPUTE_REFUND "refunded_after_dispute" REFUNDED "平台因订单争议办理了退款" "a dispute led to a refund";
    PARTLY_CHARGED "partly_charged" COMPLETED "商户只扣取了预留款项的一部分" "the merchant charged only a part of the reservation";
    REFUND_DECLINED "refund_declined" REFUND_AGAIN "{home}拒绝了[ {returned} 元的]退款[（{reason}）]"
        "{home} refused the refund[ of {returned} yuan][ ({reason})]";

    // Disputes
    DISPUTE_OPEN "dispute_awaiting_merchant" AWAIT_ANSWER "用户对订单提出了争议，正在等待商户答复"
        "the subscriber has disputed the order, and the merchant has not answered yet";
    DISPUTE_IN_REVIEW "dispute_under_review" AWAIT_DECISION "订单的争议正在等待二线客服裁定"
        "the dispute about the order is waiting for a decision by customer service";
    DISPUTE_UNANSWERED "dispute_unanswered" DISPUTE_WON "商户没有在期限内答复争议" "the merchant did not answer the dispute in time";
    DISPUTE_ACCEPTED "dispute_accepted" REFUNDED "商户接受了用户在争议中的请求" "the merchant accepted the subscriber's claim";
    DISPUTE_UPHELD "dispute_upheld" DISPUTE_DECIDED "客服裁定支持用户在争议中的请求" "customer service decided the dispute for the subscriber";
    DISPUTE_REJECTED "dispute_rejected" DISPUTE_DECIDED "客服裁定不支持用户在争议中的请求" "customer service decided the dispute for the merchant";
    CHARGEBACK_OPEN "chargeback_open" CHARGEBACK_PENDING "持卡人向银行否认了这笔支付，由谁承担尚待确定"
        "the cardholder contested the payment at the bank, and who bears the loss is still open";
    CHARGEBACK "chargeback" CHARGEBACK_SETTLED "持卡人向银行否认了这笔支付" "the cardholder contested the payment at the bank";
    CHARGEBACK_RESOLVED "chargeback_resolved" CHARGEBACK_SETTLED "持卡人曾向银行否认这笔支付，退单已由银行撤销或由财务另行处理"
        "the cardholder contested the payment at the bank, and the bank has reversed the chargeback or finance has resolved it";

    // Orders that are open or went well
    AWAITING_CONFIRMATION "awaiting_confirmation" REPLY "订单正在等待用户回复确认短信" "the order is waiting for the subscriber's reply to the confirmation SMS";
    AWAITING_PROVIDER "awaiting_provider" AWAIT_RESULT "订单正在等待{provider}答复扣款请求" "the order is waiting for {provider} to answer the debit request";
    PAYING "paying" AWAIT_RESULT "订单正在等待扣款结果" "the order is waiting for the result of the debit";
    RESERVED "reserved" AWAIT_CHARGE "订单正在等待商户按实际用量扣款" "the order is waiting for the merchant to charge what was used";
    DELIVERING "delivering" AWAIT_DELIVERY "订单正在等待商户答复发货通知" "the order is waiting for the merchant to answer the delivery request";
    AWAITING_SHIPMENT "awaiting_shipment" AWAIT_SHIPMENT "商户已接受订单，但还没有寄出商品" "the merchant accepted the order, but has not shipped it yet";
    SHIPPED "shipped" COMPLETED "商户已寄出商品" "the merchant has shipped the goods";
    DELIVERED "delivered" COMPLETED "订单已完成" "the order is complete";

    // The serving province has not answered
    DELIVERY_UNKNOWN "serving_unavailable" ASK_LATER "{serving}暂时没有应答，目前查不到发货结果"
        "{serving} is not answering, so the result of the delivery is not known yet";
    RETURN_UNEXPLAINED "returned_serving_unavailable" ASK_LATER "这笔支付已被撤销或退款，但{serving}暂时没有应答，目前查不到原因"
        "the payment was reversed or refunded, but {serving} is not answering, so the reason is not known yet";
}
