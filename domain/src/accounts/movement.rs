//! Movements of stored value. Every balance change goes through this module, which updates the account, the ledger, the
//! statement and the daily usage together.

use mpss_mutants::mutant;

use crate::accounts::Account;
use crate::accounts::cash::CashFlow;
use crate::accounts::untraced::UntracedFlow;
use crate::base::ids::{AccountId, IssuedId, Msisdn, TopUpId};
use crate::base::money::Money;
use crate::base::time::{BusinessDay, LogTime};
use crate::compliance::blocklist;
use crate::controls::Permit;
use crate::ledger::LedgerAccount;
use crate::rails::funding::FundingSource;
use crate::rails::stored_value::{Rail, StoredValue};
use crate::rails::{bank_top_up, recharge};
use crate::state::State;
use crate::state::journal::{AccountChange, JournalBody, PostingReason, StatementLine, TopUpSource};
use crate::state::timer::{Timer, TimerKind};

/// The daily limit that a debit counts against.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LimitScope {
    /// The account's daily limit.
    Daily,
    /// A separate limit, such as that of bills, or one that the caller has counted.
    Separate,
}

/// The kind of movement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Step {
    /// Debit.
    Debit(LimitScope),
    /// Pre-authorisation hold.
    Hold(LimitScope),
    /// Capture of held money.
    CaptureHeld,
    /// Release of a hold, with the day whose limit it counted against; `None` for a separate limit.
    ReleaseHeld(Option<BusinessDay>),
    /// Withdrawal; counts against no limit.
    PayOut,
    /// Reversal of a debit, with the day whose limit it counted against; `None` for a separate limit.
    Reverse(Option<BusinessDay>),
    /// Credit.
    Credit,
    /// Return of a withdrawal. The caller restores the cash share and the untraced share.
    PayBack,
}

/// The effect of a movement on the account's number of open orders.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OpenOrders {
    Same,
    OneMore,
    OneLess,
}

/// One movement of a subscriber's money.
#[derive(Debug)]
pub(crate) struct Movement {
    pub(crate) permit: Permit,
    pub(crate) step: Step,
    pub(crate) amount: Money,
    pub(crate) reason: PostingReason,
    /// The contra account in the ledger.
    pub(crate) against: LedgerAccount,
    pub(crate) counterparty: Option<Msisdn>,
    pub(crate) open_orders: OpenOrders,
}

impl Movement {
    /// Returns the movement's effect on the account's untraced share.
    fn untraced_flow(&self, state: &State) -> UntracedFlow {
        match (self.step, &self.reason) {
            (Step::Credit, PostingReason::Transfer(_)) => UntracedFlow::Received,
            (Step::Credit, PostingReason::TopUp(id)) if state.recharge(*id).is_some() => UntracedFlow::Received,
            (Step::Credit, PostingReason::TopUp(_) | PostingReason::Award(_)) | (Step::PayOut | Step::PayBack, _) => {
                UntracedFlow::Traced
            }
            _ => UntracedFlow::SpentOrReturned,
        }
    }

    /// Returns the movement's effect on the account's cash share.
    fn cash_flow(&self) -> CashFlow {
        let in_cash = self.against == LedgerAccount::AgentCash;
        match (self.step, &self.reason) {
            (Step::Credit, _) if in_cash => CashFlow::Cash(self.amount),
            (Step::PayOut, _) if in_cash => CashFlow::Cash(-self.amount),
            (
                Step::Credit,
                PostingReason::TopUp(_)
                | PostingReason::Award(_)
                | PostingReason::Transfer(_)
                | PostingReason::Adjustment(_),
            )
            | (Step::PayBack, _) => CashFlow::OtherMoney,
            (_, PostingReason::Reversal(order) | PostingReason::Refund(order, _)) => {
                CashFlow::Returned(order.issued_at())
            }
            _ => CashFlow::Unchanged,
        }
    }
}

