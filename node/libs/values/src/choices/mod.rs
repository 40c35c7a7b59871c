//! The enumerations of the API, by subject.

mod accounting;
mod accounts;
mod admin;
mod channels;
mod compliance;
mod corporate;
mod declare;
mod merchants;
mod orders;
mod support;

use crate::value::Format;

pub use accounting::*;
pub use accounts::*;
pub use admin::*;
pub use channels::*;
pub use compliance::*;
pub use corporate::*;
pub use declare::UnrecognizedName;
pub use merchants::*;
pub use orders::*;
pub use support::*;

pub(crate) const ALL_FORMATS: &[&[Format]] = &[
    accounts::FORMATS,
    orders::FORMATS,
    merchants::FORMATS,
    channels::FORMATS,
    accounting::FORMATS,
    corporate::FORMATS,
    compliance::FORMATS,
    support::FORMATS,
    admin::FORMATS,
];
