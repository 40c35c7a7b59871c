//! No balance becomes negative and no limit is exceeded, even under concurrent requests. Daily usage is recomputed from
//! the journal alone.

use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::base::ids::IssuedId;
use mpss_domain::command::PaymentKind;
use mpss_domain::state::journal::{AccountChange, JournalBody, PostingReason};
use mpss_domain::{AccountId, BusinessDay, Command, LogTime, Money, OrderId, Outcome, State, TopUpId, TransferId};

use super::rests::{Rest, Rests};
use super::{Observation, Property};

/// Purpose of a debit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum DebitId {
    Order(OrderId),
    Transfer(TransferId),
    TopUp(TopUpId),
}

#[derive(Debug, Default)]
struct Account {
    /// Per payment, per day.
    limits: Option<(Money, Money)>,
    /// Earlier limits, and when each ended.
    limits_before: Vec<(LogTime, (Money, Money))>,
    balance: Money,
    used: BTreeMap<BusinessDay, Money>,
}

#[derive(Default)]
pub(super) struct Limits {
    accounts: BTreeMap<AccountId, Account>,
    /// Day and amount of each debit that has not been reversed.
    days: BTreeMap<(AccountId, DebitId), (BusinessDay, Money)>,
    /// Orders that pay bills, which have separate limits.
    bills: BTreeSet<OrderId>,
    rests: Rests,
}

impl Account {
    /// Returns the current limits or, if `decided` is given, the highest limits since then.
    fn limits_since(&self, decided: Option<LogTime>) -> Option<(Money, Money)> {
        let Some(decided) = decided else { return self.limits };
        let before = self.limits_before.iter().filter(|(until, _)| *until >= decided).map(|(_, limits)| *limits);
        before.fold(self.limits, |highest, (per_payment, daily)| {
            highest.map(|known| (known.0.max(per_payment), known.1.max(daily)))
        })
    }
}

impl Limits {
    /// `decided` is the time of the limit check. For an external account, the debit follows later.
    fn moved(
        &mut self,
        state: &State,
        id: AccountId,
        (day, decided): (BusinessDay, Option<LogTime>),
        reason: &PostingReason,
        amount: Money,
    ) -> Option<String> {
        match *reason {
            PostingReason::Purchase(order) if self.bills.contains(&order) => None,
            PostingReason::Purchase(order) => self.debited(state, id, (day, decided), DebitId::Order(order), amount),
            PostingReason::Transfer(transfer) if amount.is_negative() => {
                self.debited(state, id, (day, decided), DebitId::Transfer(transfer), amount)
            }
            // A top-up from a bank account counts as a payment.
            PostingReason::TopUp(top_up) if amount.is_negative() => {
                self.debited(state, id, (day, decided), DebitId::TopUp(top_up), amount)
            }
            PostingReason::Reversal(order) => self.undone(id, day, DebitId::Order(order), amount),
            PostingReason::TransferReturned(transfer) => self.undone(id, day, DebitId::Transfer(transfer), amount),
            _ => None,
        }
    }

    fn debited(
        &mut self,
        state: &State,
        id: AccountId,
        (day, decided): (BusinessDay, Option<LogTime>),
        what: DebitId,
        amount: Money,
    ) -> Option<String> {
        // A debit counts for the day of its request, even if the provider responds after midnight.
        let day = decided.map_or(day, LogTime::business_day);
        let account = self.accounts.entry(id).or_default();
        let used = account.used.entry(day).or_default();
        *used -= amount;
        let counted = *used;
        self.days.insert((id, what), (day, -amount));
        let (per_payment, daily) = account.limits_since(decided)?;
        if -amount > per_payment {
            return Some(format!("{what:?} debited {} at once, but the limit is {per_payment}", -amount));
        }
        let used = if counted > daily { counted - self.abandoned(state, id, day) } else { counted };
        (used > daily).then(|| format!("{what:?} brings the daily usage to {used}, but the limit is {daily}"))
    }

    /// A reversal restores the daily usage only on the day of the debit.
    fn undone(&mut self, id: AccountId, day: BusinessDay, what: DebitId, amount: Money) -> Option<String> {
        if self.days.remove(&(id, what)).is_some_and(|(counted, _)| counted == day) {
            *self.accounts.entry(id).or_default().used.entry(day).or_default() -= amount;
        }
        None
    }

