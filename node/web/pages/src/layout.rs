//! Layout shared by all pages, and formatting helpers for templates.

use askama::Template;
use axum::http::StatusCode;
use mpss_api::ApiProblem;
use mpss_domain::Refusal;
use mpss_http::ErrorCode;
use mpss_values::{Timestamp, YuanSum};

use super::form::Fields;
use super::labels::{Tone, error_text};
use super::lang::Lang;
use super::navigation::{Entry, NavItem};
use crate::labelled::Labelled;

/// UTC+8, in ms.
const EIGHT_HOURS_MS: u64 = 28_800_000;

/// The path, icon, Chinese and English name of a tab, and the first path segments of its pages.
type Tab = (&'static str, &'static str, &'static str, &'static str, &'static [&'static str]);

const SUBSCRIBER_TABS: &[Tab] = &[
    ("/", "home", "首页", "Home", &["", "top-up", "top-ups", "transfer", "transfers"]),
    ("/shop", "shopping", "商城", "Shop", &["shop", "products"]),
    ("/pay-code", "code", "付款码", "Pay", &["pay-code", "pay"]),
    ("/orders", "orders", "订单", "Orders", &["orders", "disputes"]),
    ("/me", "user", "我的", "Me", &[]),
];

const GUEST_TABS: &[Tab] = &[
    ("/", "shopping", "商城", "Shop", &["", "shop", "products"]),
    ("/sign-in", "user", "登录", "Sign in", &["sign-in", "forgot-password", "reset-password"]),
    ("/open", "card_sale", "开通账户", "Open an account", &["open"]),
];

/// Data shared by all pages.
pub struct Layout {
    /// Language of the page.
    pub lang: Lang,
    /// Title of the page.
    pub title: String,
    /// Name of the portal's province.
    pub province: String,
    /// The sidebar; empty unless a staff user is signed in.
    pub sidebar: Vec<Entry>,
    /// Conditions that need attention, shown above every staff page.
    pub banner: Vec<Notice>,
    /// Content of the console's search field; `None` if the user has none.
    pub search: Option<String>,
    /// Name of the signed-in user.
    pub display_name: Option<String>,
    /// CSRF token of the page's forms.
    pub form_token: String,
    /// Random id from which the idempotency key of the page's forms derives.
    pub request_id: String,
    /// Path of this page.
    pub here: String,
    /// URL of this page in the other language.
    pub other_language: String,
    /// True if the page reloads itself.
    pub refresh: bool,
    /// True if a script refreshes the page's content.
    pub is_live: bool,
    /// True if a form has a file, which a script keeps if the form is refused.
    pub has_upload: bool,
    /// The error to show, if any.
    pub error: Option<FormError>,
    /// The fields that have an error. The alert links to them.
    pub invalid_fields: Vec<InvalidField>,
}

/// A field with an error.
pub struct InvalidField {
    pub(crate) name: String,
    pub(crate) label: String,
    pub(crate) text: String,
}

/// A line of the banner.
pub struct Notice {
    pub(crate) tone: Tone,
    pub(crate) title: String,
    pub(crate) detail: String,
    pub(crate) link: String,
}

impl Layout {
    /// Shorthand for [`Lang::t`] in the language of the request.
    pub fn t<T>(&self, zh: T, en: T) -> T {
        self.lang.t(zh, en)
    }

    /// Returns true if the page is in English.
    pub fn is_english(&self) -> bool {
        self.lang == Lang::English
    }

    /// Returns the tabs of the subscriber portal.
    pub fn subscriber_tabs(&self) -> Vec<NavItem> {
        let tabs = if self.display_name.is_some() { SUBSCRIBER_TABS } else { GUEST_TABS };
        let segment = self.here.split('/').nth(1).unwrap_or_default();
        let item = |&(path, icon, zh, en, segments): &Tab| NavItem {
            path,
            name: self.t(zh, en),
            icon,
            is_current: segments.contains(&segment),
        };
        let mut items: Vec<_> = tabs.iter().map(item).collect();
        if self.display_name.is_some() && items.iter().all(|item| !item.is_current) {
            // The last tab leads to all other pages.
            items.last_mut().expect("there are tabs").is_current = true;
        }
        items
    }

