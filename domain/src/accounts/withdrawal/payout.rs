//! The one rule by which a balance leaves a wallet for its owner.

use crate::accounting::counterparty::Counterparty;
use crate::accounting::events as accounting;
use crate::accounting::settlement::instruct::{SetPayoutAccount, set_payout_account};
use crate::accounting::settlement::{PayoutAccount, SettlementKind, settle};
use crate::accounts::movement::{self, Movement, OpenOrders, Step};
use crate::accounts::withdrawal::CountedPart;
use crate::accounts::withdrawal::{LIMIT_PERIOD_MS, Withdrawal, WithdrawalProof, WithdrawalStatus, credit};
use crate::accounts::{Account, AccountKind, untraced};
use crate::base::ids::{AccountId, IssuedId, Msisdn, WithdrawalId};
use crate::base::money::Money;
use crate::base::refusal::Refusal;
use crate::compliance::blocklist;
use crate::controls::step::{MovementRequest, Party};
use crate::controls::{MovementKind, Permit};
use crate::ledger::LedgerAccount;
use crate::quotas::{Owner, Quota, usage};
use crate::rails::call::{CallStep, Subject};
use crate::rails::calls;
use crate::restore::debt;
use crate::sms::notify;
use crate::sms::templates::SmsContent;
use crate::state::State;
use crate::state::journal::PostingReason;

/// The destination of a balance. The caller has established that it is the owner's.
#[derive(Clone)]
pub(crate) enum Destination {
    /// A bank card or a phone bill.
    External(AccountId),
    /// Another wallet of this province.
    Wallet(AccountId),
    /// Cash from the agent with this name.
    Agent(String),
    /// A bank account with a well-formed number, which is paid through a payout file.
    Bank(Box<PayoutAccount>),
}

impl Destination {
    fn agent(&self) -> Option<Owner> {
        if let Self::Agent(name) = self { name.parse().ok().map(Owner::Named) } else { None }
    }
}

/// A payout that has passed all checks.
pub(crate) struct Payout {
    permit: Permit,
    wallet: AccountId,
    msisdn: Msisdn,
    destination: Destination,
    amount: Money,
    proof: WithdrawalProof,
    counted: Money,
}

/// Checks a payout of `amount` fen, which is positive.
///
/// # Errors
/// The controls of its kind; then [`Refusal::BalanceNotCash`] or [`Refusal::QuotaExceeded`] at an agent, or [`Refusal::ClosingRefundTooLarge`] or
/// [`Refusal::WithdrawalLimitExceeded`] for an external account.
pub(crate) fn check(
    state: &State,
    wallet: &Account,
    destination: Destination,
    amount: Money,
    proof: WithdrawalProof,
) -> Result<Payout, Refusal> {
    let account;
    let (kind, payee) = match destination {
        Destination::External(id) => {
            account = state.known_account(id);
            (MovementKind::Withdrawal, Party::Account(&account))
        }
        Destination::Bank(_) => (MovementKind::Withdrawal, Party::Account(wallet)),
        Destination::Wallet(id) if proof == WithdrawalProof::Checker => {
            account = state.known_account(id);
            (MovementKind::Claim, Party::Account(&account))
        }
        Destination::Wallet(_) | Destination::Agent(_) => (MovementKind::CounterPayout, Party::Other),
    };
    let permit = MovementRequest { kind, payer: Party::Account(wallet), payee, amount }.check(state)?;
    let counted = match destination {
        Destination::External(_) | Destination::Bank(_) => check_limit(state, wallet, amount, proof)?,
        Destination::Agent(_) if amount > state.payable_in_cash(wallet) => return Err(Refusal::BalanceNotCash),
        Destination::Wallet(_) | Destination::Agent(_) => Money::ZERO,
    };
    if let Some(agent) = destination.agent() {
        Quota::AgentPayouts.check(state, agent, usage::whole_yuan(amount))?;
    }
    Ok(Payout { permit, wallet: wallet.id, msisdn: wallet.msisdn, destination, amount, proof, counted })
}

/// Checks the limit of `proof`, which all numbers of a person share, and returns the amount that counts against it.
fn check_limit(state: &State, wallet: &Account, amount: Money, proof: WithdrawalProof) -> Result<Money, Refusal> {
    let (counted, limit, refusal) = match proof {
        WithdrawalProof::Password => (amount, state.policy.closing_refund_max, Refusal::ClosingRefundTooLarge),
        WithdrawalProof::StepUp => (
            untraced::part_of(state, wallet, amount),
            state.compliance.policy.persons.untraced_withdrawal_max,
            Refusal::WithdrawalLimitExceeded,
        ),
        WithdrawalProof::Checker => return Ok(Money::ZERO),
    };
    let parts = state.customer_of(wallet.id).into_iter().flat_map(|code| state.accounts.withdrawals.counted_of(code));
    let recent = parts.filter(|(id, part)| part.proof == proof && is_in_limit_period(state, *id));
    let used: Money = recent.map(|(_, part)| part.amount).sum();
    if counted.is_positive() && used + counted > limit { Err(refusal) } else { Ok(counted) }
}

