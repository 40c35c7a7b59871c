//! Reads evicted rows outside `apply`, to build proofs for a command or to serve a query. Both load the rows into a
//! copy of the state, which verifies them as every replica would.

use std::ops::RangeInclusive;

use super::keys::is_past_retention;
use super::recall::{Proof, load_proof};
use super::residency::{self, MissingRow};
use super::store::{PAGE_BLOCKS, SERIALS};
use super::{Block, ColdRecord, ColdRef, ColdStoreKind, Digest, rows};
use crate::base::ids::{IssuedId, OrderId, PaymentId};
use crate::machine::batch::CommandEnvelope;
use crate::machine::command::Command;
use crate::state::State;

/// Read access to the evicted rows in a replica's journal.
pub trait ColdJournal {
    /// Returns the first record of `stream` numbered `number` or higher, if any; see [`ColdRecord::stream`].
    ///
    /// # Errors
    /// [`NotOnDisk`] if the read fails.
    fn first_from(&self, stream: u64, number: u64) -> Result<Option<ColdRecord>, NotOnDisk>;

    /// Returns the indexed numbers of `stream` in `range`, ascending, including those of unreadable records.
    ///
    /// # Errors
    /// [`NotOnDisk`] if the read fails.
    fn numbers(&self, stream: u64, range: RangeInclusive<u64>) -> Result<Vec<u64>, NotOnDisk>;

    /// Returns the reason why the index lacks some records of the log entries up to `last`, if it does.
    fn index_gap(&self, last: u64) -> Option<NotOnDisk>;

    /// Returns `true` if all records of the log entries up to `last` are indexed, except lost ones.
    fn is_whole(&self, last: u64) -> bool {
        self.index_gap(last) != Some(NotOnDisk::Missing)
    }
}

/// The error returned when the journal lacks rows that the state has evicted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NotOnDisk {
    /// The rows are not written yet, or are being repaired.
    #[error("evicted rows are missing from this replica's journal")]
    Missing,
    /// No replica has the rows.
    #[error("evicted rows are lost on every replica")]
    Lost,
}

/// First number of a late record in a stream. Lower numbers of a payment's stream hold its debit signature.
const LATE_FROM: u64 = 2;

/// Returns the newest late record of `key` as of `state`, which may be a copy that lags behind the journal.
fn newest_late(state: &State, journal: &dyn ColdJournal, key: u64) -> Result<Option<Vec<u8>>, NotOnDisk> {
    let Some(newest) = journal.numbers(key, LATE_FROM..=state.index)?.pop() else { return Ok(None) };
    Ok(match journal.first_from(key, newest)? {
        Some(ColdRecord::Late { bytes, .. }) => Some(bytes),
        _ => None,
    })
}

/// Returns the page that ends at key `last`. A page without a record is recomputed from its blocks.
fn page_of(journal: &dyn ColdJournal, store: ColdStoreKind, last: u64) -> Result<Vec<(u64, Digest)>, NotOnDisk> {
    match journal.first_from(store.pages(), last) {
        Ok(Some(ColdRecord::Page(_, blocks))) if blocks.last().is_some_and(|(key, _)| *key == last) => {
            return Ok(blocks);
        }
        Err(NotOnDisk::Missing) => return Err(NotOnDisk::Missing),
        _ => {}
    }
    // The previous page may be pruned, so the range of keys is widened until it has enough blocks.
    let (mut keys, mut width) = (Vec::new(), 0_u64);
    while keys.len() < PAGE_BLOCKS && width < last {
        width = width.saturating_mul(2).clamp(1, last);
        keys = journal.numbers(store.blocks(), last - width..=last)?;
    }
    let mut page = Vec::new();
    for &key in &keys[keys.len().saturating_sub(PAGE_BLOCKS)..] {
        page.extend(block_of(journal, store, key)?.map(|block| (key, Digest::of_list(&block.digests()))));
    }
    Ok(page)
}

fn block_of(journal: &dyn ColdJournal, store: ColdStoreKind, key: u64) -> Result<Option<Block>, NotOnDisk> {
    Ok(match journal.first_from(store.blocks(), key)? {
        Some(ColdRecord::Block(_, block)) => Some(block),
        _ => None,
    })
}

fn row_in(block: &Block, key: u64) -> Vec<u8> {
    block.rows().find(|(of, _)| *of == key).map(|(_, row)| row.to_vec()).unwrap_or_default()
}

/// Returns an unverified proof, or `None` if the index has no record for it.
fn proof(
    state: &State,
    journal: &dyn ColdJournal,
    MissingRow { store, key, request }: MissingRow,
) -> Result<Option<Proof>, NotOnDisk> {
    let bare = Proof { store, key, request, row: Vec::new(), block: Vec::new(), page: Vec::new() };
    if store == ColdStoreKind::Transactions && state.cold.late.get(&key).is_some() {
        return Ok(newest_late(state, journal, key)?.map(|row| Proof { row, ..bare }));
    }
    let Some(block) = block_of(journal, store, key)? else { return Ok(None) };
    let page = state.cold.store(store).page_end(key).map(|last| page_of(journal, store, last)).transpose()?;
    Ok(Some(Proof { row: row_in(&block, key), block: block.digests(), page: page.unwrap_or_default(), ..bare }))
}

