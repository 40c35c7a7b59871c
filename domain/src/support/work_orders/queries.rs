//! Queries of work orders, and the alarms for their missed deadlines.

use std::collections::BTreeMap;

use crate::alarms::{Alarm, AlarmCode};
use crate::base::ids::{IssuedId, Msisdn, WorkOrderId};
use crate::base::time::LogTime;
use crate::state::State;
use crate::support::work_orders::{Customer, WorkOrder};

impl State {
    /// Returns a work order of this province, unless it was removed after its retention period.
    #[must_use]
    pub fn work_order(&self, id: WorkOrderId) -> Option<&WorkOrder> {
        self.support.work_orders.by_id.get(&id)
    }

    /// Returns all work orders, oldest first.
    pub fn work_orders(&self) -> impl Iterator<Item = &WorkOrder> {
        self.support.work_orders.by_id.iter().map(|(_, row)| row)
    }

    /// Returns the work orders before `end`, or all, newest first.
    pub fn work_orders_before(&self, end: Option<WorkOrderId>) -> impl Iterator<Item = &WorkOrder> {
        self.support.work_orders.by_id.iter_before(end.unwrap_or(WorkOrderId::from_bits(u64::MAX))).map(|(_, row)| row)
    }

    /// Returns the work orders that are neither solved nor closed, oldest first.
    pub fn open_work_orders(&self) -> impl Iterator<Item = &WorkOrder> {
        self.support.work_orders.unsolved.iter().filter_map(|(id, ())| self.work_order(*id))
    }

    /// Returns the work orders of a number's current owner, also under earlier numbers, newest first. They include
    /// internal ones: check [`WorkOrder::customer`] before showing one to the subscriber.
    pub fn work_orders_of(&self, msisdn: Msisdn) -> impl Iterator<Item = &WorkOrder> {
        self.work_orders_linked_to(Customer::Subscriber(msisdn))
    }

    /// Like [`Self::work_orders_of`], for a number or an SP.
    pub fn work_orders_linked_to(&self, customer: Customer) -> impl Iterator<Item = &WorkOrder> {
        let (rows, first) = (&self.support.work_orders, WorkOrderId::from_bits(0));
        let ids: Vec<WorkOrderId> = match customer {
            Customer::Subscriber(msisdn) => {
                let mut ids = Vec::new();
                for number in self.number_history(msisdn).numbers() {
                    let keys = rows.by_number.iter_from((number, first)).take_while(|((of, _), ())| *of == number);
                    ids.extend(
                        keys.map(|((_, id), ())| *id).filter(|id| self.current_number(number, *id) == Some(msisdn)),
                    );
                }
                ids.sort_unstable();
                ids
            }
            Customer::Merchant(sp) => {
                let keys = rows.by_sp.iter_from((sp, first)).take_while(|((of, _), ())| *of == sp);
                keys.map(|((_, id), ())| *id).collect()
            }
        };
        ids.into_iter().rev().filter_map(|id| self.work_order(id))
    }

    /// Returns one alarm for each kind of deadline that open work orders have missed at `now`, and one for overdue
    /// decisions on disputes. Scans all open ones.
    #[must_use]
    pub fn work_order_alarms(&self, now: LogTime) -> Vec<Alarm> {
        let mut missed = BTreeMap::new();
        for row in self.open_work_orders() {
            for (deadline, due) in row.overdue(now) {
                let (count, oldest) = missed.entry(deadline).or_insert((0_u64, (due, row.id)));
                (*count, *oldest) = (*count + 1, (due, row.id).min(*oldest));
            }
        }
        let alarms = missed.into_iter().map(|(deadline, (count, (since, id)))| {
            let about = format!("{count} overdue; the oldest is {id}");
            Alarm::new(AlarmCode::WorkOrderOverdue, format!("deadline:{}", deadline.name()), about, since)
        });
        let undecided = || self.open_disputes(None).filter(move |row| row.awaits_decision() && row.decide_by < now);
        let decisions = undecided().map(|row| (row.decide_by, row.id)).min().map(|(since, id)| {
            let about = format!("{} overdue; the oldest is {id}", undecided().count());
            Alarm::new(AlarmCode::WorkOrderOverdue, "deadline:dispute_decision".to_owned(), about, since)
        });
        alarms.chain(decisions).collect()
    }
}
