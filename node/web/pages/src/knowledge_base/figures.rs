//! The placeholders of articles, such as `{{refund_period}}`, and their values.

use mpss_domain::accounts::policy::Policy;
use mpss_domain::accounts::{AccountKind, Language, Tier, withdrawal};
use mpss_domain::fulfilment::bills::{BillLimits, BillPolicy};
use mpss_domain::fulfilment::lottery::awards::AwardPolicy;
use mpss_domain::fulfilment::{payment_codes, shipping};
use mpss_domain::orders::{confirmation, paid};
use mpss_domain::support::policy::ServicePolicy;
use mpss_domain::{Money, State};

/// Each unit's length in ms, the shortest time that is given in it, and its Chinese and English name.
const TIME_UNITS: [(u64, u64, &str, &str); 4] = [
    (86_400_000, 2 * 86_400_000, "天", "day"),
    (3_600_000, 3_600_000, "小时", "hour"),
    (60_000, 60_000, "分钟", "minute"),
    (1_000, 0, "秒", "second"),
];

/// The value of a placeholder.
enum Figure<'a> {
    Amount(Money),
    /// A duration in ms.
    Time(u64),
    WorkingDays(u8),
    Count(u8),
    /// A rate in parts per million.
    Rate(u32),
    Text(&'a str),
}

/// The source of the figures in articles. The default has the default policies.
#[derive(Debug, Clone, Default)]
pub struct Figures {
    policy: Policy,
    service: ServicePolicy,
    bills: BillPolicy,
    awards: AwardPolicy,
    sms_number: String,
}

impl Figures {
    /// Copies the active policies. `sms_number` is the number to which subscribers send commands.
    #[must_use]
    pub fn new(state: &State, sms_number: &str) -> Self {
        Self {
            policy: state.policy().clone(),
            service: *state.service_policy(),
            bills: state.bill_policy().clone(),
            awards: state.award_policy().clone(),
            sms_number: sms_number.to_owned(),
        }
    }

    /// Replaces each placeholder with its value and unit. An unknown one is kept.
    #[must_use]
    pub fn fill(&self, text: &str, language: Language) -> String {
        replace(text, |name| Some(self.figure(name)?.in_words(language)))
    }

    fn figure(&self, name: &str) -> Option<Figure<'_>> {
        use Figure::{Amount, Count, Rate, Text, Time, WorkingDays};
        let Self { policy, service, bills, awards, sms_number } = self;
        Some(match name {
            "password_failures_max" => Count(policy.password_failures_max),
            "payment_timeout" => Time(policy.payment_timeout_ms),
            "reversal_window" => Time(policy.reversal_window_ms),
            "refund_period" => Time(policy.retention_ms),
            "closing_refund_max" => Amount(policy.closing_refund_max),
            "first_reply_time" => Time(service.first_reply_ms),
            "resolution_time" => Time(service.resolution_ms),
            "auto_close_time" => Time(service.auto_close_ms),
            "identity_failures_max" => Count(service.identity_failures_max),
            "reset_code_validity" => Time(service.reset_code_ms),
            "in_person_period" => Time(service.reset_after_line_change_ms),
            "reset_restriction" => Time(service.reset_restriction_ms),
            "reset_payment_max" => Amount(service.reset_payment_max),
            "dispute_answer_time" => WorkingDays(service.dispute_answer_working_days),
            "dispute_decision_time" => Time(service.dispute_decision_ms),
            "dispute_appeal_time" => Time(service.dispute_appeal_ms),
            "bill_known_for" => Time(bills.known_for_ms),
            "prize_tax_free" => Amount(awards.tax_free_up_to),
            "prize_tax_rate" => Rate(awards.tax_ppm),
            "prize_approval_from" => Amount(awards.approval_from),
            "closing_refund_period" => Time(withdrawal::LIMIT_PERIOD_MS),
            "confirmation_time" => Time(confirmation::CONFIRM_WITHIN_MS),
            "payment_code_validity" => Time(payment_codes::VALIDITY_MS),
            "receipt_time" => Time(shipping::RECEIPT_MS),
            "reservation_time" => Time(paid::RESERVED_MS),
            "sms_number" => Text(sms_number),
            _ => Amount(self.limit(name)?),
        })
    }

    /// Returns a limit with a name such as `limit.wallet.basic.daily`.
    fn limit(&self, name: &str) -> Option<Money> {
        let of_bills = |limits: BillLimits, field: &str| match field {
            "per_payment" => Some(limits.per_payment),
            "daily" => Some(limits.daily),
            _ => None,
        };
        let (table, kind, tier, field) = match *Vec::from_iter(name.split('.')).as_slice() {
            ["bill_without_password", field] => return of_bills(self.bills.without_password, field),
            [table, kind, tier, field] => (table, kind, tier, field),
            _ => return None,
        };
        let kind = match kind {
            "wallet" => AccountKind::StoredValue,
            "phone_bill" => AccountKind::Communication,
            "bank_card" => AccountKind::Bank,
            _ => return None,
        };
        let tier = match tier {
            "anonymous" => Tier::Anonymous,
            "basic" => Tier::Basic,
            "full" => Tier::Full,
            _ => return None,
        };
        let limits = self.policy.limits(kind, tier);
        match (table, field) {
            ("limit", "per_payment") => Some(limits.per_payment),
            ("limit", "daily") => Some(limits.daily),
            ("limit", "balance") if kind == AccountKind::StoredValue => Some(limits.balance),
            ("bill_limit", _) => of_bills(self.bills.limits[kind as usize][tier as usize], field),
            _ => None,
        }
    }
}

