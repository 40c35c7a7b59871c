//! Script steps for counterparty files. A file starts as a copy of our clearing entries of its day, and is then edited.
//!
//! ```text
//! file bank day=0 [empty] [opening=0.00 closing=1.00] [from=0] [account=1]
//! their o1 gone | twice | amount=10.01 | fee=0.05 | status=failed | kind=gift      edits the line of an order or its calls
//! their o1 has [step=capture]      adds another day's entry, or a call that has no entry
//! their x1 new [our_id=77] [kind=debit] amount=5.66      adds an unknown line with their id x1
//! import-file [layout=canonical_disputes layout_version=1]     imports the file and runs all pending matching
//! see-run bank day=0 status=differs matched=191     difference o1 class=ours_only status=open item=-10.00     suspense items=6
//! ```

use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};

use mpss_domain::RailName;
use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::clearing::ClearingEntry;
use mpss_domain::accounting::reconciliation::matching::Matcher;
use mpss_domain::accounting::reconciliation::their_line::TheirLine;
use mpss_domain::accounting::reconciliation::{FileScope, ImportedFile, Run};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::command::{ImportFile, RecordMatch};
use mpss_domain::rails::ocs;
use mpss_domain::{BusinessDay, Command, CommandEnvelope, DifferenceId, Money, RunId};

use super::Runner;
use super::accounting::{day, fen, lines, number};
use super::step::{ScriptStep, same};

#[derive(Debug, Clone, Default, Hash)]
struct Line {
    kind: String,
    our_id: String,
    their_id: String,
    amount_fen: u64,
    fee_fen: u64,
    status: String,
    text: String,
}

#[derive(Debug, Clone, Hash)]
struct File {
    counterparty: String,
    day: BusinessDay,
    lines: Vec<Line>,
    balances: Option<(Money, Money)>,
    first_day: Option<BusinessDay>,
    account: String,
}

/// The file being edited, and the imported files.
#[derive(Default)]
pub(super) struct Files {
    writing: Option<File>,
    blobs: BTreeMap<[u8; 32], File>,
}

fn copy_of(line: &ClearingEntry) -> Line {
    let is_payout = line.counterparty == Counterparty::Custody;
    Line {
        kind: line.kind.name().to_owned(),
        our_id: if is_payout { line.theirs.clone() } else { line.ours.map(|id| id.to_string()).unwrap_or_default() },
        their_id: String::new(),
        amount_fen: line.amount.as_fen().unsigned_abs(),
        fee_fen: line.fee.as_fen().unsigned_abs(),
        status: "done".to_owned(),
        text: String::new(),
    }
}

impl Runner {
    /// Returns every id that a line about this order, prize, top-up or settlement can have.
    fn ids_of(&self, name: &str) -> Vec<String> {
        let calls = self
            .subject(name)
            .into_iter()
            .flat_map(|subject| self.state.calls_about(subject))
            .map(|call| call.id.to_string());
        let payout =
            self.accounting_ids.settlements.get(name).and_then(|id| self.state.settlement(*id)?.payout_reference);
        calls
            .chain(self.orders.get(name).map(ToString::to_string))
            .chain(payout.map(|reference| reference.to_string()))
            .chain([name.to_owned()])
            .collect()
    }

    /// Returns the latest difference that concerns `name`.
    pub(super) fn difference(&self, name: &str) -> DifferenceId {
        let ids = self.ids_of(name);
        let about = self.state.differences_after(None).filter(|row| {
            row.order.is_some_and(|order| ids.contains(&order.to_string()))
                || [&row.ours, &row.theirs].into_iter().flatten().any(|side| {
                    ids.contains(&side.our_id) || side.their_id == name || format!("cdr-{}", side.line) == name
                })
        });
        about.last().map_or(DifferenceId::from_bits(1), |row| row.id)
    }

