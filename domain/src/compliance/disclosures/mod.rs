//! Disclosures (信息披露) and the service agreement (服务协议; compliance 6.1, 6.2).
//!
//! ```text
//!  announced ─its first day─▶ active ─the next version's first day─▶ superseded
//!      └─another publication─▶ withdrawn
//! ```

pub(crate) mod accept;
pub(crate) mod check;
pub(crate) mod notices;
pub mod policy;
pub(crate) mod publish;
mod queries;

use std::sync::{Arc, LazyLock};

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

pub use self::policy::DisclosurePolicy;
use crate::base::ids::{AccountId, EffectId, Msisdn};
use crate::base::named_enum::named_enum;
use crate::base::table::Table;
use crate::base::time::{BusinessDay, LogTime};

/// Maximum number of versions. None is ever removed, because acceptances refer to them.
pub const VERSIONS_MAX: u16 = 100;

/// Version 1, which is active until the operator publishes another. Acceptances refer to it, so it must never change.
static BUILT_IN: LazyLock<ServiceAgreement> = LazyLock::new(|| {
    let paragraphs = |text: &str| -> Vec<String> { text.lines().map(str::to_owned).collect() };
    let text = AgreementText {
        zh: paragraphs(include_str!("agreement.zh.txt")),
        en: paragraphs(include_str!("agreement.en.txt")),
    };
    ServiceAgreement {
        version: 1,
        sha256: text.sha256(),
        text,
        changes: AgreementText::default(),
        announcement: None,
        is_withdrawn: false,
    }
});

/// A text in both languages. Each paragraph is one line, and is not empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AgreementText {
    /// The Chinese paragraphs.
    pub zh: Vec<String>,
    /// The English paragraphs.
    pub en: Vec<String>,
}

impl AgreementText {
    /// Returns the SHA-256 of the Chinese paragraphs, an empty line and the English paragraphs. Each line ends with a
    /// line feed.
    #[must_use]
    pub fn sha256(&self) -> [u8; 32] {
        Sha256::digest(format!("{}\n\n{}\n", self.zh.join("\n"), self.en.join("\n"))).into()
    }
}

named_enum! {
    /// The status of a version of the service agreement on a given day.
    AgreementStatus {
        /// It is published, and its first day has not come.
        Announced "announced",
        /// It applies.
        Active "active",
        /// A later version applies.
        Superseded "superseded",
        /// A later version has replaced it before its first day.
        Withdrawn "withdrawn",
    }
}

/// A version of the agreement between the operator and its subscribers.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceAgreement {
    /// The version, from 1.
    pub version: u16,
    /// The [digest](AgreementText::sha256) of the text.
    pub sha256: [u8; 32],
    /// The text.
    pub text: AgreementText,
    /// A summary of the changes; empty in version 1.
    pub changes: AgreementText,
    /// Log time of the publication, and the first day; `None` for version 1.
    pub announcement: Option<(LogTime, BusinessDay)>,
    is_withdrawn: bool,
}

impl ServiceAgreement {
    pub(crate) fn has_begun(&self, today: BusinessDay) -> bool {
        !self.is_withdrawn && self.announcement.is_none_or(|(_, first_day)| first_day <= today)
    }
}

/// A subscriber's acceptance of one version.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Acceptance {
    /// Log time of the acceptance.
    pub at: LogTime,
    /// `true` if the subscriber accepted by opening an account, and `false` if in a session.
    pub at_opening: bool,
}

/// The progress of the SMS that announce a version.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Notices {
    /// The day that the SMS name.
    first_day: BusinessDay,
    /// The last number that was examined.
    after: Option<Msisdn>,
    /// The first and the last SMS of the previous page.
    page: Option<(EffectId, EffectId)>,
}

/// The versions of the service agreement, and their acceptances.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct DisclosureRows {
    /// The versions from 2 on.
    published: Table<u16, Arc<ServiceAgreement>, 16>,
    /// Those in sessions; the one at an opening is in the account. Keyed by account, so
    ///  that an acceptance follows a wallet to a new number and stays with a former owner.
    acceptances: Table<(AccountId, u16), Acceptance, 128>,
    /// Set while subscribers remain to be told. It has one timer.
    notices: Option<Notices>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn built_in_agreement_keeps_its_digest() {
        assert_eq!(hex::encode(BUILT_IN.sha256), "f0a5fca9ce21690a493135ff466d07e12234dbbeab7be5cfed8c3ac004c249ad");
        assert_eq!(BUILT_IN.text.zh.len(), BUILT_IN.text.en.len());
    }
}
