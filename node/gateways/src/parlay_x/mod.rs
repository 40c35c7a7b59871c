//! Parlay X as used by the ISAG: namespaces, headers, password digest and SMS delivery statuses. Shared by our client
//! of the ISAG and the endpoints that the ISAG calls.

use md5::{Digest, Md5};
use mpss_domain::LogTime;
use mpss_domain::sms::receipt::ReceiptStatus;

pub mod names;

/// Header element of requests.
pub const REQUEST_HEADER: &str = "RequestSOAPHeader";

/// Header element of notifications.
pub const NOTIFY_HEADER: &str = "NotifySOAPHeader";

/// Returns the MD5 of the SP's number, its secret and the timestamp.
pub fn digest(number: &str, secret: &str, time_stamp: &str) -> [u8; 16] {
    let digest = Md5::new().chain_update(number).chain_update(secret).chain_update(time_stamp);
    digest.finalize().into()
}

/// Returns [`digest`] as uppercase hex, the form sent in `spPassword`.
pub fn sp_password(number: &str, secret: &str, time_stamp: &str) -> String {
    hex::encode_upper(digest(number, secret, time_stamp))
}

/// Formats `now` as `MMDDHHMMSS` in China Standard Time.
pub fn time_stamp(now: LogTime) -> String {
    now.month_to_second_in_china().iter().map(|part| format!("{part:02}")).collect()
}

/// Parlay X delivery status of an SMS.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DeliveryStatus {
    /// Delivered to the network.
    DeliveredToNetwork,
    /// The status is unknown.
    DeliveryUncertain,
    /// Delivery failed permanently.
    DeliveryImpossible,
    /// Queued for delivery.
    MessageWaiting,
    /// Delivered to the handset.
    DeliveredToTerminal,
    /// Delivery receipts are not supported.
    DeliveryNotificationNotSupported,
    /// Charging failed (China Telecom extension).
    AuthPriceFailed,
}

impl DeliveryStatus {
    /// All statuses, in the standard's order.
    pub const ALL: [Self; 7] = [
        Self::DeliveredToNetwork,
        Self::DeliveryUncertain,
        Self::DeliveryImpossible,
        Self::MessageWaiting,
        Self::DeliveredToTerminal,
        Self::DeliveryNotificationNotSupported,
        Self::AuthPriceFailed,
    ];

    /// Returns the name used on the wire.
    pub const fn name(self) -> &'static str {
        match self {
            Self::DeliveredToNetwork => "DeliveredToNetwork",
            Self::DeliveryUncertain => "DeliveryUncertain",
            Self::DeliveryImpossible => "DeliveryImpossible",
            Self::MessageWaiting => "MessageWaiting",
            Self::DeliveredToTerminal => "DeliveredToTerminal",
            Self::DeliveryNotificationNotSupported => "DeliveryNotificationNotSupported",
            Self::AuthPriceFailed => "AuthPriceFailed",
        }
    }

    /// Parses a status name. Some gateways send `Insufficient_Balance` for `AuthPriceFailed`.
    pub fn from_name(text: &str) -> Option<Self> {
        if text == "Insufficient_Balance" {
            return Some(Self::AuthPriceFailed);
        }
        Self::ALL.into_iter().find(|status| status.name() == text)
    }

    /// Maps the status to a final or interim delivery state.
    pub fn receipt_status(self) -> ReceiptStatus {
        match self {
            Self::DeliveredToNetwork | Self::MessageWaiting => ReceiptStatus::EnRoute,
            Self::DeliveredToTerminal => ReceiptStatus::Delivered,
            Self::DeliveryImpossible | Self::AuthPriceFailed => {
                ReceiptStatus::Failed { reason: self.name().to_owned() }
            }
            Self::DeliveryUncertain | Self::DeliveryNotificationNotSupported => ReceiptStatus::Unknown,
        }
    }
}