    pub(super) fn file_command(&mut self, step: &ScriptStep<'_>) -> Result<Option<Command>, String> {
        if step.keyword == "match-unknown-run" {
            let nothing = RecordMatch {
                run: RunId::from_bits(1),
                pass: 1,
                digest: 0,
                part: 0,
                flooded: false,
                findings: Vec::new(),
                result: None,
            };
            return Ok(Some(Command::RecordMatch(Box::new(nothing))));
        }
        let Some(file) = self.files.writing.clone().filter(|_| step.keyword == "import-file") else { return Ok(None) };
        let mut hasher = std::hash::DefaultHasher::new();
        file.hash(&mut hasher);
        let sha256 = std::array::from_fn(|position| hasher.finish().to_le_bytes()[position % 8]);
        let imported = ImportedFile {
            sha256,
            layout: step.get("layout").unwrap_or("canonical").parse().expect("a name"),
            layout_version: step.get("layout_version").map_or(Ok(0), number)?,
            lines: file.lines.len() as u64,
            sum: Money::ZERO,
            balances: file.balances,
            scope: FileScope { account: file.account.clone(), first_day: file.first_day, ..FileScope::default() },
        };
        let import = ImportFile { counterparty: self.counterparty(&file.counterparty)?, day: file.day, file: imported };
        self.files.blobs.insert(sha256, file);
        Ok(Some(Command::ImportFile(Box::new(import))))
    }

    fn matched(&self, run: &Run, backwards: bool) -> Vec<RecordMatch> {
        let mut matcher = Matcher::new(&self.state, run);
        let (days, earlier) = (matcher.days(), matcher.earlier_entries());
        for (at, line) in lines(&self.journal).filter(|(_, line)| line.counterparty == run.counterparty) {
            if earlier.contains(line.number) || days.as_ref().is_some_and(|days| days.contains(&line.day)) {
                matcher.our_entry(at, line);
            }
        }
        let mut theirs: Vec<_> = run
            .active_files()
            .flat_map(|(file, ..)| self.files.blobs[&file.sha256].lines.iter().map(move |line| (file, line)))
            .collect();
        if backwards {
            theirs.reverse();
        }
        for (file, Line { kind, our_id, their_id, amount_fen, fee_fen, status, text }) in theirs {
            let (amount_fen, fee_fen) = (*amount_fen, *fee_fen);
            let line = TheirLine {
                kind,
                our_id,
                their_id,
                amount_fen,
                fee_fen,
                status,
                day: run.day,
                party: text,
                ..TheirLine::default()
            };
            if file.is_dispute_file() {
                matcher.dispute_line(&line);
            } else {
                matcher.their_line(&line);
            }
        }
        matcher.finish()
    }

    /// Matches runs as the leader would. Each result is computed in both line orders, and each part is proposed twice.
    pub(super) fn match_runs(&mut self) -> Result<(), String> {
        if self.state.is_applying_cash() {
            let applied = self.apply(CommandEnvelope::internal(Command::Tick));
            self.collect_events(&applied.journal)?;
        }
        for _ in 0..20 {
            let Some(run) = self.state.next_to_match() else { return Ok(()) };
            let parts = self.matched(run, false);
            if parts != self.matched(run, true) {
                return Err("the result depends on the order of their lines".to_owned());
            }
            for part in parts.iter().flat_map(|part| [part, part]) {
                let applied = self.apply(CommandEnvelope::internal(Command::RecordMatch(Box::new(part.clone()))));
                self.collect_events(&applied.journal)?;
            }
        }
        Err("runs have each other matched again without end".to_owned())
    }

