//! `mpss data export`: writes the files of `mpss data import` from the state that a backup rebuilds.
//!
//! The ids of this system become the legacy ids. Passwords, names and documents are never written.

use std::fs::{DirBuilder, File};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::Path;

use mpss_domain::accounting::counterparty::Counterparty;
use mpss_domain::accounting::fees::{FeePlan, FeeRule, RefundFee};
use mpss_domain::migration::FrozenBy;
use mpss_domain::rails::funding::FundingSource;
use mpss_domain::sps::Sp;
use mpss_domain::sps::keys::SpKeyMaterial;
use mpss_domain::{Account, AccountStatus, LedgerAccount, Money, State, Subscriber};
use mpss_formats::china_time;
use mpss_formats::csv::{Cell, Writer};
use mpss_formats::migration::{FileEntry, FileKind, MANIFEST, Manifest};
use mpss_routing::plan_file::operator_name;
use mpss_secrets::card_cipher::CardCipher;
use mpss_values::{BindingMode, Language};
use sha2::{Digest, Sha256};

use super::arguments::migration::ExportArguments;
use super::{Failure, Printer, backup};

/// The columns of `subscribers.csv` that precede the password and the document.
const SUBSCRIBER_COLUMNS: usize = 6;
/// The number of rows between two writes.
const BUFFERED_ROWS: u64 = 4_096;

pub(super) fn run(arguments: &ExportArguments, printer: &mut Printer) -> Result<(), Failure> {
    printer.set_json(arguments.backup.json);
    let dir = &arguments.dir;
    let unwritable = |error: io::Error| Failure::start(format!("{}: {error}", dir.display()));
    DirBuilder::new().recursive(true).mode(0o700).create(dir).map_err(unwritable)?;
    if dir.read_dir().map_err(unwritable)?.next().is_some() {
        return Err(Failure::usage(format!("{} is not empty; name a new directory", dir.display())));
    }
    let (state, settings) = backup::rebuild_state(&arguments.backup, printer)?;
    let vault = settings.as_ref().and_then(CardCipher::of);
    let mut export =
        Export { state: &state, dir, vault, warnings: Vec::new(), progress: Box::new(backup::progress_printer()) };
    let summary = export.write_all(printer).map_err(unwritable)?;
    for warning in &export.warnings {
        printer.line(format!("warning: {warning}"));
    }
    printer.record("warnings", &export.warnings);
    printer.conclude(summary);
    Ok(())
}

struct Export<'a> {
    state: &'a State,
    dir: &'a Path,
    vault: Option<CardCipher>,
    /// What the files leave out.
    warnings: Vec<String>,
    progress: Box<dyn FnMut(&str)>,
}

/// A CSV file that is being written.
struct Output {
    name: &'static str,
    file: File,
    writer: Writer,
    sha256: Sha256,
    rows: u64,
    sum: Money,
}

impl Output {
    fn create(dir: &Path, name: &'static str, columns: &[&str]) -> io::Result<Self> {
        let file = File::options().write(true).create_new(true).mode(0o600).open(dir.join(name))?;
        Ok(Self { name, file, writer: Writer::new(columns), sha256: Sha256::new(), rows: 0, sum: Money::ZERO })
    }

    /// Appends a row that adds `amount` to the file's sum.
    fn row(&mut self, cells: &[Cell<'_>], amount: Money, progress: &mut dyn FnMut(&str)) -> io::Result<()> {
        self.writer.row(cells);
        self.rows += 1;
        self.sum += amount;
        if self.rows.is_multiple_of(BUFFERED_ROWS) {
            progress(&format!("writing {}: {} rows", self.name, self.rows));
            self.flush()?;
        }
        Ok(())
    }

    fn flush(&mut self) -> io::Result<()> {
        let bytes = self.writer.take();
        self.sha256.update(&bytes);
        self.file.write_all(&bytes)
    }

    fn finish(mut self) -> io::Result<FileEntry> {
        self.flush()?;
        self.file.sync_all()?;
        Ok(FileEntry::of_utf8(&self.sha256.finalize(), self.rows, self.sum.as_fen()))
    }
}

const fn fen(amount: Money) -> Cell<'static> {
    Cell::Number(amount.as_fen())
}

const fn flag(value: bool) -> Cell<'static> {
    Cell::Plain(if value { "true" } else { "false" })
}

