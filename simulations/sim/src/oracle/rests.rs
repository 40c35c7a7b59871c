//! The rest of a reservation that its SP has charged in part. Its return looks like a reversal on the statement, but only
//! lowers the payment.

use std::collections::BTreeMap;

use mpss_domain::orders::OrderEvent;
use mpss_domain::rails::call::Subject;
use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::{AccountId, Money, OrderId, State};

/// An event in the life of a rest.
pub(super) enum Rest {
    /// The SP has charged all but `amount`.
    Due { order: OrderId, account: AccountId, amount: Money },
    /// The payer has got `amount` back.
    Returned { order: OrderId, amount: Money },
}

/// Follows the journals of all provinces.
#[derive(Default)]
pub(super) struct Rests {
    debits: BTreeMap<OrderId, (AccountId, Money)>,
    due: BTreeMap<OrderId, Money>,
}

impl Rests {
    /// Returns the event that a record stands for, if any.
    pub(super) fn follow(&mut self, body: &JournalBody, state: &State) -> Option<Rest> {
        match body {
            &JournalBody::OrderMoved { order, event: OrderEvent::Charged(charged) } => {
                let &(account, held) = self.debits.get(&order).filter(|(_, held)| *held > charged)?;
                self.due.insert(order, held - charged);
                Some(Rest::Due { order, account, amount: held - charged })
            }
            JournalBody::Posted { reason, statement: Some(line), .. } => {
                let order = match *reason {
                    PostingReason::Purchase(order) if line.amount.is_negative() => {
                        self.debits.insert(order, (line.account, -line.amount));
                        return None;
                    }
                    PostingReason::Reversal(order) if self.due.get(&order) == Some(&line.amount) => order,
                    // A rail without holds has debited everything, and refunds the rest.
                    PostingReason::Settled(call) => {
                        let Subject::Remainder(payment) = state.call(call)?.subject else { return None };
                        state.payment(payment)?.order?
                    }
                    _ => return None,
                };
                self.due.remove(&order);
                Some(Rest::Returned { order, amount: line.amount })
            }
            _ => None,
        }
    }
}
