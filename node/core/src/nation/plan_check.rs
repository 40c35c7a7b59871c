//! The check of a new number plan for blocks with subscribers, before its approval.

use std::collections::BTreeMap;

use mpss_domain::number_plan::{Blocks, OccupiedBlock, blocks};
use mpss_domain::{NumberPlan, ProvinceId, State};

use super::{BLOCKS_PATH, query};
use crate::context::Context;
use crate::request_error::RequestError;

/// Returns the blocks with subscribers that each province would lose, or `None` for one that does not respond. The
/// platform asks all provinces that lose a block, and a province only itself.
pub async fn occupied(context: &Context, plan: &NumberPlan) -> BTreeMap<ProvinceId, Option<Vec<OccupiedBlock>>> {
    let here = context.province;
    let mut losses = context.replica.read(|state| state.plan().clone()).losses(&plan.ranges);
    let is_member = |province| {
        context.is_connected(province) || context.replica.read(|state| state.directory().is_removed(province))
    };
    losses.retain(|province, _| *province == here || here.is_national() && is_member(*province));
    let requests = losses.into_iter().map(|(province, lost)| async move {
        if province == here {
            return (province, count(context, lost).await.ok());
        }
        let found: Option<Vec<OccupiedBlock>> = query(context, province, BLOCKS_PATH, &lost).await;
        let is_valid = |found: &Vec<OccupiedBlock>| {
            found.is_sorted_by(|one, next| one.prefix < next.prefix)
                && found.iter().all(|block| blocks::contains(&lost, block.prefix))
        };
        (province, found.filter(is_valid))
    });
    futures::future::join_all(requests).await.into_iter().collect()
}

/// Returns the blocks of `list` that have subscribers in this province.
///
/// # Errors
/// Fails without a quorum.
pub async fn count(context: &Context, list: Vec<Blocks>) -> Result<Vec<OccupiedBlock>, RequestError> {
    let state = context.replica.read_linearizable(|state| Box::new(State::clone(state))).await?;
    context.on_thread("occupied blocks", move || state.occupied_blocks(&list)).await
}
