//! The business profile in an SP's application.

use mpss_client::compliance::merchants::SpProfile;
use mpss_domain::base::credit_code::CreditCode;
use mpss_domain::base::time::IdError;
use mpss_domain::sps::admission::BusinessProfile;
use mpss_http::validation::amount::amount;
use mpss_http::validation::text;
use mpss_http::{ErrorCode, Problem};

/// Maximum length of a risk assessment and of a review's finding, in characters.
pub(super) const ASSESSMENT_CHARS_MAX: usize = 1_000;

/// Validates the profile of a request.
///
/// # Errors
/// A problem that names the first invalid field.
pub fn validate(input: &SpProfile) -> Result<BusinessProfile, Problem> {
    let code = input.credit_code.as_deref().map(str::parse::<CreditCode>).transpose();
    let trade = input.trade.as_deref().map(|trade| text::text("profile.trade", trade, text::NAME_CHARS_MAX));
    let sales = input.expected_monthly_sales.as_deref().map(|sales| amount("profile.expected_monthly_sales", sales));
    let assessment = input
        .risk_assessment
        .as_deref()
        .map(|value| text::text("profile.risk_assessment", value, ASSESSMENT_CHARS_MAX));
    Ok(BusinessProfile {
        credit_code: code.map_err(|IdError(detail)| {
            Problem::field(ErrorCode::InvalidValue, "profile.credit_code", detail)
                .in_chinese("请输入营业执照上的 18 位统一社会信用代码，并核对每一位")
        })?,
        trade: trade.transpose()?,
        expected_monthly_sales: sales.transpose()?,
        risk_assessment: assessment.transpose()?,
    })
}

/// Returns a profile as the API shows it.
#[must_use]
pub fn response(profile: &BusinessProfile) -> SpProfile {
    SpProfile {
        credit_code: profile.credit_code.map(|code| code.to_string()),
        trade: profile.trade.clone(),
        expected_monthly_sales: profile.expected_monthly_sales.map(|sales| sales.to_string()).map(Into::into),
        risk_assessment: profile.risk_assessment.clone(),
    }
}
