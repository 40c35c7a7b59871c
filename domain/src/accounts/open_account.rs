//! 开户, account opening (source §5.1).

use crate::accounts::movement;
use crate::accounts::password::{Credential, PasswordCheck, PasswordVerifier};
use crate::accounts::{
    Account, AccountKind, AccountSelector, AccountStatus, Language, Limits, Subscriber, Tier, password_check, real_name,
};
use crate::base::ids::{AccountId, Msisdn};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::base::time::{BusinessDay, LogTime};
use crate::compliance::automatic_limits;
use crate::compliance::disclosures;
use crate::compliance::persons;
use crate::fulfilment::lottery::awards;
use crate::number_plan::home_check;
use crate::quotas::{Owner, Quota};
use crate::rails::funding::{FundingSource, Link};
use crate::sms;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::journal::AccountChange;
use crate::state::outcome::{AccountView, Outcome};
use crate::support::recovery::guards;
use serde::{Deserialize, Serialize};

/// 开户, account opening. Runs in the home province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct OpenAccount {
    /// The subscriber's number.
    pub msisdn: Msisdn,
    /// Kind of account to open.
    pub kind: AccountKind,
    /// Real-name tier of a new subscriber; an existing subscriber's tier is unchanged (`real_name.rs`).
    pub tier: Tier,
    /// Language of SMS.
    pub language: Language,
    /// Verifier of the new payment password; used when the subscriber has none yet.
    pub verifier: PasswordVerifier,
    /// Result of checking the payment password; used when the subscriber has one.
    pub password_check: PasswordCheck,
    /// Per-payment limit, in fen; `None` for the maximum.
    pub per_payment_limit: Option<Money>,
    /// Daily limit, in fen; `None` for the maximum.
    pub daily_limit: Option<Money>,
    /// The external source of the funds, which the proposer has verified; `None` for stored value that is kept here.
    pub funding: Option<FundingSource>,
}

/// Checks a per-payment and a daily limit against the policy's maximums.
///
/// # Errors
/// [`Refusal::InvalidLimit`], then [`Refusal::LimitAboveMaximum`].
pub(crate) fn check_limits((per_payment, daily): (Money, Money), limits: &Limits) -> Result<(), Refusal> {
    if !per_payment.is_positive() || per_payment > daily {
        return Err(Refusal::InvalidLimit);
    }
    if per_payment > limits.per_payment || daily > limits.daily {
        return Err(Refusal::LimitAboveMaximum);
    }
    Ok(())
}

/// Opens an account. A subscriber who closed an account may open a new one with a new id; later refunds still go to the
/// closed account.
///
/// # Errors
/// Checks in this order: number ([`home_check::check_home_is_here`]), kind, existing account, password of an existing
/// subscriber, loss report, a recent reset if the funds are external, limits, quota.
pub(crate) fn open_account(state: &mut State, opening: &OpenAccount) -> Result<Outcome, Refusal> {
    if opening.kind != opening.funding.as_ref().map_or(AccountKind::StoredValue, FundingSource::account_kind) {
        home_check::check_home_is_here(state, opening.msisdn)?;
        return Err(Refusal::AccountKindUnsupported);
    }
    let id = open(state, opening)?;
    if let Some(funding) = opening.funding.clone() {
        state.rails.links.insert(id, &Link { source: funding, open_calls: 0 });
    }
    Ok(view_of(state, id, Money::ZERO))
}