    /// Returns a day's usage by abandoned payments that are not yet reversed. An external account regains its limit
    /// when a payment is abandoned, but its money only when the provider confirms.
    fn abandoned(&self, state: &State, id: AccountId, day: BusinessDay) -> Money {
        let of_account =
            self.days.range((id, DebitId::Order(OrderId::from_bits(0)))..).take_while(|((of, _), _)| *of == id);
        let today = of_account.filter(|(_, (counted, _))| *counted == day);
        let given_up = today.filter(|((_, what), _)| {
            let mut payments = state.payments();
            payments.any(|payment| payment.order.map(DebitId::Order) == Some(*what) && payment.reversal.is_some())
        });
        given_up.map(|(_, (_, amount))| *amount).sum()
    }
}

impl Property for Limits {
    fn name(&self) -> &'static str {
        "limits and balances hold"
    }

    fn clause(&self) -> &'static str {
        "source §5.3: limits are enforced in the state machine"
    }

    fn observe(&mut self, seen: &Observation<'_>) -> Vec<String> {
        let Observation::Applied { machine, entry, first: true, .. } = seen else { return Vec::new() };
        let mut violations = Vec::new();
        for (command, reply) in entry.batch.commands.iter().zip(entry.replies) {
            match (&command.command, &reply.outcome) {
                (Command::PlaceOrder(purchase), Outcome::Order(order)) if purchase.kind.bill().is_some() => {
                    self.bills.insert(*order);
                }
                (Command::Pay(request), _) if matches!(request.kind, PaymentKind::Bill { .. }) => {
                    self.bills.insert(request.order);
                }
                _ => {}
            }
        }
        for record in entry.journal {
            let rest = self.rests.follow(&record.body, entry.state);
            // The usage falls with the charge, before the rest has reached the payer.
            if let Some(Rest::Due { order, account, amount }) = rest
                && let Some((day, debit)) = self.days.get_mut(&(account, DebitId::Order(order)))
            {
                *debit -= amount;
                *self.accounts.entry(account).or_default().used.entry(*day).or_default() -= amount;
            }
            match &record.body {
                JournalBody::Posted { reason, statement: Some(line), .. } => {
                    let day = record.at.business_day();
                    let id = line.account;
                    let decided = match reason {
                        PostingReason::Purchase(order) if entry.state.link(id).is_some() => {
                            let mut payments = entry.state.payments();
                            payments.find(|payment| payment.order == Some(*order)).map(|payment| payment.at)
                        }
                        PostingReason::Transfer(transfer) if entry.state.link(id).is_some() => {
                            entry.state.transfer(*transfer).map(|row| row.at)
                        }
                        PostingReason::TopUp(top_up) => entry.state.bank_top_up(*top_up).map(|row| row.at),
                        _ => None,
                    };
                    if rest.is_none() {
                        let moved = self.moved(entry.state, id, (day, decided), reason, line.amount);
                        violations.extend(moved.map(|what| format!("{machine}: account {id}: {what}")));
                    }
                    let account = self.accounts.entry(id).or_default();
                    if entry.state.link(id).is_some() {
                        // The balance of an external account is unknown.
                        continue;
                    }
                    account.balance += line.amount;
                    if account.balance.is_negative() || account.balance != line.balance {
                        let (ours, reported) = (account.balance, line.balance);
                        violations.push(format!("{machine}: account {id} has {ours} according to the journal, but the statement shows {reported}"));
                        account.balance = reported;
                    }
                }
                JournalBody::AccountChanged { account, change } => {
                    let limits = match change {
                        AccountChange::Changed { limits, .. } => Some(*limits),
                        AccountChange::Opened => {
                            entry.state.account(*account).map(|row| (row.per_payment_limit, row.daily_limit))
                        }
                        _ => None,
                    };
                    if limits.is_some() {
                        let account = self.accounts.entry(*account).or_default();
                        let before = std::mem::replace(&mut account.limits, limits);
                        account.limits_before.extend(before.map(|before| (record.at, before)));
                    }
                }
                _ => {}
            }
        }
        violations
    }
}
