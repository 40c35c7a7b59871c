//! Payers: card banks, the ISMP, the recharge platform, the UPP and agents. Each pays what its own books show, whether
//! or not the platform has drawn a settlement, and knows none of the platform's references.

use std::collections::BTreeMap;

use mpss_domain::{BusinessDay, Money, ProvinceId};

use super::{Booking, Movement, take_due};
use crate::bank::draws::Draws;
use crate::bank::profiles::{CustodyProfile, PayerProfile};
use crate::books::Books;

/// The parties that pay into custody, identified as counterparties are: `bank`, `ismp`, `agent:NAME` and so on.
#[derive(Debug)]
pub struct Payers {
    draws: Draws,
    profiles: BTreeMap<String, PayerProfile>,
    debts: BTreeMap<(ProvinceId, String), Debt>,
}

/// What one payer owes one province.
#[derive(Debug, Default)]
struct Debt {
    /// Proceeds that have no payment day yet, by business day.
    collected: BTreeMap<BusinessDay, Money>,
    /// Business days and their proceeds, by payment day.
    scheduled: BTreeMap<BusinessDay, Vec<(BusinessDay, Money)>>,
    /// Remainders of short payments, by payment day.
    remainders: BTreeMap<BusinessDay, Vec<Booking>>,
    /// What the province owes for days with negative proceeds. It is deducted from the next payments.
    offset: Money,
}

impl Payers {
    pub(super) const fn new(draws: Draws) -> Self {
        Self { draws, profiles: BTreeMap::new(), debts: BTreeMap::new() }
    }

    /// Sets the profile of a payer; for `*`, of all that have none of their own. Payment days that are already chosen
    /// do not change.
    pub fn set_profile(&mut self, payer: &str, profile: PayerProfile) {
        self.profiles.insert(payer.to_owned(), profile);
    }

    /// Returns the profile that applies to a payer, including its name.
    #[must_use]
    pub fn profile(&self, payer: &str) -> PayerProfile {
        profile_of(&self.profiles, payer)
    }

    /// Adds `amount`, which may be negative, to what `payer` has collected for a province on `day`.
    pub fn collect(&mut self, payer: &str, province: ProvinceId, day: BusinessDay, amount: Money) {
        *self.debts.entry((province, payer.to_owned())).or_default().collected.entry(day).or_default() += amount;
    }

    /// Adds the net amounts that `payer` has booked since the last call.
    pub fn collect_from(&mut self, payer: &str, books: &mut Books) {
        for ((province, day), amount) in books.take_proceeds() {
            self.collect(payer, province, day, amount);
        }
    }

    /// Applies a payout to the payer called `name`, and returns `false` if there is none. The payer pays back any part
    /// that it has already deducted.
    pub(super) fn receive(&mut self, name: &str, province: ProvinceId, today: BusinessDay, amount: Money) -> bool {
        for ((creditor, payer), debt) in &mut self.debts {
            if *creditor == province && profile_of(&self.profiles, payer).name == name {
                let owed = debt.offset.min(amount);
                debt.offset -= owed;
                let mut rest = amount - owed;
                // A late payer has not deducted these days yet.
                for (_, proceeds) in debt.scheduled.values_mut().flatten() {
                    let part = (-*proceeds).clamp(Money::ZERO, rest);
                    *proceeds += part;
                    rest -= part;
                }
                *debt.collected.entry(today).or_default() += rest;
                return true;
            }
        }
        false
    }

    /// Chooses the payment day for each business day up to `ended`.
    pub(super) fn schedule(&mut self, ended: BusinessDay, bank: &CustodyProfile) {
        for ((province, payer), debt) in &mut self.debts {
            for (day, amount) in take_due(&mut debt.collected, ended) {
                let profile = profile_of(&self.profiles, payer);
                let due = bank.working_day_after(day, profile.delay_days);
                let draws = self.draws.about(&format!("{payer} {province} {due}"));
                let (is_early, is_late) = (draws.chance("early", profile.early), draws.chance("late", profile.late));
                let pay_on = if is_early && (!is_late || profile.early > profile.late) {
                    bank.working_day_after(day, profile.delay_days.saturating_sub(1))
                } else if is_late {
                    bank.working_day_after(due, draws.up_to("late days", profile.late_days_max))
                } else {
                    due
                };
                debt.scheduled.entry(pay_on).or_default().push((day, amount));
            }
        }
    }

    /// Returns the transfers that the payers make now. Some may have an amount of zero.
    pub(super) fn pay(&mut self, today: BusinessDay, bank: &CustodyProfile) -> Vec<(ProvinceId, Booking)> {
        let mut transfers = Vec::new();
        for ((province, payer), debt) in &mut self.debts {
            let profile = profile_of(&self.profiles, payer);
            if !profile.suspended {
                let paid = debt.pay(today, &profile, bank, self.draws.about(&format!("{payer} {province}")));
                transfers.extend(paid.into_iter().map(|booking| (*province, booking)));
            }
        }
        transfers
    }
}

impl Debt {
    fn pay(&mut self, today: BusinessDay, profile: &PayerProfile, bank: &CustodyProfile, draws: Draws) -> Vec<Booking> {
        let mut transfers: Vec<_> = take_due(&mut self.remainders, today).into_values().flatten().collect();
        let mut due: Vec<_> = take_due(&mut self.scheduled, today).into_values().flatten().collect();
        due.sort_unstable();
        for days in due.chunk_by(|_, _| profile.combines) {
            let net = days.iter().map(|(_, amount)| *amount).sum::<Money>() - self.offset;
            self.offset = (-net).max(Money::ZERO);
            if !net.is_positive() {
                continue;
            }
            let [first, last] = [0, days.len() - 1].map(|at| days[at].0.to_string().replace('-', ""));
            let period = if first == last { first } else { format!("{first}-{last}") };
            let draws = draws.about(&period);
            let credit = |amount: Money, purpose: &str| {
                Booking::new(Movement::Received, amount, &profile.name, &format!("{purpose} {period}"))
            };
            // Up to half of `whole`, and at least one fen if any remains.
            let part = |whole: Money, name: &str, rate: u32| {
                let fen = whole.as_fen() / 100 * i64::from(draws.about(name).up_to("percent", 50));
                Money::fen(if draws.chance(name, rate) { fen.max(1).min(whole.as_fen() - 1) } else { 0 })
            };
            let remainder = part(net, "short", profile.short);
            if remainder.is_positive() {
                let day = bank.working_day_after(today, draws.up_to("remainder days", profile.late_days_max));
                self.remainders.entry(day).or_default().push(credit(remainder, "补划清算款"));
            }
            let second = part(net - remainder, "split", profile.split);
            transfers.extend([credit(net - remainder - second, "清算款"), credit(second, "清算款")]);
        }
        transfers
    }
}

fn profile_of(profiles: &BTreeMap<String, PayerProfile>, payer: &str) -> PayerProfile {
    let mut profile = profiles.get(payer).or_else(|| profiles.get("*")).cloned().unwrap_or_default();
    if profile.name.is_empty() {
        profile.name.push_str(match payer {
            "*" => "",
            "bank" => "示例银行商户清算专户",
            "ismp" => "示例电信增值业务结算中心",
            "recharge" => "示例电信充值中心",
            "upp_accounts" => "示例统一支付有限公司",
            _ => payer.split_once(':').map_or(payer, |(_, name)| name),
        });
    }
    profile
}
