//! Script steps for lottery draws.
//!
//! ```text
//! draw lotto id=26130 closes=30m          sets the product's current draw and the time until it closes
//! cancel-draw lotto id=26130              the SP cancels a draw: every bet is refunded
//! see-draw o1 26130                       the draw of a bet; or `none`
//! ```

use mpss_domain::Command;
use mpss_domain::command;
use mpss_domain::fulfilment::lottery::Draw;

use super::Runner;
use super::step::{ScriptStep, duration_ms, same};

impl Runner {
    pub(super) fn draw_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let id = step.need("id")?.parse().map_err(|error| format!("{error}"))?;
        let product = self.product(step.name(0)?);
        if step.keyword == "cancel-draw" {
            return Ok(Command::CancelDraw(command::CancelDraw { product, draw: id }));
        }
        let closes_at = self.at.plus_ms(duration_ms(step.need("closes")?)?);
        Ok(Command::SetDraw(command::SetDraw { product, draw: Draw { id, closes_at } }))
    }

    pub(super) fn see_draw(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let draw = self.state.draw_of(self.order(step.name(0)?));
        same("the draw", draw.map_or("none".to_owned(), |draw| draw.id.to_string()).as_str(), step.name(1)?)
    }
}
