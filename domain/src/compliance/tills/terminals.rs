//! Registration, blocking and pruning of tills and signs.

use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::base::ids::TerminalId;
use crate::base::refusal::Refusal;
use crate::base::time::LogTime;
use crate::compliance::tills::{BLOCKED_RETENTION_MS, Expiring, Terminal, TerminalKind, TerminalTerms};
use crate::products::Application;
use crate::quotas::Quota;
use crate::staff::Permission;
use crate::staff::case::{Case, StaffCommand};
use crate::state::State;
use crate::state::outcome::Outcome;

impl StaffCommand for TerminalTerms {
    fn case(&self, _: &State) -> Case {
        let after = json!({ "kind": self.kind.name(), "name": self.name, "product_id": self.product.to_string() });
        Case::of_sp(Permission::TerminalRegister, self.sp).after(after)
    }
}

/// Registers a till or a sign. Its products need not be on sale yet.
///
/// # Errors
/// In this order: [`Refusal::SpNotFound`], [`Refusal::SpSuspended`]; [`Refusal::ProductNotFound`], also for another
/// SP's product, and [`Refusal::NotPayPerUse`]; [`Refusal::BarcodeLicenceMissing`]; [`Refusal::QuotaExceeded`];
/// [`Refusal::NameTaken`] if another till has the token.
pub(crate) fn register_terminal(state: &mut State, terms: &TerminalTerms) -> Result<Outcome, Refusal> {
    if state.sp(terms.sp).ok_or(Refusal::SpNotFound)?.suspended {
        return Err(Refusal::SpSuspended);
    }
    for id in std::iter::once(terms.product).chain(terms.roaming_product) {
        let product = state.listed_product(id).filter(|product| product.terms().sp == terms.sp);
        if product.ok_or(Refusal::ProductNotFound)?.terms().application != Application::PayPerUse {
            return Err(Refusal::NotPayPerUse);
        }
    }
    if !state.compliance.policy.tills.has_barcode_licence {
        return Err(Refusal::BarcodeLicenceMissing);
    }
    Quota::SpTerminals.check_beside(state, state.terminals_of(terms.sp, None).count())?;
    if matches!(terms.kind, TerminalKind::Device(digest) if state.compliance.tills.by_digest.get(&digest).is_some()) {
        return Err(Refusal::NameTaken);
    }

    // All checks have passed; nothing below may fail.
    let id: TerminalId = state.ids.issue(state.now, state.province);
    let row = Terminal { id, terms: terms.clone(), blocked_at: None };
    state.entry.digest.feed(&row);
    let rows = &mut state.compliance.tills;
    if let TerminalKind::Device(digest) = terms.kind {
        rows.by_digest.insert(digest, id);
    }
    rows.by_sp.insert((terms.sp, id), ());
    rows.terminals.insert(id, row);
    Ok(Outcome::Terminal(id))
}

/// Command to block a till or a sign for good.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct BlockTerminal {
    /// The till or sign.
    pub terminal: TerminalId,
}

impl StaffCommand for BlockTerminal {
    fn case(&self, state: &State) -> Case {
        let sp = state.terminal(self.terminal).map(|row| row.terms.sp);
        Case { sp, ..Case::new(Permission::TerminalBlock, self.terminal) }
    }
}

/// Blocks a terminal and revokes its token. Does nothing if it is already blocked.
///
/// # Errors
/// [`Refusal::TerminalNotFound`].
pub(crate) fn block_terminal(state: &mut State, command: &BlockTerminal) -> Result<Outcome, Refusal> {
    let (id, rows) = (command.terminal, &mut state.compliance.tills);
    let row = rows.terminals.get_mut(&id).ok_or(Refusal::TerminalNotFound)?;
    if row.blocked_at.is_none() {
        row.blocked_at = Some(state.now);
        state.entry.digest.feed(&*row);
        if let TerminalKind::Device(digest) = row.terms.kind {
            rows.by_digest.remove(&digest);
        }
        rows.expiry.insert((state.now.plus_ms(BLOCKED_RETENTION_MS), Expiring::Terminal(id)), ());
    }
    Ok(Outcome::Terminal(id))
}

/// Returns the log time at which [`prune`] next has work, if any.
pub(crate) fn prune_due(state: &State) -> Option<LogTime> {
    state.compliance.tills.expiry.first().map(|(key, ())| key.0)
}

/// Removes up to `rows_max` sales, cancelled references and blocked terminals whose retention has ended.
pub(crate) fn prune(state: &mut State, rows_max: usize) {
    let (now, rows) = (state.now, &mut state.compliance.tills);
    for _ in 0..rows_max {
        let Some(key) = rows.expiry.first().map(|(key, ())| *key).filter(|key| key.0 < now) else { return };
        rows.expiry.remove(&key);
        match key.1 {
            Expiring::Cancelled(terminal, reference) => {
                rows.cancelled.remove(&(terminal, reference));
            }
            Expiring::Recent(terminal, position) => {
                rows.recent.remove(&(terminal, position));
            }
            Expiring::Terminal(id) => {
                if let Some(row) = rows.terminals.remove(&id) {
                    rows.by_sp.remove(&(row.terms.sp, id));
                }
            }
        }
    }
}
