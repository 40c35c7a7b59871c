//! Tests every cell of the table of controls: the movement succeeds, and fails once that control has a reason to stop it.

use mpss_domain::controls::{Control, MovementKind, Side};

use super::Runner;

/// Script steps, separated by `;`, that move 100.00 from `payer` to `payee`.
struct Example {
    payer: &'static str,
    payee: &'static str,
    /// The obstacle is placed at the `|`, or first. The last step fails unless the money moves.
    steps: &'static str,
}

/// Returns one example for each type of party that the kind has.
fn examples(kind: MovementKind) -> Vec<Example> {
    use MovementKind::*;
    let rows: &[_] = match kind {
        Sale => &[("", "shop", "order o buyer=18011112222 home=51 product=tour")],
        ReservationCharge => &[(
            "ann",
            "shop",
            "request-confirm o buyer=ann product=goods code=111111 reserve; agree ann code=111111 | charge o quantity=1",
        )],
        RoamingSale => &[("51", "", "order o buyer=18011112222 home=51 product=tour")],
        Purchase => &[
            ("ann", "51", "pay p payer=ann serving=51 amount=100.00"),
            ("ann", "", "upp-pay u payer=ann amount=100.00"),
            ("ann", "shop", "request-confirm o buyer=ann product=goods code=111111 | agree ann code=111111"),
        ],
        TransferOut => &[("ann", "51", "transfer t payer=ann payee=18011112222 payee_home=51 amount=100.00")],
        FundedTransfer => &[(
            "upp",
            "51",
            "transfer t payer=upp payee=18011112222 payee_home=51 amount=100.00; send; respond t hold approved; send \
             | respond t capture approved; see-transfer t status=crediting",
        )],
        TransferIn => &[
            ("51", "bob", "credit-transfer t payee=bob from=51 amount=100.00"),
            ("", "bob", "transfer t payer=ann payee=bob amount=100.00"),
        ],
        TopUp => &[
            ("counter", "bob", "top-up bob amount=100.00 token=counter"),
            (
                "",
                "bob",
                "recharge r account=bob card=1; send | respond r hold worth=100.00; see-recharge r status=using",
            ),
        ],
        CardTopUp => &[("card", "ann", "bank-top-up b account=ann amount=100.00")],
        Sweep => &[("left", "", "migrate left | later 1s; account left balance=0.00")],
        Withdrawal => &[
            ("ann", "card", "claim ann amount=100.00 to=card"),
            ("ann", "card", "withdraw-balance ann amount=100.00 -> refused sms_code_needed"),
        ],
        QueuedWithdrawal => &[("ann", "card", "claim ann amount=100.00 to=card | send; account ann refund=paying")],
        CounterPayout => &[
            ("former", "", "port ann to=unicom; claim ann amount=100.00 agent=counter"),
            ("closing", "", "close ann agent=counter"),
        ],
        Claim => &[("former", "bob", "port ann to=unicom; claim ann amount=100.00 to=bob")],
        MerchantReturn => &[
            ("shop", "", "instruct n1 | refund o1 amount=100.00; see-order o1 refunded=100.00"),
            ("shop", "", "instruct n1 | reverse o1 reason=sp_requested"),
            ("shop", "", "instruct n1; dispute o1 | dispute-accept o1; see-order o1 refunded=100.00"),
        ],
        Award => &[(
            "shop",
            "51",
            "upload far sp=shop price=2.00 scope=roaming by=lucy; review far by=rita; publish far; \
             order o buyer=18011112222 home=51 product=far; record-payment o ok; deliver o accepted \
             | award w sp=shop bet=o winner=18011112222 prize=100.00",
        )],
        PrizeIn => &[("51", "", "credit-award w winner=bob amount=100.00 kind=virtual from=51")],
        Prize => {
            &[("", "bob", "credit-award w winner=bob amount=100.00 kind=virtual from=51; see-prize w status=paid")]
        }
        PoolWithdrawal => &[("shop", "shop", "fund-pool shop amount=100.00 out=yes")],
        Payout => &[
            ("", "shop", "instruct n1"),
            (
                "former",
                "",
                "port ann to=unicom; claim ann amount=100.00 holder=ann; see-drawn n9 with=owner:ann count=1 | instruct n9",
            ),
        ],
        RepeatedPayout => &[("", "shop", "instruct n1; cancel-payouts n1 | instruct n1")],
        BillCoverage => &[("acme", "", "phone-bill 18900000009 2026-10 monthly=100.00; see-payer p1 reserved=100.00")],
        Prepayment => &[("acme", "", "prepay p1 amount=100.00")],
        Collection => &[(
            "acme",
            "",
            "phone-bill 18900000009 2026-10 monthly=100.00; credit-phone-bills \
             | later 11d; later 1s; see-call collection:p1:2026-11 debit amount=100.00",
        )],
        PrepaymentReturn => &[("", "acme", "close-payer p2")],
        Capture | Completion | Compensation | GrantedRefund | Consolidation | Correction | OpeningBalance
        | Bookkeeping | Inquiry => &[],
    };
    rows.iter().map(|&(payer, payee, steps)| Example { payer, payee, steps }).collect()
}

