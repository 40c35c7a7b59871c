//! Script steps for accounting. `day=0` is the script's first day.
//!
//! ```text
//! records 10=2 20=1 debits=9.00 credits=5.00       CDRs so far, by type                 lines shop sale=1 refund=0
//! cdr-policy version=1 records=2     close-file     see-file 1 records=2 reason=3     cdr-receipt 1 rejected=1,2 [hash=wrong]
//! agreement bank [version=2 approval_from=10.00 reserve_ppm=50000 wait=0 …]           fee-plan shop from=1 ppm=6000 min=0.01
//! adjust j1 o1 resolution=write_off by=mei     check-adjustment j1 by=lan [no]     undo-adjustment j1 as=j2 by=mei
//! settle n1 with=shop upto=0 by=mei     check-settlement n1 by=lan [no]     see-settlement n1 status=approved payout=1.00
//! cdr-policy version=1 holder=mpss bank=icbc account=1     payout-account shop     instruct n1     payout-result n1 returned
//! cancel-payouts n1 n2 | all     sweep amount=1.00     see-drawn n1 with=shop count=1   names the newest settlement
//! cdr-policy accrue_vat=yes close_year=yes  see-month shop late 2026-11=1.00,0.00     late payouts and receipts
//! cdr-policy holiday=4 second_account=2     see-month shop 2026-11=0.00,1.00     opening and closing balance, or a refusal
//! lines shop memos chargeback=-1.00/0.00/order/c1     amount owed, fee, whether it names an order, reference
//! see-cycle p1 2026-11=2,20.00,0.00,80.40     bills, bonus, prepaid money and amount due, or a refusal
//! check-day 0     positions 0 with=51 owes=1.00     certify 0     see-day 0 status=checked     alarms file_missing=1
//! ```
//!
//! On a step that records another province's response, `named=0` and `purchase_named=0` are the response's clearing
//! days.

use std::collections::BTreeMap;

use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::balancing::{Decision, Resolution};
use mpss_domain::accounting::cdrs::render::render;
use mpss_domain::accounting::cdrs::{Cdr, RenderedDigest};
use mpss_domain::accounting::clearing::{ClearingEntry, ClearingKind};
use mpss_domain::accounting::days::Position;
use mpss_domain::accounting::days::checks::DayChecker;
use mpss_domain::accounting::days::repair::UnpairedEvent;
use mpss_domain::accounting::fees::channel::ChannelFees;
use mpss_domain::accounting::fees::{FeeRule, RefundFee};
use mpss_domain::accounting::notes::{ClearingDays, Note};
use mpss_domain::accounting::settlement::{PayoutAccount, PayoutFormat};
use mpss_domain::accounting::terms::Authority;
use mpss_domain::alarms::AlarmCode;
use mpss_domain::base::encrypted::EncryptedBankAccount;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::command::*;
use mpss_domain::sps::admission::SettlementAccount;
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{
    AdjustmentId, AnyId, BusinessDay, CommandEnvelope, JournalRecord, LogTime, Money, Outcome, SettlementId, State,
};

use super::step::{ScriptStep, duration_ms, money, province, same};
use super::{Runner, START};

/// Accounting ids by their script names.
#[derive(Default)]
pub(super) struct AccountingIds {
    adjustments: BTreeMap<String, AdjustmentId>,
    pub(super) settlements: BTreeMap<String, SettlementId>,
}

pub(super) fn number<T: std::str::FromStr>(text: &str) -> Result<T, String> {
    text.parse().map_err(|_| format!("{text} is not a number"))
}

pub(super) fn day(text: &str) -> Result<BusinessDay, String> {
    Ok(BusinessDay(START.business_day().0 + number::<u32>(text)?))
}

fn records(journal: &[JournalRecord]) -> impl Iterator<Item = (LogTime, &Cdr)> {
    journal.iter().filter_map(|record| {
        if let JournalBody::Charged(cdr) = &record.body { Some((record.at, &**cdr)) } else { None }
    })
}

pub(super) fn lines(journal: &[JournalRecord]) -> impl Iterator<Item = (LogTime, &ClearingEntry)> {
    journal.iter().filter_map(|record| {
        if let JournalBody::Cleared(line) = &record.body { Some((record.at, &**line)) } else { None }
    })
}

