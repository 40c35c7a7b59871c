//! Script steps for shipped products.
//!
//! ```text
//! order o1 buyer=alice product=shoes to=王芳             buys a product for a recipient
//! ship o1 carrier=顺丰 tracking=SF1                       the SP ships it
//! receive o1 by=alice                                     the buyer confirms receipt
//! see-shipment o1 shipped to=known                        the status, and whether the recipient is still stored
//! ```

use mpss_domain::Command;
use mpss_domain::command;
use mpss_domain::fulfilment::shipping::Recipient;

use super::Runner;
use super::step::{ScriptStep, same};

impl Runner {
    pub(super) fn shipping_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let order = self.order(step.name(0)?);
        if step.keyword == "receive" {
            return Ok(Command::RecordReceipt(command::RecordReceipt { order, buyer: self.msisdn(step.need("by")?)? }));
        }
        let tracking = step.need("tracking")?.parse().map_err(|error| format!("{error}"))?;
        Ok(Command::RecordShipment(command::RecordShipment {
            order,
            carrier: step.need("carrier")?.to_owned(),
            tracking,
        }))
    }

    pub(super) fn see_shipment(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let row = self.state.shipment_of(self.order(step.name(0)?));
        same("the shipment status", row.map_or("none", |row| row.name()), step.name(1)?)?;
        let known = row.is_some_and(|row| row.to.is_some());
        step.get("to").map_or(Ok(()), |to| same("the recipient", if known { "known" } else { "gone" }, to))
    }
}

/// Returns a recipient with this name; `-` gives one with empty fields.
pub(super) fn recipient(name: &str) -> Recipient {
    let text = |text: &str| if name == "-" { String::new() } else { text.to_owned() };
    Recipient { name: text(name), phone: text("02088886666"), address: text("广州市天河区五山路381号") }
}
