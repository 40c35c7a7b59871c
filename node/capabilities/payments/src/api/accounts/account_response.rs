//! Conversion of an account to its API response.

use mpss_client::AccountResponse;
use mpss_core::balance::wallet_balance;
use mpss_core::context::Context;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::{Account, AccountStatus, BusinessDay, Money, ProvinceId, State};

use super::withdrawals::withdrawal_info;

/// Describes `account` on `today` at `log_index`, with the per-payment and daily limit that apply. The balance is
/// included only if the platform holds the funds (`is_held_here`).
pub(crate) fn account_response(
    account: &Account,
    (per_payment, daily): (Money, Money),
    is_held_here: bool,
    today: BusinessDay,
    log_index: u64,
) -> AccountResponse {
    let money = |amount: Money| is_held_here.then(|| amount.into());
    let frozen_until = match account.status {
        AccountStatus::Frozen { until } => until.map(Into::into),
        _ => None,
    };
    AccountResponse {
        account_id: account.id.into(),
        msisdn: account.msisdn.into(),
        kind: account.kind.into(),
        status: account.status.into(),
        frozen_until,
        home_province: account.id.province().unwrap_or(ProvinceId::NATIONAL).into(),
        balance: money(account.available),
        held: money(account.held),
        in_transit: None,
        daily_limit: daily.into(),
        per_payment_limit: per_payment.into(),
        own_daily_limit: (account.daily_limit > daily).then(|| account.daily_limit.into()),
        own_per_payment_limit: (account.per_payment_limit > per_payment).then(|| account.per_payment_limit.into()),
        used_today: account.used_on(today).into(),
        open_orders: account.open_orders,
        opened_at: account.opened_at.into(),
        paid_out: None,
        withdrawal: None,
        log_index,
    }
}

/// Describes `account` as it is in `state`.
pub(crate) fn current_account(state: &State, account: &Account, today: BusinessDay) -> AccountResponse {
    AccountResponse {
        withdrawal: state.newest_withdrawal(account.id).map(withdrawal_info),
        ..account_response(account, state.limits_of(account), state.link(account.id).is_none(), today, state.index())
    }
}

/// Adds the amounts of a wallet that the UPP keeps. The balance is left out if the UPP does not report it.
pub(crate) async fn add_upp_balance(context: &Context, body: &mut AccountResponse) {
    let id = body.account_id.value();
    let in_transit = context.replica.read(|state| {
        let account = state.account(id).filter(|_| state.is_kept_by_upp(id))?;
        Some(account.available + state.in_flight_to_upp(id))
    });
    if let Some(in_transit) = in_transit {
        body.in_transit = Some(in_transit.into());
        body.balance = Box::pin(wallet_balance(context, id)).await.ok().map(Into::into);
    }
}
