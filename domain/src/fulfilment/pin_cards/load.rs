//! Stock intake: loads a batch of PIN cards.

use crate::base::ids::{BatchId, ProductId};
use crate::base::refusal::Refusal;
use crate::fulfilment::pin_cards::card::{CardLine, CardResult, CardSerial, CardState, NewCard, PinCard};
use crate::fulfilment::pin_cards::{Batch, Stock};
use crate::products::Application;
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::state::timer::{Timer, TimerKind};
use serde::{Deserialize, Serialize};

/// Most cards in one batch: one command, one log entry, and no long one.
pub const CARDS_PER_BATCH_MAX: usize = 500;

/// A card that is said to be good for longer than this, in days, has a misprinted date.
const CARD_LIFE_DAYS_MAX: u32 = 36_525;

/// Batches of which one tick forgets what was answered.
const BATCHES_PER_TICK_MAX: usize = 64;

/// Loads PIN cards into the vault of a product. Serving province.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct LoadCards {
    /// The product they are sold as.
    pub product: ProductId,
    /// Batch id; issued by the SP. The same batch again changes nothing.
    pub batch: BatchId,
    /// First 8 bytes of a keyed digest of what the batch holds, PINs included. Without a key PINs
    /// could be searched by it.
    pub content: u64,
    /// The cards, at most [`crate::fulfilment::pin_cards::load::CARDS_PER_BATCH_MAX`] lines.
    pub lines: Vec<CardLine>,
}

/// Loads a batch: one result for each line. The same batch again changes nothing and is answered the
/// same.
///
/// # Errors
/// In this order: [`Refusal::ProductNotFound`]; [`Refusal::BatchMismatch`] when the batch was loaded
/// with other content; [`Refusal::NotFromVault`] for a product that is no card sale;
/// [`Refusal::SpSuspended`]; [`Refusal::BatchSize`].
pub(crate) fn load_cards(state: &mut State, load: &LoadCards) -> Result<Outcome, Refusal> {
    let terms = state.listed_product(load.product).ok_or(Refusal::ProductNotFound)?.terms();
    let vault = &state.pin_cards;
    if let Some(number) = vault.batch_numbers.get(&(load.product, load.batch)) {
        let known = vault.batches.get(number).expect("a batch goes together with its name");
        if known.content != load.content || known.results.len() != load.lines.len() {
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
    if load.lines.is_empty() || load.lines.len() > CARDS_PER_BATCH_MAX {
        return Err(Refusal::BatchSize);
    }

    // From here it must succeed.
    let today = state.now.business_day();
    let mut results = Vec::with_capacity(load.lines.len());
    for line in &load.lines {
        results.push(match line {
            CardLine::Malformed => CardResult::Malformed,
            CardLine::Card(card) if !card.pin.is_well_formed() => CardResult::Malformed,
            CardLine::Card(card) if card.expires.0 > today.0 + CARD_LIFE_DAYS_MAX => CardResult::Malformed,
            CardLine::Card(card) if card.expires < today => CardResult::Expired,
            CardLine::Card(card) if state.pin_cards.numbers.get(&(sp, card.number)).is_some() => CardResult::Duplicate,
            CardLine::Card(card) => {
                put_in(state, load, sp, card);
                CardResult::Loaded
            }
        });
    }
    let vault = &mut state.pin_cards;
    vault.last_batch += 1;
    vault.batch_numbers.insert((load.product, load.batch), vault.last_batch);
    let (product, name, content, at) = (load.product, load.batch, load.content, state.now);
    vault.batches.insert(vault.last_batch, Batch { product, name, content, at, results: results.clone() });
    Ok(Outcome::CardsLoaded(results))
}

fn put_in(state: &mut State, load: &LoadCards, sp: crate::base::ids::SpId, card: &NewCard) {
    let vault = &mut state.pin_cards;
    let serial = CardSerial(vault.last_card.0 + 1);
    vault.last_card = serial;
    let row = PinCard {
        product: load.product,
        number: card.number,
        pin: card.pin.clone(),
        expires: card.expires,
        batch: load.batch,
        state: CardState::InStock,
    };
    state.entry.digest.feed(&row);
    vault.numbers.insert((sp, card.number), serial);
    vault.shelf.insert((load.product, card.expires, serial), ());
    vault.cards.insert(serial, row);
    if vault.stocks.get(&load.product).is_none() {
        vault.stocks.insert(load.product, Stock::default());
    }
    let stock = vault.stocks.get_mut(&load.product).expect("just made");
    stock.loaded += 1;
    stock.in_stock += 1;
    state.timers.insert(Timer::new(card.expires.next().start(), TimerKind::CardEnds(serial)), ());
}

/// Forgets what was answered to batches that are older than the retention. Their cards stay, so that
/// the same batch would find each of them loaded already.
pub(crate) fn forget_batches(state: &mut State) {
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