/// Applies a movement to the account row and returns the change of its total balance.
fn step(account: &mut Account, movement: &Movement, today: BusinessDay) -> Money {
    let amount = movement.amount;
    let mut rail = StoredValue(account);
    let before = rail.query().total();
    match movement.step {
        // A free order appears on the statement, but moves nothing.
        _ if amount == Money::ZERO => {}
        Step::Debit(_) | Step::PayOut => {
            rail.reserve(amount).expect("the rule has checked the funds");
            rail.capture(amount);
        }
        Step::Hold(_) => {
            movement.permit.assert_may_debit(rail.0.id);
            rail.reserve(amount).expect("the rule has checked the funds");
        }
        Step::CaptureHeld => rail.capture(amount),
        Step::ReleaseHeld(_) => rail.release(amount),
        Step::Reverse(_) => rail.reverse(amount),
        Step::Credit | Step::PayBack => rail.credit(amount),
    }
    let change = rail.query().total() - before;
    match movement.step {
        Step::Debit(LimitScope::Daily) | Step::Hold(LimitScope::Daily) => account.count_use(amount, today),
        // A reversal restores the daily limit; a refund is a new transaction and does not.
        Step::Reverse(Some(day)) | Step::ReleaseHeld(Some(day)) if day == today && account.used_day == today => {
            assert!(account.used >= amount, "broken invariant: daily usage is less than the reversed amount");
            account.used -= amount;
        }
        _ => {}
    }
    match movement.open_orders {
        OpenOrders::Same => {}
        OpenOrders::OneMore => account.open_orders += 1,
        OpenOrders::OneLess => account.end_open_order(),
    }
    assert!(
        !account.available.is_negative() && !account.held.is_negative(),
        "broken invariant: a wallet is below zero"
    );
    change
}

/// Applies a movement to an account and returns the new available balance.
///
/// # Panics
/// If the account does not exist or its balance would become negative; the rule must check both first.
pub(crate) fn move_money(state: &mut State, id: AccountId, movement: Movement) -> Money {
    let today = state.now.business_day();
    let cash = movement.cash_flow();
    let untraced = movement.untraced_flow(state);
    let is_opening_balance = movement.against == LedgerAccount::Migration;
    let mut account = state.account(id).expect("the rule has looked up the account");
    let change = step(&mut account, &movement, today);
    state.books.wallet_changed(change);

    // Held money still belongs to the subscriber, so a hold posts nothing.
    let mut postings = vec![(LedgerAccount::Wallet(id), -change), (movement.against, change)];
    postings.retain(|(_, amount)| *amount != Money::ZERO);
    mutant!(CreditWithoutDebit if movement.step == Step::Credit, postings.truncate(1));
    state.books.post(movement.permit, &postings);

    let statement = StatementLine {
        account: id,
        amount: match movement.step {
            Step::Hold(_) => -movement.amount,
            Step::ReleaseHeld(_) => movement.amount,
            // The statement already showed the debit when the hold was placed.
            Step::CaptureHeld => Money::ZERO,
            _ => change,
        },
        balance: account.available,
        counterparty: movement.counterparty,
        sp: match movement.against {
            LedgerAccount::SpPayable(sp) => Some(sp),
            _ => None,
        },
        province: match movement.against {
            LedgerAccount::DueTo(province) | LedgerAccount::DueFrom(province) => Some(province),
            _ => None,
        },
    };
    let body = JournalBody::Posted { reason: movement.reason, postings, statement: Some(statement) };
    account.last_record = Some(state.entry.record(account.last_record, body));
    state.accounts.by_id.insert(id, &account);
    let balance = account.available;
    let after = balance + account.held;
    cash.apply(state, id, after - change, after);
    untraced.apply(state, id, after - change, after);
    if matches!(movement.step, Step::Credit | Step::PayBack | Step::Reverse(_) | Step::ReleaseHeld(_)) {
        schedule_sweep(state, id, state.now);
    }
    // The pre-debit step raises the alerts of debits and holds.
    if matches!(movement.step, Step::Credit | Step::PayBack | Step::PayOut) && !is_opening_balance {
        blocklist::hooks::alert_account(state, id);
    }
    balance
}

/// Schedules a sweep of the account's balance at `at`, if the UPP keeps the account.
pub(crate) fn schedule_sweep(state: &mut State, id: AccountId, at: LogTime) {
    if state.link(id).is_some_and(|link| link.source == FundingSource::Upp) {
        state.timers.insert(Timer::new(at, TimerKind::Sweep(id)), ());
    }
}

