//! The kinds of record that a request can name. The access check finds the owner of the record and audits its id.

use mpss_values::{self as values, Value};
use utoipa::openapi::RefOr;
use utoipa::openapi::path::Operation;

/// The kind of record that a route's first path parameter names. It follows from the parameter's type, unless the
/// route declares it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Record {
    /// Nothing that has an owner.
    None,
    /// A settlement.
    Settlement,
    /// A payout file.
    PayoutFile,
    /// An approval request.
    Approval,
    /// A subscriber.
    Subscriber,
    /// An account.
    Account,
    /// An order.
    Order,
    /// A top-up.
    TopUp,
    /// A transfer.
    Transfer,
    /// A binding request.
    BindingRequest,
    /// A work order.
    WorkOrder,
    /// An SP.
    Sp,
    /// A corporate customer.
    Corporate,
    /// A terminal.
    Terminal,
    /// A dispute.
    Dispute,
    /// A product.
    Product,
    /// An award.
    Award,
    /// An SP's application.
    SpApplication,
    /// A risk case.
    RiskCase,
    /// A CDR file.
    CdrFile,
    /// A person.
    Person,
    /// The subscriber in the query parameter `msisdn`.
    SubscriberInQuery,
    /// A list that the query parameter `msisdn` may filter. The number goes into the audit record.
    ListBySubscriber,
    /// A list of corporate customers, which the handler restricts to the caller's own.
    CorporateList,
}

const BY_TYPE: &[(&str, Record)] = &[
    (values::SettlementId::FORMAT.name, Record::Settlement),
    (values::PayoutFileId::FORMAT.name, Record::PayoutFile),
    (values::ApprovalId::FORMAT.name, Record::Approval),
    (values::PhoneNumber::FORMAT.name, Record::Subscriber),
    (values::AccountId::FORMAT.name, Record::Account),
    (values::OrderId::FORMAT.name, Record::Order),
    (values::TopUpId::FORMAT.name, Record::TopUp),
    (values::TransferId::FORMAT.name, Record::Transfer),
    (values::BindingRequestId::FORMAT.name, Record::BindingRequest),
    (values::WorkOrderId::FORMAT.name, Record::WorkOrder),
    (values::SpId::FORMAT.name, Record::Sp),
    (values::CorporateId::FORMAT.name, Record::Corporate),
    (values::TerminalId::FORMAT.name, Record::Terminal),
    (values::DisputeId::FORMAT.name, Record::Dispute),
    (values::ProductId::FORMAT.name, Record::Product),
    (values::AwardId::FORMAT.name, Record::Award),
    (values::SpApplicationId::FORMAT.name, Record::SpApplication),
];

impl Record {
    /// Returns the kind that the type of the first parameter of `path` implies.
    pub(super) fn implied(path: &str, operation: &Operation) -> Self {
        let first = path.split(['{', '}']).nth(1);
        let type_name = operation.parameters.iter().flatten().find_map(|parameter| match parameter {
            RefOr::T(parameter) if Some(&*parameter.name) == first => match parameter.schema.as_ref()? {
                RefOr::Ref(reference) => reference.ref_location.rsplit('/').next(),
                RefOr::T(_) => None,
            },
            _ => None,
        });
        BY_TYPE.iter().find(|(name, _)| Some(*name) == type_name).map_or(Self::None, |(_, record)| *record)
    }
}
