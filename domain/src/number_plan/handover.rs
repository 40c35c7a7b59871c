//! Changes of the active plan. None of them takes a block with subscribers from its home.
//!
//! ```text
//!  national platform                            the province that loses blocks
//!  approval: all other changes apply ─request─▶ closes the empty ones to new accounts
//!  the released blocks move ◀─────────response─ and keeps the rest
//! ```
//!
//! A block that moves is empty and closed in its old home, so the groups may learn of the move in any order.

use std::sync::Arc;

use crate::base::digest::ContentDigest;
use crate::base::ids::ProvinceId;
use crate::nation::{Subject, feed};
use crate::number_plan::occupancy::occupied;
use crate::number_plan::{Blocks, Handover, NumberPlan, NumberRange, blocks};
use crate::state::State;

/// Replaces the active plan. The national platform publishes the segments that change.
fn activate(state: &mut State, plan: NumberPlan) {
    let mut digest = ContentDigest::default();
    digest.feed(&plan.ranges);
    let rows = &mut state.number_plan;
    rows.digest = digest.finish();
    state.entry.digest.feed(&(plan.epoch, rows.digest));
    let old = std::mem::replace(&mut rows.active, Arc::new(plan));
    if state.province.is_national() {
        for segment in 100..200 {
            let of = |plan: &NumberPlan| blocks::within(&plan.ranges, &[Blocks::of_segment(segment)]);
            if old.epoch == 0 || of(&old) != of(state.plan()) {
                feed::publish(state, Subject::Segment(segment));
            }
        }
        // This follows all segments, so a province ends its handover only when it has the moves.
        feed::publish(state, Subject::Plan);
    }
}

/// At the national platform, activates `plan` except for the blocks that the `members` of the nation lose.
pub(super) fn begin(state: &mut State, plan: &NumberPlan, members: &[ProvinceId]) {
    let mut losses = state.plan().losses(&plan.ranges);
    losses.retain(|province, _| members.contains(province));
    let mut waiting: Vec<Blocks> = losses.values().flatten().copied().collect();
    waiting.sort_unstable();
    let epoch = plan.epoch;
    let rows = &mut state.number_plan;
    rows.approved = if waiting.is_empty() { Arc::default() } else { Arc::new(plan.clone()) };
    rows.handovers =
        Arc::new(losses.into_iter().map(|(province, blocks)| (province, Handover { epoch, blocks })).collect());
    rows.kept = Arc::default();
    let ranges = blocks::overlay(&plan.ranges, &rows.active.ranges, &waiting);
    activate(state, NumberPlan { epoch, ranges });
}

/// At the national platform, moves the blocks that `province` has released. Ignores the response to an earlier request.
pub(crate) fn complete(state: &mut State, province: ProvinceId, response: &Handover) {
    let rows = &mut state.number_plan;
    let Some(request) = rows.handovers.get(&province).filter(|request| request.epoch == response.epoch) else { return };
    let kept = blocks::without(&request.blocks, &response.blocks);
    let ranges = blocks::overlay(&rows.active.ranges, &rows.approved.ranges, &blocks::without(&request.blocks, &kept));
    Arc::make_mut(&mut rows.kept).insert(province, kept);
    Arc::make_mut(&mut rows.handovers).remove(&province);
    if rows.handovers.is_empty() {
        rows.approved = Arc::default();
    }
    activate(state, NumberPlan { epoch: response.epoch, ranges });
}

/// In a province, replaces the ranges within `scope`, except for its own blocks that have subscribers. A handover rules
/// those out, unless the province has joined with a plan of its own or a group was restored.
pub(crate) fn replace(state: &mut State, epoch: u64, scope: Blocks, ranges: &[NumberRange]) {
    let old = NumberPlan { epoch, ranges: blocks::within(&state.plan().ranges, &[scope]) };
    let mut kept = occupied(state, &old.losses(ranges).remove(&state.province).unwrap_or_default());
    if old.ranges != ranges || epoch != state.plan().epoch {
        let ranges = blocks::overlay(&state.plan().ranges, ranges, &blocks::without(&[scope], &kept));
        activate(state, NumberPlan { epoch, ranges });
    }
    kept.extend(blocks::without(state.kept_blocks(state.province), &[scope]));
    kept.sort_unstable();
    state.number_plan.kept = Arc::new([(state.province, kept)].into());
}

/// In a province, takes the epoch of the platform's plan, and releases the empty blocks of its request, if it has one.
pub(crate) fn follow(state: &mut State, epoch: u64, requested: &[Blocks]) {
    let released = Handover { epoch, blocks: blocks::without(requested, &occupied(state, requested)) };
    let own = (!requested.is_empty()).then_some((state.province, released));
    let rows = &mut state.number_plan;
    rows.handovers = Arc::new(own.into_iter().collect());
    if rows.active.epoch != epoch {
        Arc::make_mut(&mut rows.active).epoch = epoch;
    }
}

/// In a province, voids its response to a platform that has since been restored, and may use the epoch again. The released
/// blocks stay closed until that platform's plan has arrived.
pub(crate) fn withdraw_response(state: &mut State) {
    Arc::make_mut(&mut state.number_plan.handovers).values_mut().for_each(|response| response.epoch = 0);
}

impl State {
    /// Returns the open handover of `province`: the request at the national platform, and the response in that province.
    #[must_use]
    pub fn handover(&self, province: ProvinceId) -> Option<&Handover> {
        self.number_plan.handovers.get(&province)
    }

    /// Returns the blocks that have stayed in `province` against the last plan, because they have subscribers.
    #[must_use]
    pub fn kept_blocks(&self, province: ProvinceId) -> &[Blocks] {
        self.number_plan.kept.get(&province).map_or(&[], Vec::as_slice)
    }
}
