//! The values that the API writes as JSON strings: amounts, times, ids and enumerations.
//!
//! Start at [`Value`], which ties a type's parser to its schema. A response has fields of these types, and converts
//! the types of `domain` with `into()`. A request has fields of the type [`Input`].
//!
//! The types of `domain` cannot be used directly, because their serde code is the format of the log.

mod amount;
mod choices;
mod fen;
mod ids;
mod input;
mod patterns;
mod phone_number;
mod text;
mod textual;
mod time;
mod value;

pub use amount::{Yuan, YuanSum};
pub use choices::*;
pub use fen::Fen;
pub use ids::*;
pub use input::Input;
pub use patterns::id_pattern;
pub use phone_number::{MaskedNumber, PhoneNumber};
pub use text::Text;
pub use textual::{TextForm, Textual};
pub use time::{AuditTimestamp, ChinaTimestamp, Day, Month, Timestamp};
pub use value::{Format, InvalidValue, Syntax, Value, ValueKind};

/// Returns the formats of all value types.
pub fn formats() -> impl Iterator<Item = &'static Format> {
    const OTHERS: &[Format] = &[
        Yuan::FORMAT,
        YuanSum::FORMAT,
        Timestamp::FORMAT,
        Day::FORMAT,
        Month::FORMAT,
        PhoneNumber::FORMAT,
        MaskedNumber::FORMAT,
    ];
    choices::ALL_FORMATS.iter().copied().flatten().chain(ids::ID_FORMATS).chain(OTHERS)
}