impl Figure<'_> {
    /// Formats the figure without rounding.
    fn in_words(&self, language: Language) -> String {
        let with_unit = |count: u64, zh: &str, en: &str| match language {
            Language::Chinese => format!("{count} {zh}"),
            Language::English => format!("{count} {en}{}", if count == 1 { "" } else { "s" }),
        };
        match *self {
            Self::Amount(amount) => {
                let mut text = amount.to_string();
                let point = text.len() - ".00".len();
                for position in (1..point).rev().skip(2).step_by(3) {
                    text.insert(position, ',');
                }
                let unit = if language == Language::Chinese { "元" } else { "yuan" };
                format!("{} {unit}", text.trim_end_matches(".00"))
            }
            Self::Time(ms) => {
                let unit = TIME_UNITS.into_iter().find(|&(size, from, ..)| ms >= from && ms.is_multiple_of(size));
                let (size, _, zh, en) = unit.unwrap_or((1, 0, "毫秒", "millisecond"));
                with_unit(ms / size, zh, en)
            }
            Self::WorkingDays(days) => with_unit(u64::from(days), "个工作日", "working day"),
            Self::Count(count) => count.to_string(),
            Self::Rate(ppm) => {
                let percent = format!("{}.{:04}", ppm / 10_000, ppm % 10_000);
                format!("{}%", percent.trim_end_matches('0').trim_end_matches('.'))
            }
            Self::Text(text) => text.to_owned(),
        }
    }
}

/// Checks that every placeholder in `line` is closed and known.
///
/// # Errors
/// A description of the first one that is not.
pub(super) fn check(line: &str) -> Result<(), String> {
    for rest in line.split("{{").skip(1) {
        let (name, _) = rest.split_once("}}").ok_or("a placeholder must end with `}}` on the same line")?;
        if Figures::default().figure(name.trim()).is_none() {
            return Err(format!("there is no placeholder `{}`", name.trim()));
        }
    }
    Ok(())
}

/// Returns `text` without its placeholders.
pub(super) fn remove(text: &str) -> String {
    replace(text, |_| Some(" ".to_owned()))
}

/// Replaces each placeholder for whose name `value` returns a text.
fn replace(text: &str, value: impl Fn(&str) -> Option<String>) -> String {
    let mut parts = text.split("{{");
    let mut replaced = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        match part.split_once("}}").and_then(|(name, rest)| Some((value(name.trim())?, rest))) {
            Some((figure, rest)) => replaced.extend([figure.as_str(), rest]),
            None => replaced.extend(["{{", part]),
        }
    }
    replaced
}
