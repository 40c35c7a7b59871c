//! Script steps for work orders. The caller is `from=alice`, `merchant=shop` or `staff=mei`.
//!
//! ```text
//! work-order w1 from=alice kind=complaint [text="no card"] [order=o1] [topic=products]     staff: [msisdn=alice] [sp=shop]
//! complain w1 from=alice text="no card"     the SMS `TS`; w1 names the work order that it opens or continues
//! work w1 reply staff=mei text="sent"       any action; also with to=, order=, sp=, reason=, rating=, file=, `internal`
//! available staff=mei [extension=8001]      request-call w1 from=alice      see-routing agent=8001 | call_back=2h | call_centre
//! see-work-order w1 [from=alice] status=new queue=first_line assignee=mei overdue=first_reply entries=opened,note
//! see-work-alarms deadline:first_reply      see-blobs used=1     same-work-order w1 w2 [no]
//! ```

use std::collections::BTreeMap;

use mpss_domain::base::ids::IssuedId;
use mpss_domain::command::{ChangeWorkOrder, OpenWorkOrder, RequestCall, SetAvailability};
use mpss_domain::support::notes::Attachment;
use mpss_domain::support::work_orders::{
    ActionKind, Audience, CallTarget, Content, Customer, Escalation, EscalationReason, MerchantTopic, Participant,
    WorkOrderAction, WorkOrderKind,
};
use mpss_domain::{Command, Outcome, WorkOrderId};

use super::Runner;
use super::step::{ScriptStep, duration_ms, same};

/// The script's work orders, and the destination of its last call.
#[derive(Default)]
pub(super) struct WorkOrderNames {
    ids: BTreeMap<String, WorkOrderId>,
    target: Option<CallTarget>,
}

impl WorkOrderNames {
    pub(super) fn learn(&mut self, name: String, outcome: Outcome) {
        match outcome {
            Outcome::WorkOrder(receipt) => {
                self.ids.insert(name, receipt.id);
            }
            Outcome::CallRouted(routing) => {
                self.ids.insert(name, routing.work_order);
                self.target = Some(routing.target);
            }
            _ => {}
        }
    }

    fn id(&self, name: &str) -> WorkOrderId {
        self.ids.get(name).copied().unwrap_or(WorkOrderId::from_bits(1))
    }
}

fn list(names: impl Iterator<Item = impl ToString>) -> String {
    let names: Vec<_> = names.map(|name| name.to_string()).collect();
    if names.is_empty() { "none".to_owned() } else { names.join(",") }
}

impl Runner {
    fn work_order_customer(&self, step: &ScriptStep<'_>) -> Result<Option<Customer>, String> {
        let subscriber = step.get("from").map(|name| self.msisdn(name)).transpose()?.map(Customer::Subscriber);
        Ok(subscriber.or(step.get("merchant").map(|name| Customer::Merchant(self.sp(name)))))
    }

