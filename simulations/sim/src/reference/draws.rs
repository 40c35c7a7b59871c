//! Lottery draws (期次; source §4.4). A bet belongs to the draw that is open when it is placed.

use mpss_domain::base::ids::IssuedId;
use mpss_domain::command::SetDraw;
use mpss_domain::fulfilment::lottery::Draw;
use mpss_domain::products::{Application, Terms};
use mpss_domain::{LogTime, Order, OrderId, Outcome, ProductId, Refusal};

use super::products::newest_terms;
use super::step::{Step, require};

impl Step<'_> {
    /// Checks, in order: product, lottery application, closing time in the future, cancellation.
    pub(super) fn set_draw(&mut self, &SetDraw { product, draw }: &SetDraw) -> Result<Outcome, Refusal> {
        require(newest_terms(self.listed_product(product)?).application == Application::Lottery, Refusal::NotALottery)?;
        require(draw.closes_at > self.now, Refusal::DrawInPast)?;
        let known = self.before.draw_record(product, draw.id);
        require(known.is_none_or(|known| known.cancelled.is_none()), Refusal::DrawCancelled)?;
        let after = self.found.state;
        self.expect("the open draw", &Some(draw), &after.draw_of_product(product));
        self.expect("its close", &Some(draw.closes_at), &after.draw_record(product, draw.id).map(|row| row.closes_at));
        Ok(Outcome::Product(product))
    }

    /// Returns the open draw if the product is currently a lottery.
    pub(super) fn open_draw(&self, product: ProductId, terms: &Terms) -> Result<Option<Draw>, Refusal> {
        let draw = self.before.draw_of_product(product).filter(|_| terms.application == Application::Lottery);
        require(draw.is_none_or(|draw| self.now < draw.closes_at), Refusal::DrawClosed).map(|()| draw)
    }

    /// A bet cannot be returned after its draw has closed. In a lottery without draws, each award closes the other bets.
    pub(super) fn check_not_at_stake(&mut self, order: &Order) -> Result<(), Refusal> {
        if let Some(closes_at) = self.closing_time(order) {
            return require(self.now < closes_at, Refusal::DrawClosed);
        }
        let is_drawn = self.memory.last_awards.get(&order.product.id).is_some_and(|at| order.id.issued_at() <= *at);
        self.require_remembered(!is_drawn || self.is_awarded(order.id), Refusal::DrawClosed)
    }

    /// Returns the current closing time of a bet's draw, which the SP may have moved.
    pub(super) fn closing_time(&self, order: &Order) -> Option<LogTime> {
        let draw = self.details(order.id)?.draw?;
        Some(self.before.draw_record(order.product.id, draw.id).map_or(draw.closes_at, |row| row.closes_at))
    }

    pub(super) fn is_on_cancelled_draw(&self, id: OrderId) -> bool {
        let bet = self.order(id).zip(self.before.draw_of(id));
        let draw = bet.and_then(|(order, draw)| self.before.draw_record(order.product.id, draw.id));
        draw.is_some_and(|draw| draw.cancelled.is_some()) && !self.is_awarded(id)
    }
}
