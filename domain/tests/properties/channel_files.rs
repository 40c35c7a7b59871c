//! Channels' files that are too long or too late for a business script.

use mpss_domain::accounting::Counterparty;
use mpss_domain::accounting::clearing::{ClearingEntry, ClearingKind, Detail};
use mpss_domain::accounting::reconciliation::matching::Matcher;
use mpss_domain::accounting::reconciliation::their_line::{Finding, TheirLine};
use mpss_domain::base::ids::IssuedId;
use mpss_domain::cold::{ColdPolicy, Recall};
use mpss_domain::command::RecordMatch;
use mpss_domain::{AnyId, CallId, Command, CommandEnvelope, LedgerAccount, Money, RailName};

use crate::properties::world::{START, World};
use crate::script::cold_disk::Disk;
use crate::script::run_script;

/// Returns the steps that sell `count` tickets by card, under a bank agreement with `terms`.
fn card_sales(terms: &str, count: usize, price: &str) -> String {
    let sale = |n| {
        format!(
            "order o{n} buyer=ann product=ticket account=bank\nsend\nrespond o{n} debit approved\ndeliver o{n} accepted\n"
        )
    };
    let sales = (0..count).map(sale).collect::<Vec<_>>().concat();
    format!(
        "agreement bank {terms}
        admit shop
        upload ticket sp=shop price={price} application=pay_per_use by=anna
        review ticket by=ben
        publish ticket
        open-card ann msisdn=18900000001 mode=real-time
        {sales}"
    )
}

#[test]
fn lost_debit_is_refunded_with_any_fee_plan() {
    for (terms, classes) in [("", "matched=110"), ("fee_ppm=6000", "matched=110"), ("fee_ppm=3000", "fee_differs=110")]
    {
        let sales = card_sales(terms, 110, "3.00");
        let steps = format!(
            "{sales}
            upload bag sp=shop price=35.00 application=pay_per_use by=anna
            review bag by=ben
            publish bag
            order lost buyer=ann product=bag account=bank
            send
            respond lost debit no-response
            send
            later 25h
            send
            file bank day=0
            their lost has step=debit
            every-line fee=0.02
            import-file
            see-run bank day=0 undone_here=1 {classes}
            books rail_returning:bank_real_time=35.00
            settle n1 with=bank upto=0
            see-settlement n1 expected=362.78
            # The correct plan, agreed afterwards, clears the wrong fees.
            agreement bank version=2 fee_ppm=6000
            books suspense=0.00 channel_fees=-2.22
            send
            respond lost adjustment-refund approved
            books rail_returning:bank_real_time=0.00
            see-sms ann 35.00元已退回"
        );
        run_script(terms, &steps);
    }
}

#[test]
fn unreadable_lines_do_not_block_a_refund() {
    let steps = "order lost buyer=ann product=ticket account=bank
        send
        respond lost debit no-response
        send
        later 25h
        send
        file bank day=0
        their lost has step=debit
        101 times: their x1 new kind=gift amount=1.00
        import-file
        books rail_returning:bank_real_time=35.00
        alarms run_blocked=0";
    run_script("unreadable", &format!("{}{steps}", card_sales("", 1, "35.00")));
}

#[test]
fn lost_debit_in_two_files_is_refunded_once() {
    let steps = "order lost buyer=ann product=ticket account=bank
        send
        respond lost debit no-response
        send
        later 25h
        send
        file bank day=0
        their lost has step=debit
        import-file
        books rail_returning:bank_real_time=35.00
        file bank day=1 empty
        their lost has step=debit
        import-file
        see-run bank day=1 repeated_line=1
        books rail_returning:bank_real_time=35.00 suspense=35.00";
    run_script("two files", &format!("{}{steps}", card_sales("", 1, "35.00")));
}

#[test]
fn fee_above_its_amount_is_parked_without_a_plan() {
    let steps = "later 24h
        file bank day=0
        every-line fee=0.24
        their o1 fee=50.00
        import-file
        see-run bank day=0 matched=1 fee_differs=1
        books suspense=-50.00 channel_fees=-0.24";
    run_script("no plan", &format!("{}{steps}", card_sales("", 2, "40.00")));
}