fn is_in_limit_period(state: &State, id: WithdrawalId) -> bool {
    state.now < id.issued_at().plus_ms(LIMIT_PERIOD_MS)
}

/// Counts a part of a withdrawal against its customer's limit.
fn count(state: &mut State, id: WithdrawalId, part: CountedPart) {
    let customer = state.customer_of(part.wallet).expect("a wallet has an owner");
    let earlier = state.accounts.withdrawals.counted_of(customer).map(|(id, _)| id);
    for expired in earlier.take_while(|id| !is_in_limit_period(state, *id)).collect::<Vec<_>>() {
        state.accounts.withdrawals.counted.remove(&(customer, expired));
    }
    if part.amount.is_positive() {
        state.entry.digest.feed(&part);
        state.accounts.withdrawals.counted.insert((customer, id), part);
    }
}

impl Payout {
    /// Debits the wallet, and credits the destination or queues the call that does.
    pub(crate) fn execute(&self, state: &mut State) {
        let &Self { wallet, msisdn, amount, .. } = self;
        if let Some(agent) = self.destination.agent() {
            Quota::AgentPayouts.count(state, agent, usage::whole_yuan(amount));
        }
        match self.destination {
            Destination::External(destination) => self.start_credit(state, destination),
            Destination::Bank(ref account) => self.start_settlement(state, account),
            Destination::Wallet(destination) => {
                let owner = state.known_account(destination).msisdn;
                self.debit(state, LedgerAccount::Wallet(destination), Some(owner));
                let balance =
                    movement::credit_from_wallet(state, destination, amount, PostingReason::PayOut(wallet), msisdn);
                notify::notify(state, owner, SmsContent::ToppedUp { amount, balance });
            }
            Destination::Agent(ref agent) => {
                self.debit(state, LedgerAccount::AgentCash, None);
                movement::record_payout_agent(state, wallet, agent);
                accounting::cash_paid(state, wallet, msisdn, amount, agent);
            }
        }
    }

    fn debit(&self, state: &mut State, against: LedgerAccount, counterparty: Option<Msisdn>) {
        let &Self { permit, wallet, amount, .. } = self;
        let reason = PostingReason::PayOut(wallet);
        let debit = Movement {
            permit,
            step: Step::PayOut,
            amount,
            reason,
            against,
            counterparty,
            open_orders: OpenOrders::Same,
        };
        movement::move_money(state, wallet, debit);
    }

    fn start_settlement(&self, state: &mut State, account: &PayoutAccount) {
        let change = SetPayoutAccount { counterparty: Counterparty::Owner(self.wallet), account: account.clone() };
        let _ = set_payout_account(state, &change).expect("the rule has checked the wallet and the account number");
        untraced::take_shares(state, self.wallet, self.amount);
        self.debit(state, LedgerAccount::ClaimsPayable, None);
        accounting::claim_settled(state, self.msisdn, self.amount);
        let id = settle::pay(state, &change.counterparty, SettlementKind::Claim, self.amount, Money::ZERO);
        // The owner may have been paid already, by a payout that a restore lost or that the bank executed twice.
        let row = state.settlement(id).expect("just stored").clone();
        debt::deduct(state, row);
        let sms =
            SmsContent::Withdrawal { amount: self.amount, kind: AccountKind::Bank, status: WithdrawalStatus::Paying };
        notify::notify_owner(state, self.wallet, sms);
    }

    fn start_credit(&self, state: &mut State, destination: AccountId) {
        let &Self { permit, wallet, amount, proof, counted, .. } = self;
        let msisdn = state.known_account(destination).msisdn;
        let rail = state.rail_of(destination).expect("an external account has a funding source");
        let id: WithdrawalId = state.ids.issue(state.now, state.province);
        let status = WithdrawalStatus::Paying;
        let row = Withdrawal {
            id,
            msisdn,
            wallet,
            destination,
            amount,
            shares: untraced::take_shares(state, wallet, amount),
            status,
            index: state.index,
            calls: Vec::new(),
        };
        state.accounts.withdrawals.rows.insert(id, row);
        count(state, id, CountedPart { wallet, proof, amount: counted });
        self.debit(state, LedgerAccount::RailReturning(rail), None);
        let call = calls::add_call(state, permit, rail, CallStep::Credit, Subject::Withdrawal(id), amount, None);
        accounting::withdrawal_started(state, id, self.msisdn, call);
        blocklist::hooks::alert_account(state, destination);
        credit::set_status(state, id, status);
    }
}
