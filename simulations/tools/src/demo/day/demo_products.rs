//! The products that the scenarios buy.

pub(super) use crate::demo::cluster::province;
use crate::demo::runner::Product;

/// Products on sale.
pub(crate) struct DemoProducts {
    /// Guangdong, for its own subscribers.
    pub(crate) lottery: Product,
    /// Guangdong, for visitors.
    pub(crate) lounge: Product,
    /// Guangdong; its SP refuses every order.
    pub(crate) cinema: Product,
    /// Guangdong; its SP never responds.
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
    pub(crate) run: Product,
    /// The national platform, for all subscribers.
    pub(crate) phone_card: Product,
}
