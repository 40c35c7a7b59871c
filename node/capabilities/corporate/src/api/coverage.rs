//! Validation, presentation and proposal of coverage, which the handlers of members and of products share.

use std::collections::BTreeSet;

use mpss_api::api_request::HandlerResult;
use mpss_api::api_state::ApiState;
use mpss_client::corporate::members::{CorporateCoverage, CorporateCoveredItem, CorporateItemUse, CorporateUse};
use mpss_core::caller::CallerRequest;
use mpss_core::request_error::RequestError;
use mpss_domain::base::billed_number::BilledNumber;
use mpss_domain::base::time::IdError;
use mpss_domain::command::MemberLine;
use mpss_domain::corporate::coverages::{Consent, Coverage, CoverageRule, CoveredItem, FeeItem};
use mpss_domain::{Command, CorporateId, Money, Month, Msisdn, Outcome, Refusal, State};
use mpss_http::approval::operation_result;
use mpss_http::validation::amount::amount;
use mpss_http::validation::field;
use mpss_http::{ErrorCode, Problem};
use mpss_values::{CoverageKind, MemberConsent, Yuan};

/// Number of past months whose use is shown.
const USED_MONTHS: u32 = 3;

/// Returns a current view of the state.
pub(crate) async fn view(api: &ApiState) -> Result<State, Problem> {
    Ok(api.context.replica.read_linearizable(Clone::clone).await.map_err(RequestError::from)?)
}

/// Like [`view`], and answers 404 unless the customer exists.
pub(crate) async fn view_of(api: &ApiState, customer: CorporateId) -> Result<State, Problem> {
    let state = view(api).await?;
    state.corporate_customer(customer).ok_or_else(|| Problem::not_found(Refusal::CorporateNotFound))?;
    Ok(state)
}

/// Returns the field of a member's request, or the column of a file, that a refusal is about.
pub(crate) const fn member_field(refusal: Refusal) -> Option<&'static str> {
    match refusal {
        Refusal::PayerNotFound | Refusal::PayerClosed | Refusal::FeesUnsettled => Some("payer_id"),
        Refusal::CoverageRuleInvalid => Some("rule"),
        Refusal::CoverageStartInvalid => Some("since"),
        Refusal::UnknownNumber
        | Refusal::ForeignOperator
        | Refusal::MemberElsewhere
        | Refusal::CoveredByOtherCustomer
        | Refusal::FamilyPlanNumber
        | Refusal::PaysForOthers
        | Refusal::MemberOptedOut
        | Refusal::QuotaExceeded(_) => Some("msisdn"),
        _ => None,
    }
}

/// Proposes a command that may need a checker. A refusal names the field that `field_of` returns, so that an unknown
/// payer account in the body is not a 404.
pub(crate) async fn submit(
    api: &ApiState,
    request: CallerRequest,
    command: Command,
    field_of: fn(Refusal) -> Option<&'static str>,
) -> HandlerResult {
    let reply = api.context.propose(&request, command).await?;
    let Outcome::Refused(refusal) = reply.outcome else { return Ok(operation_result(&reply, None)) };
    let problem = Problem::from(RequestError::Refused { refusal, order: None, replayed: reply.replayed });
    Err(match field_of(refusal) {
        Some(name) => problem.with_field(name),
        None => problem.for_path_resource(),
    })
}

/// Records in each line with a signed consent whether the ISMP knows its number to be in a family plan.
///
/// # Errors
/// If the ISMP does not answer, or the province has none. Nothing may then be assumed.
pub(crate) async fn ask_family_plans(api: &ApiState, lines: &mut [MemberLine]) -> Result<(), Problem> {
    let numbers: Vec<Msisdn> =
        lines.iter().filter(|line| line.consent == Consent::Signed).map(|line| line.msisdn).collect();
    if numbers.is_empty() {
        return Ok(());
    }
    let ismp = api.context.rails.ismp.as_ref().ok_or(Refusal::RailUnavailable)?;
    let detail = "the ISMP did not say whether the number is in a family plan; nothing has changed";
    let found: BTreeSet<Msisdn> =
        ismp.in_family_plans(&numbers).await.map_err(|_| Problem::detailed(ErrorCode::Unavailable, detail))?;
    for line in lines {
        line.is_in_family_plan = found.contains(&line.msisdn);
    }
    Ok(())
}

/// Parses the first month of a coverage.
pub(crate) fn since(text: Option<&str>) -> Result<Option<Month>, Problem> {
    let invalid =
        |IdError(detail)| Problem::field(ErrorCode::InvalidValue, "since", detail).in_chinese("请输入月份，如 2026-11");
    text.map(|text| text.parse::<Month>().map_err(invalid)).transpose()
}