fn memos(journal: &[JournalRecord], party: &Counterparty, kind: &str) -> String {
    let rows = journal.iter().filter_map(|record| match &record.body {
        JournalBody::MemoIssued(_, memo) if memo.counterparty == *party && memo.kind.name() == kind => {
            Some(format!("{}/{}/{}/{}", memo.owed, memo.fee, memo.order.map_or("none", |_| "order"), memo.reference))
        }
        _ => None,
    });
    rows.collect::<Vec<_>>().join(",")
}

/// Returns the command with which the leader would record the digests of the closed CDR files.
pub(crate) fn rendered(state: &State, journal: &[JournalRecord]) -> Command {
    let files = state.cdr_files_after(0).filter(|row| row.rendered.is_none()).map(|row| {
        let bytes = render(&row.file, records(journal).skip_while(|(_, cdr)| cdr.number < row.file.first))
            .expect("all records are there");
        (row.file.number, RenderedDigest::of(&bytes))
    });
    Command::RecordCdrFiles(RecordCdrFiles { rendered: files.collect(), pushed: 0 })
}

/// Returns the check report that the leader would compute for a cut day.
pub(crate) fn checked(state: &State, journal: &[JournalRecord], day: BusinessDay) -> Option<RecordDayCheck> {
    let mut checker = DayChecker::new(state, day)?;
    records(journal).filter(|(at, _)| at.business_day() == day).for_each(|(_, cdr)| checker.cdr(cdr));
    lines(journal).filter(|(at, _)| at.business_day() == day).for_each(|(_, line)| checker.clearing_entry(line));
    Some(checker.finish())
}

/// Returns the command's origin, with the clearing days of another province's response if the step has any.
/// On a payment, `sold_as=lottery` is the application of the product that the serving province names.
pub(super) fn origin(step: &ScriptStep<'_>, command: &Command) -> Result<mpss_domain::Origin, String> {
    if let (Command::Pay(pay), Some(name)) = (command, step.get("sold_as")) {
        let application = mpss_domain::products::Application::ALL.into_iter().find(|one| one.name() == name);
        let details = mpss_domain::accounting::cdrs::ProductDetails {
            sp: mpss_domain::SpId::from_bits(1),
            product: mpss_domain::ProductId::from_bits(1),
            quantity: 1,
            application: application.ok_or("there is no such application")?,
            channel: mpss_domain::orders::Channel::Web,
            scope: pay.scope,
            location: pay.location,
        };
        let note = Some(Box::new(Note::Product(pay.payment, details)));
        return Ok(mpss_domain::Origin::Province { note, evidence: None });
    }
    if let Some(after) = step.get("capture_by") {
        let note = Some(Box::new(Note::CaptureBy(super::START.plus_ms(super::step::duration_ms(after)?))));
        return Ok(mpss_domain::Origin::Province { note, evidence: None });
    }
    let days = ClearingDays {
        purchase: step.get("purchase_named").map(day).transpose()?,
        event: step.get("named").map(day).transpose()?,
    };
    let note = (days != ClearingDays::default()).then(|| Box::new(Note::Days(days)));
    Ok(mpss_domain::Origin::Province { note, evidence: None })
}

pub(super) fn payout_account(holder: &str) -> PayoutAccount {
    let account =
        SettlementAccount { bank: "ICBC".into(), last_four: "1234".into(), number: EncryptedBankAccount::new(vec![1]) };
    PayoutAccount { holder: holder.to_owned(), account }
}

impl Runner {
    pub(super) fn counterparty(&self, name: &str) -> Result<Counterparty, String> {
        if let Some(entry) = name.strip_prefix("sender:") {
            // The entry may have been withdrawn.
            let found = self.state.statement_entries().find(|row| row.line.their_id == entry);
            return found.map(|row| Counterparty::Sender(row.id)).ok_or_else(|| format!("there is no entry {entry}"));
        }
        if let Some(wallet) = name.strip_prefix("owner:") {
            return self.account(wallet).map(Counterparty::Owner);
        }
        if let Some(payer) = name.strip_prefix("corporate:") {
            return self.payer_id(payer).map(Counterparty::Corporate);
        }
        self.sps
            .get(name)
            .map_or_else(|| name.parse().map_err(|error| format!("{name}: {error}")), |sp| Ok(Counterparty::Sp(*sp)))
    }

    fn adjustment(&self, name: &str) -> AdjustmentId {
        self.accounting_ids.adjustments.get(name).copied().unwrap_or(AdjustmentId::from_bits(1))
    }