fn open(state: &mut State, opening: &OpenAccount) -> Result<AccountId, Refusal> {
    let &OpenAccount { msisdn, kind, tier, language, .. } = opening;
    home_check::check_home_is_here(state, msisdn)?;
    let mut known = state.subscriber(msisdn);
    let mut used = (Money::ZERO, BusinessDay(0));
    if let Some(subscriber) = &mut known {
        let accounts = subscriber.accounts;
        let same_kind = accounts[kind as usize].and_then(|id| state.account(id));
        if same_kind.is_some_and(|account| account.status != AccountStatus::Closed) {
            return Err(Refusal::AccountExists);
        }
        // Carry today's usage over, so that reopening does not reset the daily limit.
        if let Some(closed) = same_kind {
            used = (closed.used, closed.used_day);
        }
        let newest = accounts.into_iter().flatten().max().expect("a subscriber has had an account");
        password_check::check_password(state, subscriber, newest, opening.password_check)?;
        guards::check_not_lost(state, msisdn)?;
        if opening.funding.is_some() {
            guards::check_unrestricted(state, msisdn)?;
        }
    }
    let tier = real_name::tier_at_opening(state, msisdn, tier);
    let limits = state.policy.limits(kind, tier);
    let daily = opening.daily_limit.unwrap_or(limits.daily);
    let per_payment = opening.per_payment_limit.unwrap_or(limits.per_payment.min(daily));
    check_limits((per_payment, daily), limits)?;
    if known.as_ref().is_some_and(|subscriber| subscriber.accounts[kind as usize].is_some()) {
        Quota::SubscriberReopenings.take(state, Owner::Subscriber(msisdn), 1)?;
    }

    // All checks have passed; nothing below may fail.
    let id: AccountId = state.ids.issue(state.now, state.province);
    if known.is_none() {
        register(state, msisdn, tier, language, &opening.verifier, kind);
    }
    // The new account may replace the only one that records the subscriber's choice.
    if !state.allows_password_free(msisdn) {
        state.compliance.tills.password_only.insert(id, ());
    }
    let default = state.select_account(msisdn, AccountSelector::Default);
    let has_default = default.is_some_and(|account| account.status != AccountStatus::Closed);
    state.accounts.update_subscriber(msisdn, |subscriber| {
        if !has_default {
            subscriber.default_kind = kind;
        }
        (subscriber.tier, subscriber.language) = (tier, language);
    });
    let opened_at = state.now;
    insert_account(
        state,
        NewAccount { id, msisdn, kind, per_payment_limit: per_payment, daily_limit: daily, used, opened_at },
    );
    persons::rows::on_limits_chosen(state, id, opening.per_payment_limit, opening.daily_limit);
    automatic_limits::assess::on_account_opened(state, msisdn);
    let limits = state.limits_of(&state.account(id).expect("just inserted"));
    sms::notify::notify(state, msisdn, SmsContent::AccountOpened { kind, limits });
    disclosures::accept::on_account_opened(state, id);
    if !has_default {
        disclosures::notices::on_first_account(state, msisdn);
    }
    awards::credit::wake_prizes(state, msisdn);
    Ok(id)
}

/// The fields in which new accounts differ.
#[derive(Clone, Copy)]
pub(crate) struct NewAccount {
    pub(crate) id: AccountId,
    pub(crate) msisdn: Msisdn,
    pub(crate) kind: AccountKind,
    pub(crate) per_payment_limit: Money,
    pub(crate) daily_limit: Money,
    /// The amount that counts against the daily limit, and its day.
    pub(crate) used: (Money, BusinessDay),
    pub(crate) opened_at: LogTime,
}

/// Gives a registered subscriber an active, empty account, and records its opening.
pub(crate) fn insert_account(state: &mut State, new: NewAccount) {
    let NewAccount { id, msisdn, kind, per_payment_limit, daily_limit, used, opened_at } = new;
    state.accounts.update_subscriber(msisdn, |row| row.accounts[kind as usize] = Some(id));
    let account = Account {
        id,
        msisdn,
        kind,
        status: AccountStatus::Active,
        available: Money::ZERO,
        held: Money::ZERO,
        per_payment_limit,
        daily_limit,
        used: used.0,
        used_day: used.1,
        open_orders: 0,
        opened_at,
        accepted_agreement: None,
        last_record: None,
    };
    state.accounts.by_id.insert(id, &account);
    movement::record_change(state, id, AccountChange::Opened);
}

/// Creates an unverified subscriber, with a customer code and the payment password.
pub(crate) fn register(
    state: &mut State,
    msisdn: Msisdn,
    tier: Tier,
    language: Language,
    verifier: &PasswordVerifier,
    default_kind: AccountKind,
) {
    let subscriber = Subscriber {
        msisdn,
        customer_code: persons::rows::issue_code(state),
        tier,
        language,
        credential: Credential {
            version: state.password_version(msisdn),
            verifier: verifier.clone(),
            failures: 0,
            failures_day: BusinessDay(0),
            locked_until: LogTime(0),
            owner_failures: 0,
            has_unproven_number: false,
            sign_outs: 0,
            restricted_until: state.cooling_off_until(msisdn).unwrap_or(LogTime(0)),
            spent_while_restricted: Money::ZERO,
        },
        accounts: [None; 3],
        default_kind,
    };
    state.accounts.subscribers.insert(msisdn, &subscriber);
    state.compliance.persons.unverified += 1;
}

/// Returns a snapshot of the account as a command's outcome. The usage is normalised to today, so that the reply can be
/// replayed on a later day.
pub(crate) fn view_of(state: &State, id: AccountId, paid_out: Money) -> Outcome {
    let mut account = state.account(id).expect("the rule has looked up the account");
    let today = state.now.business_day();
    (account.used, account.used_day) = (account.used_on(today), today);
    let withdrawal = state.newest_withdrawal(id);
    let withdrawal =
        withdrawal.filter(|newest| state.withdrawal(newest.id).is_some_and(|row| row.index == state.index));
    Outcome::Account(Box::new(AccountView { limits: state.limits_of(&account), account, paid_out, withdrawal }))
}
