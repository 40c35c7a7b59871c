//! Tests of the tables and of the pure functions. Those with real provinces are in `mpss-server`.

use std::collections::BTreeSet;

use mpss_domain::accounts::Language;
use mpss_domain::base::ids::IssuedId;
use mpss_domain::orders::{OrderEvent, ReversalReason};
use mpss_domain::rails::call::{CallStep, Phase};
use mpss_domain::sms::SmsStatus;
use mpss_domain::support::disputes::{DisputeEvent, DisputeOutcome, DisputeReason, DisputeStatus};
use mpss_domain::{
    AccountKind, Channel, HiddenReason, LogTime, Money, OrderStatus, PaymentStatus, ProvinceId, RailName, RefundId,
    Refusal, ReversalId, Scope,
};
use mpss_pages::knowledge_base::KnowledgeBase;

use super::explain::{Ending, Finding, of_timeline};
use super::funds::Funds;
use super::template::Values;
use super::timeline::*;
use super::{causes, of_refusal, steps};

/// The error codes that never end a purchase. Every other one needs a row in `causes.rs`.
const OF_OTHER_OPERATIONS: &[&str] = &[
    // A bank's responses about corporate accounts.
    "no_mandate_at_bank bank_account_unusable",
    // Real-name verification.
    "identity_differs identity_unknown identity_service_silent id_document_expired other_person_verified
     too_many_numbers tier_not_earned",
    // The service agreement and the regulator's report.
    "agreement_notice_too_short service_agreement_not_found service_agreement_changed too_many_agreement_versions
     report_month_unavailable too_many_report_editions regulator_report_not_found",
    // Accounts, passwords and their recovery.
    "account_exists balance_remains open_orders_remain limit_above_maximum balance_limit_exceeded
     account_not_frozen unfreeze_date_in_past invalid_limit already_frozen balance_not_cash frozen_by_back_office
     closing_refund_too_large sms_code_needed line_event_outdated account_not_claimable password_from_number
     loss_not_reported loss_report_limit_reached identity_not_proved identity_checks_locked identity_check_needed
     id_document_needed in_person_only password_not_locked unlock_limit_reached",
    // Replies and requests that leave a purchase open, or precede it.
    "wrong_code sms_codes_locked nothing_to_confirm payment_codes_open sms_rate_limited",
    // Top-ups, transfers and card bindings.
    "payer_is_payee payee_not_found payee_not_active payee_limit_exceeded transfer_not_found recharge_card_unknown
     recharge_card_used recharge_card_expired recharge_card_in_use recharge_card_blocked recharge_locked
     too_many_recharges top_up_not_found no_bank_account agent_limit_exceeded agent_unknown binding_not_found
     binding_not_active binding_request_not_found binding_request_pending binding_request_invalid_status",
    // Later steps of an order. A declined refund quotes its refusal's message.
    "order_not_found payment_not_found reversal_window_closed refund_exceeds_paid wrong_order_status
     partly_refunded charged_back not_the_buyer card_revealed whole_units_only ticket_not_found ticket_void
     ticket_used not_shipped already_shipped upp_order_mismatch upp_order_not_found upp_order_not_paid
     upp_refund_mismatch award_mismatch not_a_bet already_awarded pool_too_small award_not_found wrong_award_status
     order_awarded",
    "sp_funds_insufficient reversal_held refund_rejected withdrawal_limit_exceeded",
    // The accounting of payer accounts.
    "settled_by_collection payer_statement_not_found",
    // SPs and their products.
    "sp_not_found wrong_product_status wrong_sp_status product_changed not_from_vault batch_size batch_mismatch
     not_a_lottery draw_in_past draw_unknown draw_cancelled sp_key_unusable sp_key_period sp_key_exists
     sp_keys_full sp_key_not_found sp_key_revoked product_reference_used price_above_grade open_amount_invalid
     publications_invalid published_by_platform port_file_invalid province_not_cleared
     import_invalid import_running import_not_running import_not_approved
     documents_incomplete document_expired settlement_account_missing
     sp_application_not_found sp_application_invalid_status",
    // The supervision of SPs.
    "sp_licence_expired sp_profile_incomplete sp_credit_code_used sp_grade_unchanged sp_not_graded",
    "sp_application_required",
    // Corporate customers.
    "corporate_customer_not_found corporate_customer_not_active mandate_missing corporate_customer_invalid_status
     credit_code_used mandate_number_used bank_call_open payer_accounts_remain bank_account_too_new",
    // Members and corporate products.
    "covered_by_corporate member_elsewhere family_plan_number pays_for_others covered_by_other_customer
     coverage_not_found coverage_rule_invalid coverage_start_invalid member_opted_out
     corporate_product_not_found product_of_other_customer full_coverage_only covered_by_handset
     settlement_method_missing coverage_invitation_invalid",
    // Staff and operation.
    "plan_not_newer policy_not_newer not_permitted decided_by_maker checker_in_makers_province transfer_not_overdue
     nothing_quarantined province_closed province_not_closed
     approval_not_found approval_decided approval_outdated
     approval_expired maker_lost_permission conflict_of_interest user_not_found token_not_found name_taken
     roles_conflict invitation_unknown sign_in_refused second_node_needed audit_log_diverged
     own_province province_not_disconnected",
    // The policy file.
    "policy_inconsistent policy_outdated policy_unchanged policy_schedule_exceeded policy_not_scheduled
     policy_not_national",
    // Accounting.
    "no_agreement agreement_not_newer file_incomplete file_mismatch layout_unknown run_not_found
     difference_not_found difference_invalid_status resolution_not_allowed adjustment_invalid_status
     adjustment_paid_out day_open plan_in_past fee_plan_invalid period_settled nothing_to_settle
     settlement_invalid_status cdr_file_not_found receipt_mismatch adjustment_not_found settlement_not_found
     terms_invalid day_out_of_order positions_differ custody_account_missing payouts_held payouts_not_held
     lost_period_unreconciled lost_payouts_differ statement_entry_not_found statement_entry_changed
     allocation_not_possible allocations_exceed_entry statement_too_old month_not_retained payout_cancelled
     payout_not_cancellable payout_debited own_account_missing sweep_exceeds_income sweep_exceeds_surplus
     ledger_account_unknown control_account journal_entry_unbalanced journal_entry_not_found journal_entry_reversed
     period_not_retained payout_file_expired receipt_not_returnable return_without_receipt payout_account_failed",
    // Payer accounts.
    "payer_account_not_found payer_account_closed fees_unsettled members_remain payer_account_name_taken
     too_many_payer_accounts prepayment_in_progress too_many_debits collection_not_found collection_not_overdue
     collection_held collection_not_held lost_debit_differs return_held lost_prepayment_differs",
    // Work orders and disputes.
    "work_order_not_found work_order_invalid_status work_order_full
     escalation_returned_before assignee_unknown dispute_not_found dispute_exists dispute_invalid_status
     appeal_not_allowed dispute_limit_reached dispute_changed dispute_decider_involved ticket_disputed",
    // The blocklist.
    "payout_blocked blocklist_target_unknown blocklist_full blocklist_entry_not_found blocklist_entry_ended",
    // Phone bill files.
    "phone_bill_file_not_found phone_bill_file_invalid bill_period_invalid",
    // Risk cases.
    "risk_case_not_found risk_case_decided risk_action_not_applicable risk_ignore_too_long",
    // Quotas.
    "quota_exceeded",
];

