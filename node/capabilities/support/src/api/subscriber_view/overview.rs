//! A subscriber's accounts, locks and SMS, and the rule that would refuse a purchase now.

use axum::extract::State;
use mpss_api::access::{Route, route};
use mpss_api::api_request::{ApiRequest, HandlerResult};
use mpss_api::api_state::ApiState;
use mpss_client::support::subscriber_view::{AccountOverview, SmsOverview, SubscriberOverview};
use mpss_core::balance::wallet_balance;
use mpss_core::request_error::RequestError;
use mpss_domain::accounts::Language;
use mpss_domain::compliance::blocklist::Flow;
use mpss_domain::rails::funding::FundingSource;
use mpss_domain::{
    Account, AccountStatus, Effect, EffectId, LogTime, Money, Msisdn, State as ProvinceState, Subscriber,
};
use mpss_http::validation::amount::amount;
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem, response};
use mpss_values as values;
use mpss_values::{FreezeOrigin, SmsStatus};

use super::for_caller;
use crate::api::why::{of_refusal, with_entry};

/// Maximum number of SMS in a response.
const SMS_MAX: usize = 20;

/// Maximum number of outbox rows that one request examines.
const EFFECTS_MAX: usize = 100_000;

pub(super) fn routes() -> Vec<Route> {
    vec![route!(show, SubscriberRead).forward_by_msisdn().delegated()]
}

/// Get the overview of a subscriber.
///
/// Has the accounts with their limits, all locks and freezes, and the delivery status of recent SMS. For each account it
/// names the rule that would refuse a purchase with the correct password now.
#[utoipa::path(
    get, path = "/v1/subscribers/{msisdn}/overview", tag = "support", operation_id = "get_subscriber_overview",
    params(
        ("msisdn" = values::PhoneNumber, Path, description = "The number", example = "18912345678"),
        ("amount" = Option<String>, Query, pattern = "^(0[.](0[1-9]|[1-9][0-9]?)|[1-9][0-9]{0,4}([.][0-9]{1,2})?)$", description = "The amount of that purchase, in yuan; default 0.01", example = "60.00"),
    ),
    responses((status = 200, description = "The overview", body = SubscriberOverview)),
)]
async fn show(State(api): State<ApiState>, call: ApiRequest) -> HandlerResult {
    let (query, msisdn) = (call.query(&["amount"])?, call.msisdn()?);
    let wanted = query.get("amount").map_or(Ok(Money::fen(1)), |text| amount("amount", text))?;
    let wanted = field::within("amount", wanted, Money::fen(1)..=Money::fen(9_999_999))?;
    api.admit(call.source(), msisdn.number())?;
    // The queries run on a copy, so that they block no other request.
    let copy = api.context.replica.read_linearizable(|state| Box::new(state.clone()));
    let state = copy.await.map_err(RequestError::from)?;
    let now = state.now().max(api.wall_time());
    let Some(subscriber) = state.subscriber(msisdn) else {
        state.home_of(msisdn).map_err(|refusal| Problem::refused(refusal).for_path_resource())?;
        return Err(ErrorCode::SubscriberNotFound.into());
    };
    let mut accounts = Vec::new();
    for id in subscriber.accounts.into_iter().flatten() {
        let Some(account) = state.account(id) else { continue };
        let mut row = describe_account(&call, &state, &subscriber, &account, wanted, now);
        if state.is_kept_by_upp(account.id) {
            let balance = Box::pin(wallet_balance(&api.context, account.id)).await.ok();
            let accepted = payable(&state, &account, now);
            row.payable = balance.map_or(accepted, |balance| balance.min(accepted)).into();
            row.balance = balance.map(Into::into);
        }
        accounts.push(row);
    }
    accounts.sort_by_key(|account| !account.is_default);
    let (credential, recovery) = (&subscriber.credential, state.recovery_status(msisdn, now).unwrap_or_default());
    Ok(response::found(&SubscriberOverview {
        msisdn: msisdn.into(),
        home_province: state.province().into(),
        customer_code: state.public_code(subscriber.customer_code).to_string(),
        tier: subscriber.tier.into(),
        language: if subscriber.language == Language::English {
            values::Language::English
        } else {
            values::Language::Chinese
        },
        password_locked_until: (credential.locked_until > now).then(|| credential.locked_until.into()),
        password_failures: if credential.failures_day == now.business_day() { credential.failures } else { 0 },
        password_failures_max: state.policy().password_failures_max,
        has_new_sim: state.has_new_sim(msisdn),
        loss_reported_at: recovery.loss.map(|report| report.at.into()),
        restricted_until: recovery.restricted_until.map(Into::into),
        accounts,
        sms: recent_sms(&state, msisdn),
        log_index: state.index(),
    }))
}

