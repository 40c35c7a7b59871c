//! Invariants of the provinces' states and listeners. Most are checked after all faults and requests have ended.

use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::{Money, Msisdn, OrderId, OrderStatus, PaymentStatus, ProvinceId, State, TransferStatus};

use super::callers::{ENDOWMENT, OutcomeLog};
use super::context::RunContext;
use super::machine::{CONNECTIONS_MAX, IN_FLIGHT_MAX, Machine};
use crate::oracle::{clearing, finality};

/// Describes the unfinished orders, transfers and effects.
#[must_use]
pub fn open(machines: &[Machine]) -> Vec<String> {
    let open = |machine: &Machine| {
        let open = machine.read(|state| finality::open_in(&machine.name, state));
        open.unwrap_or_else(|| vec![format!("{} is down", machine.name)])
    };
    machines.iter().flat_map(open).collect()
}

/// Describes the connections and requests that listeners still hold.
#[must_use]
pub fn leaked(machines: &[Machine]) -> Vec<String> {
    let held = machines.iter().filter_map(|machine| Some((&machine.name, machine.load()?)));
    held.filter(|(_, held)| held.connections() > 0 || held.requests != [0; 3])
        .map(|(name, held)| format!("{name}: {held:?}"))
        .collect()
}

/// Checks the listeners' limits. Called at every step.
pub fn check_limits(machines: &[Machine], full: &mut BTreeSet<ProvinceId>, context: &RunContext) {
    for machine in machines {
        let Some(held) = machine.load() else { continue };
        if held.callers.max(held.provinces).max(held.staff) > CONNECTIONS_MAX {
            context.violated("connections are bounded", format!("{}: {held:?}", machine.name));
        }
        if held.requests.iter().any(|requests| *requests > IN_FLIGHT_MAX) {
            context.violated("requests are bounded", format!("{}: {held:?}", machine.name));
        }
        if held.callers < CONNECTIONS_MAX {
            full.remove(&machine.province);
        } else if full.insert(machine.province) {
            context.count("times the connection limit was reached");
        }
    }
}

/// Checks balances and orders against the responses that clients received.
pub fn check_final_state(machines: &[Machine], outcome_log: &OutcomeLog, context: &RunContext) {
    let country = Country::collect_from(machines, context);
    country.one_effect(outcome_log, context);
    country.atomicity(context);
    country.wallets(outcome_log, context);
    let provinces: Vec<_> = machines.iter().map(|machine| machine.province).collect();
    let machine_of = |province| machines.iter().find(|machine| machine.province == province);
    for wrong in clearing::mismatches(&provinces, |province, query| machine_of(province)?.read(query)) {
        context.violated("clearing", wrong);
    }
    for wrong in &country.unbalanced {
        context.violated("books", wrong);
    }
}

/// The parts of all provinces' states that the checks need.
#[derive(Default)]
struct Country {
    orders: BTreeMap<OrderId, (Msisdn, OrderStatus, Money)>,
    /// Payer and net amount of each captured payment, by order.
    paid: BTreeMap<OrderId, Vec<(Msisdn, Money)>>,
    transfers: BTreeMap<String, (Msisdn, Msisdn, Money, bool)>,
    wallets: BTreeMap<Msisdn, Money>,
    unbalanced: Vec<String>,
}

impl Country {
    fn collect_from(machines: &[Machine], context: &RunContext) -> Self {
        let mut country = Self::default();
        for machine in machines {
            match machine.state_with_cold_rows() {
                Ok(state) => {
                    let in_memory = machine.read(|state| state.orders().count()).unwrap_or_default();
                    context.count_many("orders evicted", (state.orders().count() - in_memory) as u64);
                    country.read(machine.province, &state);
                }
                Err(reason) => country.unbalanced.push(format!("{}: {reason}", machine.name)),
            }
        }
        country
    }

