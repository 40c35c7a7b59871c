//! The control step: checks a movement against its row of the table, and issues its permit. It changes nothing.

use crate::accounting::balancing::queries::wallet_debt;
use crate::accounting::counterparty::Counterparty;
use crate::accounting::exposure;
use crate::accounts::{Account, AccountStatus, Subscriber, movement};
use crate::base::ids::{CorporateId, ProvinceId, SpId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::compliance::blocklist::Flow;
use crate::compliance::debit_facts::DebitFacts;
use crate::compliance::step_up::hooks::Factors;
use crate::compliance::{automatic_limits, persons, step_up};
use crate::controls::{Control, MovementKind, Permit, Side};
use crate::corporate::customers::CustomerStatus;
use crate::fulfilment::bills::allowance;
use crate::orders::Order;
use crate::restore::hold;
use crate::state::State;
use crate::support::disputes::queries::amount_at_stake;
use crate::support::recovery::guards;

/// A movement of money that a rule is about to make.
#[derive(Clone, Copy)]
pub(crate) struct MovementRequest<'a> {
    pub(crate) kind: MovementKind,
    pub(crate) payer: Party<'a>,
    pub(crate) payee: Party<'a>,
    /// In fen; zero for a free order.
    pub(crate) amount: Money,
}

/// The payer or the payee of a movement.
#[derive(Clone, Copy)]
pub(crate) enum Party<'a> {
    /// A subscriber who pays an order or a transfer.
    Authenticated(&'a AuthenticatedPayer<'a>),
    /// An account of a current or former subscriber.
    Account(&'a Account),
    Merchant(SpId),
    PrizePool(SpId),
    Company(CorporateId),
    /// A cash agent, by its name.
    Agent(&'a str),
    /// Another province, or this one.
    Province(ProvinceId),
    /// A provider, or a party that another movement has checked.
    Other,
}

/// A subscriber who has authorised a debit.
pub(crate) struct AuthenticatedPayer<'a> {
    pub(crate) account: &'a Account,
    pub(crate) owner: &'a Subscriber,
    pub(crate) facts: &'a DebitFacts,
    pub(crate) factors: Factors,
    /// Whether this province holds the funds. A provider checks its own.
    pub(crate) is_local: bool,
}

impl<'a> Party<'a> {
    pub(crate) const fn of_counterparty(counterparty: &Counterparty) -> Self {
        match *counterparty {
            Counterparty::Sp(sp) => Self::Merchant(sp),
            Counterparty::Province(province) => Self::Province(province),
            _ => Self::Other,
        }
    }

    const fn account(self) -> Option<&'a Account> {
        match self {
            Self::Authenticated(payer) => Some(payer.account),
            Self::Account(account) => Some(account),
            _ => None,
        }
    }
}

