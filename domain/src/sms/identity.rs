//! SMS about real-name verification. None contains a name or a document number.

use serde::{Deserialize, Serialize};

use crate::accounts::Tier;
use crate::base::ids::Msisdn;
use crate::base::time::BusinessDay;
use crate::sms::formats::tier_zh;

/// The content of an SMS about the subscriber's identity.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum IdentitySms {
    /// A check has passed.
    Verified {
        /// The tier after the check.
        tier: Tier,
    },
    /// Another number was verified with the subscriber's document.
    NumberAdded {
        /// That number.
        msisdn: Msisdn,
    },
    /// The document expires soon.
    Expiring {
        /// The last day of its validity.
        last_day: BusinessDay,
    },
    /// The grace period of an expired document has ended.
    Lapsed,
    /// The tier of an unverified subscriber will be lowered.
    VerificationDue {
        /// The first day of the lower tier.
        first_day: BusinessDay,
    },
}

impl IdentitySms {
    pub(super) fn chinese(self) -> String {
        match self {
            Self::Verified { tier } => format!("您的身份核验已通过，当前实名等级为{}。", tier_zh(tier)),
            Self::NumberAdded { msisdn } => {
                format!("尾号{:04}的号码已使用您的证件完成实名认证。如非本人操作，请立即联系客服。", last_four(msisdn))
            }
            Self::Expiring { last_day } => {
                format!("您登记的身份证件有效期至{last_day}。换领后请在实名认证页面或营业厅更新，以免限额降低。")
            }
            Self::VerificationDue { first_day } => {
                format!("您尚未实名认证，{first_day}起支付功能将受限，余额不受影响。请在实名认证页面或营业厅办理。")
            }
            Self::Lapsed => "您登记的身份证件已过期，限额已降至最低等级，余额不受影响。更新证件后即可恢复。".to_owned(),
        }
    }

    pub(super) fn english(self) -> String {
        match self {
            Self::Verified { tier } => format!("Your identity was verified. Your real-name tier is {}.", tier.name()),
            Self::NumberAdded { msisdn } => format!(
                "The number ending in {:04} was verified with your ID. If this was not you, call customer service.",
                last_four(msisdn)
            ),
            Self::Expiring { last_day } => {
                format!(
                    "Your ID is valid until {last_day}. Verify your new ID online or at an outlet to keep your limits."
                )
            }
            Self::VerificationDue { first_day } => {
                format!(
                    "Payments are restricted from {first_day} unless you verify your identity online or at an outlet."
                )
            }
            Self::Lapsed => {
                "Your ID has expired, so the lowest limits apply until you verify a new one. Your balance is unchanged."
                    .to_owned()
            }
        }
    }
}

fn last_four(msisdn: Msisdn) -> u64 {
    msisdn.number() % 10_000
}
