//! The transactions that move subscribers' money.

use mpss_domain::base::encrypted::EncryptedPin;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::command::{self, SmsCode};
use mpss_domain::fulfilment::bills::Bill;
use mpss_domain::fulfilment::lottery::Draw;
use mpss_domain::products::Application;
use mpss_domain::rails::recharge::RechargeCard;
use mpss_domain::{
    AccountKind, AccountSelector, AwardId, Command, Money, Msisdn, OrderId, Outcome, PaymentId, ProductId,
    PurchaseKind, Scope, TransferId,
};

use crate::province::{DAY_MS, PRICE, Province, RIGHT, number, other_province, scrambled};

pub(crate) const SUBSCRIBERS: u64 = 512;

#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Transaction {
    Purchase(AccountKind),
    /// The payment for a purchase in another province.
    RoamingPayment,
    BillPayment,
    Bet,
    UppOrder,
    CashTopUp,
    PushedTopUp,
    BankTopUp,
    Recharge,
    LocalTransfer,
    OutgoingTransfer,
    IncomingTransfer,
    Withdrawal,
    /// The prize of a bet in another province.
    IncomingPrize,
    /// A purchase with a reference of 64 characters.
    ReferencedPurchase,
    /// The refund of an order that was evicted.
    Refund,
    /// The award for a bet that was evicted.
    Award,
}

impl Transaction {
    /// The transactions that need no earlier one.
    pub(crate) const MIX: [Self; 16] = [
        Self::Purchase(AccountKind::StoredValue),
        Self::Purchase(AccountKind::Communication),
        Self::Purchase(AccountKind::Bank),
        Self::RoamingPayment,
        Self::BillPayment,
        Self::Bet,
        Self::UppOrder,
        Self::CashTopUp,
        Self::PushedTopUp,
        Self::BankTopUp,
        Self::Recharge,
        Self::LocalTransfer,
        Self::OutgoingTransfer,
        Self::IncomingTransfer,
        Self::Withdrawal,
        Self::IncomingPrize,
    ];

    /// Returns the number of index entries that may remain. An award has its bet's, its reference, and the digest of the
    /// bet's second eviction.
    pub(crate) const fn entries(self) -> i64 {
        if matches!(self, Self::Award) { 3 } else { 1 }
    }
}

/// A province whose subscribers take turns.
pub(crate) struct Traffic {
    pub(crate) province: Province,
    service: ProductId,
    bills: ProductId,
    lottery: ProductId,
    /// The number of transactions so far.
    count: u64,
}

impl Traffic {
    pub(crate) fn new(mut province: Province) -> Self {
        province.add_subscribers(0..SUBSCRIBERS, |_| true);
        let [service, bills, lottery] =
            [Application::PayPerUse, Application::BillPayment, Application::Lottery].map(|kind| province.publish(kind));
        let draw = Draw { id: "2026131".parse().expect("a draw id"), closes_at: province.now.plus_ms(365 * DAY_MS) };
        province.run(Command::SetDraw(command::SetDraw { product: lottery, draw }));
        province.run(Command::FundPool(command::FundPool { sp: province.sp, amount: Money::yuan(10_000), out: false }));
        Self { province, service, bills, lottery, count: 0 }
    }

    /// Makes the orders that `count` transactions refer to, if any, and waits for their eviction.
    pub(crate) fn prepare(&mut self, transaction: Transaction, count: u64) -> Vec<OrderId> {
        let earlier = match transaction {
            Transaction::Refund => Transaction::Purchase(AccountKind::Bank),
            Transaction::Award => Transaction::Bet,
            _ => return Vec::new(),
        };
        let outcomes = self.run(earlier, count, &[]);
        self.province.wait(DAY_MS);
        self.count = 0;
        outcomes.iter().filter_map(|outcome| if let Outcome::Order(id) = outcome { Some(*id) } else { None }).collect()
    }

    /// Runs `count` transactions to their end. `earlier` is the result of [`Self::prepare`].
    pub(crate) fn run(&mut self, transaction: Transaction, count: u64, earlier: &[OrderId]) -> Vec<Outcome> {
        let mut outcomes = Vec::new();
        let end = self.count + count;
        while self.count < end {
            let serials = self.count..end.min(self.count + SUBSCRIBERS);
            self.count = serials.end;
            let mut commands: Vec<_> = serials.map(|serial| self.command(transaction, serial, earlier)).collect();
            if transaction == Transaction::Withdrawal {
                self.enter_codes(&mut commands);
            }
            outcomes.extend(self.province.run_all(&commands));
        }
        outcomes
    }

