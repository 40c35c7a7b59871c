//! The next steps of the customer, of customer service and of the merchant. Several causes share one.

use super::template::Template;

/// The next steps after a cause.
#[derive(Debug)]
pub(super) struct Advice {
    /// The slug of the help article.
    pub(super) article: &'static str,
    pub(super) customer: Template,
    pub(super) staff: Template,
    pub(super) merchant: Template,
}

/// The help article of every explanation for a merchant.
pub(super) const MERCHANT_ARTICLE: &str = "for-merchants";

const DO_NOT_DELIVER: Template =
    ("请勿发货。买家如仍需购买，须重新下单。", "Do not deliver. A buyer who still wants the product must order again.");
const WITHDRAW: Template = (
    "请勿发货，已发货的请撤销；本单不予结算，已结算的款项将在下期扣回。",
    "Do not deliver, or revoke the delivery. The order earns nothing; an amount that was settled is deducted next time.",
);
const FIX_WEBHOOK: Template = (
    "请勿再发货，已发货的请撤销；并在通知日志中检查通知地址为何没有按时答复。",
    "Do not deliver, or revoke the delivery. Check in the webhook log why your server did not answer in time.",
);
const AWAIT_PAYMENT: Template =
    ("收到发货通知之前请勿发货。", "Do not deliver before you receive the delivery request.");
const DEDUCTED: Template =
    ("无需操作，退款将从应付给您的结算款中扣除。", "No action is needed. The refund is deducted from your settlement.");
const ANSWER_DISPUTE: Template = (
    "请[在 {until} 前]答复争议并提交凭证，否则争议金额将从结算款中扣除。",
    "Answer the dispute with your evidence[ by {until}], or its amount is deducted from your settlement.",
);
const READ_DECISION: Template = (
    "结果和理由见争议详情。[未获支持的，可在 {until} 前申诉一次。]",
    "The dispute's page gives the result and the reason.[ If you have lost, you can appeal once, by {until}.]",
);
const NO_ACTION: Template = ("无需操作。", "No action is needed.");

macro_rules! advice {
    ($($name:ident $article:literal $merchant:expr, $customer_zh:literal $customer_en:literal $staff_zh:literal $staff_en:literal;)*) => {
        $(pub(super) const $name: &Advice = &Advice {
            article: $article,
            customer: ($customer_zh, $customer_en),
            staff: ($staff_zh, $staff_en),
            merchant: $merchant,
        };)*
    };
}

