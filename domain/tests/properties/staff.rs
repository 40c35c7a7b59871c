//! Permissions, maker-checker and the audit log, as enforced by the state machine.

use mpss_domain::audit::tree::{Tree, leaf};
use mpss_domain::base::sealed::SealedSpSecret;
use mpss_domain::command::*;
use mpss_domain::number_plan::{NumberRange, Operator};
use mpss_domain::products::Application;
use mpss_domain::sps::keys::{SpKeyAlgorithm, SpKeyMaterial};
use mpss_domain::staff::people::PersonChange;
use mpss_domain::staff::sign_in::SignInVerdict;
use mpss_domain::staff::{ActStatus, Actor, DAY_MS, Factors, Grant, Holder, Name, Role};
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{AccountId, AccountKind, ActId, Command, Money, OrderId, Outcome, Scope, SpId};
use proptest::prelude::*;

use crate::properties::world::{World, buying, msisdn, province};

const PEOPLE: [(&str, Role); 6] = [
    ("mei", Role::Service1),
    ("chen", Role::Service2),
    ("lu", Role::Service2),
    ("cai", Role::Finance),
    ("an", Role::Security),
    ("bao", Role::Security),
];

fn name(text: &str) -> Name {
    text.parse().expect("a name")
}

/// Parses an actor: `mei` is a staff user, `mei-script` her token, and `counter` an agent's token.
fn actor(text: &str) -> Actor {
    if text.ends_with("-script") || text == "counter" { Actor::Token(name(text)) } else { Actor::Person(name(text)) }
}

fn grant(role: Role) -> Grant {
    Grant { roles: vec![role], ..Grant::default() }
}

fn change(whom: &str, change: PersonChange) -> Verb {
    Verb::ChangePerson(Box::new(ChangePerson { name: name(whom), change }))
}

fn token(text: &str, holder: Holder) -> Verb {
    Verb::MakeToken(Box::new(MakeToken {
        name: name(text),
        digest: leaf(text.as_bytes()),
        holder,
        from: Vec::new(),
        days: 90,
    }))
}

fn enrol(text: &str) -> Verb {
    let factors = Factors { sealed: String::new(), recovery_codes: vec![[7; 32]] };
    Verb::Enrol(Box::new(Enrol { name: name(text), invitation: [1; 32], factors }))
}

/// A province with the users in `PEOPLE`, a token for each, and a delivered order of 100.00.
struct Fixture {
    world: World,
    account: AccountId,
    sp: SpId,
    order: OrderId,
    lines: Vec<String>,
    asked: Vec<ActId>,
}

impl Fixture {
    fn new() -> Self {
        let mut world = World::new(44);
        let (account, sp) = (world.open(msisdn(44, 0), Some((100, 1_000))), world.admit());
        world.top_up(account, 100);
        let product = world.publish(sp, Scope::Local, Money::yuan(100));
        let Outcome::Order(order) = world.ask(buying(msisdn(44, 0), province(44), province(44), product, 1)) else {
            panic!("no order")
        };
        world.ask(Verb::RecordDeliveries(RecordDeliveries { answers: vec![(order, true)] }));
        let mut fixture = Self { world, account, sp, order, lines: Vec::new(), asked: Vec::new() };
        for (who, role) in PEOPLE {
            let script = token(&format!("{who}-script"), Holder::Script { maker: name(who), roles: vec![role] });
            for verb in [change(who, PersonChange::Add(grant(role), [1; 32])), enrol(who), script] {
                assert_eq!(fixture.apply(verb), "done");
            }
        }
        fixture
    }

    fn apply(&mut self, command: impl Into<Command>) -> &'static str {
        let applied = self.world.batch(vec![command.into()]);
        for record in applied.journal {
            if let JournalBody::Audited { line, .. } = record.body {
                self.lines.push(line);
            }
        }
        match applied.replies[0].outcome {
            Outcome::Refused(refusal) => refusal.code(),
            Outcome::ActWaits(id) => {
                self.asked.push(id);
                "waits"
            }
            _ => "done",
        }
    }

    fn ask(&mut self, by: &str, verb: Verb) -> &'static str {
        self.apply(Command::staff(actor(by), verb))
    }

    fn refund(&mut self, by: &str, yuan: i64) -> &'static str {
        self.ask(
            by,
            Verb::RefundOrder(RefundOrder {
                order: self.order,
                amount: Money::yuan(yuan),
                note: "重复\"扣款\"".into(),
            }),
        )
    }

    fn decide(&mut self, by: &str, place: usize, approved: bool) -> &'static str {
        self.ask(by, Verb::DecideAct(Box::new(DecideAct { act: self.asked[place], approved, reason: String::new() })))
    }

    fn refunded(&self) -> Money {
        self.world.state.order(self.order).expect("it is retained").refunded
    }

    fn wait(&mut self, ms: u64) {
        self.world.at = self.world.at.plus_ms(ms);
    }

    fn sign_in(&mut self, verdict: SignInVerdict) -> bool {
        let judged_at = self.world.state.person(name("mei")).expect("a user").sessions_from;
        self.apply(Verb::SignIn(Box::new(SignIn { name: name("mei"), address: String::new(), judged_at, verdict })))
            == "done"
    }
}