    fn read(&mut self, province: ProvinceId, state: &State) {
        for order in state.orders() {
            self.orders.insert(order.id, (order.msisdn, order.status, order.amount - order.refunded));
        }
        for payment in state.payments() {
            let is_captured = matches!(payment.status, PaymentStatus::Captured | PaymentStatus::PartlyRefunded);
            if let (true, Some(order), Some(msisdn)) = (is_captured, payment.order, payment.msisdn) {
                self.paid.entry(order).or_default().push((msisdn, payment.amount - payment.refunded));
            }
        }
        for transfer in state.transfers() {
            let done = transfer.status == TransferStatus::Completed;
            self.transfers.insert(transfer.id.to_string(), (transfer.payer, transfer.payee, transfer.amount, done));
        }
        for account in state.accounts() {
            self.wallets.insert(account.msisdn, account.available + account.held);
        }
        let balance = state.trial_balance();
        if balance.debits != balance.credits {
            self.unbalanced.push(format!("{province}: debits {} credits {}", balance.debits, balance.credits));
        }
    }

    /// Checks that every reported order and transfer exists, and that all others are explained by unknown outcomes.
    fn one_effect(&self, outcome_log: &OutcomeLog, context: &RunContext) {
        for (msisdn, (_, outcomes)) in &*outcome_log.lock() {
            let mine = self.orders.iter().filter(|(_, (buyer, ..))| buyer.to_string() == *msisdn);
            let mine: BTreeSet<String> = mine.map(|(id, _)| id.to_string()).collect();
            let sent = self.transfers.iter().filter(|(_, (payer, ..))| payer.to_string() == *msisdn);
            let sent: BTreeSet<String> = sent.map(|(id, _)| id.clone()).collect();
            for (what, actual, reported, open) in [
                ("orders", &mine, &outcomes.orders, outcomes.orders_open),
                ("transfers", &sent, &outcomes.transfers, outcomes.transfers_open),
            ] {
                for lost in reported.difference(actual) {
                    context.violated("exactly once", format!("{msisdn}: {lost} was reported but does not exist"));
                }
                let more: Vec<_> = actual.difference(reported).collect();
                if more.len() > open {
                    let what = format!("{msisdn}: unreported {what}, with {open} unknown outcomes: {more:?}");
                    context.violated("exactly once", what);
                }
            }
        }
    }

    /// Checks that a delivered order was paid once and any other was not paid.
    fn atomicity(&self, context: &RunContext) {
        for (id, (msisdn, status, amount)) in &self.orders {
            let paid = self.paid.get(id).map(Vec::as_slice).unwrap_or_default();
            let holds = match status {
                OrderStatus::Delivered | OrderStatus::PartlyRefunded => paid == [(*msisdn, *amount)],
                _ => paid.is_empty(),
            };
            if !holds {
                context.violated("atomicity", format!("order {id} is {}, paid {paid:?}", status.name()));
            }
        }
        for order in self.paid.keys().filter(|order| !self.orders.contains_key(order)) {
            context.violated("atomicity", format!("order {order} was paid but does not exist"));
        }
    }

    /// Checks that each balance equals the opening balance minus purchases, plus net transfers.
    fn wallets(&self, outcome_log: &OutcomeLog, context: &RunContext) {
        let mut expected: BTreeMap<Msisdn, Money> = BTreeMap::new();
        for msisdn in outcome_log.lock().keys().filter_map(|msisdn| msisdn.parse().ok()) {
            expected.insert(msisdn, Money::fen(ENDOWMENT));
        }
        let mut add = |msisdn: Msisdn, money: Money| {
            if let Some(wallet) = expected.get_mut(&msisdn) {
                *wallet += money;
            }
        };
        for (msisdn, amount) in self.paid.values().flatten() {
            add(*msisdn, -*amount);
        }
        for (payer, payee, amount, _) in self.transfers.values().filter(|transfer| transfer.3) {
            add(*payer, -*amount);
            add(*payee, *amount);
        }
        for (msisdn, expected) in expected {
            let actual = self.wallets.get(&msisdn).copied();
            if actual != Some(expected) {
                context.violated("wallets", format!("{msisdn} has {actual:?}, not {expected}"));
            }
        }
    }
}
