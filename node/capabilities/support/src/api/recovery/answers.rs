//! Parses the answers to identity questions, and compares them with the journal and the recorded ID document. The
//! results go only into a command, which counts a failure and does not say which answer was wrong.

use mpss_api::api_state::ApiState;
use mpss_client::Secret;
use mpss_client::support::recovery::{CheckIdentityRequest, OrderAnswer, TopUpAnswer};
use mpss_core::request_error::RequestError;
use mpss_domain::command::CheckIdentity;
use mpss_domain::ledger::LedgerAccount;
use mpss_domain::state::journal::{JournalBody, PostingReason};
use mpss_domain::support::recovery::{IdDocumentCheck, RECENT_ORDER_MS};
use mpss_domain::{BusinessDay, JournalRecord, Money, Msisdn, OrderId, RailName, RecordPosition, State};
use mpss_http::validation::{field, text};
use mpss_http::{ErrorCode, Problem};
use mpss_secrets::card_cipher::identity::IdDocumentEnd;
use mpss_values as values;

/// Number of records in one journal read.
const RECORDS_PER_READ: usize = 128;
/// Maximum number of reads of one account's records.
const READS_MAX: usize = 80;

#[derive(Clone, Copy, PartialEq)]
enum TopUpMethod {
    Cash,
    RechargeCard,
    BankCard,
}

/// Parses the field `id_document_end`. The error never echoes the input.
fn id_document_end(given: &Secret<'_>) -> Result<IdDocumentEnd, Problem> {
    IdDocumentEnd::parse(&field::ungrouped(given.reveal()))
        .ok_or_else(|| Problem::field(ErrorCode::InvalidValue, "id_document_end", "four letters or digits"))
}

/// Compares the field `id_document_end`, if the request has it, with the subscriber's ID document.
pub(super) async fn verify_id_document(
    api: &ApiState,
    msisdn: Msisdn,
    given: Option<&Secret<'_>>,
) -> Result<Option<IdDocumentCheck>, Problem> {
    let Some(end) = given.map(id_document_end).transpose()? else { return Ok(None) };
    Ok(Some(api.home.verify_id_document(msisdn, &end).await.map_err(Problem::from_read_error)?))
}

fn parse_top_up(answer: &TopUpAnswer) -> Result<(TopUpMethod, BusinessDay), Problem> {
    let method = match field::parse("last_top_up.method", &answer.method)? {
        values::TopUpMethod::Cash => TopUpMethod::Cash,
        values::TopUpMethod::RechargeCard => TopUpMethod::RechargeCard,
        values::TopUpMethod::BankCard => TopUpMethod::BankCard,
    };
    Ok((method, field::parse("last_top_up.day", &answer.day)?))
}

fn parse_order(answer: &OrderAnswer) -> Result<(BusinessDay, Money), Problem> {
    Ok((field::parse("recent_order.day", &answer.day)?, field::parse("recent_order.amount", &answer.amount)?))
}

fn parse_month(text: &str) -> Result<u32, Problem> {
    let first_day = format!("{text}-01").parse::<BusinessDay>();
    let invalid = |_| {
        Problem::field(ErrorCode::InvalidTime, "opening_month", "a month is written as 2026-11")
            .in_chinese("请输入月份，如 2026-11")
    };
    first_day.map(BusinessDay::month).map_err(invalid)
}

/// Validates the answers and returns the command that checks them.
pub(super) async fn compare(
    api: &ApiState,
    msisdn: Msisdn,
    input: &CheckIdentityRequest<'_>,
) -> Result<CheckIdentity, Problem> {
    let top_up = input.last_top_up.as_ref().map(parse_top_up).transpose()?;
    let opening_month = input.opening_month.as_deref().map(parse_month).transpose()?;
    let paid = input.recent_order.as_ref().map(parse_order).transpose()?;
    let order = field::optional("order_id", &input.order_id)?;
    let outlet = input.outlet.as_deref().map(|name| text::text("outlet", name, text::NAME_CHARS_MAX)).transpose()?;
    let id_document = verify_id_document(api, msisdn, input.id_document_end.as_ref()).await?;

    let read = |state: &State| {
        let ids = state.subscriber(msisdn).map(|row| row.accounts).unwrap_or_default();
        (ids.map(|id| state.account(id?)?.last_record), state.now())
    };
    let (newest, now) = api.context.replica.read_linearizable(read).await.map_err(RequestError::from)?;
    let now = now.max(api.wall_time());

    let mut last_top_up = None;
    if let Some(answer) = top_up {
        let wallet = newest[mpss_domain::AccountKind::StoredValue as usize];
        last_top_up = Some(find_newest(api, wallet, top_up_of).await? == Some(answer));
    }
    let mut recent_order = None;
    if paid.is_some() || order.is_some() {
        let is_answer = |record: &JournalRecord| {
            if now.ms_since(record.at) > RECENT_ORDER_MS {
                return Some(false);
            }
            let (id, amount) = purchase_of(record)?;
            let matches = order.is_none_or(|order| order == id)
                && paid.is_none_or(|paid| paid == (record.at.business_day(), amount));
            matches.then_some(true)
        };
        let mut is_found = false;
        for account in newest {
            is_found |= find_newest(api, account, is_answer).await? == Some(true);
        }
        recent_order = Some(is_found);
    }
    Ok(CheckIdentity { msisdn, last_top_up, opening_month, id_document, recent_order, outlet })
}

/// Returns the method and the day of the top-up that `record` credits.
fn top_up_of(record: &JournalRecord) -> Option<(TopUpMethod, BusinessDay)> {
    let JournalBody::Posted { reason: PostingReason::TopUp(_), postings, .. } = &record.body else { return None };
    let method = match postings.iter().find(|(_, amount)| amount.is_positive())?.0 {
        LedgerAccount::AgentCash => TopUpMethod::Cash,
        // A recharge card whose redemption is in doubt is credited from suspense.
        LedgerAccount::RailClearing(RailName::Recharge) | LedgerAccount::Suspense => TopUpMethod::RechargeCard,
        _ => TopUpMethod::BankCard,
    };
    Some((method, record.at.business_day()))
}

/// Returns the order that `record` pays, with its amount. A declined order has no record, so a stranger cannot plant
/// one.
fn purchase_of(record: &JournalRecord) -> Option<(OrderId, Money)> {
    match &record.body {
        JournalBody::Posted { reason: PostingReason::Purchase(order), statement: Some(line), .. } => {
            line.amount.is_negative().then_some((*order, -line.amount))
        }
        _ => None,
    }
}

/// Returns the first result of `select` for the records of an account, from `newest` backwards.
async fn find_newest<T>(
    api: &ApiState,
    newest: Option<RecordPosition>,
    select: impl Fn(&JournalRecord) -> Option<T>,
) -> Result<Option<T>, Problem> {
    let mut next = newest;
    for _ in 0..READS_MAX {
        let Some(position) = next else { break };
        let records = api.home.records_back_from(position, RECORDS_PER_READ).await?;
        if let Some(found) = records.iter().find_map(&select) {
            return Ok(Some(found));
        }
        next = records.last().and_then(|record| record.previous);
        // Purchases share this thread.
        tokio::task::yield_now().await;
    }
    Ok(None)
}
