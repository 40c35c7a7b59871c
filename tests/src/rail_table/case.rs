//! Expected result of each cell of the rail table: one flow, paid from one kind of account, with one fault.

use serde_json::{Value, json};

use super::outcome::{Account, Flow, Outcome, PRICE, REFUND};

/// A delay above the bank timeout of 18 s, in ms.
const LATE_FOR_THE_BANK_MS: u64 = 20_000;
/// A delay between the other systems' timeout (under 3 s) and the first status query (5 s), in ms.
const LATE_FOR_OTHERS_MS: u64 = 4_000;
/// A latency below the timeout but above the gap between two concurrent requests, in ms.
const LATENCY_OF_TWO_MS: u64 = 1_500;
/// Results of two top-ups that race for one card.
const ONE_OF_TWO: &[&str] = &["credited and refused: recharge_card_in_use", "credited and refused: recharge_card_used"];

/// Faults and expected result of a cell.
#[derive(Debug, Clone)]
pub struct Case {
    /// Fault profile of the external system from the purchase on.
    pub faults: Value,
    /// Fault profile from the reversal or refund on.
    pub faults_after: Value,
    /// Allowed final statuses, with the reason if declined.
    pub ends: &'static [&'static str],
    /// Expected suspense amount in fen. Positive: the external system holds money that it should have returned.
    /// Negative: it still holds money that should have been captured.
    pub suspense: i64,
}

impl Outcome {
    /// Returns the cell, or `None` if the combination is impossible: stored value involves no external system, an
    /// immediate debit has no capture, and the simulated bank does not decline refunds.
    pub fn case(self, flow: Flow, account: Account) -> Option<Case> {
        match flow {
            Flow::Recharge if account == Account::Virtual => self.case_of_card(),
            Flow::Recharge => None,
            _ => self.case_of_order(flow, account),
        }
    }

    fn case_of_order(self, flow: Flow, account: Account) -> Option<Case> {
        let external = account.rail().is_some();
        let is_bank = account.is_at_bank();
        let next = |troubles: &[&str]| json!({ "next": troubles });
        let first_is_refused =
            |bank: &str, ismp: &str| json!({ "next": ["refused"], "refusal": if is_bank { bank } else { ismp } });
        let none = next(&[]);
        let ends = |ends| Case { faults: none.clone(), faults_after: none.clone(), ends, suspense: 0 };
        let from_purchase = |faults, ends| Case { faults, faults_after: none.clone(), ends, suspense: 0 };
        let after = |faults_after, ends| Case { faults: none.clone(), faults_after, ends, suspense: 0 };
        // The home province reverses a payment with an unknown outcome. For another province's order, it declines the
        // payment as already reversed.
        let abandoned: &[&str] = match flow {
            Flow::Local | Flow::Upp => &["reversed"],
            _ => &["declined: already_reversed"],
        };
        let case = match self {
            Self::Success => ends(&["delivered"]),
            Self::Declined if account == Account::Communication => {
                from_purchase(first_is_refused("", "not_in_service"), &["declined: line_not_in_service"])
            }
            Self::Declined if external => {
                from_purchase(first_is_refused("51", "insufficient_funds"), &["declined: insufficient_funds"])
            }
            // The request is refused before an order exists.
            Self::Declined if matches!(flow, Flow::Local | Flow::Upp) => ends(&["refused: insufficient_funds"]),
            Self::Declined => ends(&["declined: insufficient_funds"]),
            Self::RequestLost if external => from_purchase(next(&["lost"]), abandoned),
            // Systems that support status queries report success.
            Self::ResponseLost if is_bank => from_purchase(next(&["response_lost"]), abandoned),
            Self::ResponseLost if external => from_purchase(next(&["response_lost"]), &["delivered"]),
            Self::LateResponse if is_bank => {
                from_purchase(json!({ "next": ["late"], "late_ms": LATE_FOR_THE_BANK_MS }), abandoned)
            }
            Self::LateResponse if external => from_purchase(late_for_others(), &["delivered"]),
            // The next query is due after 50 s, later than our payment timeout of 30 s. The UPP keeps waiting.
            Self::LostTwice if external && !is_bank => {
                let end: &[&str] = if flow == Flow::Upp { &["delivered"] } else { &["reversed"] };
                from_purchase(next(&["response_lost", "lost"]), end)
            }
            Self::LostTwice if external => from_purchase(next(&["response_lost", "lost"]), abandoned),
            Self::CaptureLost if account.holds() => from_purchase(next(&["none", "lost"]), &["delivered"]),
            Self::CaptureDeclined if account.holds() => Case {
                suspense: -PRICE,
                ..from_purchase(json!({ "next": ["none", "refused"], "refusal": "12" }), &["delivered"])
            },
            Self::SpRefuses | Self::SpSilent => ends(&["reversed"]),
            Self::SpRefusesAndReleaseResponseLost if external => {
                from_purchase(next(&["none", "response_lost"]), &["reversed"])
            }
            Self::Cancelled if flow == Flow::Upp && external => from_purchase(next(&["response_lost"]), &["reversed"]),
            Self::CancelledFirst if flow == Flow::Upp => ends(&["reversed"]),
            Self::SentTwice if flow == Flow::Upp => ends(&["delivered"]),
            // The UPP gets a webhook only for pending payments, which involve an external system.
            Self::WebhookLost | Self::WebhookResponseLost if flow == Flow::Upp && external => ends(&["delivered"]),
            Self::Reversed => ends(&["reversed"]),
            Self::ReversalLost if external => after(next(&["lost"]), &["reversed"]),
            Self::ReversalResponseLost if external => after(next(&["response_lost"]), &["reversed"]),
            // If the bank or the UPP declines a reversal, a refund is sent instead.
            Self::ReversalDeclined if is_bank || account == Account::AtUpp => {
                after(first_is_refused("12", "refused"), &["reversed"])
            }
            // If the ISMP declines the credit, the amount goes to suspense. Our own order is reversed anyway; a UPP
            // order shows the status of its payment.
            Self::ReversalDeclined if external => {
                let end: &[&str] = if flow == Flow::Upp { &["reversing"] } else { &["reversed"] };
                Case { suspense: PRICE, ..after(first_is_refused("", "refused"), end) }
            }
            Self::Refunded => ends(&["partly_refunded"]),
            Self::RefundLost if external => after(next(&["lost"]), &["partly_refunded"]),
            Self::RefundResponseLost if external => after(next(&["response_lost"]), &["partly_refunded"]),
            Self::RefundDeclined if external && !is_bank => {
                Case { suspense: REFUND, ..after(first_is_refused("", "refused"), &["partly_refunded"]) }
            }
            // The kill may come before or after the request is applied. Any of these results is valid if the external
            // system has debited exactly the cost.
            Self::KilledAtOnce if matches!(flow, Flow::Local | Flow::Upp) => ends(&["delivered", "reversed"]),
            Self::KilledAtOnce => ends(&["delivered", "reversed", "declined: already_reversed"]),
            Self::KilledDuringCall if is_bank => from_purchase(next(&["response_lost"]), abandoned),
            Self::KilledDuringCall if external => from_purchase(next(&["response_lost"]), &["delivered"]),
            Self::KilledWhileDelivering => ends(&["delivered"]),
            Self::KilledWhileCapturing if account.holds() => {
                from_purchase(next(&["none", "response_lost", "response_lost"]), &["delivered"])
            }
            Self::KilledWhileCancelling if is_bank => {
                from_purchase(next(&["response_lost", "response_lost", "response_lost"]), &["reversed"])
            }
            // A status query comes in between.
            Self::KilledWhileCancelling if external => from_purchase(
                next(&["response_lost", "lost", "response_lost", "response_lost", "response_lost"]),
                &["reversed"],
            ),
            Self::KilledWhileReversing if external => after(next(&["response_lost", "response_lost"]), &["reversed"]),
            Self::KilledWhileReversing => ends(&["reversed"]),
            Self::KilledWhileRefunding if external => {
                after(next(&["response_lost", "response_lost"]), &["partly_refunded"])
            }
            Self::KilledWhileRefunding => ends(&["partly_refunded"]),
            _ => return None,
        };
        Some(case)
    }

