//! Permissions, maker-checker and the audit log, as enforced by the state machine.

use mpss_domain::audit::tree::{Tree, leaf};
use mpss_domain::base::encrypted::EncryptedSpSecret;
use mpss_domain::base::time::DAY_MS;
use mpss_domain::command::*;
use mpss_domain::number_plan::{NumberRange, Operator};
use mpss_domain::products::Application;
use mpss_domain::sps::keys::{SpKeyAlgorithm, SpKeyMaterial};
use mpss_domain::staff::sign_in::SignInResult;
use mpss_domain::staff::users::UserChange;
use mpss_domain::staff::{Actor, ApprovalStatus, Delegate, Factors, Grant, Holder, Name, Purpose, Role};
use mpss_domain::state::journal::JournalBody;
use mpss_domain::{AccountId, AccountKind, ApprovalId, CommandEnvelope, Money, OrderId, Origin, Outcome, Scope, SpId};
use proptest::prelude::*;

use crate::properties::world::{World, buying, msisdn, province};

const USERS: [(&str, Role); 6] = [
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
    if text.ends_with("-script") || text == "counter" { Actor::Token(name(text)) } else { Actor::User(name(text)) }
}

fn grant(role: Role) -> Grant {
    Grant { roles: vec![role], ..Grant::default() }
}

fn change(user_name: &str, change: UserChange) -> Command {
    Command::ChangeUser(Box::new(ChangeUser { name: name(user_name), change }))
}

fn token(text: &str, holder: Holder) -> Command {
    Command::CreateToken(Box::new(CreateToken {
        name: name(text),
        digest: leaf(text.as_bytes()),
        holder,
        from: Vec::new(),
        days: 90,
    }))
}

fn enrol(text: &str) -> Command {
    let factors = Factors { encrypted: String::new(), recovery_codes: vec![[7; 32]] };
    Command::Enrol(Box::new(Enrol { name: name(text), invitation: [1; 32], factors }))
}

/// A province with the users in `USERS`, a token for each, and a delivered order of 100.00.
struct Fixture {
    world: World,
    account: AccountId,
    sp: SpId,
    order: OrderId,
    lines: Vec<String>,
    requests: Vec<ApprovalId>,
}

impl Fixture {
    fn new() -> Self {
        let mut world = World::new(44);
        let (account, sp) = (world.open(msisdn(44, 0), Some((100, 1_000))), world.admit());
        world.top_up(account, 100);
        let product = world.publish(sp, Scope::Local, Money::yuan(100));
        let Outcome::Order(order) = world.submit(buying(msisdn(44, 0), province(44), province(44), product, 1)) else {
            panic!("no order")
        };
        world.submit(Command::RecordDeliveries(RecordDeliveries { responses: vec![(order, true)] }));
        let mut fixture = Self { world, account, sp, order, lines: Vec::new(), requests: Vec::new() };
        for (user_name, role) in USERS {
            let script =
                token(&format!("{user_name}-script"), Holder::Script { maker: name(user_name), roles: vec![role] });
            for command in [change(user_name, UserChange::Add(grant(role), [1; 32])), enrol(user_name), script] {
                assert_eq!(fixture.apply(command), "done");
            }
        }
        fixture
    }

