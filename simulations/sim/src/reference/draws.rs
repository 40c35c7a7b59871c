//! Lottery draws (期次; source §4.4). A bet belongs to the draw that is open when it is placed.

use mpss_domain::fulfilment::lottery::Draw;
use mpss_domain::products::{Application, Terms};
use mpss_domain::{Command, LogTime, Outcome, ProductId, Refusal, State};

use super::Reference;
use super::difference::same;
use super::orders::Sale;

impl Reference {
    /// Checks, in order: product, lottery application, closing time in the future.
    pub(super) fn set_draw(&mut self, product: ProductId, draw: Draw) -> Result<Outcome, Refusal> {
        let terms = self.listed_product(product).map(|product| product.versions[product.versions.len() - 1].clone())?;
        if terms.application != Application::Lottery {
            return Err(Refusal::NotALottery);
        }
        if draw.closes_at <= self.now {
            return Err(Refusal::DrawInPast);
        }
        self.draws.insert(product, draw);
        self.closing.insert((product, draw.id), draw.closes_at);
        Ok(Outcome::Product(product))
    }

    /// Returns `true` if the command postpones or reopens a draw, which needs approval.
    pub(super) fn reopens_draw(&self, command: &Command) -> bool {
        let Command::SetDraw(request) = command else { return false };
        self.closing
            .get(&(request.product, request.draw.id))
            .is_some_and(|closes_at| *closes_at < request.draw.closes_at)
    }

    /// Returns the open draw if the product is currently a lottery.
    pub(super) fn open_draw(&self, product: ProductId, terms: &Terms) -> Result<Option<Draw>, Refusal> {
        let Some(draw) = self.draws.get(&product).filter(|_| terms.application == Application::Lottery) else {
            return Ok(None);
        };
        if self.now < draw.closes_at { Ok(Some(*draw)) } else { Err(Refusal::DrawClosed) }
    }

    /// A bet cannot be returned after its draw has closed.
    pub(super) fn check_not_at_stake(&self, sale: &Sale) -> Result<(), Refusal> {
        let drawn = self.closes_at(sale).is_some_and(|closes_at| self.now >= closes_at);
        if drawn { Err(Refusal::DrawClosed) } else { Ok(()) }
    }

    /// Returns the current closing time of a bet's draw, which the SP may have moved.
    pub(super) fn closes_at(&self, sale: &Sale) -> Option<LogTime> {
        let draw = sale.draw?;
        let moved = self.closing.get(&(sale.product.id, draw.id));
        Some(moved.copied().unwrap_or(draw.closes_at))
    }

    pub(super) fn compare_draws(&self, state: &State, out: &mut Vec<String>) {
        for product in self.products.keys() {
            let expected = self.draws.get(product).copied();
            same(out, format!("the draw of {product}"), &expected, &state.draw_of_product(*product));
        }
        for (id, sale) in self.orders.iter().filter(|(id, _)| state.order(**id).is_some()) {
            same(out, format!("the draw of {id}"), &sale.draw, &state.draw_of(*id));
        }
    }
}