    /// Returns the cell for a recharge card, which is first reserved (returning its value) and then used.
    fn case_of_card(self) -> Option<Case> {
        let of = |faults, ends| Case { faults, faults_after: json!({}), ends, suspense: 0 };
        let next = |troubles: &[&str], ends| of(json!({ "next": troubles }), ends);
        let case = match self {
            Self::Success => next(&[], &["credited"]),
            Self::Declined => {
                of(json!({ "next": ["refused"], "refusal": "unknown_pin" }), &["refused: recharge_card_unknown"])
            }
            Self::CardUsed => next(&[], &["refused: recharge_card_used"]),
            // The platform has not seen the request. It is then cancelled, and the card remains valid.
            Self::RequestLost => next(&["lost"], &["refused: unresolved"]),
            Self::ResponseLost => next(&["response_lost"], &["credited"]),
            Self::LateResponse => of(late_for_others(), &["credited"]),
            Self::LostTwice => next(&["response_lost", "lost"], &["credited"]),
            Self::CaptureLost => next(&["none", "lost"], &["credited"]),
            Self::CaptureDeclined => {
                of(json!({ "next": ["none", "refused"], "refusal": "refused" }), &["refused: declined_by_provider"])
            }
            // The platform is slow, so that the second request usually arrives while the first holds the card.
            Self::CardOfTwo => of(json!({ "latency_ms": LATENCY_OF_TWO_MS }), ONE_OF_TWO),
            Self::CardOfTwoProvinces => next(&[], ONE_OF_TWO),
            Self::KilledAtOnce => next(&[], &["credited", "refused: unresolved"]),
            Self::KilledDuringCall => next(&["response_lost"], &["credited"]),
            Self::KilledWhileCapturing => next(&["none", "response_lost", "response_lost"], &["credited"]),
            _ => return None,
        };
        Some(case)
    }
}

fn late_for_others() -> Value {
    json!({ "next": ["late"], "late_ms": LATE_FOR_OTHERS_MS })
}
