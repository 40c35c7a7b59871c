//! The command table: every operation of the state machine and the rule that applies it.
//!
//! ```text
//!  RecordReceipt(RecordReceipt) => fulfilment::shipping::steps::record_receipt;
//!  │             │                 └─ the rule that applies it
//!  │             └─ its arguments: a struct beside that rule
//!  └─ its name
//! ```
//!
//! The log identifies a command by its position in the table, so new commands go at the end. A command that is added
//! after a release names its state version with `since`, because older binaries cannot decode it.
//!
//! Commands carry no timestamp: the batch does. `apply` derives new ids from log time, so equal logs yield equal ids.

use serde::{Deserialize, Serialize};

pub use crate::accounting::balancing::adjust::{Adjust, DecideAdjustment, ReverseAdjustment};
pub use crate::accounting::cdrs::files::RecordCdrFiles;
pub use crate::accounting::cdrs::receipt::RecordCdrReceipt;
pub use crate::accounting::days::Netting;
pub use crate::accounting::days::close::{CertifyDay, PostPositions, RecordDayCheck};
pub use crate::accounting::days::repair::RepairClearing;
pub use crate::accounting::fees::FeePlan;
pub use crate::accounting::reconciliation::record::RecordMatch;
pub use crate::accounting::reconciliation::take::TakeFile;
pub use crate::accounting::settlement::instruct::{InstructPayouts, RecordPayoutFile, SetPayoutAccount};
pub use crate::accounting::settlement::settle::{DecideSettlement, Settle};
pub use crate::accounting::settlement::statement::RecordPayout;
pub use crate::accounting::terms::set::SetLayout;
pub use crate::accounting::terms::{AccountingPolicy, Agreement};
pub use crate::accounts::cash_top_up::TopUpCash;
pub use crate::accounts::change_account::ChangeAccount;
pub use crate::accounts::close_account::CloseAccount;
pub use crate::accounts::freeze_account::{FreezeAccount, UnfreezeAccount};
pub use crate::accounts::office_freeze::{FreezeByOffice, UnfreezeByOffice};
pub use crate::accounts::open_account::OpenAccount;
pub use crate::accounts::password_check::CheckPassword;
pub use crate::accounts::policy::Policy;
pub use crate::accounts::real_name::RecordTier;
pub use crate::accounts::transfer_money::{CreditTransfer, RecordTransferCredit, TransferOrder};
pub use crate::audit::Checkpoint;
pub use crate::audit::notes::NoteActs;
pub use crate::audit::witness::{WitnessAnew, WitnessTree};
use crate::base::refusal::Refusal;
use crate::base::version::StateVersion;
pub use crate::cold::{ColdPolicy, Recall};
pub use crate::directory::DirectoryChange;
pub use crate::fulfilment::bills::BillPolicy;
pub use crate::fulfilment::lottery::awards::AwardPolicy;
pub use crate::fulfilment::lottery::awards::ask::{AskAward, DecideAward, FundPool, RecordAward};
pub use crate::fulfilment::lottery::awards::credit::CreditAward;
pub use crate::fulfilment::lottery::cancellation::CancelDraw;
pub use crate::fulfilment::lottery::draws::SetDraw;
pub use crate::fulfilment::payment_codes::IssueCode;
pub use crate::fulfilment::payment_codes::present::CountGuess;
pub use crate::fulfilment::pin_cards::load::LoadCards;
pub use crate::fulfilment::pin_cards::reveal::RevealCards;
pub use crate::fulfilment::shipping::steps::{RecordReceipt, RecordShipment};
pub use crate::fulfilment::tickets::admit::CheckTicket;
pub use crate::machine::acknowledge::AcknowledgeEffects;
pub use crate::machine::compare_digest::CompareDigest;
pub use crate::machine::raise_version::RaiseVersion;
pub use crate::machine::reseal::Reseal;
pub use crate::number_plan::NumberPlan;
pub use crate::number_plan::install::PortNumber;
pub use crate::orders::confirmation::answer::Confirm;
pub use crate::orders::delivery::RecordDeliveries;
pub use crate::orders::pay::{CapturePayment, RefundPayment, ReversePayment};
pub use crate::orders::pay_request::{PayRequest, PaymentKind};
pub use crate::orders::record_payment::{RecordCapture, RecordHold, RecordPayment};
pub use crate::orders::refund::{RecordRefund, RefundOrder};
pub use crate::orders::reservation::ChargeReservation;
pub use crate::orders::reversal::{GiveUpPayment, RecordReversal, ReverseOrder};
pub use crate::orders::{Purchase, PurchaseKind};
pub use crate::products::national_goods::TakeGoods;
pub use crate::products::product_review::{
    DeleteProduct, PublishProduct, ReviewProduct, UploadProduct, UploadTarget, WithdrawProduct,
};
pub use crate::rails::bank_top_up::TopUpByBank;
pub use crate::rails::binding::{BindCard, ConfirmBinding, PushTopUp, UnbindCard};
pub use crate::rails::binding_request::ask::RefuseBindingRequest;
pub use crate::rails::binding_request::{AskBinding, BindRequestedCard};
pub use crate::rails::card_change::ChangeCard;
pub use crate::rails::engine::{BeginCalls, RecordCalls};
pub use crate::rails::recharge::ask::TopUpByCard;
pub use crate::rails::upp::PayUpp;
pub use crate::rails::upp::ask::{ConfirmUpp, RefundUpp, ReverseUpp};
pub use crate::sms::SendText;
pub use crate::sms::inbound::{RecordInboundSms, ReplyBySms, SmsOrder};
pub use crate::sms::record::RecordTexts;
pub use crate::sps::admission::AdmissionPolicy;
pub use crate::sps::admission::ask::{AskAdmission, DecideAdmission};
pub use crate::sps::admission::documents::RenewDocument;
pub use crate::sps::admit::{AdmitSp, SetSpSuspended};
pub use crate::sps::keys::SetSpKey;
pub use crate::sps::keys::set::EndSpKey;
pub use crate::staff::people::{ChangePerson, RecoverPerson};
pub use crate::staff::sign_in::{Enrol, SignIn};
pub use crate::staff::tokens::EndToken;
pub use crate::staff::waiting::{AskAct, DecideAct, PermitGroupChange};
pub use crate::staff::{ActPolicy, MakeToken};
use crate::state::State;
use crate::state::outcome::Outcome;
use crate::{
    accounting, accounts, audit, cold, directory, fulfilment, machine, number_plan, orders, products, rails, sms, sps,
    staff,
};