#[test]
fn every_error_code_has_a_cause_or_is_known_not_to_end_a_purchase() {
    let others: BTreeSet<&str> = OF_OTHER_OPERATIONS.iter().flat_map(|group| group.split_whitespace()).collect();
    let mut explained: BTreeSet<&str> = causes::OF_REFUSALS.iter().map(|cause| cause.name).collect();
    assert_eq!(explained.len(), causes::OF_REFUSALS.len(), "a cause is listed twice");
    for reason in [HiddenReason::NotHomeSubscriber, HiddenReason::VisitorsOnly, HiddenReason::NotVisiting] {
        assert_eq!(of_refusal(Refusal::NotVisible(reason)).cause, reason.name());
        explained.remove(reason.name());
    }
    explained.insert("not_visible");

    let codes: BTreeSet<&str> = Refusal::TABLE.iter().map(|(_, code)| *code).collect();
    let classified = &explained | &others;
    assert_eq!(&codes - &classified, BTreeSet::new(), "add a cause to causes.rs, or list the code above");
    assert_eq!(&classified - &codes, BTreeSet::new(), "these codes do not exist");
    assert_eq!(&explained & &others, BTreeSet::new(), "these codes are classified twice");
}

#[test]
fn every_cause_is_one_sentence_with_next_steps_with_and_without_its_figures() {
    let names = ["amount", "returned", "limit", "used", "until", "wait", "reason"];
    let with_figures = names.into_iter().fold(Values::new(), |values, name| values.with_figure(name, Some("<>")));
    for cause in causes::OF_REFUSALS.iter().chain(causes::OF_OUTCOMES.iter().copied()) {
        let advice = cause.advice;
        // A misspelt name would silently drop its part.
        for (zh, en) in [cause.clause, advice.customer, advice.staff, advice.merchant] {
            let filled = with_figures.fill_in((zh, en));
            for (template, text) in [(zh, filled.zh), (en, filled.en)] {
                let figures: usize = names.iter().map(|name| template.matches(&format!("{{{name}}}")).count()).sum();
                assert_eq!(text.matches("<>").count(), figures, "{template}");
                assert!(template.matches('[').count() <= figures, "{template}");
            }
        }
        let finding = Finding { cause, ending: Ending::Failed, funds: Funds::NotDebited, values: Values::new() };
        let (staff, merchant) = (finding.explain(Audience::Staff), finding.explain(Audience::Merchant));
        assert_eq!((staff.sentence.zh.matches('。').count(), staff.sentence.en.matches('.').count()), (1, 1));
        assert!(merchant.staff_action.is_none(), "{}", cause.name);
        for article in [&staff.article, &merchant.article] {
            assert!(KnowledgeBase::default().find(article, Language::Chinese).is_some(), "{}: {article}", cause.name);
        }
        let staff_action = staff.staff_action.expect("staff get their step");
        for text in [staff.sentence, staff.customer_action, staff_action, merchant.customer_action] {
            assert!(text.zh.ends_with('。') && text.en.ends_with('.') && text.en.is_ascii(), "{text:?}");
            assert!(!format!("{}{}", text.zh, text.en).contains(['{', '}', '[', ']']), "{text:?}");
        }
    }
}

