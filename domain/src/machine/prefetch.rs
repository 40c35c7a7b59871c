//! Prefetches the rows that a log entry will need into the CPU cache.
//!
//! A purchase searches five tables with a row per subscriber or request, and each search step is a cache miss.
//! Interleaving the searches of many commands overlaps these misses. Prefetching affects only speed, never results.

use std::hint::black_box;

use crate::base::ids::OrderId;
use crate::base::table::LANES;
use crate::machine::batch::CommandEnvelope;
use crate::machine::command::Command;
use crate::state::State;

/// Number of commands prefetched at once; small enough that their rows are still cached when they are applied.
pub(super) const COMMANDS: usize = 2 * LANES;
/// Minimum number of searches for which prefetching pays off.
const SEARCHES_MIN: usize = 4;
/// Minimum table size for prefetching; smaller tables stay in the cache anyway.
const ROWS_MIN: usize = 2_048;

pub(super) fn rows_of(state: &State, commands: &[CommandEnvelope]) {
    if commands.len() >= SEARCHES_MIN {
        if state.accounts.subscribers.len() >= ROWS_MIN {
            buyers(state, commands);
        }
        if state.cold.replies.len() >= ROWS_MIN {
            let requests: Vec<u128> = commands.iter().filter_map(|command| Some(command.request?.key)).collect();
            state.cold.replies.prefetch(&requests);
        }
    }
    if state.orders.by_id.len() >= ROWS_MIN {
        let responses = commands.iter().flat_map(|command| match &command.command {
            Command::RecordDeliveries(deliveries) => deliveries.responses.as_slice(),
            _ => &[],
        });
        delivered(state, &responses.map(|(order, _)| *order).collect::<Vec<_>>());
    }
}

fn buyers(state: &State, commands: &[CommandEnvelope]) {
    let purchases = commands.iter().filter_map(|command| match &command.command {
        Command::PlaceOrder(purchase) => Some((purchase.msisdn, purchase.account)),
        _ => None,
    });
    let (numbers, selectors): (Vec<_>, Vec<_>) = purchases.unzip();
    state.accounts.subscribers.prefetch(&numbers);
    let selected = |(msisdn, selector)| state.subscriber(msisdn)?.account_id(selector);
    let accounts: Vec<_> = numbers.into_iter().zip(selectors).filter_map(selected).collect();
    state.accounts.by_id.prefetch(&accounts);
    state.accounts.cash.prefetch(&accounts);
    state.accounts.cash_spent.prefetch(&accounts);
}

fn delivered(state: &State, orders: &[OrderId]) {
    if orders.len() < SEARCHES_MIN {
        return;
    }
    let webhooks = state.orders.by_id.get_many(orders).into_iter().flatten().map(|order| {
        black_box((order.status, order.timeline.last().map(|entry| entry.index)));
        order.pending_effect
    });
    let webhooks: Vec<_> = webhooks.collect();
    black_box((state.outbox.effects.get_many(&webhooks), state.sps.events.webhooks.get_many(&webhooks)));
}