    fn settlement(&self, name: &str) -> SettlementId {
        self.accounting_ids.settlements.get(name).copied().unwrap_or(SettlementId::from_bits(1))
    }

    pub(super) fn learn_accounting(&mut self, step: &ScriptStep<'_>, name: String, outcome: &Outcome) {
        match (step.keyword, outcome) {
            ("adjust" | "undo-adjustment", Outcome::Adjustment(id)) => {
                self.accounting_ids.adjustments.insert(step.get("as").map_or(name, str::to_owned), *id);
            }
            ("settle", Outcome::Settlement(id)) => {
                self.accounting_ids.settlements.insert(name, *id);
            }
            _ => {}
        }
    }

    /// Returns the command of an accounting step, or `None` for any other step.
    pub(super) fn accounting_command(&mut self, step: &ScriptStep<'_>) -> Result<Option<Command>, String> {
        let approved = !step.names.contains(&"no");
        Ok(Some(match step.keyword {
            "cdr-policy" | "agreement" | "fee-plan" => self.terms_command(step)?,
            "close-file" => Command::CloseCdrFile(mpss_domain::command::CloseCdrFile),
            "cdr-receipt" => {
                self.apply(CommandEnvelope::internal(rendered(&self.state, &self.journal)));
                let file = number(step.name(0)?)?;
                let row = self.state.cdr_file(file);
                let sha256 = row
                    .and_then(|row| row.rendered)
                    .filter(|_| step.get("hash").is_none())
                    .map_or([0; 32], |file| file.sha256);
                let rejected = step
                    .get("rejected")
                    .into_iter()
                    .flat_map(|all| all.split(','))
                    .map(|one| Ok((number(one)?, "E1".to_owned())));
                let rejected = rejected.collect::<Result<Vec<_>, String>>()?;
                let accepted = row.map_or(0, |row| row.file.records) - rejected.len() as u64;
                Command::RecordCdrReceipt(Box::new(RecordCdrReceipt { file, sha256, accepted, rejected }))
            }
            "adjust" => {
                let resolution =
                    Resolution::from_name(step.need("resolution")?).ok_or("there is no such resolution")?;
                let sp = step.get("sp").map(|sp| self.sps[sp]);
                let msisdn = step.get("msisdn").map(|number| number.parse().expect("a phone number"));
                let decisions = step.names[1..].iter().map(|name| Decision {
                    difference: self.difference(name),
                    resolution,
                    note: String::new(),
                    sp,
                    msisdn,
                });
                Command::Adjust(Adjust { decisions: decisions.collect() })
            }
            "check-adjustment" => {
                let row = self.state.adjustment(self.adjustment(step.name(0)?));
                super::staff::decision(row.and_then(|row| row.approval), approved)
            }
            "undo-adjustment" => Command::ReverseAdjustment(ReverseAdjustment {
                adjustment: self.adjustment(step.name(0)?),
                note: String::new(),
            }),
            "settle" => Command::Settle(Settle {
                counterparty: self.counterparty(step.need("with")?)?,
                upto_day: day(step.need("upto")?)?,
            }),
            "check-settlement" => {
                let row = self.state.settlement(self.settlement(step.name(0)?));
                super::staff::decision(row.and_then(|row| row.approval), approved)
            }
            "payout-account" => {
                let account = payout_account(step.name(0)?);
                Command::SetPayoutAccount(Box::new(SetPayoutAccount {
                    counterparty: self.counterparty(step.name(0)?)?,
                    account,
                }))
            }
            "instruct" => {
                let settlements = step.names.iter().map(|name| self.settlement(name)).collect();
                let from = self.counterparty(step.get("from").unwrap_or("custody"))?;
                Command::InstructPayouts(InstructPayouts { settlements, format: PayoutFormat::Csv, from })
            }
            "cancel-payouts" => Command::CancelPayouts(Box::new(CancelPayouts {
                file: self.state.payout_files().last().ok_or("there is no payout file")?.id,
                settlements: step
                    .names
                    .iter()
                    .filter(|name| **name != "all")
                    .map(|name| self.settlement(name))
                    .collect(),
                reason: "rejected".to_owned(),
            })),
            "sweep" => Command::SweepFees(SweepFees { amount: money(step.need("amount")?)? }),
            "payout-result" => Command::RecordPayout(RecordPayout {
                settlement: self.settlement(step.name(0)?),
                paid: step.name(1)? == "paid",
            }),
            "open-gate" => Command::OpenProvince(mpss_domain::command::OpenProvince { reason: "checked".to_owned() }),
            "check-day" | "positions" | "certify" | "repair" | "correct-position" => self.close_command(step)?,
            _ => return self.file_command(step),
        }))
    }

