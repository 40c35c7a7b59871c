//! Loads batches of PIN cards into the vault.

use crate::base::ids::{BatchId, ProductId};
use crate::base::refusal::Refusal;
use crate::fulfilment::pin_cards::card::{CardLine, CardResult, CardSerial, CardState, NewCard, PinCard};
use crate::fulfilment::pin_cards::{Batch, Stock};
use crate::products::Application;
use crate::quotas::{Owner, Quota};
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};
use serde::{Deserialize, Serialize};
use serde_json::json;

/// Maximum number of cards in one batch, which limits the size of its log entry.
pub const CARDS_PER_BATCH_MAX: usize = 500;

/// Maximum validity of a card, in days. A later expiry date is treated as malformed.
const CARD_LIFE_DAYS_MAX: u32 = 36_525;

/// Maximum number of batch results pruned per tick.
const BATCHES_PER_TICK_MAX: usize = 64;

/// Command to load PIN cards into a product's vault. Runs in the serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct LoadCards {
    /// The product they are sold as.
    pub product: ProductId,
    /// Batch id; issued by the SP and used as the idempotency key.
    pub batch: BatchId,
    /// First 8 bytes of a keyed digest of the batch, including PINs. The key prevents brute-forcing the PINs.
    pub content: u64,
    /// The cards, at most [`crate::fulfilment::pin_cards::load::CARDS_PER_BATCH_MAX`] lines.
    pub lines: Vec<CardLine>,
}

impl StaffCommand for LoadCards {
    fn case(&self, state: &State) -> Case {
        Case::of_product(state, Permission::CardsLoad, self.product).after(json!({ "cards": self.lines.len() }))
    }
}

/// Loads a batch and returns one result per line. Idempotent by batch id.
///
/// # Errors
/// In this order: [`Refusal::ProductNotFound`]; [`Refusal::BatchMismatch`] if the batch was loaded with different
/// content; [`Refusal::NotFromVault`] if the product is not a card sale; [`Refusal::SpSuspended`];
/// [`Refusal::BatchSize`]; [`Refusal::QuotaExceeded`].
pub(crate) fn load_cards(state: &mut State, command: &LoadCards) -> Result<Outcome, Refusal> {
    let terms = state.listed_product(command.product).ok_or(Refusal::ProductNotFound)?.terms();
    let vault = &state.pin_cards;
    if let Some(number) = vault.batch_numbers.get(&(command.product, command.batch)) {
        let known = vault.batches.get(number).expect("a batch is pruned with its index entry");
        if known.content != command.content || known.results.len() != command.lines.len() {
            return Err(Refusal::BatchMismatch);
        }
        return Ok(Outcome::CardsLoaded(known.results.clone()));
    }
    if terms.application != Application::CardSale {
        return Err(Refusal::NotFromVault);
    }
    let sp = terms.sp;
    if state.sp(sp).is_none_or(|sp| sp.suspended) {
        return Err(Refusal::SpSuspended);
    }
    if command.lines.is_empty() || command.lines.len() > CARDS_PER_BATCH_MAX {
        return Err(Refusal::BatchSize);
    }
    Quota::SpCards.check(state, Owner::Sp(sp), command.lines.len() as u32)?;
    Quota::SpCardBatches.take(state, Owner::Sp(sp), 1)?;

    // All checks have passed; nothing below may fail.
    let today = state.now.business_day();
    let mut results = Vec::with_capacity(command.lines.len());
    for line in &command.lines {
        results.push(match line {
            CardLine::Malformed => CardResult::Malformed,
            CardLine::Card(card) if !card.pin.is_well_formed() => CardResult::Malformed,
            CardLine::Card(card) if card.expires.0 > today.0 + CARD_LIFE_DAYS_MAX => CardResult::Malformed,
            CardLine::Card(card) if card.expires < today => CardResult::Expired,
            CardLine::Card(card) if state.pin_cards.numbers.get(&(sp, card.number)).is_some() => CardResult::Duplicate,
            CardLine::Card(card) => {
                insert_card(state, command, sp, card);
                CardResult::Loaded
            }
        });
    }
    let vault = &mut state.pin_cards;
    vault.last_batch += 1;
    vault.batch_numbers.insert((command.product, command.batch), vault.last_batch);
    let product = command.product;
    let name = command.batch;
    let content = command.content;
    let at = state.now;
    vault.batches.insert(vault.last_batch, Batch { product, name, content, at, results: results.clone() });
    Ok(Outcome::CardsLoaded(results))
}

fn insert_card(state: &mut State, command: &LoadCards, sp: crate::base::ids::SpId, card: &NewCard) {
    Quota::SpCards.count(state, Owner::Sp(sp), 1);
    let vault = &mut state.pin_cards;
    let serial = CardSerial(vault.last_card.0 + 1);
    vault.last_card = serial;
    let row = PinCard {
        product: command.product,
        number: card.number,
        pin: card.pin.clone(),
        expires: card.expires,
        batch: command.batch,
        state: CardState::InStock,
    };
    state.entry.digest.feed(&row);
    vault.numbers.insert((sp, card.number), serial);
    vault.available.insert((command.product, card.expires, serial), ());
    vault.cards.insert(serial, row);
    if vault.stocks.get(&command.product).is_none() {
        vault.stocks.insert(command.product, Stock::default());
    }
    let stock = vault.stocks.get_mut(&command.product).expect("just inserted");
    stock.loaded += 1;
    stock.in_stock += 1;
    state.timers.insert(Timer::new(card.expires.next().start(), TimerKind::CardExpiry(serial)), ());
}

/// Prunes the results of batches older than the retention period. Their cards remain, so a resent batch yields
/// duplicates.
pub(crate) fn prune_batches(state: &mut State) {
    let keep = state.policy.retention_ms;
    let vault = &mut state.pin_cards;
    for _ in 0..BATCHES_PER_TICK_MAX {
        let Some((&number, batch)) = vault.batches.first() else { return };
        if state.now.ms_since(batch.at) <= keep {
            return;
        }
        let name = (batch.product, batch.name);
        vault.batches.remove(&number);
        vault.batch_numbers.remove(&name);
    }
}
