//! Issuing and pruning of payment codes.

use crate::accounts::{Account, AccountKind, password_check};
use crate::base::encrypted::EncryptedCode;
use crate::base::ids::Msisdn;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::fulfilment::payment_codes::{
    CodeView, IssueCode, IssuedCode, OPEN_MAX, PaymentCode, RETENTION_MS, VALIDITY_MS,
};
use crate::state::State;
use crate::state::outcome::Outcome;

/// Issues a code that is valid for one payment of at most `amount` within a minute.
///
/// # Errors
/// In this order: invalid amount; account and password ([`password_check::owner_of`]); the account's kind, status and
/// per-payment limit; [`Refusal::PaymentCodesOpen`], also if the code collides with a retained one, in which case a
/// retry generates another.
pub(crate) fn issue_code(state: &mut State, command: &IssueCode) -> Result<Outcome, Refusal> {
    let &IssueCode { account, password_check, amount, code, ref encrypted } = command;
    amount.check_request()?;
    let msisdn = password_check::owner_of(state, account, password_check)?;
    let row = state.account(account).expect("just found");
    check_account(state, &row)?;
    let tier = state.subscriber(msisdn).expect("an account belongs to a subscriber").tier;
    if amount > row.per_payment_limit.min(state.policy.limits(row.kind, tier).per_payment) {
        return Err(Refusal::PerPaymentLimitExceeded);
    }
    if codes_open(state, msisdn) >= OPEN_MAX || state.payment_code(code).is_some() {
        return Err(Refusal::PaymentCodesOpen);
    }

    // All checks have passed; nothing below may fail.
    let until = state.now.plus_ms(VALIDITY_MS);
    let row = IssuedCode { code, account, msisdn, amount, until, used: None, is_password_free: false };
    Ok(store_code(state, row, encrypted))
}

/// Checks that an account's kind and status allow a code.
pub(crate) fn check_account(state: &State, row: &Account) -> Result<(), Refusal> {
    if row.kind != AccountKind::StoredValue && state.link(row.id).is_none() {
        return Err(Refusal::AccountKindUnsupported);
    }
    row.check_active()
}

/// Stores a new code and returns it for its subscriber.
pub(crate) fn store_code(state: &mut State, row: IssuedCode, encrypted: &EncryptedCode) -> Outcome {
    let IssuedCode { code, account, msisdn, amount, until, .. } = row;
    state.entry.digest.feed(&row);
    let codes = &mut state.payment_codes;
    codes.rows.insert(code, row);
    codes.by_msisdn.insert((msisdn, code), ());
    codes.by_expiry.insert((until, code), ());
    Outcome::PaymentCode(Box::new(CodeView { account, amount, until, encrypted: encrypted.clone() }))
}

/// Returns the number of a subscriber's unused, unexpired codes.
pub(crate) fn codes_open(state: &State, msisdn: Msisdn) -> usize {
    let of = state.payment_codes.by_msisdn.iter_from((msisdn, PaymentCode::new(0)));
    let codes = of.map(|(key, ())| key).take_while(|(owner, _)| *owner == msisdn);
    let rows = codes.filter_map(|(_, code)| state.payment_code(*code));
    rows.filter(|row| row.used.is_none() && state.now < row.until).count()
}

/// Makes the open codes of a subscriber expire now.
pub(crate) fn expire_codes_of(state: &mut State, msisdn: Msisdn) {
    let (now, codes) = (state.now, &mut state.payment_codes);
    let of = codes.by_msisdn.iter_from((msisdn, PaymentCode::new(0))).map(|(key, ())| *key);
    for (_, code) in of.take_while(|(owner, _)| *owner == msisdn).collect::<Vec<_>>() {
        if let Some(row) = codes.rows.get_mut(&code).filter(|row| now < row.until) {
            codes.by_expiry.remove(&(row.until, code));
            codes.by_expiry.insert((now, code), ());
            row.until = now;
            state.entry.digest.feed(&*row);
        }
    }
}

/// Returns the log time at which [`prune_codes`] next has work, if any.
pub(crate) fn prune_codes_due(state: &State) -> Option<LogTime> {
    let codes = &state.payment_codes;
    let end = codes.by_expiry.first().map(|((until, _), ())| until.plus_ms(RETENTION_MS));
    let day = codes.failures.first().map(|((day, _), _)| day.next().start());
    [end, day].into_iter().flatten().min()
}

/// Removes codes that expired more than [`RETENTION_MS`] ago, and guess counts of past days; up to `rows_max` of each.
pub(crate) fn prune_codes(state: &mut State, rows_max: usize) {
    let (now, today) = (state.now, state.now.business_day());
    let codes = &mut state.payment_codes;
    let expired =
        codes.by_expiry.iter().map(|(key, ())| *key).take_while(|(until, _)| until.plus_ms(RETENTION_MS) < now);
    for (until, code) in expired.take(rows_max).collect::<Vec<_>>() {
        codes.by_expiry.remove(&(until, code));
        if let Some(row) = codes.rows.remove(&code) {
            codes.by_msisdn.remove(&(row.msisdn, code));
        }
    }
    let old = codes.failures.iter().map(|(key, _)| *key).take_while(|(day, _)| *day < today);
    for key in old.take(rows_max).collect::<Vec<_>>() {
        codes.failures.remove(&key);
    }
}