    /// Returns the URL of the subscriber portal's own style sheet.
    pub fn wallet_style(&self) -> &'static str {
        crate::assets::WALLET_STYLE.url()
    }

    /// Returns the path of the user's start page.
    pub fn first(&self) -> &'static str {
        self.sidebar.first().map_or("/", Entry::path)
    }

    /// Returns the sidebar's current entry, if it has several pages.
    pub fn entry_with_tabs(&self) -> Option<&Entry> {
        self.sidebar.iter().find(|entry| entry.is_current() && entry.pages.len() > 1)
    }

    /// Returns the URL of the style sheet.
    pub fn style(&self) -> &'static str {
        crate::assets::STYLE.url()
    }

    /// Returns the label of an API enum value.
    pub fn label(&self, value: impl Labelled) -> &'static str {
        value.label(self.lang)
    }

    /// Returns the CSS class of a status.
    pub fn tone(&self, status: impl Labelled) -> &'static str {
        status.labels().2.class()
    }

    /// Returns the error if it concerns `field`.
    pub fn field_error(&self, field: &str) -> Option<&FormError> {
        self.error.as_ref().filter(|error| error.field == field)
    }

    /// Returns the message for an error code.
    pub fn error_message(&self, code: &str) -> String {
        if let Some(text) = error_text(self.lang, code, "") {
            return text.to_owned();
        }
        let known = Refusal::LIST.iter().find(|known| known.code == code);
        known.map_or_else(|| code.to_owned(), |known| sentence(self.t(known.zh, known.en)))
    }

    /// Gives the page the request id of the submitted `form`, unless `problem` settles the request. That attempt or an
    /// earlier one may have succeeded, so the next must have the same idempotency key.
    pub fn keep_request_id(&mut self, form: &Fields, problem: Option<&ApiProblem>) {
        if problem.is_some_and(is_unsettled) {
            self.reuse_request_id(form);
        }
    }

    /// Gives the page the request id of the submitted `form`.
    pub(crate) fn reuse_request_id(&mut self, form: &Fields) {
        if let Some(id) = form.non_empty("request_id") {
            // A second form of a page appends `-` and its name.
            id.split_once('-').map_or(id, |(id, _)| id).clone_into(&mut self.request_id);
        }
    }

    /// Returns the URL and the name of another page on which a subscriber can remedy the refusal `code`.
    pub fn remedy(&self, code: &str) -> Option<(&'static str, &'static str)> {
        let (url, zh, en) = match code {
            "identity_required" => ("/identity", "前往实名认证", "Verify your identity"),
            "per_payment_limit_exceeded" | "daily_limit_exceeded" => {
                ("/help/limits", "如何提高限额", "How to raise your limits")
            }
            "automatic_limit_exceeded" => ("/accounts#automatic-limit", "查看我的限额", "See your limits"),
            "sign_limit_exceeded" | "password_free_limit_exceeded" => {
                ("/pay-code?with=password", "输入密码生成付款码", "Create a payment code with your password")
            }
            _ => return None,
        };
        (url.split(['?', '#']).next() != Some(self.here.as_str())).then(|| (url, self.t(zh, en)))
    }

    /// Formats an amount such as `12345.60` as `¥12,345.60`.
    pub fn yuan(&self, amount: impl Into<YuanSum>) -> String {
        yuan(amount)
    }

    /// Formats a balance change with its sign.
    pub fn change(&self, amount: impl Into<YuanSum>) -> String {
        let amount = amount.into();
        if amount.0 < 0 { yuan(amount) } else { format!("+{}", yuan(amount)) }
    }

    /// Formats a timestamp in China Standard Time, to the second.
    pub fn datetime(&self, time: impl Into<Timestamp>) -> String {
        china_time(time, 19)
    }

    /// Formats a timestamp in China Standard Time, to the minute.
    pub fn datetime_short(&self, time: impl Into<Timestamp>) -> String {
        china_time(time, 16)
    }

    /// Returns an inline SVG QR code of `text`; empty if `text` is too long.
    pub fn qr(&self, text: &str, label: &str) -> String {
        super::qr::image(text, label)
    }

    /// Returns an inline SVG Code 128 barcode of the ASCII `text`.
    pub fn barcode(&self, text: &str, label: &str) -> String {
        super::barcode::image(text, label)
    }

    /// Returns the SVG path of an icon on a 24 by 24 grid.
    pub fn icon(&self, name: &str) -> &'static str {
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
            "menu" => "M4 6h16M4 12h16M4 18h16",
            "search" => "M11 4a7 7 0 1 0 0 14 7 7 0 0 0 0-14zM16 16l5 5",
            "home" => "M4 11l8-7 8 7v9h-5v-6H9v6H4z",
            "servers" => "M4 4h16v7H4zM4 13h16v7H4zM8 7.5h.01M8 16.5h.01",
            "globe" => "M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18zM3 12h18M12 3c5 5 5 13 0 18M12 3c-5 5-5 13 0 18",
            "alarm" => "M12 4l9 16H3zM12 10v4M12 17h.01",
            "chart" => "M4 4v16h16M9 16v-5M13 16V7M17 16v-7",
            "document" => "M6 3h8l4 4v14H6zM14 3v4h4M9 12h6M9 16h6",
            "grid" => "M4 4h16v16H4zM4 10h16M10 10v10",
            "difference" => "M5 9h14M5 15h14M16 4L8 20",
            "clock" => "M12 3a9 9 0 1 0 0 18 9 9 0 0 0 0-18zM12 7v5l3 2",
            "calendar" => "M4 6h16v14H4zM4 10h16M8 3v4M16 3v4",
            "bank" => "M3 9l9-5 9 5zM6 12v5M12 12v5M18 12v5M3 20h18",
            "book" => "M5 18V5a1 1 0 0 1 1-1h13v12H7a2 2 0 0 0 0 4h12",
            "download" => "M12 4v11M7.5 10.5L12 15l4.5-4.5M5 20h14",
            "user" => "M12 4a4 4 0 1 0 0 8 4 4 0 0 0 0-8zM4 20c1-6 15-6 16 0",
            "phone" => "M7 3h10v18H7zM11 18h2",
            "sliders" => "M4 7h16M4 17h16M9 4v6M15 14v6",
            "key" => "M8 11a4.5 4.5 0 1 0 0 9 4.5 4.5 0 0 0 0-9zM11.5 12.5L20 4M16.5 7.5l3 3",
            "shield" => "M12 3l8 3v6c0 4-3 7-8 9-5-2-8-5-8-9V6z",
            _ => "M8 5l4 6 4-6M12 11v8M8 12h8M8 15.5h8",
        }
    }

    /// Returns true for the spinner icon.
    pub fn spins(&self, icon: &str) -> bool {
        icon == "wait"
    }
}

