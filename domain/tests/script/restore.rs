//! Script steps for a restore.
//!
//! ```text
//! backup     restore     fenced      the newest numbers are above those of every lost group
//! restore earlier                    the backup has everything, and the restore discards what follows `backup`
//! release-payouts [4426112400000001/shop/10.00 …] [without=1,2] [credits=x1/18900000003/7.00,…]
//! crowd 24000                        the next command follows this many records in its log entry
//! ```

use mpss_domain::audit::events::{AuditEvent, RecordAuditEvents};
use mpss_domain::restore::credits::LostCredit;
use mpss_domain::restore::fence::prepare_restore;
use mpss_domain::restore::release::{LostPayout, ReleasePayouts};
use mpss_domain::restore::rollback::Rollback;
use mpss_domain::{Command, CommandEnvelope, EffectId, State};

use super::Runner;
use super::accounting::{day, number};
use super::step::{ScriptStep, money};

#[derive(Default)]
pub(super) struct Backup {
    /// The state and the length of the journal.
    saved: Option<(State, usize)>,
    /// The newest numbers of each lost group.
    lost: Vec<[u64; 6]>,
    pub(super) is_restored: bool,
    /// The command that precedes the next one in its log entry.
    pub(super) crowding: Option<CommandEnvelope>,
}

/// Returns a command that only writes `records` audit records.
pub(super) fn filler(records: usize) -> CommandEnvelope {
    let (action, actor) = ("filler".to_owned(), "node".to_owned());
    let event = AuditEvent { action, actor, ..AuditEvent::default() };
    CommandEnvelope::internal(Command::RecordAuditEvents(RecordAuditEvents {
        events: vec![event; records],
        ..Default::default()
    }))
}

/// Returns the newest CDR, CDR file, effect id, SP event, call serial and payout reference.
fn newest_numbers(state: &State) -> [u64; 6] {
    let events = state.sps().map(|sp| state.skipped_sp_events(sp.id).number(state.last_sp_event(sp.id)));
    [
        state.last_cdr(),
        state.last_cdr_file(),
        state.effects_from(EffectId(0)).last().map_or(0, |row| row.id.0),
        events.max().unwrap_or(0),
        state.calls().last().map_or(0, |call| call.keys.serial),
        state.payouts().last().map_or(0, |payout| payout.reference),
    ]
}

impl Runner {
    pub(super) fn back_up(&mut self) {
        self.backup.saved = Some((self.state.clone(), self.journal.len()));
    }

    pub(super) fn restore(&mut self, step: &ScriptStep<'_>) -> Result<(), String> {
        let (state, records) = self.backup.saved.clone().ok_or("there is no backup")?;
        self.backup.lost.push(newest_numbers(&self.state));
        self.backup.is_restored = true;
        let mut rollback = Rollback::after(&state);
        let discarded = self.journal.split_off(records);
        if step.names.contains(&"earlier") {
            rollback.add(self.state.index(), &self.state, discarded);
            rollback.finish(&self.state);
        }
        self.state = state;
        prepare_restore(&mut self.state);
        rollback.carry_credits(&mut self.state);
        for (sp, events) in &mut self.sp_events {
            events.truncate(self.state.last_sp_event(*sp) as usize);
        }
        Ok(())
    }

    pub(super) fn see_fenced(&self) -> Result<(), String> {
        let newest = newest_numbers(&self.state);
        let reused = self.backup.lost.iter().find(|lost| lost.iter().zip(&newest).any(|(lost, new)| lost >= new));
        reused.map_or(Ok(()), |lost| Err(format!("{newest:?} is not above {lost:?}")))
    }

    pub(super) fn release_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let mut lost_payouts = Vec::new();
        for name in &step.names {
            let parts: Vec<_> = name.split('/').collect();
            let (reference, payee) = (number(parts[0])?, self.counterparty(parts[1])?);
            lost_payouts.push(LostPayout { reference, payee, amount: money(parts[2])? });
        }
        let days = step.get("without").into_iter().flat_map(|all| all.split(','));
        let days_without_statement = days.map(day).collect::<Result<Vec<_>, String>>()?;
        let mut lost_credits = Vec::new();
        for credit in step.get("credits").into_iter().flat_map(|all| all.split(',')) {
            let parts: Vec<_> = credit.split('/').collect();
            let msisdn = parts[1].parse().map_err(|_| format!("{} is no phone number", parts[1]))?;
            lost_credits.push(LostCredit { difference: self.difference(parts[0]), msisdn, amount: money(parts[2])? });
        }
        Ok(Command::ReleasePayouts(Box::new(ReleasePayouts { lost_payouts, days_without_statement, lost_credits })))
    }
}
