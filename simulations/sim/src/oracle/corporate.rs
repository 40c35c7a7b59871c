//! A model of corporate pay, and the properties that compare it with the books of the bank and the ISMP, the members'
//! SMS and the ledger. The workload checks them whenever the province is idle.
//!
//! The model shares no code with the state machine. It assumes that no credit line is exhausted, that no bonus expires
//! and that the ISMP declines no credit.

use std::collections::BTreeMap;

use mpss_domain::corporate::payers::CollectionStatus;
use mpss_domain::{BusinessDay, LedgerAccount, Money, Month, PayerId, State};
use mpss_partners::bank::CardState;
use serde_json::Value;

use super::month::Failure;
use crate::country::Country;

const CREDITED: (&str, &str) = ("a phone bill is credited once, by its rule", "corporate pay 2.5 to 2.7");
pub(crate) const COLLECTED: (&str, &str) = ("a statement is collected once", "corporate pay 2.8 to 2.10");
const CONSERVED: (&str, &str) = ("a company's money is conserved", "corporate pay 2.8 and 2.10");
const TOLD: (&str, &str) = ("a member is told once of each pause", "corporate pay 2.9");
pub(super) const ALL: [(&str, &str); 4] = [CREDITED, COLLECTED, CONSERVED, TOLD];

/// The fee items. Purchases are part of the last.
pub(crate) const ITEMS: [&str; 6] = ["monthly", "voice", "messages", "data", "roaming", "value_added"];
/// Words of the SMS about a pause, and of the one about its end.
const NOTICES: [&str; 2] = ["集团代付已暂停", "集团代付已恢复"];
/// The day of the month of the last attempt to collect.
const LAST_ATTEMPT_DAY: u32 = 12;

/// A coverage rule.
#[derive(Debug, Clone)]
pub(crate) enum Rule {
    Full,
    Fixed(Money),
    /// Indexes into [`ITEMS`], each with its cap.
    Items(Vec<(usize, Option<Money>)>),
}

/// One number's bill for a month.
#[derive(Debug, Clone)]
pub(crate) struct Bill {
    pub(crate) number: String,
    pub(crate) fees: [Money; 6],
    pub(crate) expiring_credit: Money,
    /// The part of the last fee that bought lottery tickets or PIN cards.
    pub(crate) uncoverable: Money,
}

impl Rule {
    /// Returns the company's part of `bill`, before the limits of its payer account.
    fn part_of(&self, bill: &Bill) -> Money {
        let total: Money = bill.fees.into_iter().sum();
        let coverable = |item: usize| bill.fees[item] - if item == 5 { bill.uncoverable } else { Money::ZERO };
        let covered = match self {
            Self::Full => total - bill.uncoverable,
            Self::Fixed(amount) => (total - bill.uncoverable).min(*amount),
            Self::Items(items) => items.iter().map(|(item, cap)| coverable(*item).min(cap.unwrap_or(total))).sum(),
        };
        let credit_left = (bill.expiring_credit - (total - covered)).max(Money::ZERO);
        (covered - credit_left).max(Money::ZERO)
    }
}

/// The sources that have paid a month's bills.
#[derive(Debug, Clone, Copy, Default)]
struct Cycle {
    bonus: Money,
    prepaid: Money,
    due: Money,
}

impl Cycle {
    fn covered(self) -> Money {
        self.bonus + self.prepaid + self.due
    }
}

/// A corporate customer with one payer account.
#[derive(Debug)]
pub(crate) struct Company {
    pub(crate) id: String,
    pub(crate) payer: PayerId,
    bank_account: String,
    monthly_limit: Money,
    /// The sum that the company has paid into its bank account.
    deposits: Money,
    prepayments: Money,
    bonuses: Money,
    cycles: BTreeMap<Month, Cycle>,
    /// The month in which the current pause began.
    pub(crate) paused_in: Option<Month>,
}

