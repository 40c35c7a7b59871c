//! Script steps for quotas.
//!
//! ```text
//! reserve-upload sp=shop mib=3     or from=alice
//! sp-sms sp=shop to=alice
//! see-quotas alarms=1 queued=4     the alarms of quotas, and the effects in the outbox
//! ```

use mpss_domain::Command;
use mpss_domain::command::{ReserveUpload, SendSms};
use mpss_domain::support::work_orders::Customer;

use super::Runner;
use super::step::{ScriptStep, same};

impl Runner {
    pub(super) fn quota_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        if step.keyword == "sp-sms" {
            let to = vec![self.msisdn(step.need("to")?)?];
            return Ok(Command::SendSms(Box::new(SendSms {
                sp: self.sp(step.need("sp")?),
                to,
                content: "sale".into(),
            })));
        }
        let by = match step.get("sp") {
            Some(sp) => Customer::Merchant(self.sp(sp)),
            None => Customer::Subscriber(self.msisdn(step.need("from")?)?),
        };
        Ok(Command::ReserveUpload(ReserveUpload { by, mib: step.need("mib")?.parse().map_err(|_| "mib is a number")? }))
    }

    pub(super) fn see_quotas(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        step.values.iter().try_for_each(|(&field, &expected)| {
            let is = match field {
                "alarms" => self.state.quota_alarms(self.at).len(),
                "queued" => self.state.row_counts().effects,
                _ => return Err(format!("{field} is not a field")),
            };
            same(field, is.to_string().as_str(), expected)
        })
    }
}
