//! Parts of the console for pages of other crates, such as the demo's start page.

use askama::Template;
use mpss_domain::ProvinceId;

pub use crate::assets::CONSOLE_CSS;
use crate::builder::{Flow, LinkState, ProvinceMap};
use crate::lang::Lang;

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