    fn terms_command(&self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let version = step.get("version").map_or(Ok(1), number)?;
        let amount = |key| Ok::<_, String>(step.maybe_money(key)?.unwrap_or_default());
        Ok(match step.keyword {
            "cdr-policy" => Command::SetAccountingPolicy(Box::new(AccountingPolicy {
                version,
                records_max: step.get("records").map_or(Ok(20_000), number)?,
                bytes_max: step.get("bytes").map_or(Ok(10 << 20), number)?,
                empty_every_open_ms: step.get("empty_every").map(duration_ms).transpose()?,
                custody_account: mpss_domain::accounting::terms::CustodyAccount {
                    name: step.get("holder").unwrap_or_default().to_owned(),
                    bank: step.get("bank").unwrap_or_default().to_owned(),
                    number: step.get("account").unwrap_or_default().to_owned(),
                },
                additional_custody_accounts: Vec::from_iter(step.get("second_account").map(|number| {
                    let [name, bank, number] = ["mpss", "ccb", number].map(str::to_owned);
                    (
                        "second".parse().expect("a name"),
                        mpss_domain::accounting::terms::CustodyAccount { name, bank, number },
                    )
                })),
                accrue_vat: step.get("accrue_vat") == Some("yes"),
                close_year: step.get("close_year") == Some("yes"),
                holidays: Vec::from_iter(step.get("holiday").map(day).transpose()?),
                ..AccountingPolicy::default()
            })),
            "agreement" => {
                let mut terms =
                    Agreement { version, ..Agreement::default_for(self.counterparty(step.name(0)?)?, BusinessDay(0)) };
                terms.valid_from = step.get("from").map_or(Ok(terms.valid_from), day)?;
                terms.their_cut = step.get("cut_minute").map_or(Ok(0), number)?;
                terms.wait_files = step.get("wait").map_or(Ok(1), number)?;
                let itemized = step.get("itemized") != Some("no");
                terms.channel_fees = step
                    .get("fee_ppm")
                    .map(number)
                    .transpose()?
                    .map(|ppm| ChannelFees { itemized, ..ChannelFees::of_ppm(ppm) });
                if let Some((plan, fixed)) = terms.channel_fees.as_mut().zip(step.maybe_money("handling_fee")?) {
                    let tariff = mpss_domain::accounting::fees::channel::Tariff { fixed, ..Default::default() };
                    plan.kinds.push((mpss_domain::accounting::clearing::ClearingKind::Chargeback, tariff));
                }
                step.get("payer").unwrap_or_default().clone_into(&mut terms.payer);
                terms.exposure_limit = step.maybe_money("exposure_limit")?;
                terms.auto_max = step.maybe_money("auto_max")?.unwrap_or(terms.auto_max);
                terms.approval_from = step.maybe_money("approval_from")?.unwrap_or(terms.approval_from);
                terms.authority = step.get("authority").and_then(Authority::from_name).unwrap_or(terms.authority);
                (terms.tolerance, terms.write_off_auto) = (amount("tolerance")?, amount("write_off_auto")?);
                terms.settle.reserve_ppm = step.get("reserve_ppm").map_or(Ok(0), number)?;
                terms.settle.payout_min = amount("payout_min")?;
                terms.settle.automatic = step.get("automatic") != Some("no");
                terms.settle.delay_days = step.get("delay").map_or(Ok(terms.settle.delay_days), number)?;
                if let Some(last) = step.get("weekly") {
                    terms.settle.period = mpss_domain::accounting::terms::Period::Weekly(number(last)?);
                }
                Command::SetAgreement(Box::new(terms))
            }
            _ => {
                let rule = FeeRule { ppm: number(step.need("ppm")?)?, min: amount("min")?, ..FeeRule::default() };
                let shares =
                    step.get("shares").into_iter().flat_map(|all| all.split(',')).filter_map(|one| one.split_once(':'));
                Command::SetFeePlan(Box::new(FeePlan {
                    sp: self.sps[step.name(0)?],
                    valid_from: day(step.need("from")?)?,
                    refund_fee: step.get("refund_fee").and_then(RefundFee::from_name).unwrap_or(RefundFee::Returned),
                    rules: vec![rule],
                    shares: shares.map(|(sp, ppm)| Ok((self.sps[sp], number(ppm)?))).collect::<Result<_, String>>()?,
                }))
            }
        })
    }