    fn change_file(&mut self, parsed: &ScriptStep<'_>) -> Result<(), String> {
        let (name, how) = (parsed.name(0)?, parsed.name(1).unwrap_or(""));
        let ids = self.ids_of(name);
        let mut file = self.files.writing.take().ok_or("no file is being written")?;
        let position = file.lines.iter().rposition(|line| ids.contains(&line.our_id) || line.their_id == name);
        let done = |kind: &str| Line { kind: kind.to_owned(), status: "done".to_owned(), ..Line::default() };
        let position = match (how, parsed.get("step"), position) {
            ("new", ..) => {
                file.lines.push(Line { their_id: name.to_owned(), ..done("debit") });
                None
            }
            ("has", Some(step), _) => {
                let call = self
                    .state
                    .calls_about(self.subject(name)?)
                    .find(|call| call.step.name() == step)
                    .ok_or("it has no such call")?;
                // The OCS identifies a call by its Session-Id, and a bank by field 37.
                let our_id = match call.rail {
                    RailName::Ocs => format!("mpss44.example;0;{};{}", call.keys.serial, ocs::session_call(call)),
                    _ => format!("{:012}", call.keys.serial),
                };
                let amount_fen = call.amount.as_fen().unsigned_abs();
                file.lines.push(Line {
                    our_id,
                    amount_fen,
                    their_id: name.to_owned(),
                    ..done(if step == "undo" { "void" } else { step })
                });
                None
            }
            ("has", None, _) => {
                let party = self.counterparty(&file.counterparty)?;
                let ours = lines(&self.journal)
                    .filter(|(_, line)| line.counterparty == party)
                    .map(|(_, line)| copy_of(line))
                    .find(|line| ids.contains(&line.our_id));
                let order = self.state.order(self.order(name)).map(|order| Line {
                    our_id: order.id.to_string(),
                    amount_fen: order.amount.as_fen().unsigned_abs(),
                    ..done("sale")
                });
                file.lines.push(ours.or(order).ok_or("we have no such line")?);
                None
            }
            (.., None) => return Err("the file has no such line".to_owned()),
            ("gone", _, Some(position)) => {
                file.lines.remove(position);
                None
            }
            ("twice", _, Some(position)) => {
                file.lines.push(file.lines[position].clone());
                None
            }
            (.., position) => position,
        };
        let position = position.unwrap_or(file.lines.len().saturating_sub(1));
        for (key, value) in parsed.values.iter().filter(|(key, _)| **key != "step") {
            let line = &mut file.lines[position];
            match *key {
                "amount" => line.amount_fen = fen(value)?,
                "fee" => line.fee_fen = fen(value)?,
                "status" => (*value).clone_into(&mut line.status),
                "kind" => (*value).clone_into(&mut line.kind),
                "our_id" => line.our_id = self.with_references(value),
                "text" => line.text = self.with_references(value),
                "their_id" => (*value).clone_into(&mut line.their_id),
                other => return Err(format!("a line has no {other}")),
            }
        }
        self.files.writing = Some(file);
        Ok(())
    }

    /// Checks a reconciliation assertion. Returns `false` for any other step.
    pub(super) fn see_files(&mut self, step: &ScriptStep<'_>) -> Result<bool, String> {
        match step.keyword {
            "file" => {
                let first_day = step.get("from").map(day).transpose()?;
                let (party, day) = (self.counterparty(step.name(0)?)?, day(step.need("day")?)?);
                let ours = lines(&self.journal).filter(|(_, line)| {
                    line.counterparty == party && line.day == day && !step.names.contains(&"empty")
                });
                let balances = step.maybe_money("opening")?.zip(step.maybe_money("closing")?);
                let configured = self.state.accounting_policy().custody_account_of(&party);
                let account =
                    step.get("account").or(configured.map(|one| one.number.as_str())).unwrap_or("").to_owned();
                self.files.writing = Some(File {
                    counterparty: step.name(0)?.to_owned(),
                    day,
                    lines: ours.map(|(_, line)| copy_of(line)).collect(),
                    balances,
                    first_day,
                    account,
                });
            }
            "their" => self.change_file(step)?,
            "every-line" => {
                for line in self.files.writing.iter_mut().flat_map(|file| &mut file.lines) {
                    line.amount_fen = step.get("amount").map_or(Ok(line.amount_fen), fen)?;
                    line.fee_fen = step.get("fee").map_or(Ok(line.fee_fen), fen)?;
                }
            }
            "suspense" => same("items", self.state.suspense_items().count(), number(step.need("items")?)?)?,
            "see-run" => {
                let run = self
                    .state
                    .run_of(&self.counterparty(step.name(0)?)?, day(step.need("day")?)?)
                    .ok_or("there is no such run")?;
                let counts = self.state.run_counts(run);
                for (key, expected) in step.values.iter().filter(|(key, _)| **key != "day") {
                    let is = match *key {
                        "status" => self.state.run_status(run).name().to_owned(),
                        "version" => run.files.len().to_string(),
                        class => counts
                            .iter()
                            .find(|(known, _)| known.name() == class)
                            .ok_or("no such class")?
                            .1
                            .lines
                            .to_string(),
                    };
                    same(key, is.as_str(), expected)?;
                }
            }
            "difference" => {
                let row = self.state.difference(self.difference(step.name(0)?)).ok_or("there is no such difference")?;
                for (key, expected) in &step.values {
                    let is = match *key {
                        "class" => row.class.name().to_owned(),
                        "status" => row.status.name().to_owned(),
                        "outcome" => row.doubt_outcome.name().to_owned(),
                        "item" => row.item.to_string(),
                        _ => row.fen.to_string(),
                    };
                    same(key, is.as_str(), expected)?;
                }
            }
            _ => return Ok(false),
        }
        Ok(true)
    }
}
