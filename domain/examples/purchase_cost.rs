//! Measures the CPU time of a purchase in `apply`, and the memory used per row:
//! `cargo run --release -p mpss-domain --example purchase_cost [accounts] [orders]`.
#![allow(
    clippy::print_stdout,
    clippy::float_arithmetic,
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "it measures"
)]

use mpss_domain::command;
use std::time::{Duration, Instant};

use mpss_domain::accounts::{Language, Tier};
use mpss_domain::products::{Application, Terms};
use mpss_domain::{
    AccountId, AccountKind, AccountSelector, Batch, Channel, Command, CommandEnvelope, LogTime, Money, Msisdn, OrderId,
    Outcome, PasswordCheck, PasswordVerifier, ProductId, ProvinceId, Request, Scope, State,
};

/// The allocator that the node uses.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const BATCH: usize = 256;

struct Machine {
    state: State,
    index: u64,
    now: LogTime,
    keys: u128,
}

impl Machine {
    fn apply(&mut self, pending: Vec<Command>, keyed: bool) -> Vec<Outcome> {
        let commands = pending
            .into_iter()
            .map(|command| {
                // Keys are as well distributed as hashes, but deterministic.
                self.keys = self.keys.wrapping_mul(0x2360_ED05_1FC6_5DA4_4385_DF64_9FCC_F645).wrapping_add(1);
                CommandEnvelope::new(keyed.then_some(Request { key: self.keys, content: 1 }), command)
            })
            .collect();
        let batch = Batch { at: self.now, commands };
        self.index += 1;
        self.state.apply(self.index, &batch).replies.into_iter().map(|reply| reply.outcome).collect()
    }
}

fn main() {
    let mut arguments = std::env::args().skip(1).map(|text| text.parse::<usize>().expect("a number"));
    let (accounts, orders) = (arguments.next().unwrap_or(1_000_000), arguments.next().unwrap_or(1_000_000));
    let province = ProvinceId::new(44).expect("Guangdong");
    let mut machine =
        Machine { state: State::new(province), index: 0, now: LogTime(1_795_437_296_789), keys: 0x1234_5678 };
    let product = sell_something(&mut machine);

    if std::env::var_os("WARM_MEMORY").is_some() {
        // Pre-fault the heap, so that page faults in the kernel or hypervisor are not measured.
        drop((0..accounts / 16 + orders / 32).map(|_| vec![1_u8; 60_000]).collect::<Vec<_>>());
    }
    let empty = resident_bytes();
    let opened = processor_time();
    let ids = open_accounts(&mut machine, accounts);
    println!("open       {:>8.0} ns each", (processor_time() - opened).as_nanos() as f64 / accounts as f64);
    let with_accounts = resident_bytes();
    println!("account    {:>8} bytes each", (with_accounts - empty) / accounts);

    let mut placed = Vec::with_capacity(orders);
    let (mut spent, mut worst) = (Duration::ZERO, Duration::ZERO);
    let mut buyer = 0_usize;
    while placed.len() < orders {
        let pending: Vec<_> = (0..BATCH)
            .map(|_| {
                buyer = (buyer + 7_919_993) % ids.len();
                purchase(Msisdn::new(18_900_000_000 + buyer as u64).expect("valid"), province, product)
            })
            .collect();
        let commands = pending;
        machine.now = machine.now.plus_ms(1);
        let (outcomes, took) = timed(&mut machine, commands);
        (spent, worst) = (spent + took, worst.max(took));
        for outcome in outcomes {
            let Outcome::Order(order) = outcome else { panic!("{outcome:?}") };
            placed.push(order);
        }
    }
    let per = |total: Duration, count: usize| total.as_nanos() as f64 / count as f64;
    println!("purchase   {:>8.0} ns each, worst batch of {BATCH} {worst:?}", per(spent, placed.len()));
    println!(
        "open order {:>8} bytes each (order, payment, request, SMS, webhook, timer)",
        (resident_bytes() - with_accounts) / placed.len()
    );

    let clone = Instant::now();
    let snapshot = machine.state.clone();
    println!("clone      {:>8.0} us", clone.elapsed().as_nanos() as f64 / 1_000.0);
    let pending = (0..64 * BATCH).map(|_| {
        buyer = (buyer + 7_919_993) % ids.len();
        purchase(Msisdn::new(18_900_000_000 + buyer as u64).expect("valid"), province, product)
    });
    let pending: Vec<_> = pending.collect();
    let (mut copying, mut worst) = (Duration::ZERO, Duration::ZERO);
    for pending in pending.chunks(BATCH) {
        let (_, took) = timed(&mut machine, pending.to_vec());
        (copying, worst) = (copying + took, worst.max(took));
    }
    println!("purchase   {:>8.0} ns each right after a clone, worst batch {worst:?}", per(copying, 64 * BATCH));
    drop(snapshot);

    let mut delivering = Duration::ZERO;
    for orders in placed.chunks(BATCH) {
        delivering += deliver(&mut machine, orders);
    }
    println!("delivery   {:>8.0} ns each", per(delivering, placed.len()));
    let digest = Instant::now();
    let content = machine.state.content_digest();
    println!("content digest {content:032x} in {:?}", digest.elapsed());
    machine.state.check_all().expect("the invariants hold");
}

