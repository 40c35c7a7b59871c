//! Looks at all nodes: who leads each province, who is away, and whether the books balance.

use std::collections::BTreeMap;
use std::time::Duration;

use mpss_api_types::Client;
use mpss_domain::ProvinceId;

use super::super::books::{Books, clearing_differs};
use super::super::nation::provinces;
use super::super::place::Map;
use super::Shared;

/// Pause between two looks.
const PAUSE: Duration = Duration::from_millis(1_000);
/// Timeout of one request; a node that was killed does not answer.
const LOOK_MAX: Duration = Duration::from_millis(800);
/// Looks in a row that must find the same difference: provinces are read one after the other, while money moves.
const LOOKS: u32 = 5;

/// A province's group, as it was seen last.
#[derive(Debug, Clone, Default)]
pub(super) struct Group {
    /// Each node: its name, its URL, and whether it answers.
    pub(super) nodes: Vec<(String, String, bool)>,
    /// Name of the leader; `None` while there is none.
    pub(super) leader: Option<String>,
    /// What subscribers of the province have in their wallets, in fen.
    pub(super) wallets: i128,
}

/// Looks without end.
pub(super) async fn look_on(map: Map, caller: Client, view: Shared) {
    let mut differs = 0;
    loop {
        let mut books = BTreeMap::new();
        let mut wrong = Vec::new();
        for province in provinces() {
            let (group, told) = look(&map, &caller, province).await;
            if let Some(told) = told {
                wrong.extend(told.unbalanced(province));
                books.insert(province, told);
            }
            view.lock().groups.insert(province, group);
        }
        let clearing = clearing_differs(&books);
        differs = if clearing.is_empty() { 0 } else { differs + 1 };
        if differs >= LOOKS {
            wrong.extend(clearing);
        }
        view.lock().wrong = wrong;
        tokio::time::sleep(PAUSE).await;
    }
}

async fn look(map: &Map, caller: &Client, province: ProvinceId) -> (Group, Option<Books>) {
    let (mut group, mut books) = (Group::default(), None);
    for place in map.of(province) {
        let answer = caller.probe(&place.url(), "/v1/cluster", LOOK_MAX).await;
        let answer = answer.ok().filter(mpss_api_types::Response::is_success);
        group.nodes.push((place.name(), place.url(), answer.is_some()));
        let leads = answer.is_some_and(|answer| answer.body["leader"].as_u64() == Some(place.number));
        if leads {
            group.leader = Some(place.name());
            let told = caller.probe(&place.url(), "/v1/trial-balance", LOOK_MAX).await;
            books = told.ok().and_then(|told| Books::read(&told.body));
        }
    }
    // What is owed to subscribers stands on the credit side.
    group.wallets = books.as_ref().map_or(0, |books| -books.balance(|name| name == "wallets"));
    (group, books)
}
