//! Staff decisions on suspense items (accounting 4.6, 5.7). Each rule needs a specific cause; any other item stays open
//! and fails the run.

use mpss_core::staff::built_in::AGENT;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::balancing::{Decision, Difference, Resolution};
use mpss_domain::accounting::cash::{Allocation, CashTarget, StatementEntry};
use mpss_domain::accounting::reconciliation::Class;
use mpss_domain::command::{Adjust, ApplyCash};
use mpss_domain::{Command, Outcome, State};

use super::terms::CHANNELS;
use crate::oracle::month::Failure;
use crate::workload::client::Client;

/// Remittance text of the credit with which the bank makes good a theft.
pub(super) const COMPENSATION: &str = "盗划赔付";

/// Decides the items that staff can explain. Returns `true` if one of them was a theft.
pub(super) async fn decide(client: &Client, state: &State, claim_days: u16) -> Result<bool, Failure> {
    let items: Vec<_> = state.suspense_items().map(|row| row.id).collect();
    let mut has_resolved_theft = false;
    for id in items {
        // A decision can change the other items.
        let state = client.idle_state().await?;
        let Some(row) = state.difference(id) else { continue };
        let is_old = row.day.0 + u32::from(claim_days) < client.today().0;
        if row.class == Class::Chargeback && row.item.is_negative() {
            decide_chargeback(client, &state, row, is_old).await?;
        }
        let Some(entry) = state.statement_entry(id).filter(|_| row.item.is_positive()) else { continue };
        let allocations = allocations_of(client, &state, entry, is_old);
        if !allocations.is_empty() {
            let note = "confirmed by the payer".to_owned();
            let application = ApplyCash { entry: id, version: entry.version, undo: false, allocations, note };
            client.execute(Command::ApplyCash(Box::new(application))).await?;
            let is_theft = entry.line.note.contains(COMPENSATION);
            client.cover(if is_theft { "theft resolved" } else { "cash applied by hand" });
            has_resolved_theft |= is_theft;
        }
    }
    Ok(has_resolved_theft)
}

/// Contests a new chargeback. An old one is the loss of the province's SP or, if there is none, of the company.
async fn decide_chargeback(client: &Client, state: &State, row: &Difference, is_old: bool) -> Result<(), Failure> {
    let (resolution, note) = if is_old && state.is_possible(row, Resolution::ChargeSp, None) {
        (Resolution::ChargeSp, "chargeback charged to the SP")
    } else if is_old {
        (Resolution::WriteOff, "chargeback written off")
    } else if row.claim_due.is_none() {
        (Resolution::Claim, "chargeback claimed")
    } else {
        return Ok(());
    };
    let decisions = vec![Decision { difference: row.id, resolution, note: note.to_owned(), sp: None, msisdn: None }];
    if let Outcome::Adjustment(id) = client.execute(Command::Adjust(Adjust { decisions })).await? {
        let state = client.idle_state().await?;
        if let Some(approval) = state.adjustment(id).and_then(|adjustment| adjustment.approval) {
            client.approve(approval).await?;
        }
    }
    client.cover(note);
    Ok(())
}

/// Returns what the unapplied part of a credit pays, as far as its text shows.
fn allocations_of(client: &Client, state: &State, entry: &StatementEntry, is_old: bool) -> Vec<Allocation> {
    let text = &entry.line.note;
    let mut rest = state.unapplied(entry.id);
    let mut allocations = Vec::new();
    if text.contains(COMPENSATION) {
        let debit = state.unexplained_entries().find(|debit| debit.amount == -rest);
        allocations.extend(debit.map(|debit| (CashTarget::Entry(debit.difference), rest)));
    } else if text.contains(AGENT.name) {
        let agent = Counterparty::agent(AGENT.name);
        for item in state.open_items().filter(|item| item.counterparty == agent) {
            let part = rest.min(item.amount);
            if part.is_positive() {
                allocations.push((item.target, part));
                rest -= part;
            }
        }
    } else if is_old {
        // A channel that owes nothing has overpaid, and gets the amount back with its next settlement.
        let payer = CHANNELS.into_iter().find(|party| text.contains(client.name_of(party).as_str()));
        let payer = payer.filter(|party| state.open_items().all(|item| item.counterparty != *party));
        allocations.extend(payer.map(|party| (CashTarget::OnAccount(party), rest)));
    }
    allocations
}