/// Converts the return value of a rule, fallible or not, to a `Result`.
trait RuleResult {
    fn into_result(self) -> Result<Outcome, Refusal>;
}

impl RuleResult for Outcome {
    fn into_result(self) -> Result<Outcome, Refusal> {
        Ok(self)
    }
}

impl RuleResult for Result<Outcome, Refusal> {
    fn into_result(self) -> Result<Outcome, Refusal> {
        self
    }
}

macro_rules! commands {
    ($($name:ident $(($args:ty))? $(since $version:ident)? => $rule:path;)*) => {
        /// Every command of the state machine. Each variant is described by the struct that it holds.
        #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
        pub enum Verb {
            $(#[doc = concat!("Decided by `", stringify!($rule), "`.")] $name $(($args))?,)*
        }

        impl Verb {
            /// Returns the state version that introduced this command. Binaries without that version cannot decode it.
            #[must_use]
            pub const fn since(&self) -> StateVersion {
                match self { $(commands!(@any $name $(($args))?) => commands!(@since $($version)?),)* }
            }

            /// Returns the name of the command, for logs.
            #[must_use]
            pub const fn name(&self) -> &'static str {
                match self { $(commands!(@any $name $(($args))?) => stringify!($name),)* }
            }

            /// Runs the rule of this command.
            ///
            /// # Errors
            /// The rule's refusal; no money has moved.
            pub(crate) fn decide(&self, state: &mut State) -> Result<Outcome, Refusal> {
                match self { $(commands!(@args value $name $(($args))?) => commands!(@rule state value $rule $(, $args)?).into_result(),)* }
            }
        }
    };
    (@since) => { StateVersion::FIRST };
    (@since $version:ident) => { StateVersion::$version };
    (@any $name:ident ($args:ty)) => { Self::$name(_) };
    (@any $name:ident) => { Self::$name };
    (@args $value:ident $name:ident ($args:ty)) => { Self::$name($value) };
    (@args $value:ident $name:ident) => { Self::$name };
    (@rule $state:ident $value:ident $rule:path, $args:ty) => { $rule($state, $value) };
    (@rule $state:ident $value:ident $rule:path) => { $rule($state) };
}

