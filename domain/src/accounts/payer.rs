//! The authentication of a payer in the home province (source §6.3), which precedes the control step for every kind of
//! purchase, for transfers and for UPP orders.

use crate::accounts::movement::OpenOrders;
use crate::accounts::password::PasswordCheck;
use crate::accounts::{Account, AccountKind, AccountSelector, Attempt, Language, Subscriber, attempts, password_check};
use crate::base::ids::{AccountId, Msisdn, OrderId, PaymentId, ProvinceId, RailName};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::compliance::blocklist;
use crate::compliance::debit_facts::{DebitFacts, Purpose};
use crate::compliance::step_up::hooks::Factors;
use crate::controls::step::{AuthenticatedPayer, MovementRequest, Party};
use crate::controls::{MovementKind, Permit};
use crate::fulfilment::bills::{BillCustomer, BillPayer, allowance};
use crate::fulfilment::payment_codes::{PaymentCode, present};
use crate::ledger::LedgerAccount;
use crate::partners::admission;
use crate::state::State;

/// The payer's authorisation of a payment, which determines the limits that apply.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Authorization {
    /// By the payment password; the account's limits apply.
    Password(PasswordCheck),
    /// A customer's bill, with or without the password; the limits for bills apply.
    Bill(Option<BillCustomer>, Option<PasswordCheck>),
    /// By purchase confirmation (二次确认); the account's limits apply.
    Consent,
    /// By a one-time payment code, with the other province that presents it; the account's limits apply.
    Code(PaymentCode, Option<ProvinceId>),
}

/// The circumstances of a debit that the compliance rules need.
#[derive(Clone, Copy)]
pub(crate) struct DebitContext {
    pub(crate) purpose: Purpose,
    /// The SP of an order that this province serves, or the province that receives the money.
    pub(crate) payee: Party<'static>,
    /// Whether the payer has sent back an SMS code for this debit.
    pub(crate) is_confirmed: bool,
}

impl DebitContext {
    /// Returns the context of a debit that no SMS code has confirmed.
    pub(crate) const fn new(purpose: Purpose, payee: Party<'static>) -> Self {
        Self { purpose, payee, is_confirmed: false }
    }
}

/// A checked payer.
#[derive(Clone, Copy)]
pub(crate) struct Payer {
    pub(crate) id: AccountId,
    pub(crate) kind: AccountKind,
    pub(crate) language: Language,
    /// The rail of an external account; `None` for local stored value, and for a free order.
    pub(crate) rail: Option<RailName>,
    /// For a bill payment, the customer and how the payer was authenticated.
    pub(crate) bill: Option<BillPayer>,
    /// The debit that was checked, which `debit_count::count` must count.
    pub(crate) facts: DebitFacts,
    pub(crate) permit: Permit,
}

/// A payment that has passed all checks.
pub(crate) struct Debit {
    pub(crate) payment: PaymentId,
    pub(crate) order: OrderId,
    pub(crate) serving: ProvinceId,
    pub(crate) msisdn: Msisdn,
    pub(crate) payer: Payer,
    pub(crate) amount: Money,
    pub(crate) epoch: u64,
    pub(crate) against: LedgerAccount,
    pub(crate) open_orders: OpenOrders,
    pub(crate) title: String,
    /// Whether to place only a pre-authorisation hold, to be captured later.
    pub(crate) hold: bool,
}