/// Parses the way in which new members consent.
pub(crate) fn consent(text: Option<&str>) -> Result<Consent, Problem> {
    Ok(match text.map(|text| field::parse_as::<MemberConsent>("consent", text)).transpose()? {
        None | Some(MemberConsent::Sms) => Consent::BySms,
        Some(MemberConsent::Signed) => Consent::Signed,
    })
}

/// Parses a cursor that is a position.
pub(crate) fn position(cursor: Option<&str>) -> Result<Option<u64>, Problem> {
    let invalid = |_| Problem::field(ErrorCode::InvalidValue, "cursor", "use the `next_cursor` of the previous page");
    cursor.map(|cursor| cursor.parse::<u64>().map_err(invalid)).transpose()
}

fn positive(name: &'static str, text: &str) -> Result<Money, Problem> {
    let not_positive =
        || Problem::field(ErrorCode::InvalidAmount, name, "must be more than zero").in_chinese("金额应大于 0");
    Some(amount(name, text)?).filter(|value| value.is_positive()).ok_or_else(not_positive)
}

/// Parses a rule from its name, its amount in yuan and its items.
pub(crate) fn rule(name: &str, fixed: Option<&str>, items: &[CorporateCoveredItem]) -> Result<CoverageRule, Problem> {
    let name = field::parse_as::<CoverageKind>("rule", name)?;
    for (field, owner, is_given) in
        [("amount", CoverageKind::Fixed, fixed.is_some()), ("items", CoverageKind::ByItem, !items.is_empty())]
    {
        if is_given && name != owner {
            return Err(Problem::field(ErrorCode::ConflictingFields, field, format!("only for the rule {owner}")));
        }
        if !is_given && name == owner {
            return Err(Problem::field(ErrorCode::MissingField, field, format!("required for the rule {owner}")));
        }
    }
    if let Some(fixed) = fixed {
        return positive("amount", fixed).map(CoverageRule::Fixed);
    }
    let mut covered: Vec<CoveredItem> = Vec::new();
    for CorporateCoveredItem { item, cap } in items {
        let item = field::parse("items", item)?;
        if covered.iter().any(|known| known.item == item) {
            return Err(Problem::field(ErrorCode::DuplicateField, "items", format!("{} occurs twice", item.name()))
                .in_chinese("同一费项只能出现一次"));
        }
        covered.push(CoveredItem { item, cap: cap.as_deref().map(|cap| positive("items", cap)).transpose()? });
    }
    covered.sort_by_key(|covered| covered.item);
    Ok(if covered.is_empty() { CoverageRule::Full } else { CoverageRule::ByItem(covered) })
}

/// Presents a coverage or an invitation by `customer`, with what that customer has covered of the latest bills.
pub(crate) fn render(
    state: &State,
    customer: CorporateId,
    number: BilledNumber,
    coverage: &Coverage,
) -> CorporateCoverage {
    let (amount, items) = match &coverage.rule {
        CoverageRule::Full => (None, &[][..]),
        CoverageRule::Fixed(amount) => (Some(Yuan(*amount)), &[][..]),
        CoverageRule::ByItem(items) => (None, &items[..]),
    };
    let item = |covered: &CoveredItem| CorporateCoveredItem {
        item: covered.item.name().into(),
        cap: covered.cap.map(|cap| cap.to_string()).map(Into::into),
    };
    let periods = (1..=USED_MONTHS).map(|months| Month::at(state.now()).minus(months));
    CorporateCoverage {
        payer_id: coverage.payer.into(),
        rule: (&coverage.rule).into(),
        amount,
        items: items.iter().map(item).collect(),
        since: coverage.since.into(),
        awaits_consent: state.coverage_by(customer, number).is_none(),
        paused: !state.is_covering(coverage.payer),
        used: periods.filter_map(|period| use_in(state, customer, number, period)).collect(),
    }
}

fn use_in(state: &State, customer: CorporateId, number: BilledNumber, period: Month) -> Option<CorporateUse> {
    // A bill without a coverage is a former owner's.
    state.coverage_in(number, period)?;
    let bill = state.bill_decision(period, number)?;
    state.payer_of(customer, bill.payer?).ok()?;
    let covered = bill.covered;
    let items = FeeItem::ALL.iter().zip(covered).filter(|(_, amount)| amount.is_positive());
    Some(CorporateUse {
        period: period.into(),
        status: bill.status.into(),
        amount: covered.into_iter().sum::<Money>().into(),
        items: items.map(|(item, amount)| CorporateItemUse { item: item.into(), amount: amount.into() }).collect(),
    })
}
