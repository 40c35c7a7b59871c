//! Ownership check of the record named in the path. Subscribers and external users get the same response for another's
//! record as for one that does not exist.

use std::fmt::Display;
use std::str::FromStr;

use axum::extract::{FromRequestParts, RawPathParams};
use mpss_core::caller::{AuthMethod, Caller, CallerIdentity};
use mpss_core::request_error::RequestError;
use mpss_domain::accounting::Counterparty;
use mpss_domain::base::ids::{CorporateId, IssuedId};
use mpss_domain::base::time::IdError;
use mpss_domain::staff::{CallerType, Permission};
use mpss_domain::{LogTime, Msisdn, ProvinceId, Refusal, SpId, State};
use mpss_http::guard::is_write;
use mpss_http::query::Query;
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem};

use super::AccessCheck;
use super::record::Record;

/// The record named by a request, and its owners.
#[derive(Default)]
pub(super) struct Row {
    pub(super) id: Option<String>,
    pub(super) customer: Option<Msisdn>,
    sp: Option<SpId>,
    corporate: Option<CorporateId>,
    /// `None` if the path has no id.
    tenure: Option<Tenure>,
    /// For an order, the province in which the buyer was located.
    location: Option<ProvinceId>,
    /// Another province owns the record, and checks ownership if the route forwards the request.
    is_remote: bool,
    /// The error for a missing record; `None` if the path names no record.
    missing: Option<Problem>,
}

/// The owner of a number to whom a record belongs.
#[derive(Clone, Copy)]
enum Tenure {
    Current,
    Former,
    /// The owner of the number at this time.
    At(LogTime),
}

fn of_customer(msisdn: Msisdn) -> Row {
    Row { customer: Some(msisdn), ..Row::default() }
}

fn of_sp(sp: SpId) -> Row {
    Row { sp: Some(sp), ..Row::default() }
}

