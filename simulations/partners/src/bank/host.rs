//! The bank's side of the UnionPay host profile. Every card has a default balance. A message is identified by type,
//! sender, trace number and transmission time: it is executed once, and duplicates get the same response. A message
//! that arrives after its own reversal is declined. A corporate account is kept like a card, under its number.

use std::collections::{BTreeMap, BTreeSet};

use mpss_domain::{BusinessDay, Money, ProvinceId};
use mpss_gateways::bank::iso8583::{
    AdditionalAmount, Institution, Message, MessageType, MonthDay, MonthDayTime, OriginalData, ResponseCode, Stan,
    Transaction, number,
};

use super::draws::Draws;
use super::profiles::CardProfile;
use crate::books::{Books, NewEntry};

mod disputes;
mod mandates;

/// Default balance of a card: ten thousand yuan.
const BALANCE: Money = Money::yuan(10_000);

/// Transactions that a reversal advice can undo.
const REVERSIBLE: [Transaction; 3] = [Transaction::Purchase, Transaction::PreAuthorization, Transaction::Completion];

/// One card.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CardState {
    /// Available balance.
    pub balance: Money,
    /// Amount on hold.
    pub held: Money,
    /// If `true`, debits are declined.
    pub blocked: bool,
}

impl Default for CardState {
    fn default() -> Self {
        Self { balance: BALANCE, held: Money::ZERO, blocked: false }
    }
}

/// Identity of a message. Trace numbers are unique only per sending institution.
type Key = (MessageType, Stan, MonthDayTime, u64);

