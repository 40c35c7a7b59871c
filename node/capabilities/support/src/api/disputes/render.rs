//! What each caller may see of a dispute, and do with it.

use mpss_api::access::masking::mask_text;
use mpss_api::api_request::ApiRequest;
use mpss_api::attachments;
use mpss_client::support::disputes::{DisputeEntry, DisputeEvidence, DisputeResponse};
use mpss_core::caller::{Caller, CallerIdentity};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::staff::{Permission, Principal};
use mpss_domain::support::disputes::{Dispute, DisputeParty, DisputeStatus};
use mpss_domain::{Msisdn, SpId, State};
use mpss_http::Problem;
use mpss_values::{DisputeActionKind, PhoneNumber};

/// The caller of a request about disputes.
#[derive(Clone, Copy)]
pub(super) enum Reader<'a> {
    Subscriber(Msisdn, &'a Caller),
    /// An SP's server, or one of its users.
    Merchant(SpId),
    Staff(&'a Principal),
}

impl<'a> Reader<'a> {
    pub(super) fn of(call: &'a ApiRequest) -> Result<Self, Problem> {
        match call.caller.identity {
            CallerIdentity::Subscriber(msisdn) => Ok(Self::Subscriber(msisdn, &call.caller)),
            CallerIdentity::Sp(sp) => Ok(Self::Merchant(sp)),
            _ => call.staff().map(|user| user.sp.map_or(Self::Staff(user), Self::Merchant)),
        }
    }

    /// Returns the party that the caller represents.
    pub(super) const fn party(self) -> DisputeParty {
        if matches!(self, Self::Merchant(_)) { DisputeParty::Merchant } else { DisputeParty::Customer }
    }

    /// Returns `true` if the dispute is in the caller's scope.
    pub(super) fn may_read(self, state: &State, row: &Dispute) -> bool {
        match self {
            Self::Subscriber(msisdn, caller) => {
                caller.number_history(state, msisdn).owns(row.msisdn, row.order.issued_at())
            }
            Self::Merchant(sp) => row.sp == sp,
            Self::Staff(user) => state.may_delegate_see(user, Some(row.msisdn)),
        }
    }

    const fn is_staff(self) -> bool {
        matches!(self, Self::Staff(_))
    }

    /// Returns a free text. The access check masks it only for users, and not for an SP's server.
    pub(super) fn text(self, text: &str) -> String {
        if matches!(self, Self::Merchant(_)) { mask_text(text) } else { text.to_owned() }
    }
}

/// Returns `true` if the second line has missed its deadline.
pub(super) fn is_overdue(state: &State, row: &Dispute) -> bool {
    row.awaits_decision() && row.decide_by < state.now()
}

/// Returns a dispute without its history, files and actions.
pub(super) fn summary(state: &State, row: &Dispute, reader: Reader<'_>) -> DisputeResponse {
    let is_merchant = reader.party() == DisputeParty::Merchant;
    let due = match row.status {
        DisputeStatus::AwaitingMerchant => Some(row.answer_by),
        DisputeStatus::Unanswered | DisputeStatus::UnderReview | DisputeStatus::Appealed => Some(row.decide_by),
        DisputeStatus::Decided => row.appeal_by,
        DisputeStatus::Closed => None,
    };
    let shows_compensation = row.compensated.is_positive() && !matches!(reader, Reader::Subscriber(..));
    DisputeResponse {
        dispute_id: row.id.into(),
        version: row.version(),
        order_id: row.order.into(),
        title: row.title.clone(),
        sp_id: row.sp.into(),
        sp_name: state.sp(row.sp).map(|sp| sp.name.clone()).unwrap_or_default(),
        msisdn: if is_merchant { PhoneNumber::masked(row.msisdn) } else { row.msisdn.into() },
        home_province: row.home.into(),
        reason: row.reason.into(),
        status: row.status.into(),
        outcome: row.outcome.map(Into::into),
        amount: row.amount.into(),
        awarded: row.awarded.into(),
        refunded: row.refunded.into(),
        compensated: shows_compensation.then(|| row.compensated.into()),
        opened_at: row.id.issued_at().into(),
        due: due.map(Into::into),
        is_overdue: is_overdue(state, row),
        difference_id: row.chargeback.filter(|_| reader.is_staff()).map(|chargeback| chargeback.difference.into()),
        adjustment_id: row.adjustment.filter(|_| reader.is_staff()).map(Into::into),
        work_order_id: state.work_order_of_dispute(row.order, row.id).filter(|_| !is_merchant).map(Into::into),
        history: Vec::new(),
        evidence: Vec::new(),
        actions: Vec::new(),
    }
}

/// Returns the whole dispute.
pub(super) fn details(state: &State, row: &Dispute, reader: Reader<'_>) -> DisputeResponse {
    let history = row.history.iter().map(|entry| DisputeEntry {
        at: entry.at.into(),
        event: entry.event.into(),
        party: entry.party.map(Into::into),
        by: Some(entry.by.clone()).filter(|by| reader.is_staff() && by != "node" && !by.starts_with("sp:")),
        awarded: entry.amount.into(),
        text: reader.text(&entry.text),
    });
    let evidence = (1..).zip(&row.evidence).map(|(number, evidence)| {
        let mut file = attachments::info(&evidence.file);
        file.name = reader.text(&file.name);
        DisputeEvidence { number, party: evidence.party.into(), at: evidence.at.into(), file }
    });
    DisputeResponse {
        history: history.collect(),
        evidence: evidence.collect(),
        actions: actions(state, row, reader),
        ..summary(state, row, reader)
    }
}

fn actions(state: &State, row: &Dispute, reader: Reader<'_>) -> Vec<DisputeActionKind> {
    let (party, is_merchant) = (reader.party(), reader.party() == DisputeParty::Merchant);
    let (is_party, is_second_line) = match reader {
        Reader::Staff(user) => (user.may_initiate(Permission::DisputeAnswer), state.is_second_line(user)),
        _ => (true, false),
    };
    let is_identified = match reader {
        Reader::Staff(user) => state.identity_proof(row.msisdn, user.name, state.now()).is_some(),
        _ => true,
    };
    let all: [(DisputeActionKind, bool); _] = [
        (DisputeActionKind::Answer, is_merchant && row.may_be_answered()),
        (DisputeActionKind::Accept, is_merchant && row.may_be_decided()),
        (DisputeActionKind::Appeal, is_party && row.may_appeal(party, state.now())),
        (DisputeActionKind::Comment, is_party && row.status != DisputeStatus::Closed),
        (DisputeActionKind::Attach, is_party && state.check_evidence(row.id, party).is_ok()),
        (DisputeActionKind::Withdraw, is_party && is_identified && !is_merchant && row.may_be_withdrawn()),
        (DisputeActionKind::Decide, is_second_line && row.may_be_decided()),
    ];
    all.into_iter().filter(|(_, is_possible)| *is_possible).map(|(action, _)| action).collect()
}