    fn close_command(&mut self, step: &ScriptStep<'_>) -> Result<Command, String> {
        let (day, here) = (day(step.name(0)?)?, self.state.province());
        let peer = step.get("with").map(province).transpose()?;
        Ok(match step.keyword {
            "check-day" => {
                self.apply(CommandEnvelope::internal(rendered(&self.state, &self.journal)));
                Command::RecordDayCheck(Box::new(
                    checked(&self.state, &self.journal, day).ok_or("it is not cut, or checked")?,
                ))
            }
            "positions" => {
                let (one_owes, other_owes) =
                    (step.maybe_money("owes")?.unwrap_or_default(), step.maybe_money("is_owed")?.unwrap_or_default());
                let positions = peer.map(|other| Position { one: here, other, one_owes, other_owes, from_day: day });
                Command::PostPositions(Box::new(PostPositions {
                    day,
                    peers: peer.into_iter().collect(),
                    positions: positions.into_iter().collect(),
                }))
            }
            "correct-position" => Command::CorrectPosition(CorrectPosition {
                peer: peer.ok_or("with= is missing")?,
                day,
                due_to: step.maybe_money("owes")?.unwrap_or_default(),
                due_from: step.maybe_money("is_owed")?.unwrap_or_default(),
            }),
            "repair" => {
                let (peer, order) = (
                    peer.ok_or("with= is missing")?,
                    self.state.order(self.order(step.name(1)?)).ok_or("no such order")?,
                );
                let event = UnpairedEvent {
                    kind: ClearingKind::Purchase,
                    id: AnyId::of(order.payment),
                    amount: order.amount,
                    is_theirs: step.name(2)? == "theirs",
                };
                let compared = self.state.pair_day(peer, day).map(|sums| sums.outbound).unwrap_or_default();
                Command::RepairClearing(Box::new(RepairClearing { peer, day, compared, events: vec![event] }))
            }
            _ => Command::CertifyDay(Box::new(CertifyDay {
                day,
                sha256: [1; 32],
                jws: self.state.certificate_payload(day).unwrap_or_default(),
            })),
        })
    }

    /// Checks an accounting assertion. Returns `false` for any other step.
    pub(super) fn see_accounting(&mut self, step: &ScriptStep<'_>) -> Result<bool, String> {
        if step.keyword == "see-drawn" {
            let party = self.counterparty(step.need("with")?)?;
            let ids: Vec<_> = self.state.settlements_of(&party).map(|row| row.id).collect();
            if let Some(newest) = ids.last() {
                self.accounting_ids.settlements.insert(step.name(0)?.to_owned(), *newest);
            }
            if let Some(expected) = step.get("known") {
                let known = (self.state.party(&party).is_some(), self.state.payout_account_version(&party) > 0);
                same("the party is known", known.0, expected == "yes")?;
                same("its account is known", known.1, expected == "yes")?;
            }
            same("settlements", ids.len(), number(step.need("count")?)?)?;
            return Ok(true);
        }
        for (key, expected) in &step.values {
            let is = match step.keyword {
                "records" => self.records_of(key),
                "lines" if step.names.contains(&"memos") => {
                    memos(&self.journal, &self.counterparty(step.name(0)?)?, key)
                }
                "lines" => {
                    let (party, (kind, on)) =
                        (self.counterparty(step.name(0)?)?, key.split_once('@').unwrap_or((key, "")));
                    let is_wanted = |line: &ClearingEntry| {
                        line.counterparty == party
                            && line.kind.name() == kind
                            && (on.is_empty() || day(on) == Ok(line.day))
                    };
                    lines(&self.journal).filter(|(_, line)| is_wanted(line)).count().to_string()
                }
                "see-file" => {
                    let file = self.state.cdr_file(number(step.name(0)?)?).ok_or("there is no such file")?.file;
                    match *key {
                        "records" => file.records.to_string(),
                        "day" => (file.day.0 - START.business_day().0).to_string(),
                        _ => file.reason.name().to_owned(),
                    }
                }
                "see-adjustment" => self
                    .state
                    .adjustment(self.adjustment(step.name(0)?))
                    .ok_or("no such adjustment")?
                    .status
                    .name()
                    .to_owned(),
                "see-settlement" => self.settlement_field(step.name(0)?, key)?,
                "see-month" => {
                    match self.state.party_month(&self.counterparty(step.name(0)?)?, number(&format!("{key}-01"))?) {
                        Ok(month) if step.names.contains(&"late") => {
                            format!("{},{}", month.late.paid, month.late.received)
                        }
                        Ok(month) => format!("{},{}", month.opening.owed, month.closing.owed),
                        Err(refusal) => {
                            self.refused.insert(refusal.code());
                            refusal.code().to_owned()
                        }
                    }
                }
                "see-cycle" => match self.state.payer_statement(self.payer_id(step.name(0)?)?, number(key)?) {
                    Ok(row) => {
                        format!("{},{},{},{}", row.bills, row.funding.bonus, row.funding.prepaid, row.amount_due())
                    }
                    Err(refusal) => {
                        self.refused.insert(refusal.code());
                        refusal.code().to_owned()
                    }
                },
                "see-day" => self.day_field(day(step.name(0)?)?, key)?,
                "alarms" => self
                    .state
                    .alarms(self.at, 86_400_000)
                    .into_iter()
                    .chain(self.state.uncertified_day_alarm(self.at))
                    .filter(|alarm| Some(alarm.code) == AlarmCode::from_name(key))
                    .count()
                    .to_string(),
                _ => return self.see_files(step),
            };
            same(key, is.as_str(), expected)?;
        }
        if step.values.is_empty() { self.see_files(step) } else { Ok(true) }
    }

