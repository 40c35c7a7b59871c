//! The causes in a list of orders, and which of them a merchant may learn.

use mpss_client::support::order_list::{ANY_REVERSAL, PAYMENT_DECLINED};
use mpss_domain::Refusal;
use mpss_domain::orders::ReversalReason;
use mpss_domain::statistics::PurchaseResult;
use mpss_pages::labels::result_name;
use mpss_pages::lang::Lang;

/// The refusals that describe the request, the product or the platform, and those that an order's explanation gives a
/// merchant.
const OPEN_TO_MERCHANTS: &str = "amount_out_of_range price_changed reference_used amount_not_open amount_needed \
    recipient_needed product_not_shippable bill_needed not_for_bills bill_being_paid bill_paid product_not_found \
    product_not_published sp_suspended sp_limit_exceeded out_of_stock province_busy sp_busy draw_closed \
    not_pay_per_use terminal_not_found barcode_licence_missing terminal_blocked sale_reversed amount_above_price \
    confirmation_refused confirmation_expired payment_code_unknown payment_code_used payment_code_expired \
    province_disconnected exposure_limit_exceeded";

/// Returns every way in which a purchase can fail.
pub(super) fn all() -> impl Iterator<Item = PurchaseResult> {
    let refusals = Refusal::TABLE.iter().map(|(number, _)| PurchaseResult::Refused(*number));
    reversals().chain(refusals)
}

/// Returns every reason for a reversal.
pub(super) fn reversals() -> impl Iterator<Item = PurchaseResult> {
    ReversalReason::ALL.into_iter().map(PurchaseResult::Undelivered)
}

/// Returns the cause that a merchant sees for the purchase result `name`.
pub fn for_merchant(name: &str) -> &str {
    let is_open = ReversalReason::ALL.iter().any(|reason| reason.name() == name)
        || OPEN_TO_MERCHANTS.split(' ').any(|code| code == name);
    if is_open { name } else { PAYMENT_DECLINED }
}

/// Returns a cause in words.
pub fn label(lang: Lang, cause: &str) -> &str {
    match cause {
        PAYMENT_DECLINED => lang.t("买家付款未成功", "The buyer could not pay"),
        ANY_REVERSAL => lang.t("冲正（任何原因）", "Reversed for any reason"),
        "requested" => lang.t("客服或用户申请冲正", "Reversed on request"),
        _ => result_name(lang, cause),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn causes_open_to_merchants_exist_and_exclude_the_buyers_account() {
        for code in OPEN_TO_MERCHANTS.split(' ') {
            assert!(all().any(|cause| cause.name() == code), "{code}");
        }
        for code in ["insufficient_funds", "account_not_found", "transaction_not_allowed", "wrong_password"] {
            assert_eq!(for_merchant(code), PAYMENT_DECLINED);
        }
    }
}
