//! Layout shared by all pages, and formatting helpers for templates.

use std::sync::LazyLock;

use askama::Template;
use axum::http::StatusCode;
use mpss_api::{ApiProblem, STYLE};
use mpss_domain::Refusal;
use sha2::{Digest, Sha256};

use super::labels::{Tone, error_text, label};
use super::lang::Lang;
use super::portal::Site;
use crate::routes::{NODE_STATUS, OVERVIEW, PENDING_APPROVALS};

/// UTC+8, in ms.
const EIGHT_HOURS_MS: u64 = 28_800_000;

/// URL of the stylesheet, with a content hash that invalidates browser caches.
static STYLE_PATH: LazyLock<String> = LazyLock::new(|| {
    let digest = Sha256::digest(STYLE);
    format!("/portal.css?{:02x}{:02x}{:02x}{:02x}", digest[0], digest[1], digest[2], digest[3])
});

/// Data shared by all pages.
pub(crate) struct Layout {
    pub(crate) lang: Lang,
    pub(crate) title: String,
    /// Name of the portal's province.
    pub(crate) province: String,
    /// True on staff pages.
    pub(crate) is_staff: bool,
    pub(crate) is_reviewer: bool,
    pub(crate) is_sp: bool,
    /// True if the user may open the node's status page.
    pub(crate) sees_node_status: bool,
    /// True if the user has the finance or auditor role.
    pub(crate) is_finance_user: bool,
    /// Paths and labels of the finance pages that the user may read.
    pub(crate) finance: Vec<(&'static str, &'static str)>,
    pub(crate) site: Site,
    /// Name of the signed-in user.
    pub(crate) display_name: Option<String>,
    pub(crate) form_token: String,
    /// Random id from which the idempotency key of the page's forms derives.
    pub(crate) request_id: String,
    /// Path of this page.
    pub(crate) here: String,
    /// URL of this page in the other language.
    pub(crate) other_language: String,
    /// True if the page reloads itself.
    pub(crate) refresh: bool,
    /// The error to show, if any.
    pub(crate) error: Option<FormError>,
}

/// A navigation link.
pub(crate) struct NavItem {
    pub(crate) path: &'static str,
    pub(crate) name: &'static str,
    pub(crate) is_current: bool,
}

impl Layout {
    /// Shorthand for [`Lang::t`] in the language of the request.
    pub(crate) fn t<T>(&self, zh: T, en: T) -> T {
        self.lang.t(zh, en)
    }

    /// Returns the navigation for the current user.
    pub(crate) fn nav_items(&self) -> Vec<NavItem> {
        let is_at_finance =
            !self.finance.is_empty() && (self.here.starts_with(OVERVIEW) || self.is_finance_user && !self.is_reviewer);
        let mut all = match (self.is_reviewer, self.is_sp, self.display_name.is_some()) {
            _ if is_at_finance => self.finance.clone(),
            (true, ..) => vec![
                ("/review", self.t("商品审核", "Product review")),
                ("/review/applications", self.t("商户申请", "Merchant applications")),
                ("/review/sps", self.t("商户", "Merchants")),
            ],
            (_, true, ..) => vec![
                ("/sp", self.t("我的商品", "My products")),
                ("/sp/orders", self.t("订单", "Orders")),
                ("/sp/settlement", self.t("结算", "Settlement")),
                ("/sp/keys", self.t("密钥", "Keys")),
            ],
            _ if self.site == Site::Staff => Vec::new(),
            (.., true) => vec![
                ("/", self.t("首页", "Home")),
                ("/orders", self.t("订单", "Orders")),
                ("/accounts", self.t("账户", "Accounts")),
            ],
            _ => vec![
                ("/", self.t("商品", "Shop")),
                ("/sign-in", self.t("登录", "Sign in")),
                ("/open", self.t("开通账户", "Open an account")),
            ],
        };
        if self.sees_node_status {
            all.push((NODE_STATUS, self.t("节点状态", "Node status")));
        }
        if self.site == Site::Staff && self.display_name.is_some() {
            all.push((PENDING_APPROVALS, self.t("待复核", "Pending approvals")));
        }
        if let Some((path, _)) = self.finance.first().filter(|_| !is_at_finance) {
            all.push((path, self.t("财务", "Finance")));
        }
        let matches_current = |path: &str| self.here == path || self.here.starts_with(&format!("{path}/"));
        let here = all.iter().map(|(path, _)| *path).filter(|path| matches_current(path)).max_by_key(|path| path.len());
        all.into_iter().map(|(path, name)| NavItem { path, name, is_current: here == Some(path) }).collect()
    }

