//! Conversion of an account to its API response.

use mpss_api_types::AccountResponse;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::{Account, AccountStatus, BusinessDay, Money, ProvinceId};

/// Describes `account` on `today` at `log_index`. The balance is included only if the platform holds the funds
/// (`is_held_here`).
pub(crate) fn account_response(
    account: &Account,
    is_held_here: bool,
    today: BusinessDay,
    log_index: u64,
) -> AccountResponse {
    let money = |amount: Money| is_held_here.then(|| amount.to_string());
    let frozen_until = match account.status {
        AccountStatus::Frozen { until } => until.map(|until| until.to_string()),
        _ => None,
    };
    AccountResponse {
        account_id: account.id.to_string(),
        msisdn: account.msisdn.to_string(),
        kind: account.kind.name().to_owned(),
        status: account.status.name().to_owned(),
        frozen_until,
        home_province: account.id.province().unwrap_or(ProvinceId::NATIONAL).to_string(),
        balance: money(account.available),
        held: money(account.held),
        daily_limit: account.daily_limit.to_string(),
        per_payment_limit: account.per_payment_limit.to_string(),
        used_today: account.used_on(today).to_string(),
        open_orders: account.open_orders,
        opened_at: account.opened_at.to_string(),
        paid_out: None,
        log_index,
    }
}
