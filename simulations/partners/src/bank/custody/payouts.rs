//! Acceptance, execution and return of payouts.

use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::BusinessDay;

use super::{Booking, Custody, Instruction, Movement, Payout, take_due};

/// Reasons for a return: the account is closed, or it has another holder.
const ACCOUNT_CLOSED: &str = "账户已销户";
const WRONG_HOLDER: &str = "账号户名不符";

#[derive(Debug, Default)]
pub(super) struct Payouts {
    closed_accounts: BTreeSet<String>,
    /// Ids of the rejected files. They stay rejected, because the customer may have issued replacements.
    rejected: BTreeSet<String>,
    /// Every accepted payout with its execution day, by reference.
    accepted: BTreeMap<String, (Payout, BusinessDay)>,
    /// Payouts by execution day.
    scheduled: BTreeMap<BusinessDay, Vec<Payout>>,
    /// Payouts that can still be returned, by reference.
    returnable: BTreeMap<String, Payout>,
    /// References of payouts by the day of their return.
    returns: BTreeMap<BusinessDay, Vec<String>>,
}

impl Custody {
    /// Replaces the set of payees' accounts that are closed. Payouts to them are returned from now on.
    pub fn close_accounts(&mut self, accounts: BTreeSet<String>) {
        self.payouts.closed_accounts = accounts;
    }

    /// Accepts a payout file, and returns the execution day of each payout: the first working day that is neither past
    /// nor before the requested one. A repeated payout is not executed again.
    ///
    /// # Errors
    /// The ISO 20022 reason code and a message, if the file is rejected. None of its payouts is then executed.
    pub fn submit(&mut self, instruction: &Instruction) -> Result<Vec<BusinessDay>, String> {
        let mut first_new = None;
        for payout in &instruction.payouts {
            if !self.accounts.contains_key(&payout.debtor_account) {
                return Err(format!("AC02: the debtor account {} is not at this bank", payout.debtor_account));
            }
            match self.payouts.accepted.get(&payout.reference) {
                Some((known, _)) if (&known.account, known.amount) != (&payout.account, payout.amount) => {
                    return Err(format!("AM05: {} is the reference of another payout", payout.reference));
                }
                Some(_) => {}
                None => first_new = first_new.or(Some(payout)),
            }
        }
        // The draw uses a reference, which unlike a file id does not contain the time of day.
        if first_new.is_some_and(|new| self.draws.about(&new.reference).chance("rejected", self.profile.rejected)) {
            self.payouts.rejected.insert(instruction.id.clone());
        }
        if self.payouts.rejected.contains(&instruction.id) {
            return Err("MS03: the bank has rejected this file; submit a new one".to_owned());
        }
        let (today, mut days) = (self.today(), Vec::new());
        for payout in &instruction.payouts {
            let day = self.profile.working_day_after(payout.requested_day.max(today), 0);
            let Payouts { accepted, scheduled, .. } = &mut self.payouts;
            let known = accepted.entry(payout.reference.clone()).or_insert_with(|| {
                scheduled.entry(day).or_default().push(payout.clone());
                (payout.clone(), day)
            });
            days.push(known.1);
        }
        self.make_due_transfers();
        Ok(days)
    }

    /// Credits a payout back now. Returns `false` if it is not executed, is already returned, or went to a custody
    /// account or a payer.
    pub fn return_payout(&mut self, reference: &str) -> bool {
        let Some(payout) = self.payouts.returnable.remove(reference) else { return false };
        let draws = self.draws.about(reference);
        let is_marked = draws.chance("marked", self.profile.return_marked);
        let movement = if is_marked { Movement::Returned } else { Movement::Received };
        let reason = if self.payouts.closed_accounts.contains(&payout.account) { ACCOUNT_CLOSED } else { WRONG_HOLDER };
        let note = format!("退汇 {reason} 原业务编号{reference}");
        let mut credit = Booking::new(movement, payout.amount, &payout.name, &note);
        if is_marked || draws.chance("referenced", self.profile.return_referenced) {
            credit.reference.push_str(reference);
        }
        self.book(&payout.debtor_account, credit).is_some()
    }

    pub(super) fn execute_due_payouts(&mut self) {
        let today = self.today();
        for payout in take_due(&mut self.payouts.scheduled, today).into_values().flatten() {
            self.execute(payout);
        }
        for reference in take_due(&mut self.payouts.returns, today).into_values().flatten() {
            self.return_payout(&reference);
        }
    }

    fn execute(&mut self, payout: Payout) {
        let today = self.today();
        let booking = |movement: Movement, party: &str| Booking {
            reference: payout.reference.clone(),
            ..Booking::new(movement, payout.amount, party, &payout.note)
        };
        let Some(debtor) = self.accounts.get_mut(&payout.debtor_account) else { return };
        debtor.book(self.now, booking(Movement::Payout, &payout.name));
        debtor.uncharged_payouts += 1;
        let province = debtor.province;
        let is_closed = self.payouts.closed_accounts.contains(&payout.account);
        if !is_closed {
            let holder = payout.debtor.clone().unwrap_or_else(|| format!("{}客户备付金", province.name_zh()));
            if self.book(&payout.account, booking(Movement::Received, &holder)).is_some()
                || self.payers.receive(&payout.name, province, today, payout.amount)
            {
                return;
            }
        }
        let draws = self.draws.about(&payout.reference);
        if is_closed || draws.chance("returned", self.profile.returned) {
            let day = self.profile.working_day_after(today, draws.up_to("return days", self.profile.return_days_max));
            self.payouts.returns.entry(day).or_default().push(payout.reference.clone());
        }
        self.payouts.returnable.insert(payout.reference.clone(), payout);
    }
}