impl Export<'_> {
    fn create(&self, file: FileKind) -> io::Result<Output> {
        let all = file.columns();
        let columns = if file == FileKind::Subscribers { &all[..SUBSCRIBER_COLUMNS] } else { all };
        Output::create(self.dir, file.file_name(), columns)
    }

    /// Writes all files, the manifest last, and returns the summary.
    fn write_all(&mut self, printer: &mut Printer) -> io::Result<String> {
        let state = self.state;
        let ported = self.write_ports()?;
        let mut subscribers = self.create(FileKind::Subscribers)?;
        let mut accounts = self.create(FileKind::Accounts)?;
        let mut held = Money::ZERO;
        for subscriber in state.subscribers() {
            let all = subscriber.accounts.into_iter().flatten().filter_map(|id| state.account(id));
            let open: Vec<_> = all.filter(|account| account.status != AccountStatus::Closed).collect();
            if !open.is_empty() {
                self.write_subscriber(&mut subscribers, &subscriber)?;
            }
            for account in open {
                held += account.held;
                self.write_account(&mut accounts, &subscriber, &account)?;
            }
        }
        let mut sps = self.create(FileKind::Sps)?;
        for sp in state.sps() {
            self.write_sp(&mut sps, sp)?;
        }
        let closed = self.write_closed_balances()?;
        let open_orders = self.write_open_orders()?;
        let wallets = accounts.sum;
        printer.line(format!("holds: {held} yuan, in held_fen; open orders: {open_orders}, in open_orders.csv"));
        printer.line(format!("balances of closed accounts: {closed} yuan, in closed_balances.csv"));
        printer.record("held", held.to_string());
        printer.record("open_orders", open_orders);
        printer.record("closed_balances", closed.to_string());
        printer.record("wallets", wallets.to_string());
        let summary = format!(
            "{} has {} subscribers, {} accounts with {wallets} yuan and {} SPs as of {}",
            self.dir.display(),
            subscribers.rows,
            accounts.rows,
            sps.rows,
            state.now()
        );
        let manifest = Manifest {
            source: format!("mpss-{}", state.province()).parse().expect("a short name"),
            cut_off: china_time(state.now()).to_string(),
            files: [ported, subscribers.finish()?, accounts.finish()?, sps.finish()?].map(Some),
        };
        std::fs::write(self.dir.join(MANIFEST), manifest.render())?;
        Ok(summary)
    }

    fn write_ports(&mut self) -> io::Result<FileEntry> {
        let mut output = self.create(FileKind::Ported)?;
        for port in self.state.ports() {
            let cells =
                [Cell::Count(port.msisdn.number()), Cell::Plain(operator_name(port.operator)), Cell::Day(port.day)];
            output.row(&cells, Money::ZERO, &mut self.progress)?;
        }
        output.finish()
    }

    fn write_subscriber(&mut self, output: &mut Output, subscriber: &Subscriber) -> io::Result<()> {
        let state = self.state;
        let msisdn = subscriber.msisdn;
        // An import adds up the rows of a person, so only the first number has the spending.
        let person = state.person_with_code(subscriber.customer_code);
        let is_first = person.is_none_or(|person| person.numbers.first() == Some(&msisdn));
        let (spent, in_year) =
            if is_first { state.counted_spending(subscriber.customer_code) } else { Default::default() };
        let language = Language::from(subscriber.language).to_string();
        let cells = [
            Cell::Count(msisdn.number()),
            Cell::Plain(subscriber.tier.name()),
            Cell::Plain(&language),
            flag(state.loss_report(msisdn).is_some()),
            fen(spent),
            fen(in_year),
        ];
        output.row(&cells, Money::ZERO, &mut self.progress)
    }

    fn write_account(&mut self, output: &mut Output, owner: &Subscriber, account: &Account) -> io::Result<()> {
        let state = self.state;
        let frozen_by = state.frozen_by(account);
        let source = state.link(account.id).map(|link| link.source);
        let card = if let Some(FundingSource::Card(card)) = &source { Some(card) } else { None };
        let funding = match &source {
            None => String::new(),
            Some(FundingSource::Upp) => "upp".to_owned(),
            Some(FundingSource::PhoneBill(billing)) => billing.name().to_owned(),
            Some(FundingSource::Card(card)) if card.pre_freeze => BindingMode::PreFreeze.to_string(),
            Some(FundingSource::Card(_)) => BindingMode::RealTime.to_string(),
        };
        let id = account.id.to_string();
        let bank_name = card.and_then(|card| card.bank_name).map(|name| name.to_string()).unwrap_or_default();
        let balance = account.available + account.held;
        let cells = [
            Cell::Plain(&id),
            Cell::Count(account.msisdn.number()),
            Cell::Plain(account.kind.name()),
            Cell::Plain(if frozen_by.is_some() { "frozen" } else { "active" }),
            fen(balance),
            Cell::Day(account.opened_at.business_day()),
            Cell::Plain(frozen_by.map_or("", FrozenBy::name)),
            flag(account.kind == owner.default_kind),
            fen(state.cash_share(account)),
            fen(account.held),
            fen(account.per_payment_limit),
            fen(account.daily_limit),
            Cell::Plain(&funding),
            Cell::Plain(&bank_name),
            Cell::Plain(card.map_or("", |card| &card.bank)),
            Cell::Plain(card.map_or("", |card| &card.token)),
            Cell::Plain(card.map_or("", |card| &card.last_four)),
        ];
        output.row(&cells, balance, &mut self.progress)
    }

    fn write_sp(&mut self, output: &mut Output, sp: &Sp) -> io::Result<()> {
        let state = self.state;
        let party = Counterparty::Sp(sp.id);
        let credit = |account| Money::fen(i64::try_from(-state.balance(account)).expect("a balance has 64 bits"));
        let owed = credit(LedgerAccount::SpPayable(sp.id));
        let reserve = credit(LedgerAccount::SpReserve(sp.id));
        let reserve_until = state.party(&party).and_then(|row| row.reserves.last()).map(|(day, _)| *day);
        let mut keys = Vec::new();
        for (id, key) in state.sp_keys(sp.id).filter(|(_, key)| key.is_open_at(state.now())) {
            match &key.material {
                SpKeyMaterial::Public(bytes) => {
                    keys.push(format!("{id}:{}:{}", key.algorithm.name(), hex::encode(bytes)))
                }
                SpKeyMaterial::Secret(_) => self.warnings.push(format!("{}: the secret key {id} is left out", sp.id)),
            }
        }
        let payout = state.payout_account(&party, state.payout_account_version(&party));
        let number = payout
            .and_then(|(holder, account)| self.vault.as_ref()?.decrypt_bank_account(holder, &account.number).ok());
        if payout.is_some() && number.is_none() {
            self.warnings.push(format!("{}: the payout account is left out; --config must have the vault key", sp.id));
        }
        let payout = payout.filter(|_| number.is_some());
        let plan = state.fee_plan_on(sp.id, state.open_day());
        let fee = plan.and_then(single_rule);
        if plan.is_some() && fee.is_none() {
            self.warnings.push(format!("{}: the fee plan is left out, because it is more than one rate", sp.id));
        }
        let id = sp.id.to_string();
        let keys = keys.join(" ");
        let cells = [
            Cell::Plain(&id),
            Cell::Named(&sp.name),
            Cell::Plain(&sp.webhook_url),
            fen(owed),
            fen(reserve),
            reserve_until.map_or(Cell::Empty, Cell::Day),
            Cell::Plain(state.grade_of(sp.id).map_or("", |grade| grade.name())),
            Cell::Plain(if sp.suspended { "suspended" } else { "active" }),
            Cell::Plain(&keys),
            Cell::Named(payout.map_or("", |(holder, _)| holder)),
            Cell::Named(payout.map_or("", |(_, account)| &account.bank)),
            Cell::Plain(number.as_ref().map_or("", |number| number.as_str())),
            fee.map_or(Cell::Empty, |rule| Cell::Count(rule.ppm.into())),
            fee.map_or(Cell::Empty, |rule| fen(rule.fixed)),
            fee.map_or(Cell::Empty, |rule| fen(rule.min)),
            fee.and_then(|rule| rule.max).map_or(Cell::Empty, fen),
        ];
        output.row(&cells, owed + reserve, &mut self.progress)
    }

    /// Lists the money that former owners and late refunds have left in closed accounts, and returns its sum.
    fn write_closed_balances(&mut self) -> io::Result<Money> {
        let mut output = Output::create(self.dir, "closed_balances.csv", &["account_id", "msisdn", "balance_fen"])?;
        for account in self.state.accounts().filter(|account| account.status == AccountStatus::Closed) {
            let balance = account.available + account.held;
            if balance.is_positive() {
                let id = account.id.to_string();
                output.row(
                    &[Cell::Plain(&id), Cell::Count(account.msisdn.number()), fen(balance)],
                    balance,
                    &mut self.progress,
                )?;
            }
        }
        output.finish().map(|entry| Money::fen(entry.sum_fen))
    }

    /// Lists the orders that are not final, and returns their number.
    fn write_open_orders(&mut self) -> io::Result<u64> {
        let state = self.state;
        let mut output =
            Output::create(self.dir, "open_orders.csv", &["order_id", "msisdn", "sp_id", "status", "amount_fen"])?;
        for order in state.orders().filter(|order| !order.status.is_final()) {
            let id = order.id.to_string();
            let sp = order.sp.to_string();
            let cells = [
                Cell::Plain(&id),
                Cell::Count(order.msisdn.number()),
                Cell::Plain(&sp),
                Cell::Plain(order.status.name()),
                fen(order.amount),
            ];
            output.row(&cells, order.amount, &mut self.progress)?;
        }
        let busy = state.accounts().filter(|account| account.open_orders > 0).count();
        if busy > 0 {
            self.warnings.push(format!("accounts with an open order, top-up or transfer: {busy}"));
        }
        let in_flight = -state.balance(LedgerAccount::PayoutsInFlight);
        if in_flight != 0 {
            self.warnings.push(format!("payouts of {in_flight} fen are approved and not paid; owed_fen excludes them"));
        }
        output.finish().map(|entry| entry.rows)
    }
}

/// Returns the rule of a plan that the columns of `sps.csv` can express.
fn single_rule(plan: &FeePlan) -> Option<&FeeRule> {
    let [rule] = plan.rules.as_slice() else { return None };
    let is_general = rule.product.is_none() && rule.application.is_none() && rule.tiers.is_empty();
    let is_returned = rule.refund_fee.unwrap_or(plan.refund_fee) == RefundFee::Returned;
    (is_general && is_returned && plan.shares.is_empty()).then_some(rule)
}
