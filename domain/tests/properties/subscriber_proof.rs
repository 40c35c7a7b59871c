//! What a caller without the subscriber's password or phone can guess and learn.

use mpss_domain::base::ids::IssuedId;
use mpss_domain::orders::confirmation::{CONFIRM_WITHIN_MS, ConfirmationRequest, OPEN_MAX};
use mpss_domain::orders::pay_request::{PayRequest, PaymentKind};
use mpss_domain::{
    AccountKind, AccountSelector, Command, Money, Msisdn, OrderId, Outcome, PaymentId, ProductId, Purchase,
    PurchaseKind, Scope, command,
};
use mpss_mutants::Mutant;

use crate::properties::world::{RIGHT, STORED_VALUE, WRONG, World, buying, code_of, msisdn, province};

const TERMS: ConfirmationRequest = ConfirmationRequest { code: 500_000, reserve: false };

/// A caller who places orders of 64.00 for the victim's number.
struct Attacker {
    world: World,
    victim: Msisdn,
    account: AccountSelector,
    product: ProductId,
    serial: u16,
}

impl Attacker {
    /// Creates a victim with this balance in yuan, or without an account.
    fn new(mut world: World, balance: Option<i64>) -> Self {
        let (victim, sp) = (msisdn(44, 0), world.admit());
        let product = world.publish(sp, Scope::Local, Money::yuan(64));
        if let Some(balance) = balance {
            let account = world.open(victim, None);
            world.top_up(account, balance);
        }
        Self { world, victim, account: STORED_VALUE, product, serial: 0 }
    }

    fn order_locally(&mut self, kind: PurchaseKind) -> Outcome {
        let Command::PlaceOrder(usual) = buying(self.victim, province(44), province(44), self.product, 1) else {
            unreachable!("a purchase")
        };
        let purchase = Purchase { kind, account: self.account, password_check: Some(WRONG), ..usual };
        self.world.submit(Command::PlaceOrder(purchase))
    }

    fn order_roaming(&mut self, kind: PaymentKind) -> Outcome {
        self.serial += 1;
        let request = PayRequest {
            payment: PaymentId::issue(self.world.at, province(51), self.serial),
            order: OrderId::issue(self.world.at, province(51), self.serial),
            serving: province(51),
            msisdn: self.victim,
            epoch: 0,
            scope: Scope::Roaming,
            location: province(51),
            account: self.account,
            amount: Money::yuan(64),
            title: "product".into(),
            password_check: WRONG,
            kind,
        };
        self.world.submit(Command::Pay(Box::new(request)))
    }

    /// Requests a confirmation: at home in even rounds, from another province in odd ones.
    fn request(&mut self, round: usize) -> Outcome {
        if round.is_multiple_of(2) {
            self.order_locally(PurchaseKind::Confirmed(TERMS))
        } else {
            self.order_roaming(PaymentKind::Confirmed { merchant: "shop".into(), confirmation: TERMS })
        }
    }

    fn reply(&self, order: Option<OrderId>, code: u32, agreed: bool) -> Command {
        Command::Confirm(command::Confirm { msisdn: self.victim, order, code, agreed })
    }

    /// Sends a wrong code. Returns how many of the 10^6 codes would have paid instead, by trying each code that was
    /// sent on a copy of the state.
    fn guess(&mut self, names_order: bool) -> usize {
        self.world.log.clear();
        let open: Vec<_> = self.world.state.confirmations_of(self.victim).map(|row| (row.order, row.code)).collect();
        let order = open.first().filter(|_| names_order).map(|row| row.0);
        let pays = |code: u32| code_of(&self.world.clone().submit(self.reply(order, code, true))) == "ok";
        let chances = open.iter().filter(|row| pays(row.1)).count();
        let wrong = self.reply(order, 0, true);
        self.world.submit(wrong);
        chances
    }

    /// Guesses 40 times with up to `open` orders pending, then waits a day. Returns the sum of the chances.
    fn attack_for_a_day(&mut self, open: usize, names_order: fn(usize) -> bool) -> usize {
        let mut chances = 0;
        for round in 0..40 {
            let pending = self.world.state.confirmations_of(self.victim).count();
            for more in pending..open {
                self.request(round + more);
            }
            chances += self.guess(names_order(round));
        }
        self.wait(86_400_000);
        chances
    }

    fn wait(&mut self, ms: u64) {
        self.world.at = self.world.at.plus_ms(ms);
        self.world.submit(Command::Tick);
        assert_eq!(self.world.state.check_all(), Ok(()));
    }