impl MovementRequest<'_> {
    /// Runs the controls of the movement's kind.
    ///
    /// # Errors
    /// The refusal of the first control that fails.
    pub(crate) fn check(&self, state: &State) -> Result<Permit, Refusal> {
        for &(side, control) in self.kind.controls() {
            let (party, flow) = match side {
                Side::Payer => (self.payer, Flow::Debit),
                Side::Payee => (self.payee, Flow::Credit),
            };
            match control {
                Control::Connection => check_connection(state, party),
                Control::Status => check_status(state, party),
                Control::AccountFreeze => check_account_freeze(party),
                Control::Blocklist => check_blocklist(state, party, flow),
                Control::Limits => check_limits(state, party, self.amount),
                Control::Spending => check_spending(state, party, self.amount),
                Control::Funds => check_funds(state, party, self.amount),
                Control::Recovery => check_recovery(state, party, self.amount),
                Control::StepUp => check_step_up(state, party),
                Control::BalanceLimit => self.check_balance_limit(state, party),
                Control::RiskHold => check_risk_hold(state, party),
                Control::Exposure => check_exposure(state, party, self.amount),
                Control::Withholding => check_withholding(state, party),
                Control::Mandate => check_mandate(state, party),
                Control::RestoreHold => check_restore_hold(state, party, self.amount),
            }
            .map_err(|refusal| self.reported(control, refusal))?;
        }
        Ok(Permit { kind: self.kind, payer: self.payer.account().map(|account| account.id) })
    }

    /// Returns a control's refusal as the movement's caller gets it.
    const fn reported(&self, control: Control, refusal: Refusal) -> Refusal {
        match (self.kind, control) {
            // The payer must not learn that the payee is listed.
            (MovementKind::TransferIn, Control::Status | Control::Blocklist) => Refusal::PayeeNotActive,
            (MovementKind::TransferIn, Control::BalanceLimit) => Refusal::PayeeLimitExceeded,
            (MovementKind::Payout | MovementKind::PoolWithdrawal, Control::Blocklist | Control::AccountFreeze) => {
                Refusal::PayoutBlocked
            }
            // The merchant must not learn that it is listed.
            (MovementKind::MerchantReturn, _) => Refusal::SpFundsInsufficient,
            _ => refusal,
        }
    }

    fn check_balance_limit(&self, state: &State, party: Party<'_>) -> Result<(), Refusal> {
        let Some(account) = party.account() else { return Ok(()) };
        // A prize goes directly to the provider of an external account, which enforces its own maximum.
        let is_external = self.kind == MovementKind::Prize && state.link(account.id).is_some();
        ensure(
            is_external || movement::fits_balance_limit(state, account.id, self.amount),
            Refusal::BalanceLimitExceeded,
        )
    }
}

const fn ensure(holds: bool, refusal: Refusal) -> Result<(), Refusal> {
    if holds { Ok(()) } else { Err(refusal) }
}

fn check_connection(state: &State, party: Party<'_>) -> Result<(), Refusal> {
    if let Party::Province(province) = party { state.check_connected(province) } else { Ok(()) }
}

fn check_status(state: &State, party: Party<'_>) -> Result<(), Refusal> {
    match party {
        Party::Merchant(sp) | Party::PrizePool(sp) => {
            ensure(state.sp(sp).is_some_and(|sp| !sp.suspended), Refusal::SpSuspended)
        }
        Party::Company(id) => {
            let status = state.corporate_customer(id).ok_or(Refusal::CorporateNotFound)?.status;
            ensure(!matches!(status, CustomerStatus::Suspended | CustomerStatus::Closed), Refusal::CorporateNotActive)
        }
        _ => party.account().map_or(Ok(()), Account::check_active),
    }
}

fn check_account_freeze(party: Party<'_>) -> Result<(), Refusal> {
    let is_frozen = party.account().is_some_and(|account| matches!(account.status, AccountStatus::Frozen { .. }));
    ensure(!is_frozen, Refusal::AccountFrozen)
}

fn check_blocklist(state: &State, party: Party<'_>, flow: Flow) -> Result<(), Refusal> {
    let entry = match party {
        Party::Merchant(sp) | Party::PrizePool(sp) => state.sp_block(sp, flow),
        _ => party.account().and_then(|account| state.account_block(account.id, flow)),
    };
    ensure(entry.is_none(), Refusal::TransactionNotAllowed)
}

fn check_limits(state: &State, party: Party<'_>, amount: Money) -> Result<(), Refusal> {
    let (account, tier) = match party {
        Party::Authenticated(payer) if payer.facts.is_bill => {
            return allowance::check_bill_limits(state, payer.owner, payer.account.kind, amount);
        }
        Party::Authenticated(payer) => (payer.account, payer.owner.tier),
        Party::Account(account) => (account, state.subscriber(account.msisdn).ok_or(Refusal::AccountNotFound)?.tier),
        _ => return Ok(()),
    };
    account.check_debit(amount, state.now.business_day(), state.policy.limits(account.kind, tier), false)?;
    automatic_limits::hooks::check_amount(state, account, amount)
}

fn check_spending(state: &State, party: Party<'_>, amount: Money) -> Result<(), Refusal> {
    match party {
        Party::Authenticated(payer) => persons::hooks::check_debit(state, payer.facts),
        Party::Account(account) => persons::hooks::check_debit(state, &DebitFacts::of_sweep(account, amount)),
        _ => Ok(()),
    }
}