impl AccessCheck<'_> {
    /// Returns the record named by the request, if the caller may access it.
    pub(super) async fn check_ownership(&mut self, caller: &Caller) -> Result<Row, Problem> {
        if self.operation.is_open_to(CallerType::Anonymous) {
            return Ok(Row::default());
        }
        let row = self.row().await?;
        if let Some(own) = caller.principal().and_then(|principal| principal.corporate) {
            // The handler lists only the caller's customer, and the state machine checks whose credentials change.
            let is_own = row.corporate == Some(own)
                || self.operation.record == Record::CorporateList
                || matches!(self.operation.permissions, [Permission::SignOut | Permission::TokenCreate]);
            return if is_own { Ok(row) } else { Err(row.missing.unwrap_or_else(|| Refusal::NotPermitted.into())) };
        }
        // A write without a record in the path names its owner in the body, which the handler and the state machine
        // check.
        let has_no_row = row.missing.is_none()
            && (is_write(&self.parts.method)
                || self.operation.id == "list_disputes"
                || self.operation.permissions == [Permission::ApprovalRead]
                // The handler lists only the caller's own.
                || matches!(self.operation.permissions, [Permission::WorkOrderRead | Permission::OrderList])
                // The handler restricts the figures to the caller's SP.
                || self.operation.permissions == [Permission::StatisticsRead]
                || self.operation.id == "get_session");
        let is_own = match &caller.identity {
            CallerIdentity::Subscriber(msisdn) => {
                // A province may assert the identity of its own subscribers, and of roaming ones for orders placed
                // there.
                let may_vouch = |province| self.api.is_home(province, *msisdn) || row.location == Some(province);
                let is_authenticated =
                    caller.auth != AuthMethod::Certificate || self.forwarder().is_some_and(may_vouch);
                let is_owner = |customer| match row.tenure.unwrap_or(Tenure::Current) {
                    Tenure::Current => customer == *msisdn,
                    Tenure::Former => false,
                    Tenure::At(created) => self.api.number_history(caller, *msisdn).owns(customer, created),
                };
                is_authenticated && (has_no_row || row.customer.is_some_and(is_owner))
            }
            CallerIdentity::Staff(principal, _) if principal.channel == Some(CallerType::Terminal) => {
                row.id == Some(principal.name.to_string())
            }
            CallerIdentity::Staff(principal, _) if principal.sp.is_some() => has_no_row || row.sp == principal.sp,
            _ => row.missing.is_none() || self.api.may_delegate_see(caller, row.customer),
        };
        if is_own || row.is_remote && self.operation.owner.is_some() {
            Ok(row)
        } else {
            Err(row.missing.unwrap_or_else(|| Refusal::NotPermitted.into()))
        }
    }

    /// Returns the other province that owns the record in the path, if the route forwards requests.
    pub(super) async fn remote_owner(&mut self) -> Result<Option<ProvinceId>, Problem> {
        let Some(find_owner) = self.operation.owner else { return Ok(None) };
        let Ok(params) = RawPathParams::from_request_parts(&mut self.parts, &()).await else { return Ok(None) };
        params.iter().next().map_or(Ok(None), |(_, value)| find_owner(self.api, value))
    }

    async fn row(&mut self) -> Result<Row, Problem> {
        let params = RawPathParams::from_request_parts(&mut self.parts, &()).await.map_err(|_| ErrorCode::InvalidId)?;
        let number = |text: &str| {
            Ok(Row {
                missing: Some(ErrorCode::SubscriberNotFound.into()),
                ..of_customer(field::msisdn("msisdn", text)?)
            })
        };
        let kind = self.operation.record;
        if kind == Record::ListBySubscriber {
            // For the audit record. The handler validates the query.
            let given = self.parts.uri.query().unwrap_or_default().split('&').find(|part| part.starts_with("msisdn="));
            let query = Query::read(given.unwrap_or_default(), &["msisdn"])?;
            return query
                .get("msisdn")
                .map_or(Ok(Row::default()), |text| field::msisdn("msisdn", text).map(of_customer));
        }
        if kind == Record::SubscriberInQuery {
            let query = Query::read(self.parts.uri.query().unwrap_or_default(), &["msisdn", "cursor", "limit"])?;
            return query.get("msisdn").map_or_else(|| Ok(Row::default()), number);
        }
        let Some(id) = params.iter().next().map(|(_, id)| id) else { return Ok(Row::default()) };
        let order = |state: &State, id| {
            state.order(id).map(|row| Row { sp: Some(row.sp), location: Some(row.location), ..of_customer(row.msisdn) })
        };
        let top_up = |state: &State, id| {
            state.recharge(id).map(|row| row.msisdn).or_else(|| Some(state.bank_top_up(id)?.msisdn)).map(of_customer)
        };
        let account = |state: &State, id| {
            // An account follows its owner to a new number, so its age does not identify the owner.
            let tenure = if state.former_owner_of(id).is_some() { Tenure::Former } else { Tenure::Current };
            state.account(id).map(|row| Row { tenure: Some(tenure), ..of_customer(row.msisdn) })
        };
        let transfer = |state: &State, id| state.transfer(id).map(|row| of_customer(row.payer));
        let binding = |state: &State, id| state.binding_request(id).map(|row| of_customer(row.msisdn));
        let product = |state: &State, id| state.product(id).map(|row| of_sp(row.terms().sp));
        let award = |state: &State, id| state.award(id).map(|row| Row { sp: Some(row.sp), ..of_customer(row.msisdn) });
        let settlement = |state: &State, id| match state.settlement(id)?.counterparty {
            Counterparty::Sp(sp) => Some(of_sp(sp)),
            _ => None,
        };
        let dispute = |state: &State, id| {
            let row = state.dispute(id)?;
            // The number may have changed hands between the order and its dispute.
            Some(Row { sp: Some(row.sp), tenure: Some(Tenure::At(row.order.issued_at())), ..of_customer(row.msisdn) })
        };
        match kind {
            Record::Settlement => self.find(id, Refusal::SettlementNotFound, settlement).await,
            Record::PayoutFile => {
                self.find(id, Refusal::SettlementNotFound, |_, _: mpss_domain::PayoutFileId| None).await
            }
            Record::Approval => {
                let id = id.parse::<mpss_domain::ApprovalId>().ok();
                Ok(Row { id: id.map(|id| id.to_string()), ..Row::default() })
            }
            Record::RiskCase => {
                let id = id.parse::<mpss_domain::WorkOrderId>().ok();
                Ok(Row { id: id.map(|id| id.to_string()), ..Row::default() })
            }
            Record::CdrFile => {
                Ok(Row { id: id.parse::<u64>().ok().map(|file| format!("cdr-file:{file}")), ..Row::default() })
            }
            Record::Person => {
                let code = id.parse::<mpss_domain::PublicCode>().ok();
                Ok(Row { id: code.map(|code| format!("person:{code}")), ..Row::default() })
            }
            Record::Subscriber => number(id),
            Record::Account => self.find(id, Refusal::AccountNotFound, account).await,
            Record::Order => self.find(id, Refusal::OrderNotFound, order).await,
            Record::TopUp => self.find(id, Refusal::TopUpNotFound, top_up).await,
            Record::Transfer => self.find(id, Refusal::TransferNotFound, transfer).await,
            Record::BindingRequest => self.find(id, Refusal::BindingRequestNotFound, binding).await,
            Record::WorkOrder => {
                let owners = |state: &State, id| {
                    state.work_order(id).map(|row| Row { customer: row.msisdn, sp: row.sp, ..Row::default() })
                };
                self.find(id, Refusal::WorkOrderNotFound, owners).await
            }
            Record::Sp => self.find(id, Refusal::SpNotFound, |_, id| Some(of_sp(id))).await,
            Record::Corporate => {
                // For the audit record. The handler validates the number.
                let member = params.iter().find(|(name, _)| *name == "msisdn").and_then(|(_, text)| text.parse().ok());
                let owners = |_: &State, id| Some(Row { corporate: Some(id), customer: member, ..Row::default() });
                self.find(id, Refusal::CorporateNotFound, owners).await
            }
            Record::Terminal => {
                let owner = |state: &State, id| state.terminal(id).map(|row| of_sp(row.terms.sp));
                self.find(id, Refusal::TerminalNotFound, owner).await
            }
            Record::Dispute => self.find(id, Refusal::DisputeNotFound, dispute).await,
            Record::Product => self.find(id, Refusal::ProductNotFound, product).await,
            Record::Award => self.find(id, Refusal::AwardNotFound, award).await,
            Record::SpApplication => {
                self.find(id, Refusal::SpNotFound, |_, _: mpss_domain::SpApplicationId| None).await
            }
            Record::None | Record::SubscriberInQuery | Record::ListBySubscriber | Record::CorporateList => {
                Ok(Row::default())
            }
        }
    }

    async fn find<I>(
        &self,
        id: &str,
        missing: impl Into<Problem>,
        find: impl FnOnce(&State, I) -> Option<Row>,
    ) -> Result<Row, Problem>
    where
        I: IssuedId + Display + FromStr<Err = IdError>,
    {
        let id: I = field::id("id", id)?;
        let row = if self.api.remote_province(id.province()).is_some() {
            Row { is_remote: true, ..Row::default() }
        } else {
            let found = self.api.context.replica.read_linearizable_with_cold(id, |state| find(state, id)).await;
            found.map_err(RequestError::from)?.unwrap_or_default()
        };
        let tenure = row.tenure.or(Some(Tenure::At(id.issued_at())));
        Ok(Row { id: Some(id.to_string()), tenure, missing: Some(missing.into().for_path_resource()), ..row })
    }
}