#[test]
fn short_amount_among_lines_with_fees_is_parked() {
    let steps = "later 24h
        file bank day=0
        every-line fee=0.06
        their o7 amount=9.00
        import-file
        see-run bank day=0 matched=119 amount_differs=1
        books suspense=-1.00 channel_fees=-7.20
        settle n1 with=bank upto=0
        see-settlement n1 fees=7.20 expected=1191.80";
    for terms in ["", "fee_ppm=6000"] {
        run_script(terms, &(card_sales(terms, 120, "10.00") + steps));
    }
}

#[test]
fn excessive_fee_on_a_line_that_differs_otherwise_is_parked() {
    for (terms, edit, books) in [
        ("fee_ppm=6000", "o0 amount=9.00 fee=3.00", "suspense=-3.95 channel_fees=-0.05"),
        ("fee_ppm=6000", "o0 twice fee=3.00", "suspense=7.06 channel_fees=-0.12"),
        ("fee_ppm=6000", "x1 new amount=20.00 fee=3.00", "suspense=17.12 channel_fees=-0.18"),
        ("fee_ppm=6000", "x1 new kind=refund amount=5.00", "suspense=-5.03 channel_fees=-0.03"),
        ("fee_ppm=6000", "x1 new kind=chargeback_reversal amount=10.00 fee=3.00", "channel_fees=-0.06"),
        ("", "x1 new amount=20.00 fee=50.00", "suspense=-30.00 channel_fees=0.00"),
    ] {
        let steps = format!(
            "later 24h
            file bank day=0
            their {edit}
            import-file
            see-run bank day=0 fee_differs=1
            books {books}
            file bank day=0
            import-file
            books suspense=0.00"
        );
        run_script(edit, &format!("{}{steps}", card_sales(terms, 1, "10.00")));
    }
}

/// Returns the province after `steps` and the import of a bank file, which is not matched yet.
fn before_matching(steps: &str) -> World {
    let (mut world, run) = (World::new(44), run_script("setup", &format!("{steps}\nfile bank day=0\nimport-file")));
    let commands = run.logs.into_iter().flat_map(|(_, log)| log).flat_map(|batch| batch.commands);
    for envelope in commands.filter(|envelope| !matches!(envelope.command, Command::RecordMatch(_))) {
        world.batch(vec![envelope]);
    }
    world
}

fn record(world: &mut World, disk: &Disk, parts: Vec<RecordMatch>) {
    for part in parts {
        let command = CommandEnvelope::internal(Command::RecordMatch(Box::new(part)));
        let proofs = world.state.clone().proofs_for(&command, disk).expect("on the disk");
        world.batch(vec![CommandEnvelope::internal(Command::Recall(Recall { proofs })), command]);
    }
    world.state.check_all().expect("all holds");
}

fn line<'a>(kind: &'a str, our_id: &'a str) -> TheirLine<'a> {
    TheirLine { kind, our_id, amount_fen: 300, status: "done", ..TheirLine::default() }
}

fn debit_entry(number: u64) -> ClearingEntry {
    ClearingEntry {
        counterparty: Counterparty::Bank,
        number,
        kind: ClearingKind::Debit,
        ours: Some(AnyId::of(CallId::from_bits(number))),
        theirs: String::new(),
        amount: Money::fen(300),
        fee: Money::ZERO,
        day: START.business_day(),
        detail: Detail::Call { rail: RailName::BankRealTime, serial: number, original: None, their_day: None },
    }
}

#[test]
fn lines_without_money_beyond_the_limit_of_differences_do_not_flood() {
    const LINES: u64 = 100_001;
    let (world, tomorrow) = (before_matching("agreement bank"), START.business_day().next());
    let mut matcher = Matcher::new(&world.state, world.state.next_to_match().expect("imported"));
    for number in 1..=LINES + 1 {
        matcher.our_entry(tomorrow.start(), &ClearingEntry { day: tomorrow, ..debit_entry(number) });
    }
    for number in 1..=LINES + 1 {
        let id = number.to_string();
        matcher.their_line(&TheirLine { status: "failed", ..line("debit", &id) });
        matcher.their_line(&TheirLine { status: "failed", ..line("refund", &id) });
        if number <= LINES {
            matcher.their_line(&line("debit", &id));
        }
    }
    let parts = matcher.finish();
    assert!(parts.iter().all(|part| !part.flooded));
    let amounts = parts.iter().flat_map(|part| &part.findings).filter_map(|finding| match finding {
        Finding::Differs(found) if found.fen != Money::ZERO => Some(found.fen.as_fen()),
        _ => None,
    });
    assert_eq!(Vec::from_iter(amounts), [-300], "only the last debit has no successful line");
}