impl Company {
    /// Creates a company and empties its bank account.
    pub(crate) fn new(country: &Country, id: String, payer: PayerId, bank_account: &str, monthly_limit: Money) -> Self {
        let empty = CardState { balance: Money::ZERO, ..CardState::default() };
        country.rails().with_bank(|bank| bank.set_card(bank_account, empty));
        Self {
            id,
            payer,
            bank_account: bank_account.to_owned(),
            monthly_limit,
            deposits: Money::ZERO,
            prepayments: Money::ZERO,
            bonuses: Money::ZERO,
            cycles: BTreeMap::new(),
            paused_in: None,
        }
    }

    pub(crate) fn deposit(&mut self, country: &Country, amount: Money) {
        self.deposits += amount;
        country.rails().with_bank(|bank| {
            let account = bank.card(&self.bank_account);
            bank.set_card(&self.bank_account, CardState { balance: account.balance + amount, ..account });
        });
    }

    /// Returns the bank's debits less their reversals.
    pub(crate) fn debited(&self, country: &Country) -> Money {
        self.deposits - country.rails().with_bank(|bank| bank.card(&self.bank_account).balance)
    }

    /// Records a prepayment that the bank has debited.
    pub(crate) fn prepay(&mut self, amount: Money) {
        let percent = [(10_000, 5), (1_000, 2)].into_iter().find(|(from, _)| amount >= Money::yuan(*from));
        self.prepayments += amount;
        self.bonuses += Money::fen(amount.as_fen() * percent.map_or(0, |(_, percent)| percent) / 100);
    }

    /// Returns the amounts due of all cycles that the bank has not debited.
    pub(crate) fn unpaid(&self, country: &Country) -> Money {
        self.cycles.values().map(|cycle| cycle.due).sum::<Money>() + self.prepayments - self.debited(country)
    }

    /// Pays as much of `wanted` as the monthly limit allows, and returns that amount.
    fn pay(&mut self, period: Month, wanted: Money) -> Money {
        let bonus_left = self.bonuses - self.cycles.values().map(|cycle| cycle.bonus).sum::<Money>();
        let prepaid_left = self.prepayments - self.cycles.values().map(|cycle| cycle.prepaid).sum::<Money>();
        let cycle = self.cycles.entry(period).or_default();
        let amount = wanted.min(self.monthly_limit - cycle.covered());
        let bonus = amount.min(bonus_left);
        let prepaid = (amount - bonus).min(prepaid_left);
        cycle.bonus += bonus;
        cycle.prepaid += prepaid;
        cycle.due += amount - bonus - prepaid;
        amount
    }

    pub(crate) fn has_statement(&self, cycle: Month) -> bool {
        self.cycles.get(&cycle).is_some_and(|cycle| cycle.covered().is_positive())
    }

    /// Compares the totals and the lines of a statement from the API with the model.
    pub(crate) fn check_statement(&self, cycle: Month, body: &Value) -> Result<(), Failure> {
        let fen = |amount: &Value| amount.as_str()?.replace('.', "").parse().ok().map(Money::fen);
        let ours = self.cycles.get(&cycle).copied().unwrap_or_default();
        for (field, expected) in [
            ("covered", ours.covered()),
            ("from_bonus", ours.bonus),
            ("from_prepaid", ours.prepaid),
            ("amount_due", ours.due),
        ] {
            let lines: Money =
                body["lines"].as_array().into_iter().flatten().filter_map(|line| fen(&line[field])).sum();
            if fen(&body["statement"][field]) != Some(expected) || lines != expected {
                let what = format!("{field} of {} in {cycle} must be {expected}", self.payer);
                return Err((COLLECTED, format!("{what}; its lines sum to {lines}, and it is {}", body["statement"])));
            }
        }
        Ok(())
    }

    /// Checks that the bank has debited the prepayments, and the amount due of each cycle that counts as collected.
    fn check_collections(&self, country: &Country, state: &State) -> Result<(), Failure> {
        let rows: Vec<_> = state.collections_of(self.payer).collect();
        let collected = rows.iter().filter(|row| row.status == CollectionStatus::Collected);
        let due: Money = collected.filter_map(|row| self.cycles.get(&row.cycle)).map(|cycle| cycle.due).sum();
        let debited = self.debited(country) - self.prepayments;
        if debited == due {
            return Ok(());
        }
        let what =
            format!("the bank has collected {debited} for {}, but the collected cycles come to {due}", self.payer);
        Err((COLLECTED, format!("{what}\n  {rows:?}\n  {self:?}")))
    }