commands! {
    OpenAccount(OpenAccount) => accounts::open_account::open_account;
    ChangeAccount(ChangeAccount) => accounts::change_account::change_account;
    CloseAccount(CloseAccount) => accounts::close_account::close_account;
    FreezeAccount(FreezeAccount) => accounts::freeze_account::freeze_account;
    UnfreezeAccount(UnfreezeAccount) => accounts::freeze_account::unfreeze_account;
    TopUpCash(TopUpCash) => accounts::cash_top_up::top_up_cash;
    AdmitSp(AdmitSp) => sps::admit::admit_sp;
    SetSpSuspended(SetSpSuspended) => sps::admit::set_sp_suspended;
    UploadProduct(UploadProduct) => products::product_review::upload;
    ReviewProduct(ReviewProduct) => products::product_review::review_product;
    PublishProduct(PublishProduct) => products::product_review::publish_product;
    WithdrawProduct(WithdrawProduct) => products::product_review::withdraw_product;
    PlaceOrder(Purchase) => orders::purchase::place_order;
    RecordPayment(RecordPayment) => orders::record_payment::record;
    GiveUpPayment(GiveUpPayment) => orders::reversal::give_up_payment;
    RecordDeliveries(RecordDeliveries) => orders::delivery::record_deliveries;
    ReverseOrder(ReverseOrder) => orders::reversal::reverse_order;
    RefundOrder(RefundOrder) => orders::refund::refund_order;
    RecordReversal(RecordReversal) => orders::reversal::record_reversal;
    RecordRefund(RecordRefund) => orders::refund::record_refund;
    Pay(Box<PayRequest>) => orders::pay::pay;
    ReversePayment(ReversePayment) => orders::pay::reverse_payment;
    RefundPayment(RefundPayment) => orders::pay::refund_payment;
    Transfer(TransferOrder) => accounts::transfer_money::transfer_money;
    CreditTransfer(CreditTransfer) => accounts::transfer_money::credit_transfer;
    RecordTransferCredit(RecordTransferCredit) => accounts::transfer_money::record_transfer_credit;
    AcknowledgeEffects(AcknowledgeEffects) => machine::acknowledge::acknowledge_effects;
    Tick => machine::tick::tick;
    CompareDigest(CompareDigest) => machine::compare_digest::compare_digest;
    InstallNumberPlan(Box<NumberPlan>) => number_plan::install::install_number_plan;
    PortNumber(PortNumber) => number_plan::install::port_number;
    SetPolicy(Box<Policy>) => number_plan::install::set_policy;
    RaiseVersion(RaiseVersion) => machine::raise_version::raise_version;
    BeginCalls(BeginCalls) => rails::engine::begin_calls;
    RecordCalls(RecordCalls) => rails::engine::record_calls;
    RecordHold(RecordHold) => orders::record_payment::record_hold;
    CapturePayment(CapturePayment) => orders::pay::capture_payment;
    RecordCapture(RecordCapture) => orders::record_payment::record_capture;
    BindCard(BindCard) => rails::binding::ask_for_binding;
    ConfirmBinding(ConfirmBinding) => rails::binding::confirm_binding;
    UnbindCard(UnbindCard) => rails::binding::unbind_card;
    PushTopUp(PushTopUp) => rails::binding::push_top_up;
    FreezeByOffice(FreezeByOffice) => accounts::office_freeze::freeze_by_office;
    FundPool(FundPool) => fulfilment::lottery::awards::ask::fund_pool;
    AskAward(AskAward) => fulfilment::lottery::awards::ask::ask_award;
    DecideAward(DecideAward) => fulfilment::lottery::awards::ask::decide_award;
    CreditAward(CreditAward) => fulfilment::lottery::awards::credit::credit_award;
    RecordAward(RecordAward) => fulfilment::lottery::awards::ask::record_award;
    SetAwardPolicy(Box<AwardPolicy>) => fulfilment::lottery::awards::policy::set_award_policy;
    LoadCards(LoadCards) => fulfilment::pin_cards::load::load_cards;
    RevealCards(RevealCards) => fulfilment::pin_cards::reveal::reveal_cards;
    CheckTicket(CheckTicket) => fulfilment::tickets::admit::check_ticket;
    TopUpByCard(TopUpByCard) => rails::recharge::ask::top_up_by_card;
    RecordShipment(RecordShipment) => fulfilment::shipping::steps::record_shipment;
    RecordReceipt(RecordReceipt) => fulfilment::shipping::steps::record_receipt;
    SetDraw(SetDraw) => fulfilment::lottery::draws::set_draw;
    PayUpp(Box<PayUpp>) => rails::upp::ask::pay_upp;
    ReverseUpp(ReverseUpp) => rails::upp::ask::reverse_upp;
    RefundUpp(RefundUpp) => rails::upp::ask::refund_upp;
    ConfirmUpp(ConfirmUpp) => rails::upp::ask::confirm_upp;
    ChangeCard(ChangeCard) => rails::card_change::change_card;
    AskBinding(Box<AskBinding>) => rails::binding_request::ask::ask_binding;
    BindRequestedCard(Box<BindRequestedCard>) => rails::binding_request::ask::bind_requested_card;
    RefuseBindingRequest(RefuseBindingRequest) => rails::binding_request::ask::refuse_binding_request;
    IssueCode(Box<IssueCode>) => fulfilment::payment_codes::issue::issue_code;
    CountGuess(CountGuess) => fulfilment::payment_codes::present::guessed;
    SetBillPolicy(Box<BillPolicy>) => fulfilment::bills::allowance::set_bill_policy;
    TopUpByBank(Box<TopUpByBank>) => rails::bank_top_up::ask::top_up_by_bank;
    Confirm(Confirm) => orders::confirmation::answer::confirm;
    ChargeReservation(ChargeReservation) => orders::reservation::charge_reservation;
    SetSpKey(Box<SetSpKey>) => sps::keys::set::set_sp_key;
    EndSpKey(EndSpKey) => sps::keys::set::end_sp_key;
    RecordTexts(RecordTexts) => sms::record::record_texts;
    RecordInboundSms(RecordInboundSms) => sms::inbound::record_inbound_sms;
    ReplyBySms(ReplyBySms) => sms::inbound::answer_words;
    DeleteProduct(DeleteProduct) => products::product_review::delete_product;
    TakeNationalGoods(Box<TakeGoods>) => products::national_goods::copies::take_national_goods;
    AskAdmission(Box<AskAdmission>) => sps::admission::ask::ask_admission;
    DecideAdmission(DecideAdmission) => sps::admission::ask::decide_admission;
    RenewDocument(RenewDocument) => sps::admission::documents::renew_document;
    SetAdmissionPolicy(Box<AdmissionPolicy>) => sps::admission::grade::set_admission_policy;
    CheckPassword(CheckPassword) => accounts::password_check::check_password_alone;
    SendText(Box<SendText>) => sms::from_sp::send_text;
    CancelDraw(CancelDraw) => fulfilment::lottery::cancellation::cancel_draw;
    RecordTier(RecordTier) => accounts::real_name::record_tier;
    UnfreezeByOffice(UnfreezeByOffice) => accounts::office_freeze::unfreeze_by_office;
    AskAct(Box<AskAct<Verb>>) => envelope;
    DecideAct(Box<DecideAct>) => envelope;
    PermitGroupChange(PermitGroupChange) => staff::waiting::permit;
    ChangePerson(Box<ChangePerson>) => staff::people::change_person;
    RecoverPerson(Box<RecoverPerson>) => staff::people::recover_person;
    Enrol(Box<Enrol>) => staff::sign_in::enrol;
    SignIn(Box<SignIn>) => staff::sign_in::sign_in;
    MakeToken(Box<MakeToken>) => staff::tokens::make_token;
    EndToken(EndToken) => staff::tokens::end_token;
    NoteActs(NoteActs) => audit::notes::note_acts;
    RecordCheckpoint(Checkpoint) => audit::witness::record_checkpoint;
    WitnessTree(Box<WitnessTree>) => audit::witness::witness_tree;
    ChangeDirectory(Box<DirectoryChange>) => directory::change::change_directory;
    SetActPolicy(ActPolicy) => staff::waiting::set_act_policy;
    WitnessAnew(WitnessAnew) => audit::witness::witness_anew;
    Reseal(Reseal) => machine::reseal::reseal;
    SetAccountingPolicy(Box<AccountingPolicy>) => accounting::terms::set::set_policy;
    SetAgreement(Box<Agreement>) => accounting::terms::set::set_agreement;
    SetLayout(Box<SetLayout>) => accounting::terms::set::set_layout;
    SetFeePlan(Box<FeePlan>) => accounting::fees::accrue::set_fee_plan;
    CloseCdrFile => accounting::cdrs::files::close_by_hand;
    RecordCdrFiles(RecordCdrFiles) => accounting::cdrs::files::record_files;
    RecordCdrReceipt(Box<RecordCdrReceipt>) => accounting::cdrs::receipt::record_receipt;
    TakeFile(Box<TakeFile>) => accounting::reconciliation::take::take_file;
    RecordMatch(Box<RecordMatch>) => accounting::reconciliation::record::record_match;
    Adjust(Adjust) => accounting::balancing::adjust::adjust;
    DecideAdjustment(DecideAdjustment) => accounting::balancing::adjust::decide_adjustment;
    ReverseAdjustment(ReverseAdjustment) => accounting::balancing::adjust::reverse_adjustment;
    Settle(Settle) => accounting::settlement::settle::settle;
    DecideSettlement(DecideSettlement) => accounting::settlement::settle::decide_settlement;
    SetPayoutAccount(Box<SetPayoutAccount>) => accounting::settlement::instruct::set_payout_account;
    InstructPayouts(InstructPayouts) => accounting::settlement::instruct::instruct_payouts;
    RecordPayoutFile(RecordPayoutFile) => accounting::settlement::instruct::record_payout_file;
    RecordPayout(RecordPayout) => accounting::settlement::statement::record_payout;
    RecordDayCheck(Box<RecordDayCheck>) => accounting::days::close::record_check;
    RepairClearing(Box<RepairClearing>) => accounting::days::repair::repair_clearing;
    RecordNetting(Box<Netting>) => accounting::days::close::record_netting;
    PostPositions(Box<PostPositions>) => accounting::days::close::post_positions;
    CertifyDay(Box<CertifyDay>) => accounting::days::close::certify_day;
    SetColdPolicy(ColdPolicy) => cold::leave::set_policy;
    Recall(Recall) => cold::recall::recall;
    NoOp since TEST => machine::raise_version::no_op;
}

/// Placeholder rule for commands that wrap another command, which `machine::execute` handles itself. It is reached only
/// when such a command is nested in an approval request, and refuses it.
const fn envelope<T>(_: &mut State, _: &T) -> Result<Outcome, Refusal> {
    Err(Refusal::NotPermitted)
}