#[test]
fn refusal_of_a_future_purchase_is_in_the_present_tense_and_in_china_time() {
    let sentence = of_refusal(Refusal::PasswordLocked(START.business_day().next().start())).sentence;
    assert_eq!(sentence.zh, "支付密码因多次输错被锁定至 11 月 24 日 00:00，现在购买会被拒绝。");
    assert_eq!(
        sentence.en,
        "The payment password is locked until 00:00 on 2026-11-24 after too many wrong attempts, so a purchase would be refused now."
    );
}

/// 2026-11-23 10:00 in China.
const START: LogTime = LogTime(1_795_399_200_000);
const PRICE: Money = Money::yuan(60);

fn province(code: u8) -> ProvinceId {
    ProvinceId::new(code).expect("a province")
}

/// The records of a Beijing subscriber's order in Guangdong.
struct Story {
    order: OrderFacts,
    serving: Vec<Event>,
    payment: PaymentFacts,
    home: Vec<Event>,
}

impl Story {
    /// Returns an order that was paid by bank card and whose delivery was requested.
    fn paid() -> Self {
        let order = OrderFacts {
            msisdn: "15300000001".to_owned(),
            home: province(11),
            location: province(44),
            scope: Scope::Roaming,
            channel: Channel::App,
            title: "游戏点卡".to_owned(),
            sp_name: "珠江商户".to_owned(),
            quantity: 2,
            amount: PRICE,
            refunded: Money::ZERO,
            refund_pending: Money::ZERO,
            status: OrderStatus::Delivering,
            kind: None,
            is_bill: false,
            is_from_stock: false,
            is_at_terminal: false,
            needs_shipping: false,
            draw_cancelled_at: None,
            delivery_deadline_ms: 60_000,
            deliver_by: START.plus_ms(60_000),
            waits_until: None,
        };
        let payment = PaymentFacts {
            msisdn: Some(order.msisdn.clone()),
            amount: PRICE,
            refunded: Money::ZERO,
            charged_back: Money::ZERO,
            status: Some(PaymentStatus::Captured),
            refusal: None,
            is_accepted: true,
            kind: Some(AccountKind::Bank),
            limit: None,
            used: None,
            confirm_by: None,
            policy_version: None,
            rule: None,
        };
        let serving = [OrderEvent::PaymentRequested, OrderEvent::Paid, OrderEvent::DeliveryRequested].map(Event::Order);
        let debit = call(CallStep::Debit, Exchange::Purchase, Phase::Approved, false);
        Self { order, serving: serving.into(), payment, home: vec![Event::Authorization { is_accepted: true }, debit] }
    }