    /// Checks that bank debits, spent bonuses and debt equal the ISMP's credits and the prepaid money that is left.
    fn check_money(&self, country: &Country, state: &State, credited: Money) -> Result<(), Failure> {
        let debit = |account: LedgerAccount| Money::fen(i64::try_from(state.balance(account)).unwrap_or_default());
        let (debited, debt) = (self.debited(country), debit(LedgerAccount::CorporateReceivable(self.payer)));
        let spent = self.bonuses + debit(LedgerAccount::CorporateBonus(self.payer));
        let left = -debit(LedgerAccount::CorporatePrepaid(self.payer));
        if debited + spent + debt == credited + left {
            return Ok(());
        }
        let what =
            format!("debits {debited} + bonus {spent} + debt {debt} are not credits {credited} + prepaid {left}");
        Err((CONSERVED, format!("{}: {what}\n  {self:?}", self.payer)))
    }
}

/// The company, as an index, and the rule of each covered number.
type Coverages = BTreeMap<String, (usize, Rule)>;

/// The credit that a bill must get.
#[derive(Debug)]
struct Credit {
    coverage: Option<(usize, Rule)>,
    amount: Money,
    bill: Bill,
}

/// The companies, their members, and the results that the rules prescribe.
#[derive(Default)]
pub(crate) struct Model {
    pub(crate) companies: Vec<Company>,
    current: Coverages,
    /// The coverage of the previous month.
    billed: Coverages,
    /// By number and period.
    credits: BTreeMap<(String, String), Credit>,
    /// How often each member must have got each of the [`NOTICES`].
    notices: BTreeMap<String, [usize; 2]>,
}

impl Model {
    /// Must precede the month's first change of coverage.
    pub(crate) fn begin_month(&mut self) {
        self.billed.clone_from(&self.current);
    }

    pub(crate) fn company_of(&self, number: &str) -> usize {
        self.current[number].0
    }

    /// Covers a number from the current month on.
    pub(crate) fn cover(&mut self, number: &str, company: usize, rule: Rule) {
        self.current.insert(number.to_owned(), (company, rule));
        // A corporate product gets no SMS.
        if number.starts_with('1') {
            self.notices.entry(number.to_owned()).or_default();
        }
    }

    /// Ends a coverage with the previous month, as a removal does.
    pub(crate) fn remove(&mut self, number: &str) {
        self.current.remove(number);
    }

    /// Ends a coverage for the previous month too, as `TC` and the loss of the line do.
    pub(crate) fn revoke(&mut self, number: &str) {
        self.current.remove(number);
        self.billed.remove(number);
    }

    /// Decides a bill of the previous month, unless it is decided already.
    pub(crate) fn decide(&mut self, country: &Country, period: Month, bill: &Bill) {
        let key = (bill.number.clone(), period.to_string());
        if self.credits.contains_key(&key) {
            return;
        }
        let (coverage, mut amount) = (self.billed.get(&bill.number).cloned(), Money::ZERO);
        if let Some((company, rule)) = &coverage {
            let (company, wanted) = (&mut self.companies[*company], rule.part_of(bill));
            let is_paused = company.paused_in.is_some();
            if !is_paused {
                amount = company.pay(period, wanted);
            }
            for (name, has_occurred) in [
                ("bills credited", amount.is_positive()),
                ("bills during a pause", is_paused),
                ("bills over the monthly limit", !is_paused && amount < wanted),
                ("bills with uncoverable purchases", amount.is_positive() && bill.uncoverable.is_positive()),
            ] {
                country.tally().add(name, u64::from(has_occurred));
            }
        }
        self.credits.insert(key, Credit { coverage, amount, bill: bill.clone() });
    }

    /// Corrects a decided bill whose difference is paid on credit and within the monthly limit.
    pub(crate) fn correct(&mut self, country: &Country, period: Month, bill: &Bill) {
        let credit = self.credits.get_mut(&(bill.number.clone(), period.to_string())).expect("the bill is decided");
        let Some((company, rule)) = credit.coverage.as_ref().filter(|_| credit.amount.is_positive()) else { return };
        let amount = rule.part_of(bill);
        self.companies[*company].cycles.entry(period).or_default().due += amount - credit.amount;
        country.tally().count(if amount > credit.amount {
            "bills corrected upwards"
        } else {
            "bills corrected downwards"
        });
        credit.amount = amount;
        credit.bill = bill.clone();
    }

