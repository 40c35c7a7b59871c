//! The products that the scenes buy.

use mpss_domain::ProvinceId;

use crate::demo::stage::Product;

/// Products on sale.
pub(crate) struct Shelf {
    /// Guangdong, for its own subscribers.
    pub(crate) lottery: Product,
    /// Guangdong, for visitors.
    pub(crate) lounge: Product,
    /// Guangdong; its SP refuses every order.
    pub(crate) cinema: Product,
    /// Guangdong; its SP never answers.
    pub(crate) night_snack: Product,
    /// Guangdong; its SP will be suspended.
    pub(crate) closed_shop: Product,
    /// Guangdong: electricity bills.
    pub(crate) power: Product,
    /// Guangdong: PIN cards of the vault.
    pub(crate) game_card: Product,
    /// Guangdong: the metro, paid per use.
    pub(crate) metro: Product,
    /// Guangdong: tickets for a theatre.
    pub(crate) play: Product,
    /// The national platform, for everyone.
    pub(crate) phone_card: Product,
}

/// A province of the demo.
pub(super) fn province(code: u8) -> ProvinceId {
    ProvinceId::new(code).expect("a province of the demo")
}