advice! {
    // NAME "article" merchant's step, customer's step in both languages, staff's step in both languages
    TRY_AGAIN "payment-failed" DO_NOT_DELIVER,
        "请重新下单。" "Place the order again."
        "请客户重新下单；如再次出现，创建故障工单并附上订单号或时间。"
        "Ask the customer to order again. If it recurs, open a fault work order with the order id or the time.";
    TRY_LATER "service-unavailable" DO_NOT_DELIVER,
        "请稍后重新购买。" "Try again later."
        "请客户稍后重试；如多位客户反映同一问题，创建故障工单通知运维。"
        "Ask the customer to try later. If several customers report it, open a fault work order for the operators.";
    CHECK_NUMBER "what-is-mobile-payment" DO_NOT_DELIVER,
        "请核对手机号码，并使用中国电信的号码购买。" "Check the phone number, and buy with a China Telecom number."
        "核对号码；如确属本网的新号段或携入号码，创建故障工单，请运维更新号段表。"
        "Check the number. If it is ours but new or ported, open a fault work order to have the number plan updated.";
    OPEN_ACCOUNT "open-account" DO_NOT_DELIVER,
        "请先开通该账户，或改用已开通的账户付款。" "Open the account first, or pay from another one."
        "在用户页查看客户已开通的账户，指导其开户或改选账户。"
        "See the customer's accounts on the subscriber page, and help to open or choose one.";
    ACTIVATE "open-account" DO_NOT_DELIVER,
        "请输入短信验证码完成开户，再重新购买。" "Finish opening the account with the code from the SMS, then buy again."
        "在用户页查看验证码短信是否送达；验证码过期的，请客户重新申请。"
        "Check on the subscriber page that the SMS with the code arrived. If it has expired, the customer applies again.";
    OTHER_ACCOUNT "account-kinds" DO_NOT_DELIVER,
        "请改用其他账户付款。" "Pay from another account."
        "在用户页查看客户的其他账户，指导其改选账户。"
        "See the customer's other accounts on the subscriber page, and help to choose one.";
    UNFREEZE "frozen-account" DO_NOT_DELIVER,
        "本人冻结的，请凭支付密码解冻；银行冻结的，请联系银行；挂失或其他情况请联系客服。"
        "If you froze it, unfreeze it with the payment password. If the bank froze it, contact the bank; otherwise contact customer service."
        "在用户页查看由谁冻结。解除挂失须先核验身份；银行的冻结只能由银行解除。"
        "See on the subscriber page who froze it. Lifting a loss report needs an identity check; only the bank lifts its own freeze.";
    PER_PAYMENT_LIMIT "limits" DO_NOT_DELIVER,
        "请减少数量、调高单笔限额，或改用其他账户付款。"
        "Buy fewer units, raise the per-payment limit, or pay from another account."
        "在用户页查看限额：客户可凭支付密码自行调高；已达上限的，须提高实名等级。"
        "See the limit on the subscriber page. The customer can raise it with the password; at the maximum, a higher real-name tier is needed.";
    DAILY_LIMIT "limits" DO_NOT_DELIVER,
        "请在次日零点后再买、调高每日限额，或改用其他账户付款。"
        "Buy after midnight, raise the daily limit, or pay from another account."
        "在用户页查看当日已用额度：客户可凭支付密码自行调高限额；已达上限的，须提高实名等级。"
        "See the day's use on the subscriber page. The customer can raise the limit with the password; at the maximum, a higher real-name tier is needed.";
    AUTOMATIC_LIMIT "limits" DO_NOT_DELIVER,
        "请在次日零点后再买，或改用其他账户付款。该限额每月根据使用情况重新核定。"
        "Buy after midnight, or pay from another account. The limit is set again each month, according to your use."
        "查看客户的自动限额及其原因。客户和客服都不能调高该限额；提高实名等级后，限额按比例提高。"
        "See the customer's automatic limit and its reason. Neither the customer nor staff can raise it; a higher real-name tier raises it in proportion.";
    NOT_ALLOWED "contact-us" DO_NOT_DELIVER,
        "如有异议，可由客服登记工单核查。" "If you object, customer service can open a work order for a review."
        "请勿向客户或商户透露限制的对象和原因；客户有异议的，创建工单并告知合规人员。"
        "Do not tell the customer or the merchant who is restricted, or why. If the customer objects, open a work order and inform a compliance officer.";
    TOMORROW "limits" DO_NOT_DELIVER,
        "请在次日零点后再试。" "Try again after midnight."
        "告知客户次数在零点清零，客服无法提前恢复。"
        "Tell the customer that the count restarts at midnight; staff cannot reset it.";
    TOP_UP "top-up" DO_NOT_DELIVER,
        "请充值后重新购买，或改用其他账户付款。" "Add money and buy again, or pay from another account."
        "告知客户充值方式；客户对余额有疑问的，与其核对账户明细。"
        "Explain how to add money. If the customer doubts the balance, go through the statement together.";
    RETYPE_PASSWORD "forgot-password" DO_NOT_DELIVER,
        "请用正确的支付密码重新购买；忘记密码的请先重置，当日多次输错会被锁定。"
        "Buy again with the right payment password. If you have forgotten it, reset it first: repeated mistakes lock it for the day."
        "确认是否客户本人操作：不是本人的，建议挂失；忘记密码的，核验身份后发起重置。切勿询问密码。"
        "Ask whether the customer made the attempt. If not, offer a loss report; if the password is forgotten, check the identity and start a reset. Never ask for the password.";
    UNLOCK "password-locked" DO_NOT_DELIVER,
        "请等待[至 {until} ]自动解锁，或联系客服核验身份后解锁。"
        "Wait for the lock to end[ at {until}], or have customer service check your identity and unlock it."
        "确认输错密码的是否客户本人：是本人的，核验身份后发起解锁或重置；不是本人的，建议挂失。"
        "Ask whether the customer made the attempts. If so, check the identity and start an unlock or a reset; if not, offer a loss report.";
    VERIFY_IDENTITY "real-name" DO_NOT_DELIVER,
        "请在“实名认证”页面或营业厅完成认证以提升等级，或改用银行卡、话费账户支付。"
        "Verify your identity online or at a service outlet to raise your tier, or pay by bank card or phone bill."
        "查看客户的实名等级、已用额度和证件有效期；引导客户在线认证，或持证件到营业厅办理。"
        "Check the customer's tier, spending and document expiry. The customer can verify online, or with the document at an outlet.";
    AFTER_RESET "forgot-password" DO_NOT_DELIVER,
        "请等保护期结束后再买，或用钱包、话费账户支付较小的金额。"
        "Buy when the protection period has ended, or pay a smaller amount from the wallet or the phone bill."
        "在用户页查看保护期何时结束；客服不能提前解除。客户否认重置过密码的，立即挂失。"
        "The subscriber page shows when the period ends; staff cannot shorten it. If the customer denies the reset, make a loss report at once.";
    USE_PASSWORD "confirm-purchase" DO_NOT_DELIVER,
        "请重新下单，并输入支付密码付款。" "Order again, and pay with the payment password."
        "告知客户改用支付密码。首次或大额缴费、换卡后不久以及库存紧张时，都须输入密码。"
        "Tell the customer to use the password. It is needed for a first or large bill, soon after a SIM change, and when stock is low.";
    USE_BOTH_FACTORS "extra-verification" DO_NOT_DELIVER,
        "请在网页或客户端下单，输入支付密码，再输入短信验证码。"
        "Order in the portal or the app with the payment password, and then enter the code from the SMS."
        "告知客户：金额较大、当日累计较多或支付频繁时，付款码、仅凭短信确认和统一支付平台都不能使用。"
        "Tell the customer that payment codes, confirmation by SMS alone and the UPP are unavailable for large or frequent payments.";
    GO_TO_COUNTER "extra-verification" DO_NOT_DELIVER,
        "请携带身份证件到营业厅办理。" "Go to a service counter with your ID document."
        "告知客户到营业厅办理；该上限由本省策略规定，客户和客服都不能调高。"
        "Refer the customer to a service counter. The province's policy sets this maximum, and neither the customer nor staff can raise it.";
    WAIT_FOR_SIM "extra-verification" DO_NOT_DELIVER,
        "请在换卡满 24 小时后再试。" "Try again 24 hours after the change of SIM."
        "确认换卡的是否客户本人：不是本人的，立即挂失。客服不能提前解除。"
        "Ask whether the customer changed the SIM. If not, make a loss report at once. Staff cannot shorten the period.";
    PROVE_PHONE "extra-verification" DO_NOT_DELIVER,
        "请先用新号码发送短信“GM 旧密码 新密码”。" "First send the SMS PASSWORD old new from the new number."
        "确认更换号码的是否客户本人：不是本人的，立即挂失。忘记密码的，核验身份后发起重置。"
        "Confirm that the customer changed the number. If not, make a loss report at once. A forgotten password needs a reset.";
    SLOW_DOWN "extra-verification" DO_NOT_DELIVER,
        "请稍等一段时间再支付。" "Wait a while before you pay again."
        "与客户核对最近的支付：不是本人操作的，立即挂失。限制会自动解除。"
        "Go through the latest payments with the customer. If they are not the customer's, make a loss report at once. The limit ends by itself.";
    OTHER_PRODUCT "product-availability" DO_NOT_DELIVER,
        "请在商品目录中另选商品，或过些时候再来查看。" "Choose another product from the catalogue, or look again later."
        "查看该商品及其商户的状态，向客户推荐同类商品。"
        "Look up the status of the product and its merchant, and suggest a similar product.";
    SP_LIMIT "product-availability" DO_NOT_DELIVER,
        "请减少购买金额，或明天再试。您本人的限额不受影响。" "Buy for less, or try again tomorrow. Your own limits are not affected."
        "该限额属于商户，与客户的账户无关；商户如需提高限额，请转交审核人员重新评定等级。"
        "The limit is the merchant's, not the customer's. If the merchant needs a higher one, refer it to the reviewers.";
    OWN_CATALOGUE "product-availability" DO_NOT_DELIVER,
        "请登录后在商品目录中选购，那里只列出您能购买的商品。"
        "Sign in and choose from the catalogue, which lists only what you can buy."
        "向客户说明本地、漫游地和全国商品的销售范围；客服无法破例。"
        "Explain who can buy local, roaming and national products; staff cannot make an exception.";
    BE_THERE "roaming" DO_NOT_DELIVER,
        "请到{seller}后，在手机接入当地网络时重新购买。"
        "Buy again in {seller}, when your phone is on the network there."
        "询问客户当时所在位置；如确在{seller}，创建故障工单核查网络定位。"
        "Ask where the customer was. If it was {seller}, open a fault work order to have the network location checked.";
    CORRECT_ORDER "payment-failed" DO_NOT_DELIVER,
        "请重新打开商品页面，核对价格、数量和所填信息后再下单。"
        "Open the product again, check the price, the quantity and your entries, and order again."
        "与客户核对下单内容，并指导其重新下单。" "Go through the order with the customer, and help to place it again.";
    CHECK_BILL "payment-failed" DO_NOT_DELIVER,
        "请勿重复缴费，稍后查询该账单的状态即可。" "Do not pay again; look up the bill's status later."
        "在客户的订单中查找该账单；账单也可能已由他人代缴。"
        "Look for the bill among the customer's orders; another person may have paid it.";
    NEXT_DRAW "lottery" WITHDRAW,
        "如仍需投注，请购买下一期。" "Bet on the next draw instead."
        "告知客户本次投注无效，不参与开奖。" "Tell the customer that the bet is void and takes no part in the draw.";
    NEW_CODE "payment-code" DO_NOT_DELIVER,
        "请重新生成付款码，并在一分钟内出示；付款码的金额上限须不低于商品金额。"
        "Create a new payment code for at least the amount, and show it within a minute."
        "告知客户付款码只能用一次、一分钟内有效；客户没有出示过付款码的，建议挂失。"
        "Explain that a code pays once and lasts a minute. If the customer did not show one, offer a loss report.";
    NO_TERMINAL "payment-code" DO_NOT_DELIVER,
        "请商户换一台终端或一张收款码收款。" "Ask the merchant for another till or sign."
        "查看该商户的终端列表；已停用的终端不能恢复，须由商户重新登记。"
        "Look up the merchant's terminals; a blocked one cannot be restored, so the merchant must register another.";
    NO_TILLS "payment-code" DO_NOT_DELIVER,
        "请改用其他方式向商户付款。" "Pay the merchant another way."
        "告知客户本平台暂未开通实体商户条码收款，客服无法调整。"
        "Tell the customer that payment at tills and signs is not offered. Customer service cannot change that.";
    CODE_WITH_PASSWORD "payment-code" DO_NOT_DELIVER,
        "请输入支付密码生成付款码，再向商户出示。" "Create a payment code with the payment password, and show it to the merchant."
        "告知客户该限额在零点清零，客服无法调整；凭支付密码生成的付款码不受此限。"
        "Tell the customer that this limit restarts at midnight and does not apply to a code that is created with the password.";
    NO_CODE "payment-code" DO_NOT_DELIVER,
        "请改用支付密码付款。" "Pay with the payment password instead."
        "告知客户改用支付密码；如多位客户在同一终端遇到，创建故障工单。"
        "Tell the customer to use the password. If it happens to several customers at one till, open a fault work order.";
    CONFIRM_AGAIN "confirm-purchase" DO_NOT_DELIVER,
        "如仍需购买，请重新下单，并在 5 分钟内按短信提示回复；不是本人下单的，无需理会。"
        "To buy, order again and reply to the SMS within 5 minutes. If you did not order, there is nothing to do."
        "在时间线中查看确认短信是否送达；客户并未下单却屡次收到确认短信的，创建风险工单。"
        "See in the timeline whether the SMS arrived. If the customer keeps getting requests without ordering, open a risk case.";
    CHECK_PHONE "confirm-purchase" DO_NOT_DELIVER,
        "请检查手机能否正常接收短信后重新下单，或改用支付密码付款。"
        "Check that your phone receives SMS and order again, or pay with the payment password."
        "在用户页查看其他短信的送达情况；都未送达的，创建故障工单。"
        "See on the subscriber page whether other SMS arrive. If none does, open a fault work order.";
    ASK_PROVIDER "payment-failed" DO_NOT_DELIVER,
        "请改用其他账户付款；拒绝的原因请向{provider}查询。"
        "Pay from another account. Only {provider} can tell you its reason."
        "平台没有得到拒绝的具体原因，请客户向{provider}查询或改用其他账户。"
        "The platform was not told the reason. Refer the customer to {provider}, or suggest another account.";
    ASK_BANK "bank-card" DO_NOT_DELIVER,
        "请联系发卡银行，或绑定其他银行卡后重新购买。" "Contact the bank that issued the card, or link another card and buy again."
        "请客户联系发卡银行；客服无法恢复银行卡的使用。" "Refer the customer to the bank; staff cannot enable a card.";
    RESTORE_LINE "phone-bill" DO_NOT_DELIVER,
        "请缴清话费、恢复号码后再买，或改用其他账户付款。"
        "Pay your phone bill and have the line restored, or pay from another account."
        "请客户先办理复机，或指导其改用钱包、银行卡付款。"
        "Ask the customer to have the line restored, or suggest the wallet or a bank card.";
    PROVIDER_DOWN "service-unavailable" DO_NOT_DELIVER,
        "请稍后重新购买，或改用其他账户付款。" "Try again later, or pay from another account."
        "在时间线中查看对{provider}的请求；如多位客户反映同一问题，创建故障工单通知运维。"
        "See the requests to {provider} in the timeline. If several customers report it, open a fault work order.";
    PROVINCE_DOWN "roaming" DO_NOT_DELIVER,
        "请稍后重新购买。" "Try again later."
        "请客户稍后重试；如多位客户反映，创建故障工单，请运维检查{serving}与{home}之间的连接。"
        "Ask the customer to try later. If several customers report it, open a fault work order about the link between {serving} and {home}.";
    SILENT_MERCHANT "not-delivered" FIX_WEBHOOK,
        "如仍需要，请稍后重新购买。" "Buy again later if you still want the product."
        "无需再办退款。在时间线中查看发货通知的结果；该商户屡次超时的，创建商户工单。"
        "No refund is needed. See the webhook attempts in the timeline; if the merchant is often late, open a merchant work order.";
    ASK_MERCHANT "not-delivered" WITHDRAW,
        "如仍需要，请向商户了解原因后重新购买，或另选商品。"
        "Ask the merchant for the reason before you buy again, or choose another product."
        "无需再办退款。客户要求说明原因的，在其工单中询问商户；外省商户则升级至二线。"
        "No refund is needed. If the customer wants the reason, ask the merchant in the work order; for a merchant of another province, escalate it.";
    STAFF_REVERSED "refunds" WITHDRAW,
        "请核对退回的款项；如仍需要该商品，请重新购买。"
        "Check that the money is back, and buy again if you still want the product."
        "无需再办退款。经办人和复核人见时间线。" "No refund is needed. The timeline names the maker and the checker.";
    REFUNDED "refunds" DEDUCTED,
        "请在账户明细中核对退款；金额不符的，请联系客服。"
        "Check the refund on your statement, and contact customer service if the amount is wrong."
        "与客户核对退款金额和到账账户；订单页列出了还能退多少。"
        "Confirm the amount and the account with the customer. The order page shows what can still be refunded.";
    REFUND_WAITS "refunds" ("有新的销售款或补足资金后，退款将自动完成。", "The refund is paid as soon as new sales or a payment cover it."),
        "退款已登记，到账后会有短信通知。" "The refund is recorded. An SMS tells you when it is paid."
        "如用户急需退款，请联系财务复核。"
        "If the customer cannot wait, ask finance to decide the request.";
    REFUND_AGAIN "refunds" ("请联系平台客服核查这笔退款。", "Ask customer service to look into the refund."),
        "请联系客服核查这笔退款。" "Ask customer service to look into the refund."
        "两省的记录可能不一致：创建退款工单并升级到二线。"
        "The provinces may disagree: open a refund work order, and escalate it to the second line.";
    AWAIT_RETURN "refunds" WITHDRAW,
        "无需操作，平台会自动重试，到账后短信通知；超过 24 小时未到账的，请联系客服。"
        "No action is needed: the platform keeps trying, and sends an SMS when the money is back. After 24 hours, contact customer service."
        "请勿重复退款，平台会自动重试；超过 24 小时仍未完成的，创建退款工单并升级到二线。"
        "Do not refund again: the platform keeps trying. After 24 hours, open a refund work order and escalate it.";
    IN_SUSPENSE "refunds" WITHDRAW,
        "款项不会丢失，财务核对后会退还；您可以联系客服查询进度。"
        "The money is safe, and is returned after a review. Customer service can tell you the progress."
        "请勿重复退款。创建退款工单，以“款项挂账”为由升级到二线，由财务处理差错。"
        "Do not refund again. Open a refund work order and escalate it as money in suspense; finance resolves the difference.";
    REPLY "confirm-purchase" AWAIT_PAYMENT,
        "请[在 {until} 前]按短信提示回复；不是本人下单的，无需理会。"
        "Reply to the SMS[ by {until}]. If you did not order, there is nothing to do."
        "在时间线中查看确认短信是否送达。切勿向客户索要验证码。"
        "See in the timeline whether the SMS arrived. Never ask for the code.";
    AWAIT_RESULT "order-statuses" AWAIT_PAYMENT,
        "请勿重复下单，稍后再查看；[{until} 前]仍无结果的，订单会自动冲正。"
        "Do not order again; look again shortly. Without a result[ by {until}], the order is reversed automatically."
        "请客户稍候，订单会自动完成或冲正，无需人工处理。"
        "Ask the customer to wait. The order completes or is reversed without staff.";
    AWAIT_CHARGE "order-statuses"
        ("请[在 {until} 前]按实际用量扣款，或释放预留。", "Capture what was used[ by {until}], or release the reservation."),
        "无需操作；商户[在 {until} 前]没有扣款的，预留会自动解除。"
        "No action is needed. Unless the merchant charges it[ by {until}], the hold is released."
        "向客户说明预留不是扣款；客户不再需要的，可发起冲正。"
        "Explain that a hold is not a debit. If the customer no longer wants the product, reverse the order.";
    AWAIT_DELIVERY "order-statuses"
        ("请[在 {until} 前]答复发货通知，否则订单将被冲正。", "Answer the delivery request[ by {until}], or the order is reversed."),
        "请稍候；商户[在 {until} 前]没有答复的，订单会自动冲正并退款。"
        "Please wait. Unless the merchant answers[ by {until}], the order is reversed and the money returned."
        "请客户稍候，并在时间线中查看发货通知的结果。"
        "Ask the customer to wait, and see the webhook attempts in the timeline.";
    AWAIT_SHIPMENT "not-delivered" ("请尽快寄出商品，并登记运单号。", "Ship the goods, and record the tracking number."),
        "商品寄出后会有短信通知；迟迟不寄出的，可以发起争议。"
        "You get an SMS when the goods are shipped. If that takes too long, open a dispute."
        "客户催单的，创建商户工单；客户不愿再等的，可发起冲正或退款。"
        "To chase the goods, open a merchant work order. If the customer will not wait, reverse or refund the order.";
    COMPLETED "open-dispute" NO_ACTION,
        "无需操作；没有收到商品或商品有问题的，可以发起争议。"
        "No action is needed. If you did not get what you bought, open a dispute."
        "客户没有收到商品的，先请其联系商户；仍未解决的，代客户发起争议。"
        "If the customer got nothing, refer them to the merchant first; if that fails, open a dispute for them.";
    AWAIT_ANSWER "open-dispute" ANSWER_DISPUTE,
        "请等待商户答复；商户[在 {until} 前]没有答复的，平台会自动退款。"
        "Wait for the answer. Unless the merchant answers[ by {until}], you are refunded automatically."
        "请客户等待商户答复；客户有新证据的，补充到争议中。"
        "Ask the customer to wait for the answer, and add any new evidence to the dispute.";
    AWAIT_DECISION "open-dispute" ("请等待裁定；有新证据的，请补充到争议中。", "Wait for the decision, and add any new evidence."),
        "请等待裁定[，最迟在 {until} 前会有结果]；有新证据的，请补充到争议中。"
        "Wait for the decision[, which is due by {until}], and add any new evidence to the dispute."
        "二线须[在 {until} 前]作出裁定；一线仍是客户的联系人。"
        "The second line must decide[ by {until}]. The first line stays the customer's contact.";
    DISPUTE_WON "open-dispute"
        ("退款将从结算款中扣除。[如有异议，仍可在 {until} 前答复争议。]", "The refund is deducted from your settlement.[ You can still answer the dispute by {until}.]"),
        "请在账户明细中核对退款，无需其他操作。" "Check the refund on your statement; nothing else is needed."
        "无需再办退款。商户此后再答复，也不会向客户追回退款。"
        "No refund is needed. The customer keeps the money even if the merchant answers later.";
    DISPUTE_DECIDED "open-dispute" READ_DECISION,
        "裁定理由见争议详情。[请求未获全部支持的，可在 {until} 前申诉一次。]"
        "The dispute's page gives the reason.[ If you did not get all that you claimed, you can appeal once, by {until}.]"
        "向客户说明裁定理由。[客户不服的，可在 {until} 前代其申诉。]"
        "Explain the reason to the customer.[ If the customer objects, appeal for them by {until}.]";
    CHARGEBACK_PENDING "bank-card" ANSWER_DISPUTE,
        "请向发卡银行查询退单的到账情况，无需再向平台申请退款。"
        "Ask your bank about the chargeback; there is no need to request a refund here."
        "请勿再办退款。商户的答复和裁定见争议详情。" "Do not refund. The dispute's page has the merchant's answer and the decision.";
    CHARGEBACK_SETTLED "bank-card" READ_DECISION,
        "请向发卡银行查询退单的到账情况，无需再向平台申请退款。"
        "Ask your bank about the chargeback; there is no need to request a refund here."
        "请勿再办退款。由谁承担见争议详情或对账差异。" "Do not refund. The dispute or the difference says who bears the loss.";
    ASK_LATER "service-unavailable" NO_ACTION,
        "请勿重复下单，稍后再查看本订单。" "Do not order again; look at this order again later."
        "稍后重新查询；{serving}持续没有应答的，创建故障工单通知运维。"
        "Look again later. If {serving} stays silent, open a fault work order for the operators.";
}