/// Kind and amount of the reconciliation entry for a message; `None` for holds and their releases.
type LedgerEffect = Option<(&'static str, Money)>;

/// The ledger entry of one transaction.
#[derive(Debug, Clone)]
struct TransactionRecord {
    transaction: Transaction,
    card: String,
    amount: Money,
    /// Total refunded.
    refunded: Money,
    /// `true` if voided, released or reversed.
    cancelled: bool,
    /// `true` for a hold that was completed.
    completed: bool,
    /// The original transaction, such as the hold that this one completed.
    original: Option<Key>,
    /// The bank's business day.
    day: BusinessDay,
}

/// State of a simulated bank: cards and transactions.
#[derive(Debug, Default)]
pub struct BankHost {
    /// Its fees, and the rates of disputes. A change applies to later transactions.
    pub profile: CardProfile,
    books: Books,
    draws: Draws,
    disputes: disputes::Disputes,
    cards: BTreeMap<String, CardState>,
    /// The references of the active mandates, by account number.
    mandates: BTreeMap<String, BTreeSet<Vec<u8>>>,
    done: BTreeMap<Key, TransactionRecord>,
    responses: BTreeMap<Key, Message>,
    /// Messages to decline if they still arrive, because they were already reversed or confirmed.
    blocked_keys: BTreeMap<Key, ()>,
    /// The replacement of each replaced card.
    replaced: BTreeMap<String, String>,
    approved: u32,
    requests: u64,
    repeated: u64,
    reversed: u64,
}

impl BankHost {
    /// Creates a bank with the default profile. `seed` determines which transactions are disputed.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        Self { draws: Draws(seed), ..Self::default() }
    }

    /// Returns the reconciliation ledger, including the chargebacks that have become due.
    pub fn books(&mut self) -> &mut Books {
        self.book_due_disputes();
        &mut self.books
    }

    /// Processes a message and returns the response, or `None` if the message is itself a response. If `refused` is
    /// set, declines with that code instead of executing.
    pub fn respond(&mut self, request: &Message, refused: Option<ResponseCode>) -> Option<Message> {
        let mut response = request.response()?;
        self.requests += 1;
        self.book_due_disputes();
        let Some(key) = key_of(request) else {
            response.set_response_code(code(b"30"));
            return Some(response);
        };
        if request.network_code().ok().flatten().is_some() {
            response.set_response_code(ResponseCode::APPROVED);
            return Some(response);
        }
        if let Some(known) = self.responses.get(&key) {
            self.repeated += 1;
            return Some(known.clone());
        }
        if request.transaction() == Some(Transaction::BalanceQuery) {
            self.report_balance(request, refused, &mut response);
            return Some(response);
        }
        let is_advice = matches!(key.0, MessageType::ReversalAdvice | MessageType::FinancialAdvice);
        let result = match refused {
            // Injected refusals do not apply to advices, which only report.
            Some(refused) if !is_advice => Err(refused),
            _ => self.execute(key, request),
        };
        match result {
            Ok(moved) => {
                self.approved += 1;
                response.set_response_code(ResponseCode::APPROVED);
                let authorization = format!("{:06}", self.approved % 1_000_000);
                response.set(number::AUTHORIZATION_CODE, authorization.as_bytes()).expect("six digits");
                let day = match moved {
                    Some((kind, amount)) => {
                        let our_id = request.retrieval_reference().unwrap_or_default().to_owned();
                        let customer = province_of(request);
                        let entry = NewEntry { customer, kind, our_id, their_id: authorization, amount };
                        self.book(key, entry, request.account_number().is_none())
                    }
                    None => self.books.day(),
                };
                if let Some(date) = self.settlement_date(day, request) {
                    response.set_settlement_date(date);
                }
            }
            Err(code) => response.set_response_code(code),
        }
        self.responses.insert(key, response.clone());
        Some(response)
    }

    /// Returns field 15: the bank's business day or, without a clock, the date of the request.
    fn settlement_date(&self, day: BusinessDay, request: &Message) -> Option<MonthDay> {
        let [month, day, ..] = day.start().month_to_second_in_china();
        if self.books.has_clock() { MonthDay::new(month, day) } else { request.local_date().ok().flatten() }
    }

    /// Responds to a balance enquiry. The balance is read again for every duplicate.
    fn report_balance(&self, request: &Message, refused: Option<ResponseCode>, response: &mut Message) {
        let card = request.pan().ok().flatten();
        let state = card.as_ref().map(|pan| self.card(pan.digits()));
        let (code, state) = match (refused, state) {
            (Some(refused), _) => (refused, None),
            (None, None) => (code(b"14"), None),
            (None, Some(state)) if state.blocked => (code(b"62"), None),
            (None, Some(state)) => (ResponseCode::APPROVED, Some(state)),
        };
        response.set_response_code(code);
        if let Some(state) = state {
            let amount =
                |amount_type, amount| AdditionalAmount { account_type: *b"00", amount_type, currency: *b"156", amount };
            let amounts = [amount(*b"01", state.balance + state.held), amount(*b"02", state.balance)];
            response.set_additional_amounts(&amounts).expect("a balance fits twelve digits");
        }
    }

    fn execute(&mut self, key: Key, request: &Message) -> Result<LedgerEffect, ResponseCode> {
        let transaction = request.transaction().ok_or(ResponseCode::NOT_SUPPORTED)?;
        let card = match request.account_number() {
            Some(account) if matches!(transaction, Transaction::Entrust | Transaction::EntrustCancel) => {
                return self.change_mandate(account, transaction, request).map(|()| None);
            }
            Some(account) => self.check_account(account, transaction, request).map(|()| account.to_owned())?,
            None => request.pan().ok().flatten().ok_or(code(b"14"))?.digits().to_owned(),
        };
        let amount = request.amount().filter(|amount| amount.is_positive()).ok_or(code(b"13"))?;
        let original = request.original_data().ok().flatten().map(|data| original_key(&data));
        if key.0.is_reversal() {
            return self.reverse(original.ok_or(code(b"30"))?, &card);
        }
        if self.blocked_keys.contains_key(&key) {
            return Err(code(b"12"));
        }
        let mut done = TransactionRecord {
            transaction,
            card: card.clone(),
            amount,
            refunded: Money::ZERO,
            cancelled: false,
            completed: false,
            original,
            day: self.books.day(),
        };
        let mut kind = match transaction {
            Transaction::Purchase => Some("debit"),
            Transaction::Completion => Some("capture"),
            Transaction::PurchaseVoid | Transaction::CompletionVoid => Some("void"),
            Transaction::Refund => Some("refund"),
            Transaction::Payout => Some("credit"),
            _ => None,
        };
        match transaction {
            Transaction::Purchase => {
                let state = self.spendable(&card, amount)?;
                state.balance -= amount;
            }
            Transaction::PreAuthorization => {
                let state = self.spendable(&card, amount)?;
                state.balance -= amount;
                state.held += amount;
            }
            Transaction::Completion => {
                let hold = self.open(original, Transaction::PreAuthorization, &card)?;
                if hold.completed {
                    return Err(code(b"22"));
                }
                if amount > hold.amount {
                    return Err(code(b"61"));
                }
                hold.completed = true;
                let held = hold.amount;
                let state = self.card_mut(&card);
                state.held -= held;
                state.balance += held - amount;
            }
            Transaction::PreAuthorizationVoid => {
                let hold = self.open(original, Transaction::PreAuthorization, &card)?;
                if hold.completed {
                    return Err(code(b"22"));
                }
                hold.cancelled = true;
                let held = hold.amount;
                let state = self.card_mut(&card);
                state.held -= held;
                state.balance += held;
            }
            Transaction::PurchaseVoid | Transaction::CompletionVoid => {
                let (day, kind) = (
                    self.books.day(),
                    if transaction == Transaction::PurchaseVoid {
                        Transaction::Purchase
                    } else {
                        Transaction::Completion
                    },
                );
                let debit = self.open(original, kind, &card)?;
                // After its business day a transaction can be refunded but not voided.
                if debit.day != day {
                    return Err(code(b"12"));
                }
                if debit.amount != amount || debit.refunded.is_positive() {
                    return Err(code(b"64"));
                }
                debit.cancelled = true;
                self.card_mut(&card).balance += amount;
            }
            Transaction::Refund => {
                let debit = self.debit_of(original, &card)?;
                if debit.cancelled {
                    return Err(code(b"22"));
                }
                if debit.refunded + amount > debit.amount {
                    return Err(code(b"64"));
                }
                debit.refunded += amount;
                self.card_mut(&card).balance += amount;
            }
            Transaction::Payout => self.card_mut(&card).balance += amount,
            // Executes the payout if it never arrived, and blocks it if it arrives later.
            Transaction::PayoutConfirmation => {
                let payout = original.ok_or(code(b"30"))?;
                let repeated = (MessageType::FinancialRequest, payout.1, payout.2, payout.3);
                if !self.done.contains_key(&repeated) {
                    self.blocked_keys.insert(repeated, ());
                    kind = Some("credit");
                    self.card_mut(&card).balance += amount;
                }
            }
            _ => return Err(ResponseCode::NOT_SUPPORTED),
        }
        done.cancelled = false;
        self.done.insert(key, done);
        Ok(kind.map(|kind| (kind, amount)))
    }

    fn spendable(&mut self, card: &str, amount: Money) -> Result<&mut CardState, ResponseCode> {
        if self.replaced.contains_key(card) {
            return Err(code(b"41"));
        }
        let state = self.card_mut(card);
        if state.blocked {
            return Err(code(b"62"));
        }
        if state.balance < amount {
            return Err(code(b"51"));
        }
        Ok(state)
    }

    /// Returns the transaction of `kind` on `card`, unless it was voided or reversed.
    fn open(
        &mut self,
        key: Option<Key>,
        kind: Transaction,
        card: &str,
    ) -> Result<&mut TransactionRecord, ResponseCode> {
        let done = key.and_then(|key| self.done.get_mut(&key)).ok_or(code(b"25"))?;
        if done.transaction != kind || done.card != card {
            return Err(code(b"25"));
        }
        if done.cancelled { Err(code(b"22")) } else { Ok(done) }
    }

    /// Returns a purchase or completion on this card or on one that it replaced.
    fn debit_of(&mut self, key: Option<Key>, card: &str) -> Result<&mut TransactionRecord, ResponseCode> {
        let now = self.newest(card).to_owned();
        let key = key.filter(|key| self.done.get(key).is_some_and(|done| self.newest(&done.card) == now));
        let done = key.and_then(|key| self.done.get_mut(&key)).ok_or(code(b"25"))?;
        match done.transaction {
            Transaction::Purchase | Transaction::Completion => Ok(done),
            _ => Err(code(b"12")),
        }
    }

    /// Undoes the original transaction. An original that has not arrived is blocked. Only debits and holds can be
    /// reversed; money that was returned or paid out stays on the card.
    fn reverse(&mut self, original: Key, card: &str) -> Result<LedgerEffect, ResponseCode> {
        match self.done.get(&original) {
            Some(done) if done.card != card => return Err(code(b"25")),
            Some(done) if !REVERSIBLE.contains(&done.transaction) => return Err(ResponseCode::NOT_SUPPORTED),
            _ => {}
        }
        self.blocked_keys.insert(original, ());
        let Some(done) = self.done.get_mut(&original) else { return Ok(None) };
        if std::mem::replace(&mut done.cancelled, true) {
            return Ok(None);
        }
        self.reversed += 1;
        let card = done.card.clone();
        let amount = done.amount;
        let transaction = done.transaction;
        let hold = done.original;
        match transaction {
            Transaction::Purchase => self.card_mut(&card).balance += amount,
            Transaction::PreAuthorization => {
                let state = self.card_mut(&card);
                state.held -= amount;
                state.balance += amount;
            }
            Transaction::Completion => {
                // Restore the hold.
                let held = hold.and_then(|hold| self.done.get_mut(&hold)).map_or(amount, |hold| {
                    hold.completed = false;
                    hold.amount
                });
                let state = self.card_mut(&card);
                state.balance += amount - held;
                state.held += held;
            }
            _ => {}
        }
        Ok(matches!(transaction, Transaction::Purchase | Transaction::Completion).then_some(("void", amount)))
    }

    /// Returns the current state of a card, following replacements.
    #[must_use]
    pub fn card(&self, token: &str) -> CardState {
        self.cards.get(self.newest(token)).copied().unwrap_or_default()
    }

    /// Sets the state of a card.
    pub fn set_card(&mut self, token: &str, state: CardState) {
        *self.card_mut(token) = state;
    }

    /// Replaces a card, moving its balance and holds. The old card declines new debits, but its open transactions can
    /// complete and its purchases can be refunded to the new card.
    pub fn replace_card(&mut self, token: &str, by: &str) {
        let state = self.card(token);
        let old = self.newest(token).to_owned();
        self.cards.remove(&old);
        self.replaced.remove(by);
        if old != by {
            self.replaced.insert(old, by.to_owned());
        }
        self.cards.insert(by.to_owned(), state);
    }

    /// Returns the token at the end of a card's chain of replacements.
    fn newest<'a>(&'a self, token: &'a str) -> &'a str {
        let mut token = token;
        while let Some(by) = self.replaced.get(token) {
            token = by;
        }
        token
    }

    /// Returns the state of the card for `token`, following replacements.
    fn card_mut(&mut self, token: &str) -> &mut CardState {
        let newest = self.newest(token).to_owned();
        self.cards.entry(newest).or_default()
    }

    /// Performs the day cut, after which earlier transactions cannot be voided.
    pub fn cut_day(&mut self) {
        self.books.cut();
    }

    /// Returns the numbers of messages, duplicate messages and reversed transactions.
    #[must_use]
    pub const fn counts(&self) -> (u64, u64, u64) {
        (self.requests, self.repeated, self.reversed)
    }
}

