//! The balance of a wallet, which this platform or the UPP keeps (source §5.1, §5.2).

use mpss_domain::{AccountId, AccountKind, AccountStatus, Money, Msisdn, Refusal, State};

use crate::context::Context;
use crate::request_error::RequestError;

/// Returns the available balance of a wallet. The caller must have authenticated its owner.
///
/// # Errors
/// [`RequestError::Unavailable`] if the UPP keeps the wallet and does not respond. A refusal if the account is unknown,
/// is no wallet, or is closed and was kept by the UPP, whose account may now be that of the number's next owner.
pub async fn wallet_balance(context: &Context, account: AccountId) -> Result<Money, RequestError> {
    let read = |state: &State| -> Result<(Money, Option<Msisdn>), Refusal> {
        let row = state.account(account).ok_or(Refusal::AccountNotFound)?;
        match (row.kind, state.is_kept_by_upp(account)) {
            (AccountKind::StoredValue, true) if row.status == AccountStatus::Closed => Err(Refusal::AccountClosed),
            (AccountKind::StoredValue, is_at_upp) => Ok((row.available, is_at_upp.then_some(row.msisdn))),
            _ => Err(Refusal::AccountKindUnsupported),
        }
    };
    match context.replica.read(read).map_err(RequestError::refused)? {
        (available, None) => Ok(available),
        (_, Some(msisdn)) => balance_at_upp(context, msisdn).await,
    }
}

/// Queries the available balance of a number's account at the UPP.
///
/// # Errors
/// [`Refusal::AccountKindUnsupported`] if no UPP is configured; [`Refusal::AccountNotFound`] if the number has no
/// account there; [`RequestError::Unavailable`] if the UPP does not respond.
pub async fn balance_at_upp(context: &Context, msisdn: Msisdn) -> Result<Money, RequestError> {
    let Some(upp) = &context.rails.upp else {
        return Err(RequestError::refused(Refusal::AccountKindUnsupported));
    };
    match upp.balance(msisdn).await {
        Ok(Some(balance)) => Ok(balance),
        Ok(None) => Err(RequestError::refused(Refusal::AccountNotFound)),
        Err(_) => Err(RequestError::Unavailable("the UPP is not responding".into())),
    }
}
