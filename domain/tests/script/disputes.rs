//! Script steps for disputes. A step names the order, and means its newest dispute; with `bank`, its newest chargeback.
//!
//! ```text
//! dispute o1 [amount=5.00]     dispute-answer o1     dispute-accept o1     dispute-withdraw o1
//! dispute-comment o1 party=merchant     dispute-attach o1 party=customer [bytes=9]     dispute-appeal o1 party=customer
//! dispute-decide o1 amount=5.00 [version=1]     dispute-adjustment o1 bank by=lan [no]     finance's approval
//! dispute-notice p1 version=2 status=decided [outcome=decided awarded=5.00 from=51 number=1] [bank]     in the home province
//! dispute-chargeback o1 outstanding=5.00 [from=51 number=1]     dispute-refund o1 result=ok     from the home province
//! see-dispute o1 status=closed outcome=decided awarded=5.00 refunded=5.00 history=opened,closed work_order=solved
//! ```

use mpss_domain::base::ids::IssuedId;
use mpss_domain::command::{ChangeDispute, DecideDispute, DisputeAction, DisputeNotice, OpenDispute, RecordChargeback};
use mpss_domain::support::disputes::{Dispute, DisputeOutcome, DisputeParty, DisputeReason, DisputeStatus};
use mpss_domain::support::notes::Attachment;
use mpss_domain::{Command, DifferenceId, DisputeId, Money, OrderId, SpId};

use super::accounting::number;
use super::step::{ScriptStep, parse_result, province, same};
use super::{Runner, START, staff};

/// Returns the id of another province's dispute.
fn foreign_id(step: &ScriptStep<'_>) -> Result<DisputeId, String> {
    let from = province(step.get("from").unwrap_or("51"))?;
    Ok(DisputeId::issue(START, from, step.get("number").map_or(Ok(1), number)?))
}

impl Runner {
    fn named_dispute(&self, step: &ScriptStep<'_>) -> Result<Option<&Dispute>, String> {
        let (order, is_bank) = (self.order(step.name(0)?), step.names.contains(&"bank"));
        Ok(self.state.disputes_of_order(order).filter(|row| row.chargeback.is_some() == is_bank).last())
    }

    pub(super) fn dispute_command(&mut self, step: &ScriptStep<'_>) -> Result<Command, String> {
        if step.keyword == "dispute-notice" {
            return self.dispute_notice(step);
        }
        let (order, row) = (self.order(step.name(0)?), self.named_dispute(step)?);
        let (dispute, text) = (row.map_or(DisputeId::from_bits(1), |row| row.id), "as stated".to_owned());
        let (usual_party, action) = match step.keyword {
            "dispute" => {
                let reason =
                    step.get("reason").and_then(DisputeReason::from_name).unwrap_or(DisputeReason::NotDelivered);
                let amount = step.maybe_money("amount")?;
                return Ok(Command::OpenDispute(Box::new(OpenDispute { order, amount, reason, text })));
            }
            "dispute-decide" => {
                let version = step.get("version").map_or(Ok(row.map_or(0, Dispute::version)), number)?;
                let amount = step.money("amount")?;
                return Ok(Command::DecideDispute(Box::new(DecideDispute { dispute, version, amount, reason: text })));
            }
            "dispute-adjustment" => {
                let adjustment = row.and_then(|row| self.state.adjustment(row.adjustment?));
                return Ok(staff::decision(adjustment.and_then(|row| row.approval), !step.names.contains(&"no")));
            }
            "dispute-chargeback" => {
                let from = province(step.get("from").unwrap_or("51"))?;
                let difference = DifferenceId::issue(START, from, step.get("number").map_or(Ok(1), number)?);
                let outstanding = step.money("outstanding")?;
                return Ok(Command::RecordChargeback(RecordChargeback { difference, order, outstanding }));
            }
            "dispute-refund" => {
                let refund = row.and_then(|row| row.refunds.last().copied()).ok_or("the dispute has no refund")?;
                let result = parse_result(step.need("result")?)?;
                return Ok(Command::RecordRefund(mpss_domain::command::RecordRefund { order, refund, result }));
            }
            "dispute-answer" => (DisputeParty::Merchant, DisputeAction::Answer(text)),
            "dispute-accept" => (DisputeParty::Merchant, DisputeAction::Accept),
            "dispute-comment" => (DisputeParty::Customer, DisputeAction::Comment(text)),
            "dispute-appeal" => (DisputeParty::Customer, DisputeAction::Appeal(text)),
            "dispute-withdraw" => (DisputeParty::Customer, DisputeAction::Withdraw),
            "dispute-attach" => {
                let bytes = step.get("bytes").map_or(Ok(9), number)?;
                let file =
                    Attachment { blob: [7; 32], name: "proof.png".into(), media_type: "image/png".into(), bytes };
                (DisputeParty::Merchant, DisputeAction::Attach(file))
            }
            other => return Err(format!("unknown step: {other}")),
        };
        let party = step.get("party").and_then(DisputeParty::from_name).unwrap_or(usual_party);
        Ok(Command::ChangeDispute(Box::new(ChangeDispute { dispute, party, action })))
    }

    fn dispute_notice(&mut self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let (payment, order) = self.foreign_payment(step)?;
        Ok(Command::RecordDisputeNotice(Box::new(DisputeNotice {
            dispute: foreign_id(step)?,
            order,
            payment,
            sp: SpId::issue(START, province("51")?, 1),
            version: number(step.need("version")?)?,
            is_chargeback: step.names.contains(&"bank"),
            status: DisputeStatus::from_name(step.need("status")?).ok_or("there is no such status")?,
            outcome: step.get("outcome").and_then(DisputeOutcome::from_name),
            amount: step.maybe_money("amount")?.unwrap_or(Money::yuan(10)),
            awarded: step.maybe_money("awarded")?.unwrap_or(Money::ZERO),
            deadline: START,
            reason: "as stated".to_owned(),
        })))
    }

    /// Describes the work order of a dispute: its status, with `+` if it is escalated.
    fn dispute_work_order(&self, order: OrderId, dispute: DisputeId) -> String {
        let row = self.state.work_order_of_dispute(order, dispute).and_then(|id| self.state.work_order(id));
        row.map_or("none".to_owned(), |row| {
            format!("{}{}", row.status.name(), if row.escalation.is_some() { "+" } else { "" })
        })
    }

    pub(super) fn see_dispute(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        if let Some((_, order)) = self.payments.get(step.name(0)?) {
            return same(
                "work_order",
                self.dispute_work_order(*order, foreign_id(step)?).as_str(),
                step.need("work_order")?,
            );
        }
        let Some(row) = self.named_dispute(step)? else { return same("status", "none", step.need("status")?) };
        for (key, expected) in &step.values {
            let is = match *key {
                "status" => row.status.name().to_owned(),
                "outcome" => row.outcome.map_or("none", DisputeOutcome::name).to_owned(),
                "amount" => row.amount.to_string(),
                "awarded" => row.awarded.to_string(),
                "refunded" => row.refunded.to_string(),
                "compensated" => row.compensated.to_string(),
                "files" => self.state.dispute_attachments().count().to_string(),
                "history" => row.history.iter().map(|entry| entry.event.name()).collect::<Vec<_>>().join(","),
                "work_order" => self.dispute_work_order(row.order, row.id),
                other => return Err(format!("a dispute has no {other}")),
            };
            same(key, is.as_str(), expected)?;
        }
        Ok(())
    }
}
