//! Invariants of payment codes.

use crate::state::State;

/// Checks that the indexes by subscriber and expiry match the codes, and that each used code refers to a distinct
/// payment from its account and within its amount.
pub(crate) fn check_codes(state: &State) -> Result<(), String> {
    let codes = &state.payment_codes;
    let mut paid = std::collections::BTreeSet::new();
    for row in state.payment_codes() {
        let code = row.code;
        let listed =
            codes.by_msisdn.get(&(row.msisdn, code)).is_some() && codes.by_expiry.get(&(row.until, code)).is_some();
        if !listed {
            return Err(format!("{code:?} is missing from the index by subscriber or by expiry"));
        }
        let Some(payment) = row.used else { continue };
        if !paid.insert(payment) {
            return Err(format!("{payment} was paid by two codes"));
        }
        if state.payment(payment).is_none() && state.may_be_cold(payment.into()) {
            continue;
        }
        let known = state.payment(payment).ok_or_else(|| format!("{code:?} paid {payment}, which does not exist"))?;
        if known.account != Some(row.account) || known.amount > row.amount {
            return Err(format!("{code:?} is limited to {} but paid {}", row.amount, known.amount));
        }
    }
    let rows = codes.rows.len();
    if (codes.by_msisdn.len(), codes.by_expiry.len()) == (rows, rows) {
        Ok(())
    } else {
        Err("an index lists a pruned code".into())
    }
}
