//! SMS about corporate pay to a member, and to a company's contact about its members.

use serde::{Deserialize, Serialize};

use crate::base::billed_number::BilledNumber;
use crate::base::month::Month;
use crate::corporate::coverages::{CoverageRule, CoveredItem, EndReason};
use crate::sms::formats::{name_en, name_zh};

/// The content of an SMS about coverage. The company's registered name is the only text in it that is not ours.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum MemberSms {
    /// A company pays from this month on.
    Covered {
        /// The company's name.
        company: String,
        /// The part that it pays.
        rule: CoverageRule,
        /// The first month.
        since: Month,
        /// Whether it has paid under other terms until now.
        is_change: bool,
    },
    /// The company or our staff have ended the coverage.
    Removed {
        /// The company's name.
        company: String,
        /// The first month that is not covered.
        since: Month,
    },
    /// The member has sent `TC`.
    OptedOut {
        /// The company's name.
        company: String,
    },
    /// A change of the line has ended the coverage. The reader may be the next owner, so no company is named.
    LineChanged {
        /// The change.
        reason: EndReason,
    },
    /// The coverage is paused. The reason is the company's own business.
    Paused {
        /// The company's name.
        company: String,
    },
    /// The pause has ended.
    Resumed {
        /// The company's name.
        company: String,
    },
    /// For the company's contact: a coverage has ended.
    EndReported {
        /// The number that was covered.
        number: BilledNumber,
        /// The reason.
        reason: EndReason,
    },
    /// For the company's contact: more coverages have ended since the last SMS.
    EndsReported {
        /// Their number.
        count: u32,
    },
    /// A company offers to pay, and asks for consent.
    Invited {
        /// The company's name.
        company: String,
        /// The part that it offers to pay.
        rule: CoverageRule,
        /// The code of the invitation.
        code: u32,
    },
}

/// Returns the reason in Chinese and in English.
const fn reason_text(reason: EndReason) -> (&'static str, &'static str) {
    match reason {
        EndReason::RemovedByCompany => ("单位取消", "the company cancelled it"),
        EndReason::RemovedByStaff => ("客服办理取消", "customer service cancelled it"),
        EndReason::OptedOut => ("成员本人退出", "the member opted out"),
        EndReason::Terminated => ("号码销户", "the line was terminated"),
        EndReason::NewOwner => ("号码过户", "the line has a new owner"),
        EndReason::NewNumber => ("更换号码", "the number was changed"),
        EndReason::Ported => ("携号转网", "the number was ported"),
    }
}

fn shown(number: BilledNumber) -> String {
    match number {
        BilledNumber::Mobile(msisdn) => msisdn.masked(),
        BilledNumber::Product(product) => product.to_string(),
    }
}

fn month_zh(month: Month) -> String {
    let (year, month) = month.year_and_month();
    format!("{year}年{month}月")
}

fn rule_zh(rule: &CoverageRule) -> String {
    let item_zh = |CoveredItem { item, cap }: &CoveredItem| match cap {
        Some(cap) => format!("{}（每月最多{cap}元）", item.chinese()),
        None => item.chinese().to_owned(),
    };
    match rule {
        CoverageRule::Full => "全部话费".to_owned(),
        CoverageRule::Fixed(amount) => format!("话费，每月最多{amount}元"),
        CoverageRule::ByItem(items) => items.iter().map(item_zh).collect::<Vec<_>>().join("、"),
    }
}

fn rule_en(rule: &CoverageRule) -> String {
    let item_en = |CoveredItem { item, cap }: &CoveredItem| match cap {
        Some(cap) => format!("{} (up to {cap} yuan a month)", item.english()),
        None => item.english().to_owned(),
    };
    match rule {
        CoverageRule::Full => "your whole phone bill".to_owned(),
        CoverageRule::Fixed(amount) => format!("up to {amount} yuan a month of your phone bill"),
        CoverageRule::ByItem(items) => {
            format!("these items of your phone bill: {}", items.iter().map(item_en).collect::<Vec<_>>().join(", "))
        }
    }
}

impl MemberSms {
    pub(crate) fn chinese(&self) -> String {
        match self {
            Self::Covered { company, rule, since, is_change } => format!(
                "{}自{}账单起，{}为您代付{}。如需退出，请回复TC。",
                if *is_change { "您的集团代付已变更：" } else { "" },
                month_zh(*since),
                name_zh(company),
                rule_zh(rule)
            ),
            Self::Invited { company, rule, code } => format!(
                "{}邀请您加入集团代付，代付{}。加入后，该单位可调整代付范围并查看各费项的代付金额；销户、过户、改号前须先退出。\
                 同意请在30天内回复JR {code}，不同意无需回复。",
                name_zh(company),
                rule_zh(rule)
            ),
            Self::Removed { company, since } => {
                format!("自{}账单起，{}不再为您代付话费，请自行缴费。", month_zh(*since), name_zh(company))
            }
            Self::OptedOut { company } => {
                format!("您已退出{}的集团代付，尚未代付的话费请自行缴纳。如需重新加入，请联系客服。", name_zh(company))
            }
            Self::LineChanged { reason } => format!("因{}，原有的集团代付已终止。", reason_text(*reason).0),
            Self::Paused { company } => format!("{}的集团代付已暂停，暂停期间出账的话费请自行缴纳。", name_zh(company)),
            Self::Resumed { company } => format!("{}的集团代付已恢复。如需退出，请回复TC。", name_zh(company)),
            Self::EndReported { number, reason } => {
                format!("因{}，贵单位对{}的代付已终止。", reason_text(*reason).0, shown(*number))
            }
            Self::EndsReported { count } => format!("贵单位另有{count}个号码的代付已终止，详情请登录集团门户查看。"),
        }
    }

    pub(crate) fn english(&self) -> String {
        match self {
            Self::Covered { company, rule, since, is_change } => format!(
                "{}From the bill for {since}, {} pays {}. To opt out, reply TC.",
                if *is_change { "Your coverage has changed. " } else { "" },
                name_en(company),
                rule_en(rule)
            ),
            Self::Invited { company, rule, code } => format!(
                "{} offers to pay {}. It could change these terms and would see what it pays of each item. You would \
                 have to leave before you end, transfer or renumber your line. To agree, reply JOIN {code} within 30 \
                 days. Otherwise ignore this.",
                name_en(company),
                rule_en(rule)
            ),
            Self::Removed { company, since } => {
                format!("From the bill for {since}, {} no longer pays for your phone.", name_en(company))
            }
            Self::OptedOut { company } => format!(
                "You have opted out: {} pays no further bill of yours. To join again, call customer service.",
                name_en(company)
            ),
            Self::LineChanged { reason } => format!("Corporate pay has ended because {}.", reason_text(*reason).1),
            Self::Paused { company } => {
                format!("Corporate pay by {} is paused. Until it resumes, you pay your phone bills.", name_en(company))
            }
            Self::Resumed { company } => {
                format!("Corporate pay by {} has resumed. To opt out, reply TC.", name_en(company))
            }
            Self::EndReported { number, reason } => {
                format!("Your company no longer pays for {} because {}.", shown(*number), reason_text(*reason).1)
            }
            Self::EndsReported { count } => {
                format!("Further numbers that your company no longer pays for: {count}. See the corporate portal.")
            }
        }
    }
}
