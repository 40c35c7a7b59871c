//! Script steps for phone bills. A file has one bill, and equal bills are the same file unless `version=` differs.
//!
//! ```text
//! phone-bill alice 2026-10 monthly=59.00 voice=12.40 expiring=20.00       imports a file and decides its bill
//! phone-bill-file alice 2026-10 monthly=59.00 [bills=0]                   only imports it
//! decide-phone-bill alice 2026-10 monthly=59.00 [from=1 file=1]           only decides it
//! cancel-phone-bill-file 1
//! credit-phone-bills [declined]                                           sends and answers all open credits
//! see-phone-bill alice 2026-10 status=credited company=71.40 member=7.00 limit=none voice=12.40 uncoverable=0.00
//! see-phone-bill-file 1 cursor=1 credited=1 already_decided=0 expired=0 covered=71.40      or `none`
//! see-covered p1 2026-10 bills=1 total=71.40
//! ```

use mpss_domain::command::{BeginCalls, CancelBillFile, DecideBills, ImportBillFile, RecordCalls};
use mpss_domain::corporate::bills::{BillFileSummary, BillLimit, BillStatus, PhoneBill};
use mpss_domain::corporate::coverages::FeeItem;
use mpss_domain::rails::call::{CallReport, CallResult, Subject};
use mpss_domain::{Command, CommandEnvelope, Money, Month, Refusal};

use super::Runner;
use super::accounting::number;
use super::step::{ScriptStep, same};

fn period(step: &ScriptStep<'_>) -> Result<Month, String> {
    step.name(1)?.parse().map_err(|error| format!("{error}"))
}

/// Returns a stand-in for the SHA-256 of the file that has `bill`.
fn digest(step: &ScriptStep<'_>, bill: &PhoneBill) -> [u8; 32] {
    let text = format!("{bill:?} {:?}", step.get("version"));
    let hash = text.bytes().fold(0_u128, |hash, byte| hash.wrapping_mul(131).wrapping_add(byte.into()));
    let mut digest = [0; 32];
    digest[..16].copy_from_slice(&hash.to_le_bytes());
    digest
}

/// Compares each of `values` that the step names.
fn compare(step: &ScriptStep<'_>, values: &[(&str, String)]) -> Result<(), String> {
    for (key, expected) in &step.values {
        let (_, value) = values.iter().find(|(name, _)| name == key).ok_or_else(|| format!("there is no {key}"))?;
        same(key, value.as_str(), *expected)?;
    }
    Ok(())
}

impl Runner {
    fn phone_bill(&self, step: &ScriptStep<'_>) -> Result<PhoneBill, String> {
        let mut fees = [Money::ZERO; 6];
        for (fee, item) in fees.iter_mut().zip(FeeItem::ALL) {
            *fee = step.maybe_money(item.name())?.unwrap_or_default();
        }
        let expiring_credit = step.maybe_money("expiring")?.unwrap_or_default();
        Ok(PhoneBill { number: self.billed_number(step.name(0)?)?, period: period(step)?, fees, expiring_credit })
    }

    pub(super) fn phone_bill_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        if step.keyword == "cancel-phone-bill-file" {
            return Ok(Command::CancelBillFile(CancelBillFile { file: number(step.name(0)?)? }));
        }
        if step.keyword == "decide-phone-bill" {
            return self.decision_command(step);
        }
        let bill = self.phone_bill(step)?;
        let summary = BillFileSummary {
            sha256: digest(step, &bill),
            uploaded_in: Month::at(self.at),
            lines: 1,
            rejected: 0,
            held_back: 0,
            bills: step.get("bills").map_or(Ok(1), number)?,
            periods: vec![bill.period],
            total: bill.fees.into_iter().sum(),
        };
        Ok(Command::ImportBillFile(Box::new(ImportBillFile { summary })))
    }

    fn decision_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let bill = self.phone_bill(step)?;
        let file = self.state.bill_file_with_digest(digest(step, &bill)).map_or(0, |file| file.number);
        let file = step.get("file").map_or(Ok(file), number)?;
        let from = step.get("from").map_or(Ok(0), number)?;
        Ok(Command::DecideBills(Box::new(DecideBills { file, from, bills: vec![bill] })))
    }

    pub(super) fn import_and_decide_bill(&mut self, step: &ScriptStep<'_>, expected: &str) -> Result<(), String> {
        self.submit(step, expected)?;
        let command = self.decision_command(step)?;
        self.apply(CommandEnvelope::internal(command));
        Ok(())
    }

    pub(super) fn credit_phone_bills(&mut self, step: &ScriptStep<'_>) {
        let open = self.state.calls().filter(|call| matches!(call.subject, Subject::BillCredit(_)));
        let calls: Vec<_> = open.filter(|call| !call.phase.is_final()).map(|call| call.id).collect();
        let result = if step.names.contains(&"declined") {
            CallResult::Declined(Refusal::LineNotInService)
        } else {
            CallResult::Approved { reference: String::new() }
        };
        let results = calls.iter().map(|call| CallReport { call: *call, result: result.clone() }).collect();
        self.apply(CommandEnvelope::internal(Command::BeginCalls(BeginCalls { calls })));
        self.apply(CommandEnvelope::internal(Command::RecordCalls(RecordCalls { results })));
    }

    pub(super) fn see_phone_bill(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let (number, period) = (self.billed_number(step.name(0)?)?, period(step)?);
        let decision = self.state.bill_decision(period, number);
        let mut values = vec![
            ("status", decision.map_or("none", |decision| decision.status.name()).to_owned()),
            ("uncoverable", self.state.uncoverable_charges(period, number).to_string()),
        ];
        if let Some(decision) = decision {
            values.push(("company", decision.funding.total().to_string()));
            values.push(("member", decision.member().to_string()));
            values.push(("limit", decision.limit.map_or("none", BillLimit::name).to_owned()));
            values.extend(FeeItem::ALL.iter().map(|item| (item.name(), decision.covered[*item as usize].to_string())));
        }
        compare(step, &values)
    }

    pub(super) fn see_phone_bill_file(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let file = self.state.bill_file(number(step.name(0)?)?);
        same("the file exists", file.is_some(), !step.names.contains(&"none"))?;
        let Some(file) = file else { return Ok(()) };
        let mut values = vec![
            ("cursor", file.cursor.to_string()),
            ("already_decided", file.already_decided.to_string()),
            ("waiting", file.waiting.to_string()),
            ("expired", file.expired.to_string()),
            ("cancelled", file.cancelled.to_string()),
            ("remaining", file.remaining().to_string()),
            ("covered", file.covered.to_string()),
            ("uploader", file.imported_by.clone()),
        ];
        values.extend(BillStatus::ALL.iter().map(|status| (status.name(), file.count(*status).to_string())));
        compare(step, &values)
    }

    pub(super) fn see_covered(&self, step: &ScriptStep<'_>) -> Result<(), String> {
        let totals = self.state.covered_in(self.payer_id(step.name(0)?)?, period(step)?);
        let total: Money = totals.items.into_iter().sum();
        compare(step, &[("bills", totals.bills.to_string()), ("total", total.to_string())])
    }
}