#[test]
fn scattered_waiting_and_wrong_day_entries_do_not_flood() {
    const ENTRIES: u64 = 200_000;
    let (world, tomorrow) = (before_matching("agreement bank"), START.business_day().next());
    let mut matcher = Matcher::new(&world.state, world.state.next_to_match().expect("imported"));
    for number in 1..=ENTRIES {
        let at = if number <= ENTRIES / 2 { START } else { tomorrow.start() };
        matcher.our_entry(at, &ClearingEntry { day: at.business_day(), ..debit_entry(number) });
    }
    for number in (1..=ENTRIES).step_by(2) {
        matcher.their_line(&line("debit", &number.to_string()));
    }
    assert!(matcher.finish().iter().all(|part| !part.flooded));
}

#[test]
fn wrong_fees_beyond_the_limit_of_differences_become_one_item() {
    const LINES: u64 = 100_001;
    let mut world = before_matching("agreement bank fee_ppm=0");
    let mut matcher = Matcher::new(&world.state, world.state.next_to_match().expect("imported"));
    for number in 1..=LINES {
        matcher.our_entry(START, &debit_entry(number));
    }
    for number in 1..=LINES {
        matcher.their_line(&TheirLine { fee_fen: 2, ..line("debit", &number.to_string()) });
    }
    let parts = matcher.finish();
    record(&mut world, &Disk::default(), parts);
    assert_eq!(Vec::from_iter(world.state.open_differences().map(|row| row.item.as_fen())), [-200_002]);
}

#[test]
fn incomplete_run_posts_only_what_does_not_depend_on_our_entries() {
    let mut world = before_matching(&card_sales("fee_ppm=6000", 1, "3.00"));
    let mut matcher = Matcher::new(&world.state, world.state.next_to_match().expect("imported"));
    matcher.their_line(&TheirLine { fee_fen: 2, ..line("debit", "1") });
    matcher.dispute_line(&line("chargeback", "1"));
    matcher.mark_incomplete();
    let parts = matcher.finish();
    record(&mut world, &Disk::default(), parts);
    assert_eq!([LedgerAccount::Suspense, LedgerAccount::ChannelFees].map(|one| world.state.balance(one)), [300, 2]);
    assert!(world.state.alarms(world.at, 0).iter().any(|alarm| alarm.about.contains("incomplete")));
}

#[test]
fn chargeback_of_an_evicted_or_pruned_payment_names_its_order() {
    for days in [30, 150] {
        let (mut world, mut disk) = (before_matching(&card_sales("", 1, "3.00")), Disk::default());
        let policy = Command::SetColdPolicy(ColdPolicy { after_ms: 0, rows_max: u64::MAX });
        disk.feed(world.batch(vec![CommandEnvelope::internal(policy)]).journal);
        for _ in 0..days {
            world.at = world.at.plus_ms(86_400_000);
            disk.feed(world.batch(vec![CommandEnvelope::internal(Command::Tick)]).journal);
        }
        let (state, order) = (world.state.clone(), world.orders[0]);
        assert!(state.order(order).is_none());
        let mut matcher = Matcher::new(&state, state.next_to_match().expect("imported"));
        matcher.dispute_line(&line("chargeback", "000001-1123100000"));
        let loaded = state.clone().with_cold_rows(&matcher.unmatched_ids(), &disk).expect("on the disk");
        record(&mut world, &disk, matcher.with_state(&loaded).finish());
        let item = world.state.suspense_items().next().expect("parked");
        assert_eq!((item.order, item.sp.is_some()), (Some(order), true), "after {days} days");
    }
}