fn load_row(state: &mut State, journal: &dyn ColdJournal, row: MissingRow) -> Result<Proof, NotOnDisk> {
    // Also checked before the read, because a record that arrives during it is not lost.
    let was_whole = journal.is_whole(state.index);
    match proof(state, journal, row)? {
        Some(proof) if load_proof(state, &proof) => Ok(proof),
        _ => Err(journal.index_gap(state.index).filter(|_| was_whole).unwrap_or(NotOnDisk::Missing)),
    }
}

/// Loads missing rows until none is left: a request can lead to its order, and a call to its transaction.
fn load_missing(
    state: &mut State,
    journal: &dyn ColdJournal,
    missing: impl Fn(&State) -> Vec<MissingRow>,
) -> Result<Vec<Proof>, NotOnDisk> {
    let mut proofs = Vec::new();
    loop {
        let mut round = missing(state);
        round.sort_unstable();
        round.dedup();
        if round.is_empty() {
            return Ok(proofs);
        }
        for one in round {
            proofs.push(load_row(state, journal, one)?);
        }
    }
}

impl State {
    /// Returns the proofs that a [`super::Recall`] must carry before `command` can run. Blocks on disk reads and
    /// consumes `residency`, so call it on a clone.
    ///
    /// # Errors
    /// [`NotOnDisk`] if a row cannot be read or verified.
    pub fn proofs_for(self, command: &CommandEnvelope, journal: &dyn ColdJournal) -> Result<Vec<Proof>, NotOnDisk> {
        let mut state = self;
        if matches!(command.command, Command::Tick) && command.request.is_none() {
            // A tick uses the rows that it gets, so an unreadable row must not hold up the others.
            let rows = residency::missing_for(&state, command);
            return Ok(rows.into_iter().filter_map(|row| load_row(&mut state, journal, row).ok()).collect());
        }
        load_missing(&mut state, journal, |state| residency::missing_for(state, command))
    }

    /// Like [`State::proofs_for`], but for a single `name`.
    ///
    /// # Errors
    /// [`NotOnDisk`] if a row cannot be read or verified.
    pub fn proofs_of(self, name: ColdRef, journal: &dyn ColdJournal) -> Result<Vec<Proof>, NotOnDisk> {
        let mut state = self;
        load_missing(&mut state, journal, |state| residency::missing(state, name))
    }

    /// Returns this state with all rows of `names` loaded, including orders past retention. Blocks on disk reads.
    ///
    /// # Errors
    /// [`NotOnDisk`] if a row cannot be read or verified.
    pub fn with_cold_rows(self, names: &[ColdRef], journal: &dyn ColdJournal) -> Result<Self, NotOnDisk> {
        let mut state = self;
        for &name in names {
            let name = match name {
                ColdRef::Serial(serial) if state.may_be_cold(name) => {
                    transaction_of_serial(&state, serial, journal)?.unwrap_or(name)
                }
                name => name,
            };
            load_missing(&mut state, journal, |state| residency::missing(state, name))?;
            if let ColdRef::Id(id) = name
                && let Some(order) =
                    id.as_id().filter(|id| is_past_retention(&state, *id) && state.order(*id).is_none())
            {
                load_pruned(&mut state, order, journal)?;
            }
        }
        Ok(state)
    }
}

fn transaction_of_serial(state: &State, serial: u64, journal: &dyn ColdJournal) -> Result<Option<ColdRef>, NotOnDisk> {
    let mut pointers = state.cold.call_pointers.iter().map(|(_, pointer)| *pointer);
    let mut key = pointers.find(|(_, of)| *of == serial).map(|(key, _)| key);
    if key.is_none() {
        let gap = journal.index_gap(state.index);
        if let Some(ColdRecord::Serials(serials)) = journal.first_from(SERIALS, serial)? {
            key = serials.into_iter().find(|(of, _)| *of == serial).map(|(_, key)| key);
        }
        if let (None, Some(gap)) = (key, gap) {
            return Err(gap);
        }
    }
    let is_order = |key| OrderId::from_bits(key).province() == Some(state.province);
    Ok(key.map(|key| if is_order(key) { OrderId::from_bits(key).into() } else { PaymentId::from_bits(key).into() }))
}

/// Loads an order past retention. Its digest was pruned, so only the journal's checksums protect it.
fn load_pruned(state: &mut State, order: OrderId, journal: &dyn ColdJournal) -> Result<(), NotOnDisk> {
    if !journal.is_whole(state.index) {
        return Err(NotOnDisk::Missing);
    }
    let key = order.bits();
    let row = match newest_late(state, journal, key)? {
        Some(row) => row,
        None => {
            block_of(journal, ColdStoreKind::Transactions, key)?.map(|block| row_in(&block, key)).unwrap_or_default()
        }
    };
    if let Some(gap) = journal.index_gap(state.index).filter(|_| row.is_empty()) {
        return Err(gap);
    }
    rows::restore(state, key, &row);
    Ok(())
}
