//! The documented precedence of refusals: for every pair of faults, the earlier refusal is returned.

use mpss_domain::NumberPlan;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::number_plan::NumberRange;
use mpss_domain::orders::pay_request::PayRequest;
use mpss_domain::{
    AccountSelector, BusinessDay, Channel, Command, CommandEnvelope, Money, Operator, OrderId, Outcome, PasswordCheck,
    PaymentId, ProductId, ProvinceId, Request, Scope, SpId, command,
};

use crate::properties::card_vault::card;
use crate::properties::world::{RIGHT, START, STORED_VALUE, WRONG, World, buying, code_of, msisdn, province};

/// A purchase into which faults can be injected.
struct Attempt {
    world: World,
    sp: SpId,
    key: u128,
    buyer: mpss_domain::Msisdn,
    home: ProvinceId,
    location: ProvinceId,
    product: ProductId,
    /// The initial product, which sells cards from the vault.
    cards: ProductId,
    quantity: u32,
    account: AccountSelector,
    password_check: PasswordCheck,
}

/// A fault: the expected refusal code and the function that injects it.
type Fault = (&'static str, fn(&mut Attempt));

/// The faults in order of precedence. Faults of equal rank are mutually exclusive.
const FAULTS: [(u8, Fault); 19] = [
    (0, ("duplicate_request", |a| a.key = 1)),
    (1, ("amount_out_of_range", |a| a.quantity = 0)),
    (1, ("amount_out_of_range", |a| a.quantity = u32::MAX)),
    (2, ("unknown_number", |a| a.buyer = msisdn(99, 0))),
    (
        2,
        ("foreign_operator", |a| {
            let port = Command::RecordLineEvent(command::RecordLineEvent {
                msisdn: a.buyer,
                sequence: 1,
                event: command::LineEvent::Ported(Operator::ChinaUnicom),
            });
            a.world.submit(port);
        }),
    ),
    (2, ("not_home", |a| a.buyer = msisdn(51, 0))),
    (3, ("product_not_found", |a| a.product = ProductId::issue(START, province(44), 999))),
    (
        4,
        ("product_not_published", |a| {
            a.world.submit(Command::WithdrawProduct(command::WithdrawProduct { product: a.product }));
        }),
    ),
    (
        5,
        ("sp_suspended", |a| {
            a.world.submit(Command::SetSpSuspended(command::SetSpSuspended { sp: a.sp, suspended: true }));
        }),
    ),
    (
        6,
        ("not_visible", |a| {
            let product = a.world.publish_unless_suspended(a.sp);
            a.product = product.unwrap_or(a.product);
        }),
    ),
    (
        7,
        ("out_of_stock", |a| {
            let home = province(44);
            for quantity in [80, 10] {
                a.world.submit(buying(msisdn(44, 1), home, home, a.cards, quantity));
            }
        }),
    ),
    (
        8,
        ("password_locked", |a| {
            let account = a.world.state.select_account(a.buyer, STORED_VALUE).map(|account| account.id);
            for _ in 0..5 {
                let Some(account) = account else { return };
                a.world.submit(Command::FreezeAccount(command::FreezeAccount {
                    account,
                    password_check: WRONG,
                    until: None,
                }));
            }
        }),
    ),
    (9, ("password_changed", |a| a.password_check.verifier_version = 7)),
    (10, ("wrong_password", |a| a.password_check.matches = false)),
    (11, ("account_not_found", |a| a.account = AccountSelector::Kind(mpss_domain::AccountKind::Bank))),
    (
        12,
        ("account_frozen", |a| {
            if let Some(account) = a.world.state.select_account(a.buyer, STORED_VALUE).map(|account| account.id) {
                a.world.submit(Command::FreezeAccount(command::FreezeAccount {
                    account,
                    password_check: RIGHT,
                    until: None,
                }));
            }
        }),
    ),
    (13, ("per_payment_limit_exceeded", |a| a.raise(51))),
    (14, ("daily_limit_exceeded", |a| a.raise(45))),
    (15, ("insufficient_funds", |a| a.raise(35))),
];

impl World {
    /// Publishes a roaming product, which local subscribers cannot see. Returns `None` for a suspended SP, which cannot
    /// upload.
    fn publish_unless_suspended(&mut self, sp: SpId) -> Option<ProductId> {
        (!self.state.sp(sp).expect("admitted").suspended).then(|| self.publish(sp, Scope::Roaming, Money::yuan(1)))
    }
}

impl Attempt {
    /// Returns a valid purchase: a balance of 30.00, 10.00 used of a daily limit of 50.00, and 90 cards in stock.
    fn new() -> Self {
        let mut world = World::new(44);
        let home = province(44);
        let range = |code: u8| NumberRange {
            first: msisdn(code, 0).prefix(),
            last: msisdn(code, 999_999).prefix(),
            province: province(code),
            operator: Operator::ChinaTelecom,
        };
        let plan = NumberPlan { epoch: 1, ranges: vec![range(44), range(51)] }.into();
        world.submit(Command::InstallNumberPlan(Box::new(plan)));
        let product = world.publish_cards(Scope::Local);
        let sp = world.state.product(product).expect("published").terms().sp;
        let expires = BusinessDay(START.business_day().0 + 1);
        let lines = (0..100).map(|number| card(50_000_000 + number, expires)).collect();
        let batch = "all".parse().expect("a batch id");
        world.submit(Command::LoadCards(command::LoadCards { product, batch, content: 1, lines }));
        let account = world.open(msisdn(44, 0), Some((50, 50)));
        world.top_up(account, 40);
        let other = world.open(msisdn(44, 1), None);
        world.top_up(other, 100);
        let mut first = Self {
            world,
            sp,
            key: 1,
            buyer: msisdn(44, 0),
            home,
            location: home,
            product,
            cards: product,
            quantity: 10,
            account: STORED_VALUE,
            password_check: RIGHT,
        };
        assert_eq!(code_of(&first.place()), "ok");
        Self { key: 2, quantity: 1, ..first }
    }

    /// Raises the quantity, unless another fault has set it to zero.
    fn raise(&mut self, quantity: u32) {
        if self.quantity > 0 {
            self.quantity = self.quantity.max(quantity);
        }
    }

    fn place(&mut self) -> Outcome {
        let command = Command::PlaceOrder(command::Purchase {
            msisdn: self.buyer,
            home: self.home,
            epoch: 1,
            location: self.location,
            product: self.product,
            quantity: self.quantity,
            amount: None,
            reference: None,
            account: self.account,
            channel: Channel::App,
            password_check: Some(self.password_check),
            kind: command::PurchaseKind::Plain,
        });
        // The content hash of a request excludes the password.
        let request = Request { key: self.key, content: u64::from(self.quantity) };
        self.world.batch(vec![CommandEnvelope::new(Some(request), command)]).replies.remove(0).outcome
    }
}

#[test]
fn purchase_with_two_faults_returns_earlier_refusal() {
    assert_eq!(code_of(&Attempt::new().place()), "ok", "without a fault the purchase succeeds");
    for (at, (position, (earlier, fault))) in FAULTS.iter().enumerate() {
        let mut alone = Attempt::new();
        fault(&mut alone);
        assert_eq!(code_of(&alone.place()), *earlier, "alone");
        for (later_position, (later, other)) in &FAULTS[at + 1..] {
            if position == later_position {
                continue;
            }
            // One fault may prevent the injection of the other, so both orders are tried.
            let mut both = Attempt::new();
            other(&mut both);
            fault(&mut both);
            let first = code_of(&both.place());
            let mut both = Attempt::new();
            fault(&mut both);
            other(&mut both);
            let second = code_of(&both.place());
            assert!(
                first == *earlier && second == *earlier || with_faults(earlier, later, first, second),
                "{earlier} comes before {later}, got {first} and {second}"
            );
        }
    }
}

/// Returns `true` for pairs that can be injected in only one order, because the invisible product replaces the unknown
/// or unpublished one, if that order gave the expected refusal.
fn with_faults(earlier: &str, later: &str, first: &str, second: &str) -> bool {
    matches!((earlier, later), ("product_not_found" | "product_not_published", "not_visible"))
        && (first == earlier || second == earlier)
}

#[test]
fn roaming_payment_with_two_faults_returns_earlier_refusal() {
    // Each fault is the expected refusal code and a function that modifies the request or the state.
    type PaymentFault = (&'static str, fn(&mut World, &mut PayRequest));
    let faults: [PaymentFault; 9] = [
        ("amount_out_of_range", |_, pay| pay.amount = Money::fen(-1)),
        ("wrong_platform_for_scope", |_, pay| pay.scope = Scope::National),
        ("password_changed", |_, pay| {
            pay.password_check = PasswordCheck { verifier_version: 7, matches: false, by_owner: false }
        }),
        ("wrong_password", |_, pay| pay.password_check = WRONG),
        ("account_not_found", |_, pay| pay.account = AccountSelector::Kind(mpss_domain::AccountKind::Bank)),
        ("account_frozen", |world, pay| {
            let account = world.state.select_account(pay.msisdn, STORED_VALUE).expect("opened").id;
            world.submit(Command::FreezeAccount(command::FreezeAccount {
                account,
                password_check: RIGHT,
                until: None,
            }));
        }),
        ("per_payment_limit_exceeded", |_, pay| pay.amount = Money::yuan(51)),
        ("insufficient_funds", |_, pay| pay.amount = Money::yuan(45)),
        ("not_visible", |_, pay| pay.location = province(44)),
    ];
    for (at, (earlier, fault)) in faults.iter().enumerate() {
        for (later, other) in &faults[at..] {
            let mut world = World::new(44);
            let account = world.open(msisdn(44, 0), Some((50, 50)));
            world.top_up(account, 40);
            let mut pay = PayRequest {
                payment: PaymentId::issue(START, province(51), 1),
                order: OrderId::issue(START, province(51), 1),
                serving: province(51),
                msisdn: msisdn(44, 0),
                epoch: 0,
                scope: Scope::Roaming,
                location: province(51),
                account: STORED_VALUE,
                amount: Money::yuan(1),
                title: "product".into(),
                password_check: RIGHT,
                kind: command::PaymentKind::Plain,
            };
            // Inject the later fault first, so that the earlier one wins if both set the same field.
            other(&mut world, &mut pay);
            fault(&mut world, &mut pay);
            let response = world.submit(Command::Pay(Box::new(pay)));
            assert_eq!(code_of(&response), *earlier, "{earlier} comes before {later}");
        }
    }
}