    /// Pauses each company whose last attempt the bank has not paid, and resumes each that has paid since.
    pub(crate) fn end_day(&mut self, country: &Country, today: BusinessDay) {
        for (index, company) in self.companies.iter_mut().enumerate() {
            let notice = match (company.paused_in, company.unpaid(country).is_positive()) {
                (None, true) if day_of_month(today) == LAST_ATTEMPT_DAY => 0,
                (Some(_), false) => 1,
                _ => continue,
            };
            company.paused_in = (notice == 0).then(|| Month::of(today));
            country.tally().count(["pauses of coverage", "resumptions of coverage"][notice]);
            for (number, counts) in &mut self.notices {
                counts[notice] += usize::from(self.current.get(number).is_some_and(|(of, _)| *of == index));
            }
        }
    }

    /// Checks the properties against an idle state.
    pub(crate) fn check(&self, country: &Country, state: &State) -> Result<(), Failure> {
        let credited = self.check_credits(country)?;
        for (company, credited) in self.companies.iter().zip(credited) {
            company.check_collections(country, state)?;
            company.check_money(country, state, credited)?;
        }
        for (number, expected) in &self.notices {
            let texts = country.smsc().model.messages_to(number);
            if NOTICES.map(|words| texts.iter().filter(|text| text.contains(words)).count()) != *expected {
                return Err((TOLD, format!("{number} must have {expected:?} SMS with {NOTICES:?}, and has {texts:?}")));
            }
        }
        Ok(())
    }

    /// Compares the ISMP's credits with the model, and returns their sum for each company.
    fn check_credits(&self, country: &Country) -> Result<Vec<Money>, Failure> {
        // The ISMP executes only the first call for a version of a bill, so its books would not show a second one.
        if let Some(((bill, fen), keys)) = country.rails().bill_with_several_calls() {
            return Err((CREDITED, format!("the bill of {bill} is credited with {fen} fen by each of {keys:?}")));
        }
        let mut found = BTreeMap::new();
        country.rails().read_ismp(|book| {
            for (number, period, amount) in book.bill_credits() {
                found.insert((number.to_owned(), period.to_owned()), amount);
            }
        });
        let mut sums = vec![Money::ZERO; self.companies.len()];
        for (key, Credit { coverage, amount, bill }) in &self.credits {
            let credited = found.remove(key).unwrap_or_default();
            if credited != *amount {
                let company = coverage.as_ref().map(|(company, _)| &self.companies[*company]);
                let what = format!("the bill of {} for {} is credited with {credited}, not {amount}", key.0, key.1);
                return Err((CREDITED, format!("{what}\n  {coverage:?}\n  {bill:?}\n  {company:?}")));
            }
            if let Some((company, _)) = coverage {
                sums[*company] += credited;
            }
        }
        if found.is_empty() { Ok(sums) } else { Err((CREDITED, format!("credits without a complete bill: {found:?}"))) }
    }
}

/// Returns the day of the month, from 1.
pub(crate) fn day_of_month(day: BusinessDay) -> u32 {
    day.0 - Month::of(day).first_day().0 + 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn model_splits_the_example_bill_as_specified() {
        for (rule, expiring_credit, company) in [
            (Rule::Items(vec![(0, None), (1, None)]), 2_000, 7_140),
            (Rule::Full, 2_000, 7_840),
            (Rule::Fixed(Money::fen(5_000)), 6_000, 3_840),
            (Rule::Items(vec![(0, None), (3, Some(Money::fen(1_500)))]), 0, 7_400),
        ] {
            let (fees, expiring_credit) =
                ([5_900, 1_240, 0, 2_100, 0, 600].map(Money::fen), Money::fen(expiring_credit));
            let bill = Bill { number: String::new(), fees, expiring_credit, uncoverable: Money::ZERO };
            assert_eq!(rule.part_of(&bill), Money::fen(company), "{rule:?}");
        }
    }
}