fn code(code: &[u8; 2]) -> ResponseCode {
    ResponseCode::new(code).expect("two digits")
}

/// Returns the sending province, if the institution code is `4802`, a province code and `00`, as in `mpss demo`.
fn province_of(message: &Message) -> Option<String> {
    let institution = message.acquirer()?;
    let province: ProvinceId = institution.digits().strip_prefix("4802")?.strip_suffix("00")?.parse().ok()?;
    (!province.is_national()).then(|| province.to_string())
}

/// Returns a message's key. A repeated advice has the key of the original advice.
fn key_of(message: &Message) -> Option<Key> {
    let kind = match message.kind() {
        MessageType::ReversalAdviceRepeat => MessageType::ReversalAdvice,
        MessageType::FinancialAdviceRepeat => MessageType::FinancialAdvice,
        kind => kind,
    };
    Some((kind, message.stan().ok()??, message.transmission_time().ok()??, value_of(message.acquirer())))
}

/// Returns an institution code as a number, because zero-padded fields lose its leading zeros; 0 if absent.
fn value_of(institution: Option<Institution>) -> u64 {
    institution.and_then(|institution| institution.digits().parse().ok()).unwrap_or_default()
}

fn original_key(data: &OriginalData) -> Key {
    (data.kind, data.stan, data.transmission_time, value_of(data.acquirer()))
}

