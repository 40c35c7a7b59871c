//! The act of each operation, and from that its doors. An operation without a line is served at no door.

use std::collections::BTreeMap;

use mpss_domain::staff::Act::{self, *};
use mpss_domain::staff::Outsider;
use utoipa::openapi::OpenApi;
use utoipa::openapi::path::Operation as Described;
use utoipa::openapi::response::ResponseBuilder;
use utoipa::openapi::security::SecurityRequirement;
use utoipa::openapi::{Content, Ref};

use super::Door;

/// Operation ids by their acts. Of several acts, the caller or the body chooses one.
#[rustfmt::skip]
const OPERATIONS: &[(&[Act], &str)] = &[
    (&[HealthRead], "health ready"),
    (&[DocsRead], "openapi docs docs_errors docs_become_an_sp docs_shop_py docs_shop_java show_platform_keys"),
    (&[CatalogueRead], "show_catalogue query_bill show_draw look_number_up list_national_goods_changes"),
    (&[AccountUse], "begin_session change_account freeze_account unfreeze_account close_account confirm_binding"),
    (&[AccountUse], "place_order place_orders confirm_purchase issue_payment_code place_order_by_code make_transfer"),
    (&[AccountUse, CashTopUp], "top_up_account"),
    (&[TicketCheck], "check_ticket"),
    (&[AccountOpen], "open_account"),
    (&[OwnUse], "show_session reveal_cards show_tickets record_receipt show_bank_balance ask_binding"),
    (&[SubscriberLook], "show_subscriber show_account show_statement show_prizes show_texts"),
    (&[SubscriberLook], "show_top_up show_transfer show_binding_wish"),
    (&[SubscriberTier], "record_tier"),
    (&[OrderLook], "show_order"),
    (&[OrderReverse, OwnOrder], "reverse_order"),
    (&[OrderRefund, OwnOrder], "refund_order"),
    (&[OrderSettleDelivery, OwnOrder], "record_delivery record_shipment"),
    (&[GoodsLook], "list_sps list_products"),
    (&[SpLook], "show_sp list_sp_keys show_product show_stock"),
    (&[ProductUpload], "upload_product change_product send_product_file"),
    (&[ProductReview], "review_product"),
    (&[ProductPublish], "publish_product"),
    (&[ProductWithdraw], "withdraw_product"),
    (&[ProductDelete], "delete_product"),
    (&[DrawSet], "set_draw"),
    (&[DrawCancel], "cancel_draw"),
    (&[CardsLoad], "load_cards"),
    (&[ApplicationLook], "show_sp_application list_sp_applications list_due_sp_documents"),
    (&[SpEnter], "ask_sp_admission"),
    (&[SpAdmit], "review_sp_application"),
    (&[SpAdd], "admit_sp"),
    (&[SpDocument], "renew_sp_document"),
    (&[SpSuspend], "suspend_sp"),
    (&[SpResume], "resume_sp"),
    (&[SpKeySet], "set_sp_key"),
    (&[SpKeyEnd], "end_sp_key"),
    (&[AwardLook], "show_award show_prize_pool"),
    (&[PoolIn, PoolOut], "move_prize_pool"),
    (&[AwardAsk], "ask_award send_award_file"),
    (&[AwardDecide], "decide_award"),
    (&[BooksRead], "show_trial_balance list_clearing_postings"),
    (&[BooksRead], "show_policy show_act_policy show_bill_policy show_award_policy show_sp_admission_policy"),
    (&[PolicySet], "set_policy set_act_policy set_bill_policy set_award_policy set_sp_admission_policy"),
    (&[CdrRead], "list_cdr_files show_cdr_file"),
    (&[CdrClose], "close_cdr_file"),
    (&[CdrReceipt], "send_cdr_receipt"),
    (&[ReconUpload], "send_reconciliation_file"),
    (&[AccountingRead], "list_reconciliations show_reconciliation show_our_lines list_accounting_alarms"),
    (&[AccountingRead], "list_agreements show_agreement show_accounting_policy show_layout show_payout_account show_report"),
    (&[AccountingRead], "list_differences show_difference show_suspense list_adjustments show_adjustment list_settlements"),
    (&[AccountingRead, SpOwn], "show_fee_plan show_sp_payout_account show_settlement show_settlement_statement show_day_statement"),
    (&[AgreementMake], "set_agreement set_fee_plan set_accounting_policy set_layout set_payout_account set_sp_payout_account"),
    (&[AgreementApprove], "decide_agreement decide_fee_plan decide_accounting_policy decide_layout"),
    (&[AgreementApprove], "decide_payout_account decide_sp_payout_account"),
    (&[ReconAdjust], "make_adjustment reverse_adjustment send_difference_file"),  (&[ReconApprove], "decide_adjustment"),
    (&[SettlementMake], "make_settlement"),  (&[SettlementApprove], "decide_settlement"),
    (&[PayoutRelease], "instruct_payouts show_payout_file record_payout"),
    (&[DayRead], "list_accounting_days show_accounting_day show_day_certificate show_positions show_custody"),
    (&[PlanInstall], "install_number_plan"),
    (&[NumberPort], "port_number"),
    (&[GroupLook], "show_cluster show_node_keys page"),
    (&[CaInstall], "install_ca"),
    (&[SecretRotate], "reseal_vault"),
    (&[MetricsRead], "metrics"),
    (&[GroupChange, LeaderTransfer], "change_members"),
    (&[SignIn], "sign_in"),
    (&[SignOut], "sign_out"),
    (&[PeopleLook], "list_people list_tokens"),
    (&[PersonAdd], "add_person"),
    (&[PersonRole], "set_roles"),
    (&[PersonFactor], "invite_person"),
    (&[PersonSuspend], "suspend_person"),
    (&[PersonRecover], "recover_person"),
    (&[TokenMake], "make_token"),
    (&[TokenEnd, ChannelEnd], "end_token"),
    (&[ChannelSet], "set_channel"),
    (&[ActLook], "list_acts show_act"),
    (&[ActDecide], "decide_act"),
    (&[AuditRead], "read_audit show_payment_signature"),
    (&[WitnessAnew], "witness_anew"),
    (&[AuditExport], "read_audit_checkpoints"),
];

