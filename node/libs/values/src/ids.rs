//! Identifiers.

use mpss_domain::accounting::{cash, counterparty};
use mpss_domain::base::ids::{self, IssuedId};
use mpss_domain::base::order_reference;

use crate::patterns::{self, id_pattern};
use crate::textual::{TextForm, Textual};
use crate::time::Timestamp;
use crate::value::{Format, Syntax, Value, ValueKind};

macro_rules! identifiers {
    ($($module:ident::$name:ident $example:literal, $syntax:expr;)*) => {
        $(
            #[doc = concat!("A [`", stringify!($module), "::", stringify!($name), "`], such as `", $example, "`.")]
            pub type $name = Textual<$module::$name>;

            impl TextForm for $module::$name {
                const KIND: ValueKind = ValueKind::Id;
                const FORMAT: Format = Format { name: stringify!($name), example: $example, syntax: $syntax };
            }
        )*

        pub(crate) const ID_FORMATS: &[Format] = &[ProvinceId::FORMAT, $($name::FORMAT,)*];
    };
}

/// The syntax of an id that a province generates.
const fn issued<I: IssuedId>() -> Syntax {
    Syntax::Pattern(|| format!("{}{}", I::LETTER, id_pattern()))
}

/// The syntax of an id that a partner chooses.
const EXTERNAL: Syntax = Syntax::Pattern(|| "[!-~]{1,32}".to_owned());

identifiers! {
    ids::AccountId "A20260101120000000-44-00001", issued::<Self>();
    ids::AdjustmentId "J20260101120000000-44-00001", issued::<Self>();
    ids::ApprovalId "M20260101120000000-44-00001", issued::<Self>();
    ids::AwardId "W20260101120000000-44-00001", issued::<Self>();
    ids::BindingId "B20260101120000000-44-00001", issued::<Self>();
    ids::BindingRequestId "Q20260101120000000-44-00001", issued::<Self>();
    ids::CallId "C20260101120000000-44-00001", issued::<Self>();
    ids::CorporateId "F20260101120000000-44-00001", issued::<Self>();
    ids::DifferenceId "D20260101120000000-44-00001", issued::<Self>();
    ids::DisputeId "E20260101120000000-44-00001", issued::<Self>();
    ids::OrderId "O20260101120000000-44-00001", issued::<Self>();
    ids::PayerId "H20260101120000000-44-00001", issued::<Self>();
    ids::PaymentId "P20260101120000000-44-00001", issued::<Self>();
    ids::PayoutFileId "I20260101120000000-44-00001", issued::<Self>();
    ids::ProductId "G20260101120000000-44-00001", issued::<Self>();
    ids::RefundId "R20260101120000000-44-00001", issued::<Self>();
    ids::RunId "X20260101120000000-44-00001", issued::<Self>();
    ids::SettlementId "N20260101120000000-44-00001", issued::<Self>();
    ids::SpApplicationId "L20260101120000000-44-00001", issued::<Self>();
    ids::SpId "S20260101120000000-44-00001", issued::<Self>();
    ids::TerminalId "Y20260101120000000-44-00001", issued::<Self>();
    ids::TopUpId "U20260101120000000-44-00001", issued::<Self>();
    ids::TransferId "T20260101120000000-44-00001", issued::<Self>();
    ids::WithdrawalId "Z20260101120000000-44-00001", issued::<Self>();
    ids::WorkOrderId "K20260101120000000-44-00001", issued::<Self>();
    ids::BatchId "2026-11-23/001", EXTERNAL;
    ids::BillNumber "E-2026-10-008650", EXTERNAL;
    ids::DrawId "26130", EXTERNAL;
    ids::SpKeyId "2026-a", EXTERNAL;
    ids::TrackingNumber "SF1020304050607", EXTERNAL;
    ids::UppNumber "UPP202601010000001", Syntax::Pattern(|| "[A-Za-z0-9._-]{1,32}".to_owned());
    order_reference::OrderReference "SO-20260101-0042", Syntax::Pattern(|| "[!-~]{1,64}".to_owned());
    counterparty::Counterparty "bank", Syntax::Pattern(patterns::counterparty);
    cash::CashTarget "settlement:N20260101120000000-44-00001", Syntax::Pattern(patterns::cash_target);
}

/// The two-digit code of a province (GB/T 2260), or `00` for the national platform.
pub type ProvinceId = Textual<ids::ProvinceId>;

impl TextForm for ids::ProvinceId {
    const KIND: ValueKind = ValueKind::Choice;
    const FORMAT: Format = Format { name: "ProvinceId", example: "44", syntax: Syntax::Province };
}

impl<I: TextForm + IssuedId> Textual<I> {
    /// Returns the time at which the id was generated.
    #[must_use]
    pub fn issued_at(&self) -> Timestamp {
        self.value().issued_at().into()
    }
}
