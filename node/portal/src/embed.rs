//! Parts of the console for pages of other crates, such as the demo's start page.

use askama::Template;
use mpss_domain::ProvinceId;

pub use mpss_pages::assets::CONSOLE_CSS;
use mpss_pages::builder::{Cell, Flow, LinkState, ProvinceMap};
use mpss_pages::lang::Lang;

/// Formats an amount in fen as the console does: `¥1,277.00`.
#[must_use]
pub fn amount(fen: i128) -> String {
    Cell::fen(fen).plain_text()
}

/// Returns the HTML of the map of provinces, which needs [`CONSOLE_CSS`].
///
/// Each of the `flows` is a home province, a serving province and an amount in fen. The largest must come first.
#[must_use]
pub fn province_map(lang: Lang, connected: &[ProvinceId], flows: &[(ProvinceId, ProvinceId, i128)]) -> String {
    let flows: Vec<_> = flows.iter().map(|&(home, serving, fen)| Flow { home, serving, fen }).collect();
    let state = |province: ProvinceId| match connected.contains(&province) {
        true => LinkState::Up,
        false => LinkState::NotConnected,
    };
    ProvinceMap::new(lang, state, &flows).render().unwrap_or_default()
}