/// Changes a wallet's row by `change` for a sweep. The subscriber's statement does not show it.
pub(crate) fn sweep(
    state: &mut State,
    permit: Permit,
    id: AccountId,
    reason: PostingReason,
    against: LedgerAccount,
    change: Money,
) {
    let before = state.accounts.update(id, |account| {
        let before = account.available + account.held;
        account.available += change;
        assert!(!account.available.is_negative(), "broken invariant: a wallet is below zero");
        before
    });
    state.books.wallet_changed(change);
    let wallet = LedgerAccount::Wallet(id);
    let (debit, credit) = if change.is_negative() { (wallet, against) } else { (against, wallet) };
    post(state, permit, reason, debit, credit, change.abs());
    // Only a declined credit restores the cash share; money from the UPP has an unknown source.
    let is_return = matches!(against, LedgerAccount::RailReturning(_));
    let cash = if is_return || change.is_negative() { CashFlow::Unchanged } else { CashFlow::OtherMoney };
    cash.apply(state, id, before, before + change);
    let untraced = if cash == CashFlow::OtherMoney { UntracedFlow::Received } else { UntracedFlow::SpentOrReturned };
    untraced.apply(state, id, before, before + change);
}

/// Credits an account from another wallet and returns the new available balance. The payer's movement has already
/// posted both sides, so this updates only the account row and its statement.
pub(crate) fn credit_from_wallet(
    state: &mut State,
    id: AccountId,
    amount: Money,
    reason: PostingReason,
    payer: Msisdn,
) -> Money {
    let mut account = state.account(id).expect("the rule has looked up the account");
    let before = account.available + account.held;
    StoredValue(&mut account).credit(amount);
    state.books.wallet_changed(amount);
    let balance = account.available;
    let statement = StatementLine { account: id, amount, balance, counterparty: Some(payer), sp: None, province: None };
    let body = JournalBody::Posted { reason, postings: Vec::new(), statement: Some(statement) };
    account.last_record = Some(state.entry.record(account.last_record, body));
    state.accounts.by_id.insert(id, &account);
    CashFlow::OtherMoney.apply(state, id, before, before + amount);
    UntracedFlow::Received.apply(state, id, before, before + amount);
    blocklist::hooks::alert_account(state, id);
    schedule_sweep(state, id, state.now);
    balance
}

/// Posts `amount` between two non-wallet ledger accounts.
pub(crate) fn post(
    state: &mut State,
    permit: Permit,
    reason: PostingReason,
    debit: LedgerAccount,
    credit: LedgerAccount,
    amount: Money,
) {
    let postings = vec![(debit, amount), (credit, -amount)];
    state.books.post(permit, &postings);
    state.entry.record(None, JournalBody::Posted { reason, postings, statement: None });
}

/// Records the source of a top-up's funds.
pub(crate) fn record_source(state: &mut State, top_up: TopUpId, source: TopUpSource) {
    state.entry.record(None, JournalBody::TopUpFrom { top_up, source });
}

/// Records the agent who paid out an account's balance in cash.
pub(crate) fn record_payout_agent(state: &mut State, account: AccountId, agent: &str) {
    state.entry.record(None, JournalBody::PaidOutBy { account, agent: agent.to_owned() });
}

/// Records a change of an account that moves no money.
pub(crate) fn record_change(state: &mut State, id: AccountId, change: AccountChange) {
    let opens_or_closes = matches!(change, AccountChange::Opened | AccountChange::Closed);
    let body = JournalBody::AccountChanged { account: id, change };
    let msisdn = state.accounts.update(id, |account| {
        account.last_record = Some(state.entry.record(account.last_record, body));
        account.msisdn
    });
    if opens_or_closes {
        crate::compliance::persons::hooks::on_account_opened_or_closed(state, msisdn);
    }
}

/// Returns `true` if crediting `amount` keeps a stored-value account within its maximum balance, counting pending
/// top-ups and sweeps. Only new money is checked; returned money is always credited. The UPP limits the balance that it
/// keeps itself.
pub(crate) fn fits_balance_limit(state: &State, id: AccountId, amount: Money) -> bool {
    if state.former_owner_of(id).is_some() {
        return false;
    }
    let account = state.account(id).expect("the rule has looked up the account");
    let tier = state.subscriber(account.msisdn).expect("an account belongs to a subscriber").tier;
    account.available
        + account.held
        + recharge::queries::pending_by_card(state, id)
        + bank_top_up::queries::pending_from_bank(state, id)
        + state.in_flight_to_upp(id)
        + amount
        <= state.policy.limits(account.kind, tier).balance
}