    fn records_of(&self, key: &str) -> String {
        let all = records(&self.journal).map(|(_, cdr)| cdr);
        match key {
            "debits" | "credits" => all
                .filter(|cdr| cdr.kind.is_debit() == (key == "debits"))
                .map(|cdr| cdr.amount)
                .sum::<Money>()
                .to_string(),
            "reason" => all.last().map_or(String::new(), |cdr| cdr.reason.clone()),
            kind => all.filter(|cdr| cdr.kind.name() == kind).count().to_string(),
        }
    }

    fn settlement_field(&self, name: &str, key: &str) -> Result<String, String> {
        let row = self.state.settlement(self.settlement(name)).ok_or("there is no such settlement")?;
        Ok(match key {
            "status" => row.status.name().to_owned(),
            "reference" => row.payout_reference.unwrap_or(0).to_string(),
            "pay_on" => {
                let payout = row.payout_reference.and_then(|reference| self.state.payout(reference));
                payout.ok_or("it has no payout")?.execute_on.to_string()
            }
            "sales" => row.sums.sales.to_string(),
            "returns" => row.sums.returns.to_string(),
            "fees" => row.sums.fees.to_string(),
            "reserve" => row.reserve.to_string(),
            "carried" => row.carried.to_string(),
            "payout" => row.payout.to_string(),
            "expected" => row.expected.to_string(),
            other => return Err(format!("a settlement has no {other}")),
        })
    }

    fn day_field(&self, day: BusinessDay, key: &str) -> Result<String, String> {
        let (row, custody) = self.state.day(day).zip(self.state.custody(day)).ok_or("the day is not cut")?;
        Ok(match key {
            "status" => row.status.name().to_owned(),
            "deferred" => row.deferred.iter().map(ToString::to_string).collect(),
            "failed" => row
                .report
                .iter()
                .flat_map(|report| &report.checks)
                .filter(|check| !check.ok)
                .map(|check| format!("K{}", check.number))
                .collect(),
            "client" => custody.money.client.to_string(),
            "due" => custody.money.due.to_string(),
            "overdue" => custody
                .money
                .receivables
                .iter()
                .filter(|row| row.overdue)
                .map(|row| row.amount)
                .sum::<Money>()
                .to_string(),
            "charges" => self.state.automatic_charges(day..=day).iter().map(|row| row.1).sum::<Money>().to_string(),
            "shortfall" => custody.shortfall.to_string(),
            "unexplained" => custody.unexplained.to_string(),
            "sweepable" => self.state.sweepable_surplus().to_string(),
            "balances" => custody.accounts.iter().map(|row| row.status.name()).collect::<Vec<_>>().join(","),
            "strict" => custody.strict.name().to_owned(),
            "with_due" => custody.with_due.name().to_owned(),
            other => return Err(format!("a day has no {other}")),
        })
    }
}

pub(super) fn fen(text: &str) -> Result<u64, String> {
    Ok(money(text)?.as_fen().unsigned_abs())
}
