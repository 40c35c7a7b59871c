//! A schematic map of the provinces as tiles, with arrows for the money that moves between them.

use askama::Template;
use askama::filters::HtmlSafe;
use mpss_domain::ProvinceId;

use super::Cell;
use crate::labels::province_name;
use crate::lang::Lang;

/// Sizes in the units of the `viewBox`.
const TILE_WIDTH: i32 = 92;
const TILE_HEIGHT: i32 = 50;
const GAP: i32 = 10;
const WIDTH: i32 = 7 * (TILE_WIDTH + GAP) + GAP;
const HEIGHT: i32 = 8 * (TILE_HEIGHT + GAP) + GAP;
/// Maximum number of arrows; the largest flows are drawn.
const ARCS_MAX: usize = 30;

/// Province codes by row, from north to south, with the column of the first. The national platform takes a free corner.
const ROWS: [(i32, i32, &[u8]); 9] = [
    (0, 0, &[0]),
    (0, 6, &[23]),
    (1, 3, &[15, 11, 21, 22]),
    (2, 0, &[65, 62, 64, 14, 13, 12]),
    (3, 0, &[54, 63, 61, 41, 37, 32]),
    (4, 1, &[51, 50, 42, 34, 33, 31]),
    (5, 1, &[53, 52, 43, 36, 35]),
    (6, 2, &[45, 44]),
    (7, 2, &[46]),
];

/// The state of the link to a province.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LinkState {
    /// The province of this node.
    Own,
    /// The province responds.
    Up,
    /// The province does not respond, or needs action now.
    Down,
    /// There is no link to the province.
    NotConnected,
    /// New business with the province is refused, by a decision of staff.
    Disconnected,
    /// The province sells, but a node is down or an alarm is open.
    Degraded,
}

impl LinkState {
    /// Returns the name of the state.
    pub fn label(self, lang: Lang) -> &'static str {
        match self {
            Self::Own => lang.t("本平台", "This group"),
            Self::Up => lang.t("正常", "Working"),
            Self::Down => lang.t("故障", "Failing"),
            Self::Degraded => lang.t("需要关注", "Degraded"),
            Self::NotConnected => lang.t("未接入", "Not joined"),
            Self::Disconnected => lang.t("已断开", "Disconnected"),
        }
    }

    const fn class(self) -> &'static str {
        ["own", "up", "down", "off", "cut", "weak"][self as usize]
    }
}

/// Money that the subscribers of one province have spent in another.
pub struct Flow {
    /// The province of the subscribers.
    pub home: ProvinceId,
    /// The province of the merchants.
    pub serving: ProvinceId,
    /// The amount, in fen.
    pub fen: i128,
}

/// The map.
#[derive(Template)]
#[template(path = "console/map.html")]
pub struct ProvinceMap {
    /// Description for screen readers.
    summary: &'static str,
    tiles: Vec<Tile>,
    arcs: Vec<Arc>,
    /// CSS class and name of each colour.
    legend: Vec<(&'static str, &'static str)>,
}

impl HtmlSafe for ProvinceMap {}

struct Tile {
    code: ProvinceId,
    name: &'static str,
    state: &'static str,
    class: &'static str,
    x: i32,
    y: i32,
}

struct Arc {
    path: String,
    width: i128,
    title: String,
}

/// Returns each province with the top left corner of its tile.
fn corners() -> impl Iterator<Item = (ProvinceId, i32, i32)> {
    let cells = ROWS.into_iter().flat_map(|(row, first, codes)| (first..).zip(codes).map(move |cell| (row, cell)));
    cells.filter_map(|(row, (column, code))| {
        Some((ProvinceId::new(*code)?, GAP + column * (TILE_WIDTH + GAP), GAP + row * (TILE_HEIGHT + GAP)))
    })
}

/// Returns a curve between two tiles. It bends to its left, so that opposite flows do not overlap.
fn curve(from: ProvinceId, to: ProvinceId) -> Option<String> {
    let centre = |wanted| {
        corners().find(|(code, ..)| *code == wanted).map(|(_, x, y)| (x + TILE_WIDTH / 2, y + TILE_HEIGHT / 2))
    };
    let (from, to) = (centre(from)?, centre(to)?);
    let bend = ((from.0 + to.0) / 2 + (to.1 - from.1) / 4, (from.1 + to.1) / 2 - (to.0 - from.0) / 4);
    // The curve ends at the edge of a tile, which keeps the name readable.
    let edge = |(x, y): (i32, i32)| {
        let (dx, dy) = (bend.0 - x, bend.1 - y);
        let permille = (500 * TILE_WIDTH / dx.abs().max(1)).min(500 * TILE_HEIGHT / dy.abs().max(1)).min(1_000);
        format!("{} {}", x + dx * permille / 1_000, y + dy * permille / 1_000)
    };
    Some(format!("M{}Q{} {} {}", edge(from), bend.0, bend.1, edge(to)))
}

impl ProvinceMap {
    /// Draws the provinces in the colour of their `state`, and the first of the `flows`, which are ordered by size.
    pub fn new(lang: Lang, state: impl Fn(ProvinceId) -> LinkState, flows: &[Flow]) -> Self {
        let tile = |(code, x, y)| {
            // This English name is wider than a tile.
            let name = match province_name(lang, code) {
                "National platform" => "National",
                name => name,
            };
            let state = state(code);
            Tile { code, name, state: state.label(lang), class: state.class(), x, y }
        };
        let largest = flows.first().map_or(1, |flow| flow.fen.max(1));
        let arc = |flow: &Flow| {
            let [home, serving] = [flow.home, flow.serving].map(|code| province_name(lang, code));
            Some(Arc {
                path: curve(flow.home, flow.serving)?,
                width: 2 + 3 * flow.fen / largest,
                title: format!("{home} → {serving} {}", Cell::fen(flow.fen).plain_text()),
            })
        };
        let states = [
            LinkState::Own,
            LinkState::Up,
            LinkState::Degraded,
            LinkState::Down,
            LinkState::Disconnected,
            LinkState::NotConnected,
        ];
        let money = ("flow", lang.t("资金流向：归属省 → 受理省", "Money: home → serving province"));
        Self {
            summary: lang.t("各省连接状态与资金流向示意图", "Diagram of the links and money flows between provinces"),
            tiles: corners().map(tile).collect(),
            arcs: flows.iter().take(ARCS_MAX).filter_map(arc).collect(),
            legend: states.into_iter().map(|state| (state.class(), state.label(lang))).chain([money]).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_province_has_its_own_tile_inside_the_map() {
        let codes: BTreeSet<_> = corners().map(|(code, ..)| code.code()).collect();
        assert_eq!(codes, ProvinceId::ALL.into_iter().chain([0]).collect());
        let inside = corners().filter(|(_, x, y)| x + TILE_WIDTH < WIDTH && y + TILE_HEIGHT < HEIGHT);
        assert_eq!(inside.map(|(_, x, y)| (x, y)).collect::<BTreeSet<_>>().len(), codes.len());
    }
}