/// Returns the steps after which `control` must stop `party`, which `@` stands for, or `None` if it does not apply.
fn obstacle(control: Control, side: Side, party: &str) -> Option<&'static str> {
    Some(match (control, party) {
        (Control::Connection, "51") => "disconnect 51",
        (Control::Exposure, "51") => "agreement province:51 exposure_limit=99.99",
        (_, "" | "51") | (Control::Connection, _) => return None,
        // Both are ann. The end of her line ends a freeze and a restriction, and a closing pays out any balance.
        (Control::AccountFreeze | Control::Recovery, "former") | (Control::Funds, "closing") => return None,
        (Control::Blocklist, "former" | "closing") => "block doc=1 mode=debit",
        (Control::AccountFreeze, "closing") => "freeze ann",
        (Control::Exposure, "counter") => "agreement agent:counter exposure_limit=99.99",
        (Control::Exposure, _) => "agreement shop version=2 exposure_limit=99.99",
        (Control::Status, "shop") => "suspend shop",
        (Control::Status, "acme") => "corporate-suspend acme",
        (Control::Status | Control::AccountFreeze, _) => "freeze @",
        (Control::Blocklist, "shop") if side == Side::Payer => "block sp=shop mode=debit",
        (Control::Blocklist, "shop") => "block sp=shop mode=credit",
        (Control::Blocklist, _) if side == Side::Payer => "block number=@ mode=debit",
        (Control::Blocklist, _) => "block number=@ mode=credit",
        (Control::Limits, _) => "change @ per_payment=99.99",
        (Control::Spending, _) => {
            "policy-set persons.spending.enabled=true persons.spending.anonymous_total=1.00 \
             persons.spending.basic_yearly=99.99 persons.spending.full_yearly=99.99"
        }
        (Control::Funds, "shop") => "fund-pool shop amount=0.01 out=yes",
        (Control::Funds, "left") => "file bank day=0; their c1 new kind=chargeback our_id=1 amount=100.00; import-file",
        (Control::Funds, _) => "pay all payer=ann serving=11 amount=800.00",
        (Control::Recovery, _) => {
            "policy-set service.reset_payment_max=99.99; request-code ann code=222222; \
             use-code ann code=222222 id=right"
        }
        (Control::StepUp, _) => "policy-set step_up.enabled=true step_up.sms_above=1.00 step_up.counter_above=99.99",
        (Control::BalanceLimit, _) => {
            "policy-set accounts.limits.virtual.basic.balance=99.99 accounts.limits.virtual.full.balance=99.99"
        }
        (Control::Mandate, _) => "corporate-mandate acme last_four=5678",
        (Control::RestoreHold, _) => "backup; restore",
        (Control::Withholding, _) => "dispute o1",
        (Control::RiskHold, _) => "risk-case 1 suspend",
    })
}

/// Runs an example and returns the result of its last step.
///
/// # Errors
/// An earlier step has failed.
fn attempt(example: &Example, obstacle: &str) -> Result<Result<(), String>, String> {
    let (before, after) = example.steps.split_once('|').unwrap_or(("", example.steps));
    let script = [include_str!("control_table.txt"), before, obstacle, after].join(";");
    let mut steps = script.split([';', '\n']).map(str::trim).filter(|step| !step.is_empty() && !step.starts_with('#'));
    let last = steps.next_back().ok_or("there is no step")?;
    let mut runner = Runner::new(44);
    steps.try_for_each(|step| runner.step(step).map_err(|error| format!("{step}: {error}")))?;
    let result = runner.step(last);
    runner.state.check_all().map(|()| result)
}

#[test]
fn every_control_in_the_table_stops_its_movement() {
    let mut failures = Vec::new();
    for &kind in MovementKind::ALL {
        let mut untested = kind.controls().to_vec();
        for example in examples(kind) {
            if let Err(error) = attempt(&example, "").flatten() {
                failures.push(format!("{kind:?} fails without an obstacle: {error}"));
            }
            for &(side, control) in kind.controls() {
                let party = if side == Side::Payer { example.payer } else { example.payee };
                let Some(steps) = obstacle(control, side, party) else { continue };
                untested.retain(|cell| *cell != (side, control));
                match attempt(&example, &steps.replace('@', party)) {
                    Ok(Err(_)) => {}
                    other => failures.push(format!("{kind:?}, {side:?}, {control:?}: {other:?} for {}", example.steps)),
                }
            }
        }
        failures.extend(untested.iter().map(|cell| format!("{kind:?} has no example for {cell:?}")));
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
