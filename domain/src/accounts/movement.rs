//! Posting of subscriber money, the one place where it moves: the account's rail, the books, the statement and
//! the daily use change together or not at all.

use crate::accounts::Account;
use crate::accounts::cash::CashFlow;
use crate::base::ids::{AccountId, Msisdn, TopUpId};
use crate::base::money::Money;
#[cfg(feature = "mutants")]
use crate::base::mutant::Mutant;
use crate::base::table::Slot;
use crate::base::time::BusinessDay;
use crate::ledger::LedgerAccount;
use crate::rails::stored_value::{Rail, StoredValue};
use crate::rails::{bank_top_up, recharge};
use crate::state::State;
use crate::state::journal::{AccountChange, JournalBody, PostingReason, StatementLine, TopUpSource};

/// Which daily limit a debit counts towards.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Counts {
    /// Towards the account's daily limit.
    Today,
    /// Towards a limit of its own, such as the one of bills.
    Apart,
}

/// The kind of movement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Step {
    /// Debit. The caller has checked status, limits and funds.
    Debit(Counts),
    /// Pre-authorisation hold. The caller has checked as for a debit.
    Hold(Counts),
    /// Capture of held money.
    CaptureHeld,
    /// Release of held money that counted towards that day's limit; `None` when it counted elsewhere.
    ReleaseHeld(Option<BusinessDay>),
    /// Paid out in cash; no use of a limit.
    PayOut,
    /// Reversal of a debit that counted towards that day's limit; `None` when it counted elsewhere.
    Reverse(Option<BusinessDay>),
    /// Credit.
    Credit,
}

/// How the account's number of open orders changes with a movement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OpenOrders {
    Same,
    OneMore,
    OneLess,
}

/// One movement of a subscriber's money.
#[derive(Debug)]
pub(crate) struct Movement {
    pub(crate) step: Step,
    pub(crate) amount: Money,
    pub(crate) reason: PostingReason,
    /// The counter-account in the books.
    pub(crate) against: LedgerAccount,
    pub(crate) counterparty: Option<Msisdn>,
    pub(crate) open_orders: OpenOrders,
}

impl Movement {
    /// What it means for the cash of its account.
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
            ) => CashFlow::OtherMoney,
            _ => CashFlow::Unchanged,
        }
    }
}

/// Changes the account's own row; gives the change of its balance.
fn step(account: &mut Account, movement: &Movement, today: BusinessDay) -> Money {
    let amount = movement.amount;
    let mut rail = StoredValue(account);
    let before = rail.query().total();
    match movement.step {
        Step::Debit(_) | Step::PayOut => {
            rail.reserve(amount).expect("the verb has checked the funds");
            rail.capture(amount);
        }
        Step::Hold(_) => rail.reserve(amount).expect("the verb has checked the funds"),
        Step::CaptureHeld => rail.capture(amount),
        Step::ReleaseHeld(_) => rail.release(amount),
        Step::Reverse(_) => rail.reverse(amount),
        Step::Credit => rail.credit(amount),
    }
    let change = rail.query().total() - before;
    match movement.step {
        Step::Debit(Counts::Today) | Step::Hold(Counts::Today) => account.count_use(amount, today),
        // A reversal undoes the use of the day; a refund is a new transaction and does not.
        Step::Reverse(Some(day)) | Step::ReleaseHeld(Some(day)) if day == today && account.used_day == today => {
            assert!(account.used >= amount, "broken invariant: the day's use is less than what is reversed");
            account.used -= amount;
        }
        _ => {}
    }
    match movement.open_orders {
        OpenOrders::Same => {}
        OpenOrders::OneMore => account.open_orders += 1,
        OpenOrders::OneLess => {
            account.open_orders = account.open_orders.checked_sub(1).expect("every closed order was opened");
        }
    }
    assert!(
        !account.available.is_negative() && !account.held.is_negative(),
        "broken invariant: a wallet is below zero"
    );
    change
}

#[cfg(feature = "mutants")]
impl Mutant {
    /// What this fault makes of a balanced set of postings.
    pub(crate) fn post(self, step: Step, mut postings: Vec<(LedgerAccount, Money)>) -> Vec<(LedgerAccount, Money)> {
        if self == Self::CreditWithoutDebit && step == Step::Credit {
            postings.truncate(1);
        }
        postings
    }
}

