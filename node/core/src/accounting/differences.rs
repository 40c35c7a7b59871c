//! Reconciliation differences for finance staff: filtering, ageing and CSV export (accounting 4.3).

use std::collections::BTreeMap;

use futures::StreamExt as _;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::balancing::{Difference, DifferenceStatus, Resolution, Side};
use mpss_domain::accounting::reconciliation::Class;
use mpss_domain::{BusinessDay, DifferenceId, Money, Msisdn, RunId, State};

use super::csv_writer::{CsvWriter, Download, EMPTY, Field, fen, optional, time, trusted, untrusted};

/// Names of the age bands, in days, indexed by [`Difference::age_band`].
pub const BANDS: [&str; 5] = ["0_to_1", "2_to_3", "4_to_7", "8_to_30", "over_30"];

/// Number of rows written before yielding to other tasks.
const CHUNK_ROWS: usize = 256;

const COLUMNS: &str = "difference_id counterparty day run_id class status fen item_fen age_days order_id subscriber \
    ours_line ours_kind ours_our_id ours_their_id ours_time ours_amount_fen ours_fee_fen ours_status \
    theirs_line theirs_kind theirs_our_id theirs_their_id theirs_time theirs_amount_fen theirs_fee_fen theirs_status \
    possible_resolutions resolution note";

/// A filter on differences. The default matches all retained differences.
#[derive(Debug, Clone, Default)]
pub struct Filter {
    /// Matches differences that this run reported.
    pub run: Option<RunId>,
    /// Matches differences of this class.
    pub class: Option<Class>,
    /// Matches differences with this status.
    pub status: Option<DifferenceStatus>,
    /// Matches differences with this counterparty.
    pub counterparty: Option<Counterparty>,
    /// Matches differences of this day.
    pub day: Option<BusinessDay>,
    /// Matches only differences that are not final.
    pub is_unresolved: bool,
}

impl Filter {
    /// Returns the differences after `after` that may match, oldest first, from the narrowest index.
    pub fn candidates<'a>(
        &self,
        state: &'a State,
        after: Option<DifferenceId>,
    ) -> Box<dyn Iterator<Item = &'a Difference> + 'a> {
        match self.run {
            Some(run) => {
                let by_id = state.differences_of(run).filter(|row| Some(row.id) > after).map(|row| (row.id, row));
                Box::new(by_id.collect::<BTreeMap<_, _>>().into_values())
            }
            None if self.is_unresolved || self.status.is_some_and(|status| !status.is_final()) => {
                Box::new(state.open_differences_after(after))
            }
            None => Box::new(state.differences_after(after)),
        }
    }

    /// Returns `true` if one of the [`Self::candidates`] matches.
    #[must_use]
    pub fn matches(&self, row: &Difference) -> bool {
        self.class.is_none_or(|class| row.class == class)
            && self.status.is_none_or(|status| row.status == status)
            && self.counterparty.as_ref().is_none_or(|with| row.counterparty == *with)
            && self.day.is_none_or(|day| row.day == day)
            && !(self.is_unresolved && row.status.is_final())
    }

    /// Exports the matching differences as CSV, with empty `resolution` and `note` columns for staff to fill in.
    pub fn csv(&self, state: State) -> Download {
        let found = self.candidates(&state, None).filter(|row| self.matches(row));
        let mut ids = found.map(|row| row.id).collect::<Vec<_>>().into_iter();
        let mut writer = CsvWriter::new(COLUMNS);
        let parts = std::iter::from_fn(move || {
            for row in ids.by_ref().take(CHUNK_ROWS).filter_map(|id| state.difference(id)) {
                writer.row(&fields(&state, row));
            }
            Some(writer.take()).filter(|part| !part.is_empty())
        });
        futures::stream::iter(parts).map(Ok).boxed()
    }
}

/// Returns the resolutions currently possible for a difference. `charge_sp` is also possible for any item if an SP is
/// named, and `charge_wallet` for a lost withdrawal if its subscriber is named.
#[must_use]
pub fn resolutions_of(state: &State, row: &Difference) -> Vec<Resolution> {
    let is_open = matches!(row.status, DifferenceStatus::Open | DifferenceStatus::NeedsReview);
    Resolution::ALL.iter().copied().filter(|resolution| is_open && state.is_possible(row, *resolution, None)).collect()
}

fn fields(state: &State, row: &Difference) -> Vec<Field> {
    let side = |side: Option<&Side>| {
        side.map_or([EMPTY; 8], |side| {
            [
                trusted(side.line),
                untrusted(&side.kind),
                untrusted(&side.our_id),
                untrusted(&side.their_id),
                side.time.map_or(EMPTY, time),
                fen(side.amount),
                fen(side.fee),
                untrusted(&side.status),
            ]
        })
    };
    let resolutions: Vec<_> = resolutions_of(state, row).into_iter().map(Resolution::name).collect();
    let mut fields = vec![
        trusted(row.id),
        trusted(&row.counterparty),
        trusted(row.day),
        optional(row.run),
        trusted(row.class.name()),
        trusted(row.status.name()),
        fen(row.fen),
        fen(row.item),
        trusted(row.age_days(state.open_day())),
        optional(row.order),
        optional(state.subscriber_of_difference(row).map(Msisdn::masked)),
    ];
    fields.extend(side(row.ours.as_deref()));
    fields.extend(side(row.theirs.as_deref()));
    fields.extend([trusted(resolutions.join(" ")), EMPTY, EMPTY]);
    fields
}

/// The suspense items of one counterparty in one age band.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct AgeBand {
    /// Number of items.
    pub items: u64,
    /// Sum of the debit items, in fen; never negative.
    pub debit: Money,
    /// Sum of the credit items, in fen.
    pub credit: Money,
}

/// Returns the ageing (账龄) of `suspense` items, by counterparty and index into [`BANDS`].
#[must_use]
pub fn ageing(state: &State) -> BTreeMap<(Counterparty, usize), AgeBand> {
    let mut all = BTreeMap::<_, AgeBand>::new();
    for row in state.suspense_items() {
        let aged = all.entry((row.counterparty.clone(), row.age_band(state.open_day()))).or_default();
        aged.items += 1;
        *(if row.item.is_negative() { &mut aged.debit } else { &mut aged.credit }) += row.item.abs();
    }
    all
}
