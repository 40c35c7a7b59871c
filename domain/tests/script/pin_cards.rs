//! Script steps for the PIN card vault.
//!
//! ```text
//! load card batch=B1 cards="88880001/2026-12-31 rubbish" -> ok loaded,malformed
//!                                       number and last day of each card; anything else is malformed
//! stock card loaded=1 in_stock=1 reserved=0 sold=0 revealed=0 expired=0
//! reveal o1 by=alice                    the buyer reveals the cards of an order
//! see-cards o1 88880001                 the card numbers of an order, or `none`
//! ```

use mpss_domain::base::encrypted::EncryptedPin;
use mpss_domain::fulfilment::pin_cards::card::{CardLine, CardResult, NewCard};
use mpss_domain::{Command, ProductId, command};

use super::Runner;
use super::step::{ScriptStep, same};

/// Formats the result of each card in a batch.
pub(super) fn results(results: &[CardResult]) -> String {
    let results: Vec<_> = results.iter().map(|result| result.name()).collect();
    format!("ok {}", results.join(","))
}

/// Parses `NUMBER/LAST-DAY`. The suffix `/nothing` omits the PIN.
fn card(text: &str) -> CardLine {
    let mut parts = text.split('/');
    let (Some(Ok(number)), Some(Ok(expires))) = (parts.next().map(str::parse), parts.next().map(str::parse)) else {
        return CardLine::Malformed;
    };
    let pin = if parts.next().is_some() { Vec::new() } else { format!("the PIN of {number}").into_bytes() };
    CardLine::Card(NewCard { number, pin: EncryptedPin::new(pin), expires })
}

impl Runner {
    pub(super) fn card_command(&mut self, step: &ScriptStep<'_>) -> Result<Command, String> {
        if step.keyword == "reveal" {
            return Ok(Command::RevealCards(command::RevealCards {
                order: self.order(step.name(0)?),
                buyer: self.msisdn(step.need("by")?)?,
            }));
        }
        let text = step.need("cards")?;
        let mut lines: Vec<_> = text.split_whitespace().map(card).collect();
        if let Some(many) = step.get("times") {
            let many = many.parse().map_err(|_| "times is a number")?;
            lines = lines.into_iter().cycle().take(many).collect();
        }
        Ok(Command::LoadCards(command::LoadCards {
            product: self.product(step.name(0)?),
            batch: step.need("batch")?.parse().map_err(|error| format!("batch: {error}"))?,
            content: text.bytes().fold(7, |sum: u64, byte| sum.wrapping_mul(31).wrapping_add(u64::from(byte))),
            lines,
        }))
    }

    pub(super) fn see_cards(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let cards = self.state.cards_of(self.order(step.name(0)?));
        let numbers: Vec<_> = cards.unwrap_or_default().iter().map(|card| card.number.to_string()).collect();
        let numbers = if numbers.is_empty() { "none".to_owned() } else { numbers.join(",") };
        same("its cards", numbers.as_str(), step.name(1)?)
    }

    pub(super) fn see_stock(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let product: ProductId = self.product(step.name(0)?);
        let Some(stock) = self.state.stock(product) else { return Err("nothing was ever loaded".into()) };
        for (key, value) in &step.values {
            let count = match *key {
                "loaded" => stock.loaded,
                "in_stock" => stock.in_stock,
                "reserved" => stock.reserved,
                "sold" => stock.sold,
                "revealed" => stock.revealed,
                "expired" => stock.expired,
                // Count the rows instead of reading the stock counters.
                "kept" => self.state.cards().filter(|card| card.product == product).count() as u64,
                "pins" => {
                    let kept = self.state.cards().filter(|card| card.product == product);
                    kept.filter(|card| !card.pin.as_bytes().is_empty()).count() as u64
                }
                other => return Err(format!("a stock has no {other}")),
            };
            same(key, count.to_string().as_str(), value)?;
        }
        Ok(())
    }
}
