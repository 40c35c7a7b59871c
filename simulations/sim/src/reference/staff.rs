//! Staff requests and maker-checker (source §9.1.1).
//!
//! The model assumes that callers have the permission, and does not check users, tokens or audit records.

use mpss_domain::command::DecideApproval;
use mpss_domain::staff::{Actor, Name};
use mpss_domain::{ApprovalId, Command, CommandEnvelope, LogTime, Origin, Outcome, Refusal, SmsContent};

use super::Reference;

/// Time for which a request waits for approval, in ms.
const APPROVAL_TTL_MS: u64 = 86_400_000;

/// A request that needs approval.
#[derive(Debug, Clone)]
pub(super) struct ApprovalRequest {
    maker: Name,
    command: Command,
    expires_at: LogTime,
    is_decided: bool,
    /// What the command was to replace when it was requested.
    replaces: String,
}

/// Returns `true` for commands that change only users, tokens and the audit log. None of them issues an id.
pub(super) const fn is_unmodelled(command: &Command) -> bool {
    matches!(
        command,
        Command::ChangeUser(_) | Command::RecoverUser(_) | Command::CreateToken(_) | Command::RecordAuditEvents(_)
    ) || matches!(command, Command::RecordCheckpoint(_) | Command::WitnessTree(_))
}

fn needs_approval(command: &Command) -> bool {
    match command {
        Command::SetSpSuspended(request) => !request.suspended,
        Command::PermitGroupChange(request) => request.of_members,
        Command::ReverseOrder(_)
        | Command::RefundOrder(_)
        | Command::RecordDeliveries(_)
        | Command::RecordShipment(_) => true,
        Command::AdmitSp(_) | Command::SetSpKey(_) | Command::SetPolicy(_) | Command::SetBillPolicy(_) => true,
        Command::InstallNumberPlan(_) | Command::ImportPortFile(_) | Command::AcceptJournalLoss(_) => true,
        _ => false,
    }
}

fn name_of(actor: Actor) -> Name {
    match actor {
        Actor::User(name) | Actor::Token(name) => name,
        Actor::Delegate(delegate) => delegate.name(),
        Actor::Terminal(id) => id.to_string().parse().expect("an id is a valid name"),
    }
}

impl Reference {
    /// Runs a command on behalf of its origin. A staff command that needs approval is stored if it would succeed now.
    pub(super) fn execute(
        &mut self,
        CommandEnvelope { origin, command, .. }: &CommandEnvelope,
    ) -> Result<Outcome, Refusal> {
        self.actor = match origin {
            Origin::Staff { actor, .. } => Some(name_of(**actor)),
            Origin::Named(name) => Some(**name),
            Origin::Credential(credential) => credential.holder(),
            Origin::Local | Origin::Province { .. } => None,
        };
        let (Origin::Staff { .. }, Some(maker)) = (origin, self.actor) else { return self.decide(command) };
        if let Command::DecideApproval(decision) = command {
            return self.decide_request(maker, decision);
        }
        if !needs_approval(command) && !self.reopens_draw(command) {
            return self.decide(command);
        }
        self.clone().decide(command)?;
        let id: ApprovalId = self.ids.next(self.now, self.province);
        let expires_at = LogTime(self.now.0 + APPROVAL_TTL_MS);
        let replaces = self.replaced_by(command);
        let request = ApprovalRequest { maker, command: command.clone(), expires_at, is_decided: false, replaces };
        self.approvals.insert(id, request);
        Ok(Outcome::ApprovalPending(id))
    }

    /// Identifies the values that `command` would replace.
    fn replaced_by(&self, command: &Command) -> String {
        match command {
            Command::SetPolicy(_) => format!("{:?}", self.policy),
            Command::SetBillPolicy(_) => format!("{:?}", self.bills.policy),
            Command::InstallNumberPlan(_) => self.numbers.epoch.to_string(),
            Command::SetDraw(request) => format!("{:?}", self.closing.get(&(request.product, request.draw.id))),
            Command::SetSpSuspended(request) => format!("{:?}", self.sps.get(&request.sp).map(|sp| sp.suspended)),
            _ => String::new(),
        }
    }

    /// Makes the requests that were to replace the same values as `approved` outdated for good.
    fn outdate_competing(&mut self, approved: &ApprovalRequest) {
        let competing = self.approvals.iter().filter(|(_, other)| {
            std::mem::discriminant(&other.command) == std::mem::discriminant(&approved.command)
                && other.replaces == approved.replaces
                && self.replaced_by(&other.command) != other.replaces
        });
        for id in competing.map(|(id, _)| *id).collect::<Vec<_>>() {
            "outdated".clone_into(&mut self.approvals.get_mut(&id).expect("just found").replaces);
        }
    }

    /// Numbers users from 1001, in the order in which they are added.
    pub(super) fn number_user(&mut self, command: &Command, outcome: &Outcome) {
        let name = match (command, outcome) {
            (Command::ChangeUser(change), Outcome::Done) => change.name,
            (Command::RecoverUser(recovery), Outcome::Done) => recovery.name,
            _ => return,
        };
        let next = 1_001 + self.staff_numbers.len() as u32;
        self.staff_numbers.entry(name).or_insert(next);
    }

    /// Returns the name under which records show the actor of the current command.
    pub(super) fn actor_name(&self) -> String {
        self.actor.map_or_else(|| "node".to_owned(), |name| name.to_string())
    }

    /// An approval runs the command. A refusal ends the request, unless it is transient.
    fn decide_request(&mut self, checker: Name, decision: &DecideApproval) -> Result<Outcome, Refusal> {
        let request = self.approvals.get(&decision.approval).ok_or(Refusal::ApprovalNotFound)?.clone();
        if decision.approved && checker == request.maker {
            return Err(Refusal::DecidedByMaker);
        }
        if request.is_decided {
            return Err(Refusal::ApprovalDecided);
        }
        if self.now >= request.expires_at {
            return Err(Refusal::ApprovalExpired);
        }
        if decision.approved {
            self.actor = Some(request.maker);
            let result = if self.replaced_by(&request.command) == request.replaces {
                self.decide(&request.command)
            } else {
                self.clone().decide(&request.command).and(Err(Refusal::ApprovalOutdated))
            };
            if let Err(refusal) = result {
                let is_decided = !refusal.is_transient();
                self.approvals.insert(decision.approval, ApprovalRequest { is_decided, ..request });
                return Err(refusal);
            }
            self.outdate_competing(&request);
            let returned = match &request.command {
                Command::ReverseOrder(reversal) => Some(reversal.order),
                Command::RefundOrder(refund) => Some(refund.order),
                _ => None,
            };
            // The reversal of a free order returns no money.
            if let Some(order) = returned.filter(|order| self.orders[order].amount.is_positive()) {
                let number = |name: Name| self.staff_numbers.get(&name).copied().unwrap_or_default();
                let text = SmsContent::Approved(order, [request.maker, checker].map(number));
                self.send_sms_to_number(self.orders[&order].msisdn, text);
            }
        }
        self.approvals.insert(decision.approval, ApprovalRequest { is_decided: true, ..request });
        Ok(Outcome::Done)
    }
}
