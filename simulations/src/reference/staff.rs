//! Staff requests and maker-checker (product §9.1.1).
//!
//! The model assumes that callers have the permission, and does not check users, tokens or audit records.

use mpss_domain::command::DecideAct;
use mpss_domain::staff::{Actor, Name};
use mpss_domain::{ActId, Command, LogTime, Origin, Outcome, Refusal, SmsText, Verb};

use super::Reference;

/// Time for which a request waits for approval, in ms.
const APPROVAL_TTL_MS: u64 = 86_400_000;

/// A request that needs approval.
#[derive(Debug, Clone)]
pub(super) struct ApprovalRequest {
    maker: Name,
    verb: Verb,
    expires_at: LogTime,
    is_decided: bool,
}

/// Returns `true` for commands that change only users, tokens and the audit log. None of them issues an id.
pub(super) const fn is_unmodelled(verb: &Verb) -> bool {
    matches!(verb, Verb::ChangePerson(_) | Verb::RecoverPerson(_) | Verb::MakeToken(_) | Verb::NoteActs(_))
        || matches!(verb, Verb::RecordCheckpoint(_) | Verb::WitnessTree(_))
}

fn needs_approval(verb: &Verb) -> bool {
    match verb {
        Verb::SetSpSuspended(request) => !request.suspended,
        Verb::PermitGroupChange(request) => request.of_members,
        Verb::ReverseOrder(_) | Verb::RefundOrder(_) | Verb::RecordDeliveries(_) | Verb::RecordShipment(_) => true,
        Verb::AdmitSp(_) | Verb::SetSpKey(_) | Verb::SetPolicy(_) | Verb::SetBillPolicy(_) => true,
        Verb::InstallNumberPlan(_) | Verb::PortNumber(_) => true,
        _ => false,
    }
}

const fn name_of(actor: Actor) -> Name {
    let (Actor::Person(name) | Actor::Token(name)) = actor;
    name
}

impl Reference {
    /// Runs a command on behalf of its origin. A staff command that needs approval is stored if it would succeed now.
    pub(super) fn execute(&mut self, Command { origin, verb, .. }: &Command) -> Result<Outcome, Refusal> {
        self.actor = match origin {
            Origin::Staff { actor, .. } => Some(name_of(**actor)),
            Origin::Named(name) => Some(**name),
            Origin::Local | Origin::Province { .. } => None,
        };
        let (Origin::Staff { .. }, Some(maker)) = (origin, self.actor) else { return self.decide(verb) };
        if let Verb::DecideAct(decision) = verb {
            return self.decide_request(maker, decision);
        }
        if !needs_approval(verb) {
            return self.decide(verb);
        }
        self.clone().decide(verb)?;
        let id: ActId = self.identities.next(self.now, self.province);
        let expires_at = LogTime(self.now.0 + APPROVAL_TTL_MS);
        self.approvals.insert(id, ApprovalRequest { maker, verb: verb.clone(), expires_at, is_decided: false });
        Ok(Outcome::ActWaits(id))
    }

    /// Returns the name under which records show the actor of the current command.
    pub(super) fn actor_name(&self) -> String {
        self.actor.map_or_else(|| "node".to_owned(), |name| name.to_string())
    }

    /// An approval runs the command. If that is refused, the request goes on waiting.
    fn decide_request(&mut self, checker: Name, decision: &DecideAct) -> Result<Outcome, Refusal> {
        let request = self.approvals.get(&decision.act).ok_or(Refusal::ActNotFound)?.clone();
        if decision.approved && checker == request.maker {
            return Err(Refusal::DecidedByMaker);
        }
        if request.is_decided {
            return Err(Refusal::ActDecided);
        }
        if self.now >= request.expires_at {
            return Err(Refusal::ActLapsed);
        }
        if decision.approved {
            self.actor = Some(request.maker);
            self.decide(&request.verb)?;
            let returned = match &request.verb {
                Verb::ReverseOrder(reversal) => Some(reversal.order),
                Verb::RefundOrder(refund) => Some(refund.order),
                _ => None,
            };
            if let Some(order) = returned {
                let text = SmsText::Approved(order, Box::new([request.maker, checker]));
                self.text_number(self.orders[&order].msisdn, text);
            }
        }
        self.approvals.insert(decision.act, ApprovalRequest { is_decided: true, ..request });
        Ok(Outcome::Done)
    }
}