fn describe_account(
    call: &ApiRequest,
    state: &ProvinceState,
    subscriber: &Subscriber,
    account: &Account,
    wanted: Money,
    now: LogTime,
) -> AccountOverview {
    let today = now.business_day();
    let source = state.link(account.id).map(|link| link.source);
    let (per_payment, daily) = state.limits_of(account);
    let (frozen_by, name, frozen_until) = match account.status {
        AccountStatus::Frozen { until } => {
            let (party, name) = freezing_party(state, account);
            (Some(party), name, until)
        }
        _ => (None, None, None),
    };
    let refusal = state.would_refuse(account.msisdn, account.kind, wanted, now);
    let entry =
        state.account_block(account.id, Flow::Debit).filter(|entry| now < entry.until).map(|entry| entry.number);
    AccountOverview {
        account_id: account.id.into(),
        kind: account.kind.into(),
        status: account.status.into(),
        is_default: account.kind == subscriber.default_kind,
        card_last_four: if let Some(FundingSource::Card(card)) = &source { Some(card.last_four.clone()) } else { None },
        balance: source.is_none().then(|| account.available.into()),
        held: source.is_none().then(|| account.held.into()),
        per_payment_limit: per_payment.into(),
        daily_limit: daily.into(),
        used_today: account.used_on(today).into(),
        bill_daily_limit: state.bill_policy().limits(account.kind, subscriber.tier).daily.into(),
        bills_today: state.bill_usage(account.msisdn, account.kind, today).all.into(),
        payable: payable(state, account, now).into(),
        frozen_by,
        frozen_by_name: name.filter(|_| call.caller.principal().is_some()),
        frozen_until: frozen_until.map(Into::into),
        refusal: refusal.map(|refusal| for_caller(call, with_entry(call, state, entry, of_refusal(refusal)))),
    }
}

/// Returns the party that has frozen an account, and its name.
fn freezing_party(state: &ProvinceState, account: &Account) -> (FreezeOrigin, Option<String>) {
    let loss = state.loss_report(account.msisdn).filter(|report| report.accounts.contains(&account.id));
    match (state.account_frozen_by(account.id), loss) {
        (Some("bank"), _) => (FreezeOrigin::Bank, None),
        (Some(actor), _) => match actor.strip_prefix("bank:") {
            Some(bank) => (FreezeOrigin::Bank, Some(bank.to_owned())),
            None => (FreezeOrigin::Staff, Some(actor.to_owned())),
        },
        (None, Some(report)) => (FreezeOrigin::LossReport, Some(report.by.to_string())),
        (None, None) => (FreezeOrigin::Subscriber, None),
    }
}

/// Returns the largest purchase that the rules accept now. It equals one of the figures that can refuse a purchase, so
/// the rules are asked about each.
fn payable(state: &ProvinceState, account: &Account, now: LogTime) -> Money {
    let (per_payment, daily) = state.limits_of(account);
    let left = daily - account.used_on(now.business_day());
    let after_reset = state.subscriber(account.msisdn).map(|owner| state.allowance_after_reset(&owner.credential));
    let figures = [per_payment, left, account.available, after_reset.unwrap_or(Money::ZERO)];
    let is_accepted = |figure: &Money| {
        figure.is_positive() && state.would_refuse(account.msisdn, account.kind, *figure, now).is_none()
    };
    figures.into_iter().filter(is_accepted).max().unwrap_or(Money::ZERO)
}

/// Returns the newest SMS to the number's current owner, including those that are not submitted yet.
fn recent_sms(state: &ProvinceState, msisdn: Msisdn) -> Vec<SmsOverview> {
    let submitted =
        state.sms_records_of(msisdn).map(|sms| (sms.id, sms.at, sms.topic, sms.status.into(), sms.reason.clone()));
    let waiting = state.effects_from(EffectId(0)).take(EFFECTS_MAX).filter_map(|row| match &row.effect {
        Effect::Sms { to, content, .. } if *to == msisdn && state.sms_record(row.id).is_none() => {
            Some((row.id, row.at, content.topic(), SmsStatus::Waiting, None))
        }
        _ => None,
    });
    let since = state.owned_since(msisdn);
    let mut all: Vec<_> = submitted.chain(waiting).filter(|(_, at, ..)| *at >= since).collect();
    all.sort_by_key(|(id, ..)| *id);
    let newest = all.into_iter().rev().take(SMS_MAX);
    newest
        .map(|(_, at, topic, status, reason)| SmsOverview { at: at.into(), topic: topic.into(), status, reason })
        .collect()
}