fn timed(machine: &mut Machine, commands: Vec<Command>) -> (Vec<Outcome>, Duration) {
    let start = processor_time();
    let outcomes = machine.apply(commands, true);
    (outcomes, processor_time() - start)
}

/// Returns this thread's CPU time, which is not affected by other load on the machine.
fn processor_time() -> Duration {
    let text = std::fs::read_to_string("/proc/thread-self/schedstat").expect("Linux");
    Duration::from_nanos(text.split(' ').next().and_then(|ns| ns.parse().ok()).expect("nanoseconds"))
}

fn deliver(machine: &mut Machine, orders: &[OrderId]) -> Duration {
    let responses = orders.iter().map(|order| (*order, true)).collect();
    let start = processor_time();
    machine.apply(vec![Command::RecordDeliveries(command::RecordDeliveries { responses })], false);
    processor_time() - start
}

fn sell_something(machine: &mut Machine) -> ProductId {
    let admit = Command::AdmitSp(command::AdmitSp {
        name: "彩票中心".into(),
        webhook_url: "http://sp.example/notice".into(),
    });
    let Outcome::Sp(sp) = machine.apply(vec![admit], false).remove(0) else { panic!("admitted") };
    let terms = Terms {
        sp,
        title: "双色球".into(),
        application: Application::Lottery,
        scope: Scope::Local,
        price: Money::fen(1),
        has_open_amount: false,
        delivery_deadline_ms: 3_600_000,
    };
    let upload = Command::UploadProduct(command::UploadProduct { target: command::UploadTarget::New, terms });
    let Outcome::Product(product) = machine.apply(vec![upload], false).remove(0) else { panic!("uploaded") };
    let review = Command::ReviewProduct(command::ReviewProduct { product, rejected: None, version: None });
    machine.apply(vec![review, Command::PublishProduct(command::PublishProduct { product })], false);
    product
}

fn open_accounts(machine: &mut Machine, accounts: usize) -> Vec<AccountId> {
    let numbers: Vec<_> = (0..accounts as u64).map(|n| Msisdn::new(18_900_000_000 + n).expect("valid")).collect();
    let mut ids = Vec::with_capacity(accounts);
    for numbers in numbers.chunks(BATCH) {
        machine.now = machine.now.plus_ms(1);
        let open = |&msisdn: &Msisdn| {
            Command::OpenAccount(command::OpenAccount {
                msisdn,
                kind: AccountKind::StoredValue,
                tier: Tier::Basic,
                language: Language::Chinese,
                verifier: PasswordVerifier { pepper: 1, salt: [7; 16], tag: [9; 32], legacy: None },
                password_check: PasswordCheck { verifier_version: 0, matches: false, by_owner: false },
                per_payment_limit: None,
                daily_limit: None,
                funding: None,
            })
        };
        let opened = machine.apply(numbers.iter().map(open).collect(), false);
        let accounts: Vec<_> = opened
            .into_iter()
            .map(|outcome| match outcome {
                Outcome::Account(view) => view.account.id,
                other => panic!("{other:?}"),
            })
            .collect();
        let top_up =
            |&account: &AccountId| Command::TopUpCash(command::TopUpCash { account, amount: Money::yuan(100) });
        machine.apply(accounts.iter().map(top_up).collect(), false);
        // Acknowledge the SMS effects, as the outbox would.
        let effects = machine.state.effects_from(mpss_domain::EffectId(0)).map(|row| row.id).collect();
        machine.apply(vec![Command::AcknowledgeEffects(command::AcknowledgeEffects { effects })], false);
        ids.extend(accounts);
    }
    ids
}

fn purchase(msisdn: Msisdn, province: ProvinceId, product: ProductId) -> Command {
    Command::PlaceOrder(command::Purchase {
        msisdn,
        home: province,
        epoch: 1,
        location: province,
        product,
        quantity: 1,
        amount: None,
        reference: None,
        account: AccountSelector::Kind(AccountKind::StoredValue),
        channel: Channel::App,
        password_check: Some(PasswordCheck { verifier_version: 1, matches: true, by_owner: false }),
        kind: command::PurchaseKind::Plain,
    })
}

/// Returns the resident set size of this process, in bytes.
fn resident_bytes() -> usize {
    let statm = std::fs::read_to_string("/proc/self/statm").expect("Linux");
    statm.split(' ').nth(1).and_then(|pages| pages.parse::<usize>().ok()).expect("pages") * 4_096
}