/// Checks that the subscriber may pay `amount` from the selected account.
///
/// # Errors
/// Steps 7 to 11 of the list in [`crate::orders::purchase`], then [`Refusal::RailBusy`]. After [`Refusal::SmsCodeNeeded`] those steps have
/// passed, and the caller requests a confirmation.
pub(crate) fn check_payer(
    state: &mut State,
    msisdn: Msisdn,
    selector: AccountSelector,
    authorization: Authorization,
    amount: Money,
    context: DebitContext,
) -> Result<Payer, Refusal> {
    // The code comes first, so that a wrong guess is counted and reveals nothing about the account.
    if let Authorization::Code(code, presenter) = authorization {
        present::check_code(state, code, presenter, msisdn, selector, amount)?;
    }
    let Some((mut subscriber, account)) = find_account(state, msisdn, selector) else {
        return Err(refuse_without_account(state, msisdn, authorization));
    };
    let Account { id, kind, per_payment_limit: limit, .. } = account;
    match authorization {
        Authorization::Code(..) => {}
        Authorization::Consent => password_check::check_unlocked(state, msisdn, true)?,
        Authorization::Password(password_check) | Authorization::Bill(_, Some(password_check)) => {
            password_check::check_password(state, &mut subscriber, id, password_check)?;
        }
        Authorization::Bill(customer, None) => {
            allowance::check_without_password(state, &subscriber, limit, customer, amount)?;
        }
    }
    let rail = match kind {
        AccountKind::StoredValue => state.rail_of(id),
        AccountKind::Communication | AccountKind::Bank => {
            Some(state.rail_of(id).ok_or(Refusal::AccountKindUnsupported)?)
        }
    };
    let bill = match authorization {
        Authorization::Password(_) | Authorization::Consent | Authorization::Code(..) => None,
        Authorization::Bill(customer, password_check) => Some(BillPayer {
            customer,
            verifier_version: password_check.map(|password_check| password_check.verifier_version),
        }),
    };
    let factors = match authorization {
        Authorization::Consent => Factors::Sms,
        Authorization::Code(..) | Authorization::Bill(_, None) => Factors::Indirect,
        _ if context.is_confirmed => Factors::PasswordAndSms,
        _ => Factors::Password,
    };
    let DebitContext { purpose, payee, .. } = context;
    let (from_balance, is_bill) = (kind == AccountKind::StoredValue, bill.is_some());
    let facts = DebitFacts { msisdn, account: id, amount, purpose, from_balance, is_bill };
    let authenticated =
        AuthenticatedPayer { account: &account, owner: &subscriber, facts: &facts, factors, is_local: rail.is_none() };
    let kind = if purpose == Purpose::Transfer { MovementKind::TransferOut } else { MovementKind::Purchase };
    let checked = MovementRequest { kind, payer: Party::Authenticated(&authenticated), payee, amount }.check(state);
    if !matches!(checked, Err(Refusal::TransactionNotAllowed)) {
        blocklist::hooks::alert_account(state, id);
    }
    // Without the password, the refusal must not reveal the account's status, its balance or any rule.
    let is_unproved = matches!(authorization, Authorization::Bill(_, None));
    let permit = checked.map_err(|refusal| if is_unproved { Refusal::PasswordNeeded } else { refusal })?;
    let payer = Payer { id, kind: account.kind, language: subscriber.language, rail, bill, facts, permit };
    if amount == Money::ZERO {
        attempts::check(state, msisdn, Attempt::FreeOrder, 1)?;
        return Ok(Payer { rail: None, ..payer });
    }
    rail.map_or(Ok(()), |rail| admission::check_rail(state, rail))?;
    Ok(payer)
}

/// Returns the subscriber, and the selected account if it is the subscriber's.
fn find_account(state: &State, msisdn: Msisdn, selector: AccountSelector) -> Option<(Subscriber, Account)> {
    let subscriber = state.subscriber(msisdn)?;
    let account = state.account(subscriber.account_id(selector)?)?;
    (account.msisdn == msisdn).then_some((subscriber, account))
}

/// Returns the refusal for a missing account. Only a caller with the subscriber's proof learns that it is missing.
fn refuse_without_account(state: &mut State, msisdn: Msisdn, authorization: Authorization) -> Refusal {
    let proof = match authorization {
        Authorization::Code(..) => Ok(()),
        Authorization::Consent => password_check::check_unlocked(state, msisdn, true),
        Authorization::Password(check) | Authorization::Bill(_, Some(check)) => {
            password_check::check_password_of(state, msisdn, check)
        }
        Authorization::Bill(_, None) => {
            password_check::check_unlocked(state, msisdn, true).and(Err(Refusal::PasswordNeeded))
        }
    };
    proof.err().unwrap_or(Refusal::AccountNotFound)
}