    /// Sends every kind of request until past all limits, and returns the response codes.
    fn probe(mut self) -> Vec<&'static str> {
        let mut outcomes = Vec::new();
        for round in 0..24 {
            outcomes.push(self.request(round));
            let order = self.world.state.confirmations_of(self.victim).next().map(|row| row.order);
            let wrong = self.reply(order, 0, true);
            outcomes.push(self.world.submit(wrong));
            outcomes.push(self.order_roaming(PaymentKind::Bill { customer: None, without_password: true }));
            outcomes.push(self.order_roaming(PaymentKind::Plain));
            outcomes.push(self.order_locally(PurchaseKind::Plain));
            let sign_in = command::CheckPassword { msisdn: self.victim, password_check: WRONG };
            outcomes.push(self.world.submit(Command::CheckPassword(sign_in)));
            self.wait(if round == 22 { 86_400_000 } else { CONFIRM_WITHIN_MS });
        }
        outcomes.iter().map(code_of).collect()
    }
}

#[test]
fn confirmation_code_is_guessed_with_at_most_25_chances_in_a_million_per_day() {
    let mut attacker = Attacker::new(World::new(44), Some(100));
    for open in 1..=OPEN_MAX {
        assert_eq!(attacker.attack_for_a_day(open, |_| true), 10, "anonymously, with {open} orders");
        assert_eq!(attacker.attack_for_a_day(open, |_| false), 15 / open * open, "by SMS, with {open} orders");
        let both = attacker.attack_for_a_day(open, |round| round.is_multiple_of(2));
        assert_eq!(both, 10 + 15 / open * open, "both ways, with {open} orders");
    }
}

#[test]
fn number_gets_20_confirmation_sms_per_day_besides_those_it_answers() {
    let mut attacker = Attacker::new(World::new(44), Some(100));
    for round in 0..30 {
        attacker.request(round);
        let decline = attacker.reply(None, TERMS.code, false);
        assert_eq!(code_of(&attacker.world.submit(decline)), "ok");
    }
    for round in 0..30 {
        assert_eq!(code_of(&attacker.request(round)), if round < 20 { "ok" } else { "sms_limit_reached" });
        attacker.wait(CONFIRM_WITHIN_MS);
    }
}

#[test]
fn responses_without_proof_do_not_depend_on_the_account() {
    let with = |balance: Option<i64>| Attacker::new(World::new(44), balance);
    let expected = with(Some(64)).probe();
    for limit in ["password_locked", "sms_codes_locked", "sms_limit_reached"] {
        assert!(expected.contains(&limit), "{limit}");
    }
    assert_eq!(with(Some(63)).probe(), expected, "insufficient funds");
    assert_eq!(with(None).probe(), expected, "no subscriber");
    let other_kind = Attacker { account: AccountSelector::Kind(AccountKind::Bank), ..with(Some(64)) };
    assert_eq!(other_kind.probe(), expected, "no account of the kind");
    let mut frozen = with(Some(64));
    let account = frozen.world.state.select_account(frozen.victim, STORED_VALUE).expect("opened").id;
    frozen.world.submit(Command::FreezeAccount(command::FreezeAccount { account, password_check: RIGHT, until: None }));
    assert_eq!(frozen.probe(), expected, "frozen");
}

/// Each effect adds log entries, which a caller can count by the log index of its responses.
#[test]
fn effects_without_proof_do_not_depend_on_the_account() {
    for balance in [Some(64), Some(63), None] {
        let mut attacker = Attacker::new(World::new(44), balance);
        let before = attacker.world.state.row_counts().effects;
        let mut queued = Vec::new();
        for round in 0..9 {
            match round {
                0 | 1 | 8 => attacker.request(round),
                2 | 3 => attacker.order_roaming(PaymentKind::Plain),
                _ => attacker.order_locally(PurchaseKind::Plain),
            };
            queued.push(attacker.world.state.row_counts().effects - before);
        }
        // One SMS per confirmation, and one for the fifth wrong password.
        assert_eq!(queued, [1, 2, 2, 2, 2, 2, 3, 3, 4], "balance {balance:?}");
    }
}

#[test]
fn unlimited_guesses_and_revealed_accounts_are_detected() {
    let with = |mutant: Mutant, balance: Option<i64>| {
        mutant.plant();
        Attacker::new(World::new(44), balance)
    };
    assert_eq!(with(Mutant::SmsCodesUnlimited, Some(100)).attack_for_a_day(OPEN_MAX, |_| false), 200);
    let probe = |balance| with(Mutant::AccountRevealedBeforeProof, balance).probe();
    assert_ne!(probe(None), probe(Some(64)));
}

#[test]
fn account_opened_without_the_code_is_detected() {
    for mutant in [None, Some(Mutant::AccountOpenedWithoutProof)] {
        let mut world = World::new(44);
        mutant.into_iter().for_each(Mutant::plant);
        let Command::OpenAccount(opening) = crate::properties::world::opening(msisdn(44, 0), None) else {
            unreachable!("an opening")
        };
        let code = command::SmsCode::Entered(0);
        world.submit(Command::OpenAccountByCode(Box::new(command::OpenAccountByCode { opening, code })));
        assert_eq!(world.state.subscriber(msisdn(44, 0)).is_some(), mutant.is_some());
    }
}