/// An operation as a door sees it.
#[derive(Debug)]
pub(in crate::http) struct Operation {
    pub(super) method: &'static str,
    pub(super) id: String,
    /// At least one.
    pub(super) acts: &'static [Act],
}

/// Operations by the template of their path.
pub(in crate::http) type Operations = BTreeMap<String, Vec<Operation>>;

impl Operation {
    pub(super) fn is_open_to(&self, outsider: Outsider) -> bool {
        self.acts.iter().any(|act| act.rule().outsiders.contains(&outsider))
    }

    pub(super) fn stands_at(&self, door: Door) -> bool {
        match (self.acts[0], door) {
            (_, Door::Forwarded) => self.stands_at(Door::Public) || self.stands_at(Door::Sp),
            (HealthRead, _) | (_, Door::Development) => true,
            (DocsRead, _) => door != Door::Metrics,
            (PartnerCall | TicketCheck, _) => door == Door::Sp,
            (MetricsRead, _) => door == Door::Metrics,
            (SignIn | PersonRecover | CaInstall | SecretRotate, _) => door == Door::Operator,
            (act, Door::Operator) => !act.rule().begins.is_empty(),
            (act, Door::Public) => act.rule().outsiders.iter().any(|open| *open != Outsider::Replica),
            (_, Door::Sp | Door::Metrics) => false,
        }
    }

    fn describe(&self, described: &mut Described) {
        let doors =
            [(Door::Public, "public"), (Door::Sp, "sp"), (Door::Operator, "operator"), (Door::Metrics, "metrics")];
        let doors = doors.into_iter().filter(|(door, _)| self.stands_at(*door)).map(|(_, name)| name);
        let extensions = described.extensions.get_or_insert_default();
        extensions.insert("x-mpss-act".to_owned(), self.acts.iter().map(|act| act.rule().name).collect());
        extensions.insert("x-mpss-door".to_owned(), doors.collect());
        let bearer = SecurityRequirement::new("bearer", [""; 0]);
        described.security.get_or_insert(if self.is_open_to(Outsider::Nobody) { Vec::new() } else { vec![bearer] });
        // A change of terms answers with the terms that wait, and describes that itself.
        if self.acts.iter().any(|act| !act.rule().approves.is_empty() && *act != AgreementMake) {
            let waits = ResponseBuilder::new()
                .description("Waits for a second person; nothing has happened yet")
                .content("application/json", Content::new(Some(Ref::from_schema_name("ActTaken"))));
            described.responses.responses.insert("202".to_owned(), waits.build().into());
        }
    }
}

/// Adds act, doors and security to each operation of the document, and gives the doors' table.
pub(in crate::http) fn describe(document: &mut OpenApi) -> Operations {
    let mut all = Operations::new();
    for (path, item) in &mut document.paths.paths {
        for (method, described) in
            [("GET", &mut item.get), ("POST", &mut item.post), ("PUT", &mut item.put), ("PATCH", &mut item.patch)]
        {
            let Some(described) = described else { continue };
            let id = described.operation_id.clone().unwrap_or_default();
            let is_signed = described.security.is_some() || path.starts_with("/v1/sp/");
            let line = OPERATIONS.iter().find(|(_, ids)| ids.split(' ').any(|known| known == id));
            if let Some(acts) = if is_signed { Some(&[PartnerCall][..]) } else { line.map(|(acts, _)| *acts) } {
                let operation = Operation { method, id, acts };
                operation.describe(described);
                all.entry(path.clone()).or_default().push(operation);
            }
        }
    }
    all
}
