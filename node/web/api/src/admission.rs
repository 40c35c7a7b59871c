//! Documents and bank accounts, which SPs and corporate customers submit in the same form.

use mpss_client::SpDocument;
use mpss_domain::sps::admission::{Document, SettlementAccount};
use mpss_domain::staff::ApprovalStatus;
use mpss_domain::{ApprovalId, BusinessDay, Command, SpApplicationId, State};
use mpss_http::validation::{field, text};
use mpss_http::{ErrorCode, Problem};
use mpss_values::{Input, Text};

use crate::api_state::ApiState;

/// Returns a document as the API shows it.
#[must_use]
pub fn document_response(document: &Document) -> SpDocument {
    SpDocument {
        kind: Input::of(document.kind),
        number: Text::new(&document.number),
        file: Text::new(&document.file),
        sha256: document.sha256.map(|digest| Text::new(&hex::encode(digest))),
        valid_until: Input::of(document.valid_until),
    }
}

/// Validates a document of a request.
pub fn validate_document(document: &SpDocument) -> Result<Document, Problem> {
    let sha256 = document.sha256.as_ref().map(|text| field::sha256("documents.sha256", text.as_str()));
    let day = document.valid_until.as_str().parse::<BusinessDay>();
    Ok(Document {
        kind: field::parse("documents.kind", &document.kind)?,
        number: text::code("documents.number", document.number.as_str())?,
        file: text::text("documents.file", document.file.as_str(), text::TITLE_CHARS_MAX)?,
        sha256: sha256.transpose()?,
        valid_until: day.map_err(|error| {
            Problem::field(ErrorCode::InvalidTime, "documents.valid_until", error.0)
                .in_chinese("请输入证照的有效期截止日，如 2030-12-31")
        })?,
    })
}

/// Returns the documents that will be added to an application if their requests are approved.
#[must_use]
pub fn pending_renewals(state: &State, application: SpApplicationId) -> Vec<(ApprovalId, Document)> {
    let pending = state.approval_requests().filter(|row| row.status == ApprovalStatus::Pending);
    let renewals = pending.filter_map(|row| match row.command()? {
        Command::RenewDocument(renewal) if renewal.application == application => Some((row.id, *renewal.document)),
        _ => None,
    });
    renewals.collect()
}

/// Encrypts an account number for its holder. [`field::bank_account`] must have validated the number.
pub fn encrypt_account(api: &ApiState, holder: &str, bank: String, number: &str) -> Result<SettlementAccount, Problem> {
    Ok(api.card_cipher()?.settlement_account(holder, bank, number, &*api.context.env.random))
}