    /// Returns the path of the user's start page.
    pub(crate) fn first(&self) -> &'static str {
        self.nav_items().first().map_or("/", |item| item.path)
    }

    #[expect(clippy::unused_self, reason = "templates call methods of the layout")]
    pub(crate) fn style(&self) -> &'static str {
        &STYLE_PATH
    }

    /// Returns the label of an API enum value.
    pub(crate) fn label<'a>(&self, value: &'a str) -> &'a str {
        label(self.lang, value)
    }

    /// Returns the CSS class of a status.
    #[expect(clippy::unused_self, reason = "templates call methods of the layout")]
    pub(crate) fn tone(&self, status: &str) -> &'static str {
        Tone::of(status).class()
    }

    /// Returns the error if it concerns `field`.
    pub(crate) fn field_error(&self, field: &str) -> Option<&FormError> {
        self.error.as_ref().filter(|error| error.field == field)
    }

    /// Returns the message for an error code.
    pub(crate) fn error_message(&self, code: &str) -> String {
        if let Some(text) = error_text(self.lang, code, "") {
            return text.to_owned();
        }
        let known = Refusal::LIST.iter().find(|known| known.code == code);
        known.map_or_else(|| code.to_owned(), |known| sentence(self.t(known.zh, known.en)))
    }

    /// Formats an API amount such as `12345.60` as `¥12,345.60`.
    #[expect(clippy::unused_self, reason = "templates call methods of the layout")]
    pub(crate) fn yuan(&self, amount: &str) -> String {
        yuan(amount)
    }

    /// Formats a balance change with its sign.
    #[expect(clippy::unused_self, reason = "templates call methods of the layout")]
    pub(crate) fn change(&self, amount: &str) -> String {
        if amount.starts_with('-') { yuan(amount) } else { format!("+{}", yuan(amount)) }
    }

    /// Formats a timestamp in China Standard Time, to the second.
    #[expect(clippy::unused_self, reason = "templates call methods of the layout")]
    pub(crate) fn datetime(&self, time: &str) -> String {
        china_time(time, 19)
    }

    /// Formats a timestamp in China Standard Time, to the minute.
    #[expect(clippy::unused_self, reason = "templates call methods of the layout")]
    pub(crate) fn datetime_short(&self, time: &str) -> String {
        china_time(time, 16)
    }

    /// Returns an inline SVG QR code of `text`; empty if `text` is too long.
    #[expect(clippy::unused_self, reason = "templates call methods of the layout")]
    pub(crate) fn qr(&self, text: &str, label: &str) -> String {
        super::qr::image(text, label)
    }

    /// Returns the SVG path of an icon on a 24 by 24 grid.
    #[expect(clippy::unused_self, reason = "templates call methods of the layout")]
    pub(crate) fn icon(&self, name: &str) -> &'static str {
        match name {
            "check" => "M5 13l5 5L19 7",
            "cross" => "M6 6l12 12M18 6L6 18",
            "back" => "M8 5L4 9l4 4M4 9h10a5 5 0 0 1 0 10H8",
            "wait" => "M12 3a9 9 0 1 0 9 9",
            "message" => "M4 5h16v11H9l-5 4zM9 10.5h6",
            "code" => "M4 4h6v6H4zM14 4h6v6h-6zM4 14h6v6H4zM14 14h2v2h-2zM18 18h2v2h-2zM20 14v1M14 19v1",
            "top_up" => "M3 8h18v12H3zM3 12h18M12 1v5M9.5 3.5L12 6l2.5-2.5",
            "transfer" => "M4 8h15l-4-4M20 16H5l4 4",
            "orders" => "M6 3h12v18l-3-2-3 2-3-2-3 2zM9 8h6M9 12h6",
            "bill_payment" => "M13 2L5 14h6l-1 8 9-13h-6z",
            "lottery" => "M12 3l2.7 5.6 6.3.9-4.6 4.3 1.2 6.2-5.6-3-5.6 3 1.2-6.2L3 9.5l6.3-.9z",
            "card_sale" => "M3 6h18v12H3zM3 10h18M7 14.5h4",
            "shopping" => "M5 8h14l-1 13H6zM9 8V6a3 3 0 0 1 6 0v2",
            "ticketing" => "M3 7h18v3.5a1.5 1.5 0 0 0 0 3V17H3v-3.5a1.5 1.5 0 0 0 0-3zM14 7v10",
            _ => "M8 5l4 6 4-6M12 11v8M8 12h8M8 15.5h8",
        }
    }

    /// Returns true for the spinner icon.
    #[expect(clippy::unused_self, reason = "templates call methods of the layout")]
    pub(crate) fn spins(&self, icon: &str) -> bool {
        icon == "wait"
    }
}

/// Appends the Chinese full stop that messages shared with SMS omit.
fn sentence(text: &str) -> String {
    if text.is_ascii() || text.ends_with(['。', '！', '？']) { text.to_owned() } else { format!("{text}。") }
}