    fn apply(&mut self, command: impl Into<CommandEnvelope>) -> &'static str {
        let applied = self.world.batch(vec![command.into()]);
        for record in applied.journal {
            if let JournalBody::Audited { record: line, .. } = record.body {
                self.lines.push(line);
            }
        }
        match applied.replies[0].outcome {
            Outcome::Refused(refusal) => refusal.code(),
            Outcome::ApprovalPending(id) => {
                self.requests.push(id);
                "waits"
            }
            _ => "done",
        }
    }

    fn submit(&mut self, by: &str, command: Command) -> &'static str {
        self.apply(CommandEnvelope::staff(actor(by), command))
    }

    fn refund(&mut self, by: &str, yuan: i64) -> &'static str {
        self.submit(
            by,
            Command::RefundOrder(RefundOrder {
                order: self.order,
                amount: Money::yuan(yuan),
                note: "重复\"扣款\"".into(),
            }),
        )
    }

    fn decide(&mut self, by: &str, position: usize, approved: bool) -> &'static str {
        self.submit(
            by,
            Command::DecideApproval(Box::new(DecideApproval {
                approval: self.requests[position],
                approved,
                reason: String::new(),
            })),
        )
    }

    fn refunded(&self) -> Money {
        self.world.state.order(self.order).expect("it is retained").refunded
    }

    fn wait(&mut self, ms: u64) {
        self.world.at = self.world.at.plus_ms(ms);
    }

    fn sign_in(&mut self, password_check: SignInResult) -> bool {
        self.sign_in_from("10.0.0.1", password_check)
    }

    fn sign_in_from(&mut self, address: &str, password_check: SignInResult) -> bool {
        let verified_at = self.world.state.staff_user(name("mei")).expect("a user").sessions_from;
        self.apply(Command::SignIn(Box::new(SignIn {
            name: name("mei"),
            address: address.to_owned(),
            verified_at,
            result: password_check,
        }))) == "done"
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
    assert_eq!(fixture.lines.last().expect("a line"), include_str!("audit_record.json").trim_end());
    assert_eq!((fixture.decide("chen", 0, true), fixture.refunded()), ("approval_decided", Money::yuan(60)));
}

/// Returns a user of the platform's second line.
fn platform_user(user: &str) -> Delegate {
    Delegate { province: province(0), user: name(user), number: 1_001, role: Role::Service2, msisdn: None, token: None }
}