/// Moves money of an account that exists; gives the available balance after it.
///
/// # Panics
/// When the account does not exist or a floor is broken: the verb has not checked what it must.
pub(crate) fn move_money(state: &mut State, id: AccountId, movement: Movement) -> Money {
    move_money_at(state, state.accounts.by_id.find(&id).expect("the verb has found the account"), movement)
}

/// As [`State::move_money`], with the place of the account's row.
pub(crate) fn move_money_at(state: &mut State, account: Slot, movement: Movement) -> Money {
    let today = state.now.business_day();
    let cash = movement.cash_flow();
    let account = state.accounts.by_id.at_mut(account);
    let id = account.id;
    let change = step(account, &movement, today);
    state.books.wallet_changed(change);

    // What is set aside is still the subscriber's: nothing is posted for it.
    let mut postings = vec![(LedgerAccount::Wallet(id), -change), (movement.against, change)];
    postings.retain(|(_, amount)| *amount != Money::ZERO);
    #[cfg(feature = "mutants")]
    let postings = state.mutant.map_or(postings.clone(), |mutant| mutant.post(movement.step, postings));
    state.books.post(&postings);

    let statement = StatementLine {
        account: id,
        amount: match movement.step {
            Step::Hold(_) => -movement.amount,
            Step::ReleaseHeld(_) => movement.amount,
            // It left when it was set aside.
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
    let balance = account.available;
    let after = balance + account.held;
    cash.keep(state, id, after - change, after);
    balance
}

/// Credits an account with money of another wallet. The set that was posted for that one holds both; here the row and the
/// statement follow. Gives the available balance after it.
pub(crate) fn credit_from_wallet(
    state: &mut State,
    id: AccountId,
    amount: Money,
    reason: PostingReason,
    payer: Msisdn,
) -> Money {
    let account = state.accounts.by_id.get_mut(&id).expect("the verb has found the account");
    let before = account.available + account.held;
    StoredValue(account).credit(amount);
    state.books.wallet_changed(amount);
    let balance = account.available;
    let statement = StatementLine { account: id, amount, balance, counterparty: Some(payer), sp: None, province: None };
    let body = JournalBody::Posted { reason, postings: Vec::new(), statement: Some(statement) };
    account.last_record = Some(state.entry.record(account.last_record, body));
    CashFlow::OtherMoney.keep(state, id, before, before + amount);
    balance
}

/// Posts between accounts of the books of which none is a subscriber's.
pub(crate) fn post(
    state: &mut State,
    reason: PostingReason,
    debit: LedgerAccount,
    credit: LedgerAccount,
    amount: Money,
) {
    let postings = vec![(debit, amount), (credit, -amount)];
    state.books.post(&postings);
    state.entry.record(None, JournalBody::Posted { reason, postings, statement: None });
}

/// Records who brought the money of a top-up.
pub(crate) fn record_source(state: &mut State, top_up: TopUpId, source: TopUpSource) {
    state.entry.record(None, JournalBody::TopUpFrom { top_up, source });
}

/// Records which agent has paid out the balance of an account in cash.
pub(crate) fn record_payout_agent(state: &mut State, account: AccountId, agent: &str) {
    state.entry.record(None, JournalBody::PaidOutBy { account, agent: agent.to_owned() });
}

/// Records a change of an account that moves no money.
pub(crate) fn record_change(state: &mut State, id: AccountId, change: AccountChange) {
    let account = state.accounts.by_id.get_mut(&id).expect("the verb has found the account");
    let body = JournalBody::AccountChanged { account: id, change };
    account.last_record = Some(state.entry.record(account.last_record, body));
}

/// True when a stored-value account stays under its ceiling with `amount` more, and with what
/// recharge cards and the bank are about to bring in. Only new money is held to it; money that comes back always
/// lands.
pub(crate) fn fits_under_ceiling(state: &State, id: AccountId, amount: Money) -> bool {
    let account = state.account(id).expect("the verb has found the account");
    let tier = state.subscriber(account.msisdn).expect("an account belongs to a subscriber").tier;
    account.available
        + account.held
        + recharge::queries::coming_by_card(state, id)
        + bank_top_up::queries::coming_from_bank(state, id)
        + amount
        <= state.policy.ceilings(account.kind, tier).balance
}