    /// Returns an order that its merchant has refused, with the bank's void in this state.
    fn refused(phase: Phase, is_in_suspense: bool) -> Self {
        let mut story = Self::paid();
        let reversal =
            OrderEvent::ReversalRequested(ReversalId::issue(START, province(44), 3), ReversalReason::SpRefused);
        story.serving.extend([reversal, OrderEvent::Reversed].map(Event::Order));
        story.home.push(call(CallStep::Void, Exchange::Reversal, phase, is_in_suspense));
        (story.order.status, story.payment.status) = (OrderStatus::Reversed, Some(PaymentStatus::Reversing));
        story
    }

    /// Dates the serving province's events at [`START`], and the home province's at `home_time`.
    fn timeline(&self, home_time: Option<LogTime>) -> Timeline {
        let serving = [Event::Placed(Box::new(self.order.clone()))].into_iter().chain(self.serving.clone());
        let home = [Event::Payment(Box::new(self.payment.clone()))].into_iter().chain(self.home.clone());
        let records = Records {
            serving: serving.map(|event| event.at(START)).collect(),
            home: home.filter_map(|event| Some(event.at(home_time?))).collect(),
        };
        Timeline::new(province(44), province(11), records)
    }

    /// Returns the cause and the English sentence for staff.
    fn explained(&self) -> (String, String) {
        let explanation = of_timeline(&self.timeline(Some(START)), Audience::Staff);
        (explanation.cause, explanation.sentence.en)
    }
}

fn call(step: CallStep, exchange: Exchange, phase: Phase, is_in_suspense: bool) -> Event {
    let (rail, amount) = (RailName::BankRealTime, PRICE);
    Event::Call(CallFacts {
        rail,
        step,
        phase,
        exchange,
        amount,
        sent: 1,
        queries: 0,
        is_approved_late: false,
        is_in_suspense,
    })
}

#[test]
fn events_follow_their_causes_whichever_clock_is_ahead() {
    for home_time in [LogTime(START.0 - 600_000), START, START.plus_ms(600_000)] {
        let timeline = Story::refused(Phase::Approved, false).timeline(Some(home_time));
        let (_, steps) = steps::describe(&timeline, Audience::Staff);
        let texts: Vec<&str> = steps.iter().map(|step| step.text.en.as_str()).collect();
        let expected = [
            "Order for 60.00 yuan placed in the app; reported location: Guangdong",
            "Debit requested",
            "Payment password: accepted",
            "Checks passed; the debit goes to the bank",
            "Debit of 60.00 yuan at the bank: approved",
            "Paid",
            "Delivery requested, to be answered by 10:01 on 2026-11-23",
            "Reversal begun: the merchant does not deliver",
            "Void of 60.00 yuan at the bank: approved",
            "Order reversed",
        ];
        assert_eq!(texts, expected, "{home_time}");
    }
}

#[test]
fn reversed_order_says_that_the_money_is_back_only_if_the_bank_has_confirmed_it() {
    for (phase, is_in_suspense, money) in [
        (Phase::Approved, false, "60.00 yuan is back on the bank card."),
        (Phase::Unknown, false, "on its way back to the bank card, which the bank has not confirmed yet."),
        (Phase::Abandoned, true, "is not confirmed, and awaits a review by finance."),
        (
            Phase::Abandoned,
            false,
            "finance has reviewed the return of 60.00 yuan, so check the statement for the result.",
        ),
        (Phase::Declined(Refusal::ChargedBack), false, "the bank has returned 60.00 yuan by a chargeback."),
    ] {
        let (cause, sentence) = Story::refused(phase, is_in_suspense).explained();
        assert!(cause == "sp_refused" && sentence.ends_with(money), "{sentence}");
    }
    let stuck = Story::refused(Phase::Abandoned, true);
    let staff_action = of_timeline(&stuck.timeline(Some(START)), Audience::Staff).staff_action;
    assert!(staff_action.is_some_and(|action| action.en.contains("money in suspense")));
    let without_home = of_timeline(&stuck.timeline(None), Audience::Staff).sentence.en;
    assert!(without_home.ends_with("Beijing has agreed to return 60.00 yuan to the paying account."), "{without_home}");
}