#[test]
fn approved_refund_runs_once_and_matches_golden_audit_record() {
    let mut fixture = Fixture::new();
    assert_eq!(
        [fixture.refund("cai", 60), fixture.refund("lu", 101), fixture.refund("lu-script", 60)],
        ["not_permitted", "refund_exceeds_paid", "waits"]
    );
    let refused = ["lu", "lu-script", "chen-script", "mei"].map(|by| fixture.decide(by, 0, true));
    assert_eq!(refused, ["decided_by_maker", "decided_by_maker", "not_permitted", "not_permitted"]);
    assert_eq!(fixture.refunded(), Money::ZERO);
    assert_eq!(fixture.decide("chen", 0, true), "done");
    assert_eq!(fixture.lines.last().expect("a line"), include_str!("audit_line.json").trim_end());
    assert_eq!((fixture.decide("chen", 0, true), fixture.refunded()), ("act_decided", Money::yuan(60)));
}

#[test]
fn approval_request_expires_after_a_day_and_is_pruned_after_a_week() {
    let mut fixture = Fixture::new();
    fixture.refund("mei", 60);
    fixture.wait(DAY_MS);
    assert_eq!(fixture.decide("chen", 0, true), "act_lapsed", "also before a tick");
    fixture.apply(Verb::Tick);
    assert!(fixture.lines.last().expect("a line").contains(r#""outcome":"lapsed""#));
    assert_eq!(fixture.world.state.asked_act(fixture.asked[0]).map(|row| row.status), Some(ActStatus::Lapsed));
    fixture.wait(6 * DAY_MS);
    fixture.apply(Verb::Tick);
    assert_eq!((fixture.decide("chen", 0, true), fixture.refunded()), ("act_not_found", Money::ZERO));
}

#[test]
fn award_approval_request_waits_until_decided_and_is_audited() {
    let mut fixture = Fixture::new();
    let (sp, winner, prize) = (fixture.sp, msisdn(44, 0), Money::yuan(10_000));
    fixture.world.top_up(fixture.account, 2);
    let bet = fixture.world.publish_as(sp, Application::Lottery, Scope::Local, Money::yuan(2));
    let Outcome::Order(order) = fixture.world.ask(buying(winner, province(44), province(44), bet, 1)) else {
        panic!("no order")
    };
    fixture.apply(Verb::RecordDeliveries(RecordDeliveries { answers: vec![(order, true)] }));
    fixture.apply(Verb::FundPool(FundPool { sp, amount: prize, out: false }));
    let wanted = AccountKind::StoredValue;
    let award = AskAward { sp, reference: "1".into(), key: 1, order, msisdn: winner, prize, wanted };
    assert_eq!(fixture.ask("cai", Verb::AskAward(award)), "done");
    let request = fixture.world.state.awards().find_map(|award| award.approval).expect("an approval request");
    let record = fixture.lines.last().expect("a record");
    assert!(record.contains(r#""outcome":"asked""#) && record.contains(&request.to_string()), "{record}");

    fixture.wait(8 * DAY_MS);
    fixture.apply(Verb::Tick);
    assert_eq!(fixture.world.state.prize_pool(sp), Money::ZERO);
    assert_eq!(fixture.world.decide(request, false), Outcome::Done);
    assert_eq!(fixture.world.state.prize_pool(sp), prize);
    fixture.wait(6 * DAY_MS);
    fixture.apply(Verb::Tick);
    assert!(fixture.world.state.asked_act(request).is_none());
}

#[test]
fn accumulated_small_refunds_need_finance_approval() {
    let mut fixture = Fixture::new();
    (0..11).for_each(|_| assert_eq!(fixture.refund("mei", 99), "waits"));
    assert_eq!([fixture.decide("cai", 9, true), fixture.decide("chen", 10, true)], ["not_permitted"; 2]);
    assert_eq!([fixture.decide("cai", 10, true), fixture.decide("chen", 9, true)], ["done", "refund_exceeds_paid"]);
}

#[test]
fn conflict_of_interest_and_foreign_sp_are_refused() {
    let mut fixture = Fixture::new();
    fixture.apply(change("chen", PersonChange::Grant(Grant { msisdn: Some(msisdn(44, 0)), ..grant(Role::Service2) })));
    assert_eq!(
        [fixture.refund("chen", 1), fixture.refund("mei", 1), fixture.decide("chen", 0, true)],
        ["own_affair", "waits", "own_affair"]
    );
    let with =
        |role| change("bao", PersonChange::Grant(Grant { roles: vec![Role::Security, role], ..Grant::default() }));
    assert_eq!(
        [fixture.ask("an", with(Role::Finance)), fixture.ask("an", with(Role::Reviewer))],
        ["roles_conflict", "waits"]
    );
    assert_eq!(fixture.decide("bao", 1, true), "own_affair");
    for (sp, outcome) in [(fixture.world.admit(), "sp_not_found"), (fixture.sp, "done")] {
        fixture.apply(change("lu", PersonChange::Grant(Grant { sp: Some(sp), ..grant(Role::Sp) })));
        assert_eq!(fixture.refund("lu", 1), outcome);
    }
}

#[test]
fn token_is_limited_to_its_creator_and_expires_when_unused() {
    let mut fixture = Fixture::new();
    let of = |maker, role| token("x-script", Holder::Script { maker: name(maker), roles: vec![role] });
    assert_eq!(
        [fixture.ask("mei", of("cai", Role::Finance)), fixture.ask("mei-script", of("mei", Role::Service1))],
        ["not_permitted"; 2]
    );
    assert_eq!(
        [fixture.ask("mei", of("chen", Role::Service2)), fixture.ask("mei", change("cai", PersonChange::SignOut))],
        ["not_permitted"; 2],
        "the credentials of another user"
    );
    assert_eq!(fixture.ask("an", Verb::Tick), "not_permitted", "a command without a permission");
    fixture.wait(30 * DAY_MS);
    fixture.apply(Verb::NoteActs(NoteActs { used: vec![name("mei-script")], ..NoteActs::default() }));
    fixture.wait(30 * DAY_MS);
    assert_eq!([fixture.refund("mei-script", 1), fixture.refund("lu-script", 1)], ["waits", "not_permitted"]);
    fixture.apply(change("mei", PersonChange::Invite([1; 32])));
    assert_eq!([fixture.apply(enrol("mei")), fixture.apply(enrol("mei"))], ["done", "invitation_unknown"]);
    assert_eq!([fixture.refund("mei-script", 1), fixture.decide("chen", 0, true)], ["not_permitted", "act_lapsed"]);
}

#[test]
fn agent_cash_above_daily_limit_is_refused() {
    let mut fixture = Fixture::new();
    let (account, agent) = (fixture.account, || token("counter", Holder::Channel { cash_a_day: Money::yuan(100) }));
    let cash = |yuan| Verb::TopUpCash(TopUpCash { account, amount: Money::yuan(yuan) });
    fixture.apply(agent());
    assert_eq!([60, 41, 40].map(|yuan| fixture.ask("counter", cash(yuan))), ["done", "agent_ceiling_exceeded", "done"]);
    fixture.apply(agent());
    assert_eq!(
        [fixture.ask("counter", cash(1)), fixture.ask("cai", cash(1))],
        ["agent_ceiling_exceeded", "not_permitted"]
    );
    fixture.wait(DAY_MS);
    assert_eq!(fixture.ask("counter", cash(100)), "done");
}

#[test]
fn sign_in_codes_are_single_use_and_five_failures_lock() {
    use SignInVerdict::*;
    let mut fixture = Fixture::new();
    let attempts = [Code(5), Code(5), Code(4), Recovery([7; 32]), Recovery([7; 32]), Wrong, Wrong, Wrong, Code(6)];
    assert_eq!(attempts.map(|verdict| u8::from(fixture.sign_in(verdict))), [1, 0, 0, 1, 0, 0, 0, 0, 1]);
    assert_eq!([Wrong, Wrong, Wrong, Wrong, Wrong, Code(7)].map(|verdict| fixture.sign_in(verdict)), [false; 6]);
    assert!(fixture.sign_in(Company));
    fixture.wait(15 * 60_000);
    assert!(fixture.sign_in(Code(7)));
    assert_eq!(
        [mpss_domain::LogTime(1), fixture.world.at].map(|issued| fixture.sign_in(Certificate(issued))),
        [false, true]
    );
}

#[test]
fn recovery_needs_two_nodes_within_ten_minutes() {
    let mut fixture = Fixture::new();
    let from = |node, who| {
        Verb::RecoverPerson(Box::new(RecoverPerson { name: name(who), node, invitation: [1; 32], salt: 1 }))
    };
    assert_eq!(fixture.apply(from(1, "new")), "person_not_found");
    assert_eq!([fixture.apply(from(1, "an")), fixture.apply(from(1, "an"))], ["second_node_needed"; 2]);
    fixture.wait(11 * 60_000);
    assert_eq!([fixture.apply(from(2, "an")), fixture.apply(from(3, "an"))], ["second_node_needed", "done"]);
}

#[test]
fn number_plan_approval_shows_only_changed_range() {
    let (mut world, operator) = (Fixture::new().world, Operator::ChinaTelecom);
    let ranges =
        [1_890_000, 1_890_001].map(|first| NumberRange { first, last: first, province: province(44), operator });
    let mut plan = NumberPlan { epoch: 9, ranges: ranges.into(), ported: Default::default() };
    assert_eq!(world.ask(Verb::InstallNumberPlan(Box::new(plan.clone()))), Outcome::Done);
    let state = world.state;
    plan.ranges[0].province = province(65);
    let case = Verb::InstallNumberPlan(Box::new(plan)).case(&state).expect("a case");
    assert!(case.after["lines"][0].to_string().contains(" 65 ") && case.after["lines"][1].is_null(), "{}", case.after);
}

#[test]
fn witness_refuses_diverging_audit_log() {
    let mut fixture = Fixture::new();
    let mut show = |history: &str, after: usize| {
        let (leaves, mut tree): (Vec<_>, _) = (history.bytes().map(|line| leaf(&[line])).collect(), Tree::default());
        leaves.iter().for_each(|leaf| tree.push(*leaf));
        let head = (tree.size(), tree.root());
        fixture.apply(Verb::WitnessTree(Box::new(WitnessTree {
            province: province(51),
            after: after as u64,
            leaves: leaves[after..].into(),
            head,
        })));
        fixture.world.state.witnessed_tree(province(51)) == tree
    };
    let shown = [("abc", 0), ("aXc", 0), ("aXcd", 0), ("aXcd", 3), ("ab", 0), ("abcde", 3)];
    assert_eq!(shown.map(|(history, after)| show(history, after)), [true, false, false, false, false, true]);
}

#[test]
fn reencryption_skips_concurrently_changed_secret() {
    let mut fixture = Fixture::new();
    let (sp, key, material) =
        (fixture.sp, "k".parse().expect("an id"), SpKeyMaterial::Secret(SealedSpSecret::new(vec![1])));
    let set = SetSpKey { sp, key, algorithm: SpKeyAlgorithm::HmacSha256, material, good_from: None, good_until: None };
    fixture.apply(Verb::SetSpKey(Box::new(set)));
    let place = fixture.world.state.sealed_values().next().expect("the secret").0;
    fixture.apply(Verb::Reseal(Reseal {
        values: vec![(place.clone(), vec![1], vec![2]), (place.clone(), vec![1], vec![3])],
    }));
    assert!(fixture.world.state.sealed_values().eq([(place, &[2][..])]));
}

proptest! {
    /// Compares with a model of the refund rule: customer service initiates, and a different second-level user
    /// approves. Both need their roles at the time of approval.
    #[test]
    fn refund_permissions_match_model(steps in prop::collection::vec((0..9_u8, 0..4_usize, prop::bool::weighted(0.2), 0..64_usize), 0..60)) {
        let mut fixture = Fixture::new();
        let mut roles = PEOPLE.map(|(_, role)| role);
        let (mut waiting, mut refunded) = (Vec::new(), 0);
        for (step, person, is_script, pick) in steps {
            let may_ask = |(person, is_script): (usize, bool)| {
                matches!(roles[person], Role::Service1 | Role::Service2) && !(is_script && roles[person] != PEOPLE[person].1)
            };
            let (by, lines) = (format!("{}{}", PEOPLE[person].0, if is_script { "-script" } else { "" }), fixture.lines.len());
            if step == 0 {
                roles[person] = [Role::Service1, Role::Service2, Role::Finance][pick % 3];
                fixture.apply(change(PEOPLE[person].0, PersonChange::Grant(grant(roles[person]))));
                continue;
            } else if step < 3 || waiting.is_empty() {
                prop_assert_eq!(fixture.refund(&by, 1) == "waits", may_ask((person, is_script)));
                waiting.resize(fixture.asked.len(), Some((person, is_script)));
            } else {
                let (place, approves, is_second_line) = (pick % waiting.len(), step > 3, roles[person] == Role::Service2);
                let may = !is_script && waiting[place].is_some_and(|maker| {
                    if approves { is_second_line && maker.0 != person && may_ask(maker) } else { is_second_line || maker.0 == person }
                });
                prop_assert_eq!(fixture.decide(&by, place, approves) == "done", may);
                waiting[place].take_if(|_| may);
                refunded += i64::from(may && approves);
            }
            prop_assert_eq!((fixture.refunded(), fixture.lines.len()), (Money::yuan(refunded), lines + 1));
        }
        let mut tree = Tree::default();
        fixture.lines.iter().for_each(|line| tree.push(leaf(line.as_bytes())));
        prop_assert_eq!(fixture.world.state.audit_tree(), &tree);
    }
}
