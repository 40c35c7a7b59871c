//! Script steps for shipped products.
//!
//! ```text
//! order o1 buyer=alice product=shoes to=王芳             buys a product for a recipient
//! ship o1 carrier=顺丰 tracking=SF1                       the SP ships it
//! receive o1 by=alice                                     the buyer confirms receipt
//! see-shipment o1 shipped to=known                        the status, and whether the recipient is still stored
//! ```

use mpss_domain::Command;
use mpss_domain::base::encrypted::EncryptedRecipient;
use mpss_domain::command;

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

/// Returns a recipient whose ciphertext is this name; `-` gives an empty one.
pub(super) fn recipient(name: &str) -> EncryptedRecipient {
    EncryptedRecipient::new(if name == "-" { Vec::new() } else { name.into() })
}
