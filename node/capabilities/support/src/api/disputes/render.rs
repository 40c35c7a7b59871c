//! What each caller may see of a dispute, and do with it.

use mpss_api::access::masking::mask_text;
use mpss_api::api_request::ApiRequest;
use mpss_client::support::disputes::{DisputeEntry, DisputeEvidence, DisputeResponse};
use mpss_core::caller::{Caller, CallerIdentity};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::staff::{Permission, Principal};
use mpss_domain::support::disputes::{Dispute, DisputeParty, DisputeStatus};
use mpss_domain::{Msisdn, SpId, State};
use mpss_http::Problem;

use crate::api::attachments;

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
        dispute_id: row.id.to_string(),
        version: row.version(),
        order_id: row.order.to_string(),
        title: row.title.clone(),
        sp_id: row.sp.to_string(),
        sp_name: state.sp(row.sp).map(|sp| sp.name.clone()).unwrap_or_default(),
        msisdn: if is_merchant { row.msisdn.masked() } else { row.msisdn.to_string() },
        home_province: row.home.to_string(),
        reason: row.reason.name().to_owned(),
        status: row.status.name().to_owned(),
        outcome: row.outcome.map(|outcome| outcome.name().to_owned()),
        amount: row.amount.to_string(),
        awarded: row.awarded.to_string(),
        refunded: row.refunded.to_string(),
        compensated: shows_compensation.then(|| row.compensated.to_string()),
        opened_at: row.id.issued_at().to_string(),
        due: due.map(|due| due.to_string()),
        is_overdue: is_overdue(state, row),
        difference_id: row.chargeback.filter(|_| reader.is_staff()).map(|chargeback| chargeback.difference.to_string()),
        adjustment_id: row.adjustment.filter(|_| reader.is_staff()).map(|id| id.to_string()),
        work_order_id: state.work_order_of_dispute(row.order, row.id).filter(|_| !is_merchant).map(|id| id.to_string()),
        ..DisputeResponse::default()
    }
}

/// Returns the whole dispute.
pub(super) fn details(state: &State, row: &Dispute, reader: Reader<'_>) -> DisputeResponse {
    let history = row.history.iter().map(|entry| DisputeEntry {
        at: entry.at.to_string(),
        event: entry.event.name().to_owned(),
        party: entry.party.map(|party| party.name().to_owned()),
        by: Some(entry.by.clone()).filter(|by| reader.is_staff() && by != "node" && !by.starts_with("sp:")),
        awarded: entry.amount.to_string(),
        text: reader.text(&entry.text),
    });
    let evidence = (1..).zip(&row.evidence).map(|(number, evidence)| {
        let mut file = attachments::info(&evidence.file);
        file.name = reader.text(&file.name);
        DisputeEvidence { number, party: evidence.party.name().to_owned(), at: evidence.at.to_string(), file }
    });
    DisputeResponse {
        history: history.collect(),
        evidence: evidence.collect(),
        actions: actions(state, row, reader),
        ..summary(state, row, reader)
    }
}

fn actions(state: &State, row: &Dispute, reader: Reader<'_>) -> Vec<String> {
    let (party, is_merchant) = (reader.party(), reader.party() == DisputeParty::Merchant);
    let (is_party, is_second_line) = match reader {
        Reader::Staff(user) => (user.may_initiate(Permission::DisputeAnswer), state.is_second_line(user)),
        _ => (true, false),
    };
    let is_identified = match reader {
        Reader::Staff(user) => state.identity_proof(row.msisdn, user.name, state.now()).is_some(),
        _ => true,
    };
    let all = [
        ("answer", is_merchant && row.may_be_answered()),
        ("accept", is_merchant && row.may_be_decided()),
        ("appeal", is_party && row.may_appeal(party, state.now())),
        ("comment", is_party && row.status != DisputeStatus::Closed),
        ("attach", is_party && state.check_evidence(row.id, party).is_ok()),
        ("withdraw", is_party && is_identified && !is_merchant && row.may_be_withdrawn()),
        ("decide", is_second_line && row.may_be_decided()),
    ];
    all.into_iter().filter(|(_, is_possible)| *is_possible).map(|(name, _)| name.to_owned()).collect()
}
