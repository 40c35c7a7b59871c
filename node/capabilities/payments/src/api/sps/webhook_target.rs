//! Validation of the webhook URL that an SP chooses.

use mpss_config::Settings;
use mpss_gateways::webhook_policy::WebhookPolicy;
use mpss_http::validation::text;
use mpss_http::{ErrorCode, Problem};

/// Validates the field `webhook_url`. The policy is applied again to every request that is sent there.
pub(crate) fn validate(settings: &Settings, value: &str) -> Result<String, Problem> {
    let url = text::url("webhook_url", value)?;
    match WebhookPolicy::of(settings).check(&url) {
        Ok(_) => Ok(url),
        Err(reason) => Err(Problem::field(ErrorCode::InvalidUrl, "webhook_url", reason.to_string())
            .in_chinese("平台不能向此地址发送通知，请使用公网可访问的 https:// 网址")),
    }
}