#[cfg(test)]
mod tests {
    use mpss_gateways::bank::iso8583::{ProcessingCode, TimeOfDay};
    use mpss_secrets::pan::Pan;

    use super::*;

    const CARD: &str = "6212345678901234567";

    fn message(kind: MessageType, processing: ProcessingCode, stan: u32, original: Option<&Message>) -> Message {
        let mut message = Message::new(kind);
        let (date, time) = MonthDay::new(1, 2).zip(TimeOfDay::new(3, 4, 5)).expect("a valid time");
        message.set_transmission_time(MonthDayTime { date, time });
        message.set_stan(Stan::new(stan).expect("in range"));
        message.set_pan(&Pan::new(CARD).expect("a card number"));
        message.set_processing_code(processing);
        message.set_amount(Money::yuan(5)).expect("an amount");
        if let Some(data) = original.and_then(OriginalData::of) {
            message.set_original_data(&data);
        }
        message
    }

    #[test]
    fn reversal_is_approved_only_if_it_moves_the_money_back() {
        let mut bank = BankHost::default();
        let mut send = |request: &Message| {
            let code = bank.respond(request, None).and_then(|response| response.response_code().ok()?);
            (code.expect("a response code"), BALANCE - bank.card(CARD).balance)
        };
        let (buy, refund_code) = (ProcessingCode::PURCHASE, ProcessingCode::VOID_OR_REFUND);
        let purchase = message(MessageType::FinancialRequest, buy, 1, None);
        let refund = message(MessageType::FinancialAdvice, refund_code, 2, Some(&purchase));
        assert_eq!(send(&purchase), (ResponseCode::APPROVED, Money::yuan(5)));
        assert_eq!(send(&refund), (ResponseCode::APPROVED, Money::ZERO));
        let reversal = message(MessageType::ReversalAdvice, refund_code, 3, Some(&refund));
        assert_eq!(send(&reversal), (ResponseCode::NOT_SUPPORTED, Money::ZERO));

        let purchase = message(MessageType::FinancialRequest, buy, 4, None);
        assert_eq!(send(&purchase), (ResponseCode::APPROVED, Money::yuan(5)));
        let reversal = message(MessageType::ReversalAdvice, buy, 5, Some(&purchase));
        assert_eq!(send(&reversal), (ResponseCode::APPROVED, Money::ZERO));
    }
}