    pub(super) fn work_order_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let (by, text) = (self.work_order_customer(step)?, step.get("text").unwrap_or("text").to_owned());
        Ok(match step.keyword {
            "work-order" => Command::OpenWorkOrder(Box::new(OpenWorkOrder {
                by,
                is_sms: false,
                kind: WorkOrderKind::from_name(step.need("kind")?).ok_or("kind= is a kind of work order")?,
                msisdn: step.get("msisdn").map(|name| self.msisdn(name)).transpose()?,
                order: step
                    .get("order")
                    .map(|name| self.payments.get(name).map_or_else(|| self.order(name), |ids| ids.1)),
                sp: step.get("sp").map(|name| self.sp(name)),
                topic: step.get("topic").and_then(MerchantTopic::from_name),
                text,
            })),
            "complain" => {
                Command::OpenWorkOrder(Box::new(OpenWorkOrder::by_sms(self.msisdn(step.need("from")?)?, text)))
            }
            "available" => {
                Command::SetAvailability(SetAvailability { extension: step.get("extension").map(str::to_owned) })
            }
            "request-call" => Command::RequestCall(RequestCall { msisdn: self.msisdn(step.need("from")?)? }),
            _ => {
                let (work_order, action) = (self.work_order_names.id(step.name(0)?), self.work_action(step, text)?);
                Command::ChangeWorkOrder(Box::new(ChangeWorkOrder { work_order, by, action }))
            }
        })
    }

    fn work_action(&self, step: &ScriptStep<'_>, text: String) -> Result<WorkOrderAction, String> {
        Ok(match ActionKind::from_name(step.name(1)?).ok_or("the third word is an action")? {
            ActionKind::Reply => WorkOrderAction::Reply(text),
            ActionKind::AskCustomer => WorkOrderAction::AskCustomer(text),
            ActionKind::AskMerchant => WorkOrderAction::AskMerchant(text),
            ActionKind::Note => WorkOrderAction::Note(text),
            ActionKind::RecordCall => WorkOrderAction::RecordCall(text),
            ActionKind::Move => WorkOrderAction::Move(text),
            ActionKind::Return => WorkOrderAction::Return(text),
            ActionKind::Answer => WorkOrderAction::Answer(text),
            ActionKind::Solve => WorkOrderAction::Solve(text),
            ActionKind::PickUp => WorkOrderAction::PickUp,
            ActionKind::Attach => {
                let blob = [step.need("file")?.parse::<u8>().map_err(|_| "file= is a number")?; 32];
                let file = Attachment { blob, name: "a.png".into(), media_type: "image/png".into(), bytes: 100 };
                WorkOrderAction::Attach { file, is_internal: step.names.contains(&"internal") }
            }
            ActionKind::Assign => WorkOrderAction::Assign(step.get("to").and_then(|name| name.parse().ok())),
            ActionKind::Link => WorkOrderAction::Link {
                order: step.get("order").map(|name| self.order(name)),
                sp: step.get("sp").map(|name| self.sp(name)),
            },
            ActionKind::Escalate => WorkOrderAction::Escalate(Escalation {
                reason: EscalationReason::from_name(step.need("reason")?).ok_or("reason= is a reason")?,
                wanted: text,
                checked: "the order".into(),
            }),
            ActionKind::Close => WorkOrderAction::Close(step.get("rating").and_then(|stars| stars.parse().ok())),
        })
    }

    pub(super) fn see_work(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let id = |at: usize| step.name(at).map(|name| self.work_order_names.id(name));
        match step.keyword {
            "see-work-order" => self.see_work_order(step),
            "same-work-order" => same("the work orders are the same", id(0)? == id(1)?, !step.names.contains(&"no")),
            "see-work-alarms" => {
                let objects = self.state.work_order_alarms(self.at).into_iter().map(|alarm| alarm.object);
                same("the alarms", list(objects).as_str(), step.name(0)?)
            }
            "see-blobs" => same("the used blobs", self.state.blobs().count().to_string().as_str(), step.need("used")?),
            _ => {
                let expected = match step.get("agent") {
                    Some(extension) => CallTarget::Agent(extension.to_owned()),
                    None if step.names.contains(&"call_centre") => CallTarget::CallCentre,
                    None => CallTarget::CallBack(self.at.plus_ms(duration_ms(step.need("call_back")?)?)),
                };
                same("the destination", format!("{:?}", self.work_order_names.target), format!("{:?}", Some(expected)))
            }
        }
    }

    /// `status=none` is a work order that does not exist for the reader.
    fn see_work_order(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let (id, reader) = (self.work_order_names.id(step.name(0)?), self.work_order_customer(step)?);
        let seen = self.state.work_order(id).and_then(|row| match reader {
            Some(reader) => Some((row, self.state.work_order_audience(row, &Participant::Customer(reader))?)),
            None => Some((row, Audience::Internal)),
        });
        let Some((row, audience)) = seen else { return same("the status", "none", step.need("status")?) };
        let escalation = row.entries.iter().rev().find_map(|entry| match &entry.content {
            Content::Escalation(escalation) => Some(escalation),
            _ => None,
        });
        for (&key, &expected) in &step.values {
            let is = match key {
                "from" | "merchant" => continue,
                "status" => row.status.name().to_owned(),
                "queue" => row.queue.name().to_owned(),
                "assignee" => list(row.assignee.into_iter()),
                "picked_up" => list(row.escalation.and_then(|open| open.assignee).into_iter()),
                "rating" => list(row.rating.into_iter()),
                "overdue" => list(row.overdue(self.at).map(|(deadline, _)| deadline.name())),
                "entries" => list(row.entries_for(audience).map(|entry| entry.kind.name())),
                "reason" => list(escalation.map(|it| it.reason.name()).into_iter()),
                "wanted" => list(escalation.map(|it| &it.wanted).into_iter()),
                "checked" => list(escalation.map(|it| &it.checked).into_iter()),
                _ => return Err(format!("a work order has no {key}")),
            };
            same(key, is.as_str(), expected)?;
        }
        Ok(())
    }
}
