//! The status of a merchant, its webhooks, its signing keys and its prize pool.

use mpss_domain::staff::Permission;
use mpss_pages::builder::Cell;
use mpss_pages::task::input::{Input, advanced, choice, merchant, secret, text, time, url, yuan};
use mpss_pages::task::{Options, Task};
use serde_json::{Value, json};

pub(super) fn tasks() -> Vec<Task> {
    let task = |operation, zh: &str, en: &str| Task::new(operation, zh, en).subject(merchant("id"));
    let directions = [("in", "注入奖池", "Into the pool"), ("out", "退回商户", "Back to the merchant")];
    vec![
        task("suspend_sp", "停用商户", "Suspend the merchant")
            .warning(
                "停用后，该商户的所有商品立即停止销售。已有订单不受影响，恢复须经复核。",
                "All its products go off sale immediately. Existing orders are not affected. Reactivation needs approval.",
            )
            .submit("停用", "Suspend")
            .done("已停用该商户。", "The merchant was suspended."),
        task("resume_sp", "恢复商户", "Reactivate the merchant")
            .intro("复核通过后，该商户的商品恢复销售。", "On approval, its products are on sale again."),
        task("set_sp_webhook", "修改通知地址", "Change the webhook URL")
            .intro("复核通过后生效，尚未送达的通知也将发往新地址。", "On approval, pending webhooks also go to the new URL.")
            .edits_from("/v1/sps/{id}", Value::clone)
            .inputs([webhook_url()]),
        task("retry_webhooks", "立即重发通知", "Retry the webhooks")
            .done("已开始重发通知。", "The webhooks are being sent again."),
        task("set_sp_key", "添加密钥", "Add a key")
            .intro(
                "密钥用于验证商户接口请求的签名，经安全管理员复核后生效。原有密钥继续有效。",
                "A key verifies the signatures of the merchant's requests, once a security officer has approved it. Existing keys stay valid.",
            )
            .inputs(key_inputs()),
        task("revoke_sp_key", "撤销密钥", "Revoke the key")
            .subject(text("key_id", "密钥名称", "Key name"))
            .done("已撤销该密钥。", "The key was revoked."),
        task("move_prize_pool", "奖池注资或退回", "Fund or empty the prize pool")
            .preface(|page, scope| {
                let balance = scope.request.read_local(Permission::AwardRead, |state| {
                    Some(Cell::yuan(state.prize_pool(scope.link.get("id").parse().ok()?)))
                });
                page.facts(vec![(scope.lang.t("奖池余额", "Prize pool"), balance.unwrap_or_default())]);
            })
            .inputs([choice("direction", "方向", "Direction", Options::fixed(directions)), yuan("amount", "金额", "Amount")]),
    ]
}

pub(super) fn webhook_url() -> Input {
    url("webhook_url", "通知地址", "Webhook URL").hint(
        "商户接收发货通知的网址，如 https://shop.example/notify。",
        "Where the merchant receives orders to deliver, such as https://shop.example/notify.",
    )
}

fn key_inputs() -> [Input; 3] {
    let algorithms = [
        ("ed25519", "Ed25519 公钥", "Ed25519 public key"),
        ("sm2-sm3", "国密 SM2 公钥", "SM2 public key"),
        ("hmac-sha256", "HMAC-SHA256 共享密钥", "HMAC-SHA256 shared secret"),
        ("isag-md5", "ISAG 网关口令", "Password at the ISAG"),
    ];
    let explained = |input: Input, zh: &str, en: &str| input.hint(zh, en).rule(zh, en);
    let name = explained(
        text("key_id", "密钥名称", "Key name"),
        "1 至 32 位字母、数字、点、连字符或下划线，如 2027-a。不能与用过的名称相同。",
        "1 to 32 letters, digits, dots, hyphens or underscores, such as 2027-a. A name is never used twice.",
    );
    let public_key = explained(
        text("public_key", "公钥", "Public key"),
        "十六进制：Ed25519 为 64 位，SM2 为以 04 开头的 130 位。切勿填写私钥。",
        "In hex: 64 digits for Ed25519, or 130 that begin with 04 for SM2. Never enter a private key.",
    );
    let shared = explained(
        secret("secret", "共享密钥或口令", "Secret"),
        "共享密钥为 32 至 128 位十六进制数；网关口令为 22 至 64 位随机字母、数字或符号。提交后不再显示。",
        "32 to 128 hex digits, or for the ISAG 22 to 64 random letters, digits or symbols. It is never shown again.",
    );
    let algorithm = choice("algorithm", "密钥类型", "Type", Options::fixed(algorithms))
        .initial(json!("ed25519"))
        .when(["ed25519", "sm2-sm3"], [public_key])
        .when(["hmac-sha256", "isag-md5"], [shared]);
    let period = [
        time("valid_from", "生效时间", "Valid from").blank("复核通过即生效", "From its approval"),
        time("valid_until", "失效时间", "Valid until").blank("长期有效", "No expiry"),
    ];
    [name, algorithm, advanced("有效期（选填）", "Validity (optional)", period)]
}
