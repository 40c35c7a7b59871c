//! Script steps for transfers between subscribers.
//!
//! ```text
//! transfer t1 payer=alice payee=bob payee_home=51 amount=10.00
//! record-transfer t1 payee_not_found        the other province's response
//! resolve-transfer t1 credited|returned     the decision of finance staff
//! credit-transfer t2 payee=alice from=51 amount=10.00
//! see-transfer t1 status=returned policy=2
//! ```

use mpss_domain::base::ids::IssuedId;
use mpss_domain::{Command, LogTime, Msisdn, TransferId, command};

use super::step::{ScriptStep, duration_ms, parse_result, province, same};
use super::{Runner, START};

impl Runner {
    pub(super) fn transfer_command(&mut self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let name = step.name(0)?.to_owned();
        Ok(match step.keyword {
            "transfer" => {
                let payer = self.msisdn(step.need("payer")?)?;
                Command::Transfer(command::TransferOrder {
                    payer,
                    payee: self.msisdn(step.need("payee")?)?,
                    payee_home: step.get("payee_home").map_or(Ok(self.state.province()), province)?,
                    epoch: self.epoch(step)?,
                    amount: step.money("amount")?,
                    password_check: self.password_check(step, payer),
                })
            }
            "credit-transfer" => {
                let from = province(step.get("from").unwrap_or("51"))?;
                let at = LogTime(self.at.0 - step.get("age").map_or(Ok(0), duration_ms)?);
                self.foreign_ids += 1;
                let new = TransferId::issue(at, from, self.foreign_ids);
                let transfer = *self.transfers.entry(name).or_insert(new);
                Command::CreditTransfer(command::CreditTransfer {
                    transfer,
                    payer: Msisdn::new(18_011_112_222).expect("valid"),
                    payee: self.msisdn(step.need("payee")?)?,
                    amount: step.money("amount")?,
                    epoch: self.epoch(step)?,
                })
            }
            "resolve-transfer" => Command::ResolveTransfer(command::ResolveTransfer {
                transfer: *self.transfers.get(&name).ok_or("no transfer has this name")?,
                is_credited: step.name(1)? == "credited",
            }),
            _ => {
                let unknown = TransferId::issue(LogTime(START.0 - 1), self.state.province(), 1);
                let transfer = self.transfers.get(&name).copied().unwrap_or(unknown);
                Command::RecordTransferCredit(command::RecordTransferCredit {
                    transfer,
                    result: parse_result(step.name(1)?)?,
                })
            }
        })
    }

    pub(super) fn see_transfer(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let id = self.transfers.get(step.name(0)?).ok_or("no transfer has this name")?;
        let status = self.state.transfer(*id).map_or("unknown", |transfer| transfer.status.name());
        if let Some(version) = step.get("policy") {
            let transfer = self.state.transfer(*id).ok_or("the transfer is unknown")?;
            same("policy", transfer.policy_version.to_string().as_str(), version)?;
        }
        same("status", status, step.need("status")?)
    }
}