fn check_funds(state: &State, party: Party<'_>, amount: Money) -> Result<(), Refusal> {
    let amount = match party.account() {
        Some(wallet) if amount.is_positive() => amount + wallet_debt(state, wallet.id),
        _ => amount,
    };
    match party {
        Party::Authenticated(payer) => payer.account.check_funds(amount, payer.is_local),
        Party::Account(account) => account.check_funds(amount, true),
        Party::PrizePool(sp) => ensure(amount <= state.prize_pool(sp), Refusal::PoolTooSmall),
        _ => Ok(()),
    }
}

fn check_recovery(state: &State, party: Party<'_>, amount: Money) -> Result<(), Refusal> {
    match party {
        Party::Authenticated(payer) => {
            state.restriction_of(&payer.owner.credential, payer.account.kind, amount, state.now).map_or(Ok(()), Err)
        }
        // The restrictions of a number belong to its current owner.
        Party::Account(account) if state.former_owner_of(account.id).is_none() => {
            guards::check_unrestricted(state, account.msisdn)
        }
        _ => Ok(()),
    }
}

fn check_step_up(state: &State, party: Party<'_>) -> Result<(), Refusal> {
    let Party::Authenticated(payer) = party else { return Err(Refusal::PasswordNeeded) };
    step_up::hooks::check_debit(state, payer.facts, payer.factors)
}

fn check_mandate(state: &State, party: Party<'_>) -> Result<(), Refusal> {
    let Party::Company(id) = party else { return Ok(()) };
    ensure(state.corporate_customer(id).is_some_and(|row| row.can_debit()), Refusal::MandateMissing)
}

/// The lost group may have paid the same money already.
fn check_restore_hold(state: &State, party: Party<'_>, amount: Money) -> Result<(), Refusal> {
    match party {
        Party::Account(_) => ensure(state.restore.hold.is_none(), Refusal::PayoutsHeld),
        Party::PrizePool(_) => hold::check_withdrawal_released(state, amount),
        _ => state.check_payouts_released(),
    }
}

fn check_risk_hold(state: &State, party: Party<'_>) -> Result<(), Refusal> {
    ensure(!matches!(party, Party::Merchant(sp) if state.is_suspended_for_risk(sp)), Refusal::PayoutBlocked)
}

fn check_withholding(state: &State, party: Party<'_>) -> Result<(), Refusal> {
    ensure(
        !matches!(party, Party::Merchant(sp) if exposure::amount_to_withhold(state, sp).is_positive()),
        Refusal::PayoutBlocked,
    )
}

fn check_exposure(state: &State, party: Party<'_>, amount: Money) -> Result<(), Refusal> {
    let debtor = match party {
        Party::Merchant(sp) => Counterparty::Sp(sp),
        Party::Agent(name) => Counterparty::agent(name),
        Party::Province(province) if province != state.province && amount.is_positive() => {
            Counterparty::Province(province)
        }
        _ => return Ok(()),
    };
    ensure(exposure::is_within_exposure_limit(state, &debtor, amount), Refusal::ExposureLimitExceeded)
}

/// Checks that an order's SP may return `amount` of it without a checker.
///
/// # Errors
/// [`Refusal::SpFundsInsufficient`].
pub(crate) fn check_merchant_return(state: &State, order: &Order, amount: Money) -> Result<Permit, Refusal> {
    // An undelivered order is not settled, so its own payment covers it.
    if !order.was_delivered() || !amount.is_positive() {
        return Ok(Permit::COMPENSATION);
    }
    // The exposure already includes the buyer's claims, which this return satisfies. It does not satisfy a bank's.
    let claims = state.disputes_of_order(order.id).filter(|row| row.chargeback.is_none());
    let disputed: Money = claims.map(|row| amount_at_stake(state, row)).sum();
    let amount = (amount - disputed).max(Money::ZERO);
    MovementRequest {
        kind: MovementKind::MerchantReturn,
        payer: Party::Merchant(order.sp),
        payee: Party::Other,
        amount,
    }
    .check(state)
}