pub(crate) fn yuan(amount: &str) -> String {
    let (sign, amount) = amount.strip_prefix('-').map_or(("", amount), |amount| ("-", amount));
    let (whole, places) = amount.split_once('.').unwrap_or((amount, "00"));
    let mut grouped = String::with_capacity(amount.len() + 4);
    for (index, digit) in whole.chars().enumerate() {
        if index > 0 && (whole.len() - index).is_multiple_of(3) {
            grouped.push(',');
        }
        grouped.push(digit);
    }
    format!("{sign}¥{grouped}.{places}")
}

pub(crate) fn china_time(time: &str, chars: usize) -> String {
    let Ok(time) = mpss_http::validation::field::time("time", time) else { return time.to_owned() };
    let mut text = time.plus_ms(EIGHT_HOURS_MS).to_string().replace('T', " ");
    text.truncate(chars);
    text
}

/// Returns the HTTP status for a page that shows `problem`; 200 without one.
pub(crate) fn status_of(problem: Option<&ApiProblem>) -> StatusCode {
    problem.map_or(StatusCode::OK, |problem| {
        StatusCode::from_u16(problem.status).unwrap_or(StatusCode::UNPROCESSABLE_ENTITY)
    })
}

/// An error to show above a form and beside its field.
#[derive(Debug, Clone)]
pub(crate) struct FormError {
    /// Name of the invalid field; empty if the error concerns the whole form.
    pub(crate) field: String,
    pub(crate) text: String,
    pub(crate) code: String,
}

impl FormError {
    pub(crate) fn new(field: &str, text: &str, code: &str) -> Self {
        Self { field: field.to_owned(), text: text.to_owned(), code: code.to_owned() }
    }

    pub(crate) fn of(problem: &ApiProblem, lang: Lang) -> Self {
        let usual = match problem.code.as_str() {
            "wrong_password" | "password_locked" | "password_changed" => "payment_password",
            "unknown_number" | "foreign_operator" => "msisdn",
            "insufficient_funds"
            | "daily_limit_exceeded"
            | "per_payment_limit_exceeded"
            | "account_not_found"
            | "account_frozen"
            | "account_kind_unsupported" => "account_kind",
            "confirmation_not_found" | "wrong_code" => "code",
            _ => "",
        };
        let field = problem.field.clone().unwrap_or_else(|| usual.to_owned());
        let text =
            error_text(lang, &problem.code, &field).unwrap_or_else(|| lang.t(&problem.detail_zh, &problem.detail));
        Self { field, text: sentence(text), code: problem.code.clone() }
    }
}

/// The outcome shown at the top of a result page.
pub(crate) struct ResultBanner {
    /// CSS class: `good`, `bad`, or empty.
    pub(crate) tone: &'static str,
    /// Name of the icon.
    pub(crate) icon: &'static str,
    pub(crate) title: String,
    /// Explanation shown below the title.
    pub(crate) explanation: Option<String>,
}

impl ResultBanner {
    pub(crate) fn success(title: &str) -> Self {
        Self { tone: "good", icon: "check", title: title.to_owned(), explanation: None }
    }

    pub(crate) fn failure(title: &str, explanation: Option<String>) -> Self {
        Self { tone: "bad", icon: "cross", title: title.to_owned(), explanation }
    }

    /// A failure after which the money was returned.
    pub(crate) fn returned(title: &str, explanation: Option<String>) -> Self {
        Self { tone: "", icon: "back", title: title.to_owned(), explanation }
    }

    /// Replaces the title.
    pub(crate) fn titled(self, title: &str) -> Self {
        Self { title: title.to_owned(), ..self }
    }

    /// An operation that is still in progress.
    pub(crate) fn pending(lang: Lang) -> Self {
        let explanation =
            Some(lang.t("处理中，本页会自动刷新。", "Processing. This page refreshes automatically.").to_owned());
        Self { tone: "", icon: "wait", title: lang.t("处理中", "Processing").to_owned(), explanation }
    }
}

/// An error message with its code and a link to continue.
pub(crate) struct Message {
    pub(crate) text: String,
    pub(crate) code: String,
    pub(crate) next: &'static str,
    pub(crate) next_name: &'static str,
}

/// A page that shows one error message.
#[derive(Template)]
#[template(path = "portal/message.html")]
pub(crate) struct MessagePage {
    pub(crate) p: Layout,
    pub(crate) message: Message,
}

/// A bilingual error page that needs no request context.
#[derive(Template)]
#[template(path = "portal/bilingual_error.html")]
pub(crate) struct BilingualError {
    pub(crate) zh: &'static str,
    pub(crate) en: &'static str,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_get_currency_sign_and_grouping() {
        for (amount, read) in [
            ("0.05", "¥0.05"),
            ("999.00", "¥999.00"),
            ("1000.00", "¥1,000.00"),
            ("1234567.89", "¥1,234,567.89"),
            ("-50000.10", "-¥50,000.10"),
        ] {
            assert_eq!(yuan(amount), read);
        }
    }
}