    /// Requests the SMS code of each withdrawal, and puts it into the command.
    fn enter_codes(&mut self, withdrawals: &mut [Command]) {
        self.province.try_all(withdrawals);
        self.province.serve_outbox();
        for (command, code) in withdrawals.iter_mut().zip(std::mem::take(&mut self.province.codes)) {
            let Command::Withdraw(withdrawal) = command else { panic!("{command:?}") };
            withdrawal.code = SmsCode::Entered(code);
        }
    }

    fn command(&self, transaction: Transaction, serial: u64, earlier: &[OrderId]) -> Command {
        let province = &self.province;
        let subscriber = serial % SUBSCRIBERS;
        let msisdn = number(subscriber);
        let account = province.wallet(subscriber);
        let amount = PRICE;
        let stranger = Msisdn::new(18_000_000_000 + serial).expect("11 digits");
        let foreign_bits = OrderId::issue(province.now, other_province(), serial as u16).bits();
        let reference = format!("{serial:020}");
        let from_wallet = |product, kind| province.purchase(subscriber, product, AccountKind::StoredValue, kind);
        let transfer = |payee, payee_home| {
            Command::Transfer(command::TransferOrder {
                payer: msisdn,
                payee,
                payee_home,
                epoch: 0,
                amount,
                password_check: RIGHT,
            })
        };
        match transaction {
            Transaction::Purchase(from) => province.purchase(subscriber, self.service, from, PurchaseKind::Plain),
            Transaction::ReferencedPurchase => {
                let Command::PlaceOrder(plain) = from_wallet(self.service, PurchaseKind::Plain) else { unreachable!() };
                let reference = format!("{serial:064}").parse().expect("a reference");
                Command::PlaceOrder(command::Purchase { reference: Some(Box::new(reference)), ..plain })
            }
            Transaction::RoamingPayment => Command::Pay(Box::new(command::PayRequest {
                payment: PaymentId::from_bits(foreign_bits),
                order: OrderId::from_bits(foreign_bits),
                serving: other_province(),
                msisdn,
                epoch: 0,
                scope: Scope::Roaming,
                location: other_province(),
                account: AccountSelector::Kind(AccountKind::StoredValue),
                amount,
                title: "商品名称".into(),
                password_check: RIGHT,
                kind: command::PaymentKind::Plain,
            })),
            Transaction::BillPayment => {
                let bill = Bill { number: reference.parse().expect("a bill number"), amount, customer: None };
                from_wallet(self.bills, PurchaseKind::Bill { bill: Box::new(bill), without_password: false })
            }
            Transaction::Bet => from_wallet(self.lottery, PurchaseKind::Plain),
            Transaction::UppOrder => Command::PayUpp(Box::new(command::PayUpp {
                number: reference.parse().expect("a UPP number"),
                msisdn,
                kind: Some(AccountKind::StoredValue),
                amount,
                title: "商品名称".into(),
                password_check: RIGHT,
            })),
            Transaction::CashTopUp => Command::TopUpCash(command::TopUpCash { account, amount }),
            Transaction::PushedTopUp => {
                Command::PushTopUp(command::PushTopUp { msisdn, amount, reference, bank_name: None })
            }
            Transaction::BankTopUp => {
                Command::TopUpByBank(Box::new(command::TopUpByBank { account, amount, password_check: RIGHT }))
            }
            Transaction::Recharge => Command::TopUpByCard(command::TopUpByCard {
                account,
                card: RechargeCard::new(scrambled(serial)),
                pin: EncryptedPin::new(vec![1; 60]),
                requester: Some(msisdn),
            }),
            Transaction::LocalTransfer => transfer(number((subscriber + 1) % SUBSCRIBERS), province.state.province()),
            Transaction::OutgoingTransfer => transfer(stranger, other_province()),
            Transaction::IncomingTransfer => Command::CreditTransfer(command::CreditTransfer {
                transfer: TransferId::from_bits(foreign_bits),
                payer: stranger,
                payee: msisdn,
                amount,
                epoch: 0,
            }),
            Transaction::Withdrawal => Command::Withdraw(command::Withdraw {
                account,
                amount,
                password_check: RIGHT,
                code: SmsCode::New(123_456),
            }),
            Transaction::IncomingPrize => Command::CreditAward(command::CreditAward {
                award: AwardId::from_bits(foreign_bits),
                order: OrderId::from_bits(foreign_bits),
                msisdn,
                amount,
                requested_kind: AccountKind::Bank,
                epoch: 0,
            }),
            Transaction::Refund => Command::RefundOrder(command::RefundOrder {
                order: earlier[serial as usize],
                amount,
                note: String::new(),
            }),
            Transaction::Award => Command::RequestAward(command::RequestAward {
                sp: province.sp,
                reference,
                key: scrambled(serial),
                order: earlier[serial as usize],
                msisdn,
                prize: amount,
                requested_kind: AccountKind::StoredValue,
            }),
        }
    }
}
