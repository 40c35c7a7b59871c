//! Cases of the SP conformance suite, in execution order.

use serde::Serialize;

/// Importance of a case.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Level {
    /// Mandatory: an SP that fails it is not ready.
    Must,
    /// Recommended.
    Should,
}

/// Scenario of a case.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Scenario {
    /// The SP receives a delivery webhook.
    Accepted,
    /// A valid webhook is repeated in the named variant and must be accepted again.
    Resent(&'static str),
    /// The SP's acceptance of an order is lost.
    ResponseLost,
    /// One request carries the webhooks of two orders.
    Several,
    /// An order is reversed.
    Cancel,
    /// The SP receives an invalid webhook of the named variant and must reject it.
    Forged(&'static str),
    /// The SP charges a subscriber while these faults are injected into its requests.
    Charge(&'static [&'static str]),
    /// The SP makes a partial refund, and the first response is lost.
    Refund,
    /// The SP reverses an order.
    Reversal,
    /// The SP polls for events whose webhooks it missed.
    Events,
    /// All of the SP's requests had valid signatures.
    Signed,
    /// No nonce was reused.
    Nonces,
    /// No request id was used for two different requests.
    RequestIds,
}

/// A conformance test case.
#[derive(Debug, Clone, Copy)]
pub(super) struct Case {
    /// Stable name.
    pub(super) id: &'static str,
    pub(super) level: Level,
    pub(super) title: &'static str,
    pub(super) title_zh: &'static str,
    pub(super) scenario: Scenario,
}

const fn must(id: &'static str, title: &'static str, title_zh: &'static str, scenario: Scenario) -> Case {
    Case { id, level: Level::Must, title, title_zh, scenario }
}

/// All cases.
pub(super) const CASES: [Case; 26] = [
    must("webhook-accepted", "an order is accepted", "发货通知被接受", Scenario::Accepted),
    must(
        "webhook-resent",
        "a repeated webhook gets the same response",
        "重复通知得到相同应答",
        Scenario::Resent("again"),
    ),
    must("webhook-response-lost", "a lost response is repeated", "应答丢失后再次应答", Scenario::ResponseLost),
    must("webhook-several", "each webhook in a batch gets a result", "一次请求中的多条通知逐条应答", Scenario::Several),
    must("webhook-cancel", "a reversal is accepted", "冲正通知被接受", Scenario::Cancel),
    must(
        "webhook-unknown-members",
        "unknown JSON members are ignored",
        "忽略后续版本的新增字段",
        Scenario::Resent("more_members"),
    ),
    must(
        "webhook-next-key",
        "the platform's next key is accepted",
        "认可平台已公布的下一把密钥",
        Scenario::Resent("next_key"),
    ),
    must("forged-unsigned", "an unsigned webhook is rejected", "拒绝未签名的通知", Scenario::Forged("unsigned")),
    must("forged-body", "a modified body is rejected", "拒绝内容被改动的通知", Scenario::Forged("other_body")),
    must(
        "forged-key",
        "a signature with a foreign key is rejected",
        "拒绝他人密钥的签名",
        Scenario::Forged("other_key"),
    ),
    must("forged-unknown-key", "an unpublished key is rejected", "拒绝未公布的密钥", Scenario::Forged("unknown_key")),
    must("forged-old", "a ten-minute-old signature is rejected", "拒绝十分钟前的签名", Scenario::Forged("old")),
    must(
        "forged-target",
        "a signature for another URL is rejected",
        "拒绝为其他地址签名的通知",
        Scenario::Forged("other_target"),
    ),
    must(
        "forged-digest-not-covered",
        "an unsigned digest is rejected",
        "拒绝摘要未被签名的通知",
        Scenario::Forged("digest_not_covered"),
    ),
    must(
        "forged-no-digest",
        "a webhook without a digest is rejected",
        "拒绝没有摘要的通知",
        Scenario::Forged("no_digest"),
    ),
    Case {
        id: "forged-replayed",
        level: Level::Should,
        title: "a replayed signature is rejected",
        title_zh: "拒绝重放的签名",
        scenario: Scenario::Forged("replayed"),
    },
    must("request-charge", "a subscriber is charged", "发起扣费", Scenario::Charge(&[])),
    must(
        "request-response-lost",
        "a request is retried after a lost response",
        "未收到应答时以同一请求号重发",
        Scenario::Charge(&["response_lost"]),
    ),
    must(
        "request-deferred",
        "a deferred request is retried and creates one order",
        "被延后的请求以同一请求号重发",
        Scenario::Charge(&["lost", "refused"]),
    ),
    must(
        "request-node-crash",
        "a node crash neither loses nor duplicates an order",
        "节点故障不丢单不重扣",
        Scenario::Charge(&["crash"]),
    ),
    must("request-refund", "a partial refund is applied once", "部分退款且只退一次", Scenario::Refund),
    must("request-reversal", "an order is reversed", "发起冲正", Scenario::Reversal),
    must("request-events", "missed events are read by sequence number", "按序号补读未通知的事件", Scenario::Events),
    must("request-signed", "every request has a valid signature", "全部请求签名正确", Scenario::Signed),
    must("request-nonces", "no nonce is reused", "随机数不重复", Scenario::Nonces),
    must("request-unique-ids", "no request id is reused for another request", "请求号不挪作他用", Scenario::RequestIds),
];

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::CASES;

    #[test]
    fn cases_have_unique_ids_and_both_titles() {
        let ids: BTreeSet<_> = CASES.iter().map(|case| case.id).collect();
        assert_eq!(ids.len(), CASES.len());
        for case in CASES {
            assert!(case.title.is_ascii() && !case.title_zh.is_ascii(), "{}", case.id);
        }
    }
}