#[test]
fn reversed_hold_or_unanswered_debit_is_described_as_far_as_the_bank_has_confirmed() {
    for (step, phase, money) in [
        (CallStep::Release, Phase::Approved, "the hold of 60.00 yuan on the bank card was released."),
        (CallStep::Release, Phase::Unknown, "the bank has not confirmed that the hold of 60.00 yuan is released."),
        (CallStep::Undo, Phase::Unknown, "; any debit is returned automatically."),
        (CallStep::Undo, Phase::Approved, "; the bank has undone any debit."),
        (CallStep::Undo, Phase::Abandoned, "; finance returns any debit after reconciliation with the bank."),
        (CallStep::Undo, Phase::NotDone, "; nothing was debited."),
    ] {
        let mut story = Story::refused(phase, false);
        story.home = vec![call(step, Exchange::Reversal, phase, false)];
        let status = if step == CallStep::Release { PaymentStatus::Released } else { PaymentStatus::Reversed };
        story.payment.status = Some(status);
        let sentence = story.explained().1;
        assert!(sentence.ends_with(money), "{sentence}");
    }
}

#[test]
fn partly_charged_reservation_names_the_rest_until_the_bank_has_returned_it() {
    for (phase, cause, money) in [
        (Phase::Unknown, "partly_charged", "which the bank has not confirmed yet."),
        (Phase::Approved, "delivered", "was paid from the bank card."),
    ] {
        let mut story = Story::paid();
        story.order.status = OrderStatus::Delivered;
        story.home.push(call(CallStep::Refund, Exchange::Unrelated, phase, false));
        let (found, sentence) = story.explained();
        assert!(found == cause && sentence.ends_with(money), "{sentence}");
    }
}

#[test]
fn sentence_without_one_province_claims_no_more_than_the_other_knows() {
    let mut story = Story::paid();
    story.serving = vec![Event::Order(OrderEvent::ConfirmationRequested)];
    story.order.status = OrderStatus::AwaitingConfirmation;
    let without_home = of_timeline(&story.timeline(None), Audience::Staff).sentence.en;
    assert!(without_home.ends_with("it is not known yet whether money was debited."), "{without_home}");

    let free = Event::Payment(Box::new(PaymentFacts { amount: Money::ZERO, ..story.payment }));
    let records = Records { serving: Vec::new(), home: vec![free.at(START)] };
    let without_serving = of_timeline(&Timeline::new(province(44), province(11), records), Audience::Staff).sentence.en;
    assert!(without_serving.ends_with("the order was free."), "{without_serving}");
}

#[test]
fn limits_of_an_accepted_payment_are_called_todays_and_omitted_for_a_bill() {
    for (is_bill, start) in [
        (false, "Within the limits (policy version 2); today's limits, which may have changed since, are 60.00"),
        (true, "Within the limits for bills"),
    ] {
        let mut story = Story::paid();
        story.order.is_bill = is_bill;
        story.home.push(Event::Limits { policy_version: 2, is_exceeded: false, current: Some((PRICE, PRICE)) });
        let (_, steps) = steps::describe(&story.timeline(Some(START)), Audience::Staff);
        assert!(steps.iter().any(|step| step.text.en.starts_with(start)), "{steps:?}");
    }
}

#[test]
fn expired_confirmation_blames_the_sms_if_it_was_not_delivered() {
    for (status, expected) in
        [(SmsStatus::Delivered, "confirmation_expired"), (SmsStatus::Failed, "confirmation_undelivered")]
    {
        let (mut story, refusal) = (Story::paid(), Refusal::ConfirmationExpired);
        story.serving = [OrderEvent::ConfirmationRequested, OrderEvent::Declined(refusal)].map(Event::Order).into();
        story.home = vec![Event::ConfirmationSms(SmsState::Recorded(status))];
        story.order.status = OrderStatus::Expired;
        (story.payment.status, story.payment.refusal) = (Some(PaymentStatus::Declined(refusal)), Some(refusal));
        assert_eq!(story.explained().0, expected);
    }
}