/// Appends the Chinese full stop that messages shared with SMS omit.
fn sentence(text: &str) -> String {
    if text.is_ascii() || text.ends_with(['。', '！', '？']) { text.to_owned() } else { format!("{text}。") }
}

/// Formats an amount such as `12345.60` as `¥12,345.60`.
pub fn yuan(amount: impl Into<YuanSum>) -> String {
    let amount = amount.into().to_string();
    let (sign, amount) = amount.strip_prefix('-').map_or(("", &*amount), |amount| ("-", amount));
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

/// Formats parts per million as a percentage.
pub fn per_cent(ppm: i128) -> String {
    let text = format!("{}.{:04}", ppm / 10_000, ppm % 10_000);
    format!("{}%", text.trim_end_matches('0').trim_end_matches('.'))
}

/// Formats a time in China Standard Time, cut to `chars` characters.
pub fn china_time(time: impl Into<Timestamp>, chars: usize) -> String {
    let mut text = time.into().0.plus_ms(EIGHT_HOURS_MS).to_string().replace('T', " ");
    text.truncate(chars);
    text
}

/// Returns the HTTP status for a page that shows `problem`; 200 without one.
pub fn status_of(problem: Option<&ApiProblem>) -> StatusCode {
    problem.map_or(StatusCode::OK, |problem| {
        StatusCode::from_u16(problem.status).unwrap_or(StatusCode::UNPROCESSABLE_ENTITY)
    })
}

/// Returns `true` if `problem` does not tell whether the request has succeeded, now or in an earlier attempt. That
/// includes an empty password, because a form that is shown again has none.
fn is_unsettled(problem: &ApiProblem) -> bool {
    let precedes_lookup = [ErrorCode::TooManyRequests, ErrorCode::InvalidPassword, ErrorCode::MissingField];
    problem.status >= 500 || precedes_lookup.into_iter().any(|known| problem.code == known.code())
}

/// An error to show above a form and beside its field.
#[derive(Debug, Clone)]
pub struct FormError {
    /// Name of the invalid field; empty if the error concerns the whole form.
    pub field: String,
    /// The message for the user.
    pub text: String,
    /// The stable error code.
    pub code: String,
}

impl FormError {
    /// Creates an error that the page itself has found.
    pub fn new(field: &str, text: &str, code: &str) -> Self {
        Self { field: field.to_owned(), text: text.to_owned(), code: code.to_owned() }
    }

    /// Returns the CSS class of the message. A request to sign in is not the user's mistake.
    pub fn class(&self) -> &'static str {
        if self.code == crate::request::NOT_SIGNED_IN { "note" } else { "alert" }
    }

    /// Converts an API error, and infers its field from the code if it names none.
    pub fn of(problem: &ApiProblem, lang: Lang) -> Self {
        let usual = match problem.code.as_str() {
            "wrong_password" | "password_locked" | "password_changed" => "payment_password",
            "unknown_number" | "foreign_operator" => "msisdn",
            "insufficient_funds"
            | "daily_limit_exceeded"
            | "automatic_limit_exceeded"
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
        let is_general = [ErrorCode::InvalidValue, ErrorCode::WrongType].iter().any(|code| text == code.message_zh());
        let text = if is_general { "填写的内容不符合要求，请按说明核对后重新输入" } else { text };
        Self { field, text: sentence(text), code: problem.code.clone() }
    }
}

/// The outcome shown at the top of a result page.
pub struct ResultBanner {
    /// CSS class: `good`, `bad`, or empty.
    pub tone: &'static str,
    /// Name of the icon.
    pub icon: &'static str,
    /// The outcome in a few words.
    pub title: String,
    /// Explanation shown below the title.
    pub explanation: Option<String>,
}

impl ResultBanner {
    /// A success.
    pub fn success(title: &str) -> Self {
        Self { tone: "good", icon: "check", title: title.to_owned(), explanation: None }
    }

    /// A failure.
    pub fn failure(title: &str, explanation: Option<String>) -> Self {
        Self { tone: "bad", icon: "cross", title: title.to_owned(), explanation }
    }

    /// A failure after which the money was returned.
    pub fn returned(title: &str, explanation: Option<String>) -> Self {
        Self { tone: "", icon: "back", title: title.to_owned(), explanation }
    }

    /// Replaces the title.
    pub fn titled(self, title: &str) -> Self {
        Self { title: title.to_owned(), ..self }
    }

    /// An operation that is still in progress.
    pub fn pending(lang: Lang) -> Self {
        let explanation =
            Some(lang.t("处理中，本页会自动刷新。", "Processing. This page refreshes automatically.").to_owned());
        Self { tone: "", icon: "wait", title: lang.t("处理中", "Processing").to_owned(), explanation }
    }
}

/// An error message with its code and a link to continue.
pub(crate) struct Message {
    pub(crate) text: String,
    pub(crate) code: String,
    pub(crate) next: String,
    pub(crate) next_name: &'static str,
}

/// A page that shows one error message.
#[derive(Template)]
#[template(path = "portal/message.html")]
pub(crate) struct MessagePage {
    pub(crate) p: Layout,
    pub(crate) message: Message,
}

/// A staff page that shows one error message.
#[derive(Template)]
#[template(path = "console/message.html")]
pub(crate) struct StaffMessagePage {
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
    fn unknown_outcome_and_overload_do_not_settle_a_request() {
        for code in [ErrorCode::OutcomeUnknown, ErrorCode::Unavailable, ErrorCode::TooManyRequests] {
            assert!(is_unsettled(&code.into()));
        }
        assert!(!is_unsettled(&mpss_http::Problem::refused(Refusal::SaleReversed).into()));
    }

    #[test]
    fn amounts_get_currency_sign_and_grouping() {
        for (amount, read) in [
            ("0.05", "¥0.05"),
            ("999.00", "¥999.00"),
            ("1000.00", "¥1,000.00"),
            ("1234567.89", "¥1,234,567.89"),
            ("-50000.10", "-¥50,000.10"),
        ] {
            assert_eq!(yuan(amount.parse::<YuanSum>().expect("an amount")), read);
        }
    }
}