#[test]
fn delegated_request_and_its_approval_are_audited_with_the_makers_work_order() {
    let (mut fixture, work_order) = (Fixture::new(), "K20260101120000000-44-00001");
    let refund = RefundOrder { order: fixture.order, amount: Money::yuan(1), note: "goodwill".into() };
    let purpose = Box::new(Purpose { reason: String::new(), work_order: work_order.parse().ok() });
    let origin = Origin::Staff { actor: Box::new(Actor::Delegate(platform_user("lan"))), purpose };
    let envelope = CommandEnvelope { request: None, origin, command: Command::RefundOrder(refund) };
    assert_eq!([fixture.apply(envelope), fixture.decide("chen", 0, true)], ["waits", "done"]);
    for line in fixture.lines.iter().rev().take(2) {
        assert!(line.contains(r#""actor":"lan@00""#) && line.contains(work_order), "{line}");
    }
    fixture.refund("mei", 1);
    assert!(fixture.lines.last().expect("a line").contains(r#""work_order":null"#));
    assert_eq!(fixture.world.state.actor_shown_to(Some(fixture.sp), "lan@00"), "10001001");
}

#[test]
fn delegate_with_a_long_name_is_named_by_staff_number() {
    assert_eq!(platform_user(&"a".repeat(30)).name(), name("no.1001@00"));
}

#[test]
fn approval_request_expires_after_a_day_and_is_pruned_after_a_week() {
    let mut fixture = Fixture::new();
    fixture.refund("mei", 60);
    fixture.wait(DAY_MS);
    assert_eq!(fixture.decide("chen", 0, true), "approval_expired", "also before a tick");
    fixture.apply(Command::Tick);
    assert!(fixture.lines.last().expect("a line").contains(r#""outcome":"expired""#));
    assert_eq!(
        fixture.world.state.approval_request(fixture.requests[0]).map(|row| row.status),
        Some(ApprovalStatus::Expired)
    );
    fixture.wait(6 * DAY_MS);
    fixture.apply(Command::Tick);
    assert_eq!((fixture.decide("chen", 0, true), fixture.refunded()), ("approval_not_found", Money::ZERO));
}

#[test]
fn award_approval_request_waits_until_decided_and_is_audited() {
    let mut fixture = Fixture::new();
    let sp = fixture.sp;
    let winner = msisdn(44, 0);
    let prize = Money::yuan(10_000);
    fixture.world.top_up(fixture.account, 2);
    let bet = fixture.world.publish_as(sp, Application::Lottery, Scope::Local, Money::yuan(2));
    let Outcome::Order(order) = fixture.world.submit(buying(winner, province(44), province(44), bet, 1)) else {
        panic!("no order")
    };
    fixture.apply(Command::RecordDeliveries(RecordDeliveries { responses: vec![(order, true)] }));
    fixture.apply(Command::FundPool(FundPool { sp, amount: prize, out: false }));
    let requested_kind = AccountKind::StoredValue;
    let award = RequestAward { sp, reference: "1".into(), key: 1, order, msisdn: winner, prize, requested_kind };
    assert_eq!(fixture.submit("cai", Command::RequestAward(award)), "done");
    let request = fixture.world.state.awards().find_map(|award| award.approval).expect("an approval request");
    let record = fixture.lines.last().expect("a record");
    assert!(record.contains(r#""outcome":"requested""#) && record.contains(&request.to_string()), "{record}");

    fixture.wait(8 * DAY_MS);
    fixture.apply(Command::Tick);
    assert_eq!(fixture.world.state.prize_pool(sp), Money::ZERO);
    assert_eq!(fixture.world.decide(request, false), Outcome::Done);
    assert_eq!(fixture.world.state.prize_pool(sp), prize);
    fixture.wait(6 * DAY_MS);
    fixture.apply(Command::Tick);
    assert!(fixture.world.state.approval_request(request).is_none());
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
    fixture.apply(change("chen", UserChange::Grant(Grant { msisdn: Some(msisdn(44, 0)), ..grant(Role::Service2) })));
    assert_eq!(
        [fixture.refund("chen", 1), fixture.refund("mei", 1), fixture.decide("chen", 0, true)],
        ["conflict_of_interest", "waits", "conflict_of_interest"]
    );
    let with = |role| change("bao", UserChange::Grant(Grant { roles: vec![Role::Security, role], ..Grant::default() }));
    assert_eq!(
        [fixture.submit("an", with(Role::Finance)), fixture.submit("an", with(Role::Reviewer))],
        ["roles_conflict", "waits"]
    );
    assert_eq!(fixture.decide("bao", 1, true), "conflict_of_interest");
    for (sp, outcome) in [(fixture.world.admit(), "sp_not_found"), (fixture.sp, "done")] {
        fixture.apply(change("lu", UserChange::Grant(Grant { sp: Some(sp), ..grant(Role::Sp) })));
        assert_eq!(fixture.refund("lu", 1), outcome);
    }
}

#[test]
fn token_is_limited_to_its_creator_and_expires_when_unused() {
    let mut fixture = Fixture::new();
    let of = |maker, role| token("x-script", Holder::Script { maker: name(maker), roles: vec![role] });
    assert_eq!(
        [fixture.submit("mei", of("cai", Role::Finance)), fixture.submit("mei-script", of("mei", Role::Service1))],
        ["not_permitted"; 2]
    );
    assert_eq!(
        [fixture.submit("mei", of("chen", Role::Service2)), fixture.submit("mei", change("cai", UserChange::SignOut))],
        ["not_permitted"; 2],
        "the credentials of another user"
    );
    assert_eq!(fixture.submit("an", Command::Tick), "not_permitted", "a command without a permission");
    fixture.wait(30 * DAY_MS);
    fixture.apply(Command::RecordAuditEvents(RecordAuditEvents {
        used: vec![name("mei-script")],
        ..RecordAuditEvents::default()
    }));
    fixture.wait(30 * DAY_MS);
    assert_eq!([fixture.refund("mei-script", 1), fixture.refund("lu-script", 1)], ["waits", "not_permitted"]);
    fixture.apply(change("mei", UserChange::Invite([1; 32])));
    assert_eq!([fixture.apply(enrol("mei")), fixture.apply(enrol("mei"))], ["done", "invitation_unknown"]);
    assert_eq!(
        [fixture.refund("mei-script", 1), fixture.decide("chen", 0, true)],
        ["not_permitted", "approval_expired"]
    );
}

#[test]
fn agent_cash_above_daily_limit_is_refused() {
    let mut fixture = Fixture::new();
    let (account, agent) =
        (fixture.account, || token("counter", Holder::Channel { daily_cash_limit: Money::yuan(100) }));
    let cash = |yuan| Command::TopUpCash(TopUpCash { account, amount: Money::yuan(yuan) });
    fixture.apply(agent());
    assert_eq!(
        [60, 41, 40].map(|yuan| fixture.submit("counter", cash(yuan))),
        ["done", "agent_limit_exceeded", "done"]
    );
    fixture.apply(agent());
    assert_eq!(
        [fixture.submit("counter", cash(1)), fixture.submit("cai", cash(1))],
        ["agent_limit_exceeded", "not_permitted"]
    );
    fixture.wait(DAY_MS);
    assert_eq!(fixture.submit("counter", cash(100)), "done");
}

#[test]
fn sign_in_codes_are_single_use_and_five_failures_lock() {
    use SignInResult::*;
    let mut fixture = Fixture::new();
    let attempts = [Code(5), Code(5), Code(4), Recovery([7; 32]), Recovery([7; 32]), Wrong, Wrong, Wrong, Code(6)];
    assert_eq!(attempts.map(|password_check| u8::from(fixture.sign_in(password_check))), [1, 0, 0, 1, 0, 0, 0, 0, 1]);
    assert_eq!(
        [Wrong, Wrong, Wrong, Wrong, Wrong, Code(7)].map(|password_check| fixture.sign_in(password_check)),
        [false; 6]
    );
    assert!(fixture.sign_in(Company));
    fixture.wait(15 * 60_000);
    assert!(fixture.sign_in(Code(7)));
    assert_eq!(
        [mpss_domain::LogTime(1), fixture.world.at].map(|issued| fixture.sign_in(Certificate(issued))),
        [false, true]
    );
}

#[test]
fn wrong_passwords_lock_a_user_only_at_their_address() {
    let mut fixture = Fixture::new();
    for network in 1..=70 {
        for host in 1..=5 {
            assert!(!fixture.sign_in_from(&format!("2001:db8:{network}::{host}"), SignInResult::Wrong));
        }
    }
    assert!(fixture.sign_in(SignInResult::Code(1)));
    assert!(!fixture.sign_in_from("2001:db8:70::6", SignInResult::Code(2)));
}

#[test]
fn wrong_codes_with_the_password_lock_a_user_at_every_address() {
    let mut fixture = Fixture::new();
    for host in 1..=5 {
        assert!(!fixture.sign_in_from(&format!("192.0.2.{host}"), SignInResult::WrongCode));
    }
    assert!(!fixture.sign_in(SignInResult::Code(1)));
    fixture.wait(15 * 60_000);
    assert!(fixture.sign_in(SignInResult::Code(1)));
}

#[test]
fn recovery_needs_two_nodes_within_ten_minutes() {
    let mut fixture = Fixture::new();
    let from = |node, user_name| {
        Command::RecoverUser(Box::new(RecoverUser { name: name(user_name), node, invitation: [1; 32], salt: 1 }))
    };
    assert_eq!(fixture.apply(from(1, "new")), "user_not_found");
    assert_eq!([fixture.apply(from(1, "an")), fixture.apply(from(1, "an"))], ["second_node_needed"; 2]);
    fixture.wait(11 * 60_000);
    assert_eq!([fixture.apply(from(2, "an")), fixture.apply(from(3, "an"))], ["second_node_needed", "done"]);
}

#[test]
fn number_plan_approval_shows_only_changed_range() {
    let (mut world, operator) = (Fixture::new().world, Operator::ChinaTelecom);
    let ranges =
        [1_890_000, 1_890_001].map(|first| NumberRange { first, last: first, province: province(44), operator });
    let mut plan = mpss_domain::NumberPlan { epoch: 9, ranges: ranges.into() };
    assert_eq!(world.submit(Command::InstallNumberPlan(Box::new(plan.clone().into()))), Outcome::Done);
    let state = world.state;
    plan.ranges[0].province = province(65);
    let case = Command::InstallNumberPlan(Box::new(plan.into())).case(&state).expect("a case");
    assert!(case.after["lines"][0].to_string().contains(" 65 ") && case.after["lines"][1].is_null(), "{}", case.after);
}

#[test]
fn witness_refuses_diverging_audit_log() {
    let mut fixture = Fixture::new();
    let mut show = |audit_log: &str, after: usize| {
        let (leaves, mut tree): (Vec<_>, _) = (audit_log.bytes().map(|line| leaf(&[line])).collect(), Tree::default());
        leaves.iter().for_each(|leaf| tree.push(*leaf));
        let head = (tree.size(), tree.root());
        fixture.apply(Command::WitnessTree(Box::new(WitnessTree {
            edge: Vec::new(),
            province: province(51),
            after: after as u64,
            leaves: leaves[after..].into(),
            head,
        })));
        fixture.world.state.witnessed_tree(province(51)) == tree
    };
    let shown = [("abc", 0), ("aXc", 0), ("aXcd", 0), ("aXcd", 3), ("ab", 0), ("abcde", 3)];
    assert_eq!(shown.map(|(audit_log, after)| show(audit_log, after)), [true, false, false, false, false, true]);
}

#[test]
fn reencryption_skips_concurrently_changed_secret() {
    let mut fixture = Fixture::new();
    let sp = fixture.sp;
    let key = "k".parse().expect("an id");
    let material = SpKeyMaterial::Secret(EncryptedSpSecret::new(vec![1]));
    let set =
        SetSpKey { sp, key, algorithm: SpKeyAlgorithm::HmacSha256, material, valid_from: None, valid_until: None };
    fixture.apply(Command::SetSpKey(Box::new(set)));
    let position = fixture.world.state.encrypted_values().next().expect("the secret").0;
    fixture.apply(Command::Reencrypt(Reencrypt {
        values: vec![(position.clone(), vec![1], vec![2]), (position.clone(), vec![1], vec![3])],
    }));
    assert!(fixture.world.state.encrypted_values().eq([(position, vec![2])]));
}

proptest! {
    /// Compares with a model of the refund rule: customer service initiates, and a different second-level user
    /// approves. Both need their roles at the time of approval.
    #[test]
    fn refund_permissions_match_model(steps in prop::collection::vec((0..9_u8, 0..4_usize, prop::bool::weighted(0.2), 0..64_usize), 0..60)) {
        let mut fixture = Fixture::new();
        let mut roles = USERS.map(|(_, role)| role);
        let (mut waiting, mut refunded) = (Vec::new(), 0);
        for (step, user, is_script, pick) in steps {
            let may_query = |(user, is_script): (usize, bool)| {
                matches!(roles[user], Role::Service1 | Role::Service2) && !(is_script && roles[user] != USERS[user].1)
            };
            let (by, lines) = (format!("{}{}", USERS[user].0, if is_script { "-script" } else { "" }), fixture.lines.len());
            if step == 0 {
                roles[user] = [Role::Service1, Role::Service2, Role::Finance][pick % 3];
                fixture.apply(change(USERS[user].0, UserChange::Grant(grant(roles[user]))));
                continue;
            } else if step < 3 || waiting.is_empty() {
                prop_assert_eq!(fixture.refund(&by, 1) == "waits", may_query((user, is_script)));
                waiting.resize(fixture.requests.len(), Some((user, is_script)));
            } else {
                let position = pick % waiting.len();
                let approves = step > 3;
                let is_second_line = roles[user] == Role::Service2;
                let may = !is_script && waiting[position].is_some_and(|maker| {
                    if approves { is_second_line && maker.0 != user && may_query(maker) } else { is_second_line || maker.0 == user }
                });
                prop_assert_eq!(fixture.decide(&by, position, approves) == "done", may);
                waiting[position].take_if(|_| may);
                refunded += i64::from(may && approves);
            }
            prop_assert_eq!((fixture.refunded(), fixture.lines.len()), (Money::yuan(refunded), lines + 1));
        }
        let mut tree = Tree::default();
        fixture.lines.iter().for_each(|line| tree.push(leaf(line.as_bytes())));
        prop_assert_eq!(fixture.world.state.audit_tree(), &tree);
    }
}

#[test]
fn witness_starts_from_an_edge_only_if_it_has_seen_nothing() {
    let mut fixture = Fixture::new();
    let adopted = ["abc", "aXcde"].map(|audit_log| {
        let mut tree = Tree::default();
        audit_log.bytes().for_each(|line| tree.push(leaf(&[line])));
        let after = tree.size();
        let edge = tree.edge().to_vec();
        let head = (tree.size(), tree.root());
        let command = WitnessTree { province: province(51), after, edge, leaves: Vec::new(), head };
        fixture.apply(Command::WitnessTree(Box::new(command)));
        fixture.world.state.witnessed_tree(province(51)) == tree
    });
    assert_eq!(adopted, [true, false]);
}