#[test]
fn delivered_order_is_explained_by_its_dispute_and_a_later_refund() {
    let refund = RefundId::issue(START, province(44), 3);
    let disputed = |status, outcome, refunds: &[RefundId]| {
        let mut story = Story::paid();
        story.order.status = OrderStatus::Delivered;
        let event = DisputeEvent::Opened;
        let reason = DisputeReason::NotDelivered;
        let awarded = Money::ZERO;
        let party = None;
        let deadline = None;
        let refunds = refunds.to_vec();
        let facts = DisputeFacts { event, party, reason, status, outcome, claimed: PRICE, awarded, deadline, refunds };
        story.serving.extend([Event::Order(OrderEvent::Delivered), Event::Dispute(Box::new(facts))]);
        story
    };
    let refunded = |mut story: Story| {
        let events = [OrderEvent::RefundRequested(refund, PRICE), OrderEvent::Refunded(refund, PRICE)];
        story.serving.extend(events.map(Event::Order));
        story.home.push(call(CallStep::Refund, Exchange::Refund(refund), Phase::Approved, false));
        (story.order.status, story.order.refunded) = (OrderStatus::Refunded, PRICE);
        story
    };
    let rejected = || disputed(DisputeStatus::Closed, Some(DisputeOutcome::Decided), &[]);
    assert_eq!(disputed(DisputeStatus::AwaitingMerchant, None, &[]).explained().0, "dispute_awaiting_merchant");
    assert_eq!(disputed(DisputeStatus::Closed, Some(DisputeOutcome::Withdrawn), &[]).explained().0, "delivered");
    assert_eq!(rejected().explained().0, "dispute_rejected");
    assert_eq!(refunded(rejected()).explained().0, "refunded_by_merchant");
    let withdrawn = disputed(DisputeStatus::Closed, Some(DisputeOutcome::Withdrawn), &[refund]);
    assert_eq!(refunded(withdrawn).explained().0, "refunded_after_dispute");
    assert_eq!(
        refunded(disputed(DisputeStatus::Unanswered, None, &[refund])).explained().1,
        "The merchant did not answer the dispute in time; 60.00 yuan is back on the bank card."
    );
}

#[test]
fn chargeback_that_finance_has_resolved_is_named_unless_the_bank_has_reversed_it() {
    let mut story = Story::paid();
    (story.order.status, story.payment.charged_back) = (OrderStatus::Delivered, PRICE);
    story.serving.push(Event::Order(OrderEvent::Delivered));
    assert_eq!(story.explained().0, "chargeback", "without a dispute");

    story.serving.push(Event::Dispute(Box::new(DisputeFacts {
        event: DisputeEvent::Closed,
        party: None,
        reason: DisputeReason::Chargeback,
        status: DisputeStatus::Closed,
        outcome: Some(DisputeOutcome::ChargebackResolved),
        claimed: PRICE,
        awarded: Money::ZERO,
        deadline: None,
        refunds: Vec::new(),
    })));
    let sentence = story.explained().1;
    assert!(sentence.ends_with("the bank has returned 60.00 yuan by a chargeback."), "{sentence}");
    assert_eq!(of_timeline(&story.timeline(None), Audience::Merchant).cause, "chargeback_resolved");
    story.payment.charged_back = Money::ZERO;
    assert_eq!(story.explained().0, "delivered");
}

#[test]
fn queued_sms_is_found_behind_a_backlog_of_any_size() {
    // Ten rows in each millisecond, of which the first thousand have left the outbox.
    let time_from = |id: mpss_domain::EffectId| (id.0 < 5_000_000).then_some(LogTime(id.0.max(1_000) / 10));
    for (at, first) in [(0, 0), (101, 1_010), (400_000, 4_000_000), (900_000, 5_000_000)] {
        assert_eq!(super::records::first_effect_since(LogTime(at), time_from).0, first);
    }
}
