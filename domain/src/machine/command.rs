//! Commands: what may be asked of the state machine, one line each.
//!
//! ```text
//!  58 since 3  RecordReceipt(RecordReceipt) => fulfilment::shipping::steps::record_receipt;
//!  │        │  │             │                 └─ the rule that decides it: the only way into a capability
//!  │        │  │             └─ what it says: a struct beside that rule
//!  │        │  └─ its name
//!  │        └─ the state version it came with: older programs can not read it
//!  └─ its place: in the log a command is known by nothing else, so new lines stand at the end
//! ```
//!
//! The time comes with the batch; identities are issued by `apply` from log time, so equal logs issue equal identities.

use serde::{Deserialize, Serialize};

pub use crate::accounting::balancing::adjust::{Adjust, DecideAdjustment, ReverseAdjustment};
pub use crate::accounting::cdrs::files::RecordCdrFiles;
pub use crate::accounting::cdrs::receipt::RecordCdrReceipt;
pub use crate::accounting::days::Netting;
pub use crate::accounting::days::close::{CertifyDay, PostPositions, RecordDayCheck};
pub use crate::accounting::days::repair::RepairClearing;
pub use crate::accounting::fees::FeePlan;
pub use crate::accounting::noted::Noted;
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
pub use crate::accounts::open_account::{OpenAccount, OpenOutside};
pub use crate::accounts::password_check::CheckPassword;
pub use crate::accounts::policy::Policy;
pub use crate::accounts::real_name::RecordTier;
pub use crate::accounts::transfer_money::{CreditTransfer, RecordTransferCredit, TransferOrder};
pub use crate::audit::Checkpoint;
pub use crate::audit::notes::NoteActs;
pub use crate::audit::signatures::Signed;
pub use crate::audit::witness::{WitnessAnew, WitnessTree};
use crate::base::refusal::Refusal;
use crate::base::version::StateVersion;
pub use crate::cold::{ColdPolicy, Recall};
pub use crate::directory::DirectoryChange;
pub use crate::fulfilment::bills::{BillPolicy, PayBill, PayForBill};
pub use crate::fulfilment::lottery::awards::AwardPolicy;
pub use crate::fulfilment::lottery::awards::ask::{AskAward, DecideAward, FundPool, RecordAward};
pub use crate::fulfilment::lottery::awards::credit::CreditAward;
pub use crate::fulfilment::lottery::cancellation::CancelDraw;
pub use crate::fulfilment::lottery::draws::SetDraw;
pub use crate::fulfilment::payment_codes::present::CountGuess;
pub use crate::fulfilment::payment_codes::{BuyByCode, IssueCode, PayByCode};
pub use crate::fulfilment::pin_cards::load::LoadCards;
pub use crate::fulfilment::pin_cards::reveal::RevealCards;
pub use crate::fulfilment::shipping::BuyShipped;
pub use crate::fulfilment::shipping::steps::{RecordReceipt, RecordShipment};
pub use crate::fulfilment::tickets::admit::CheckTicket;
pub use crate::machine::acknowledge::AcknowledgeEffects;
pub use crate::machine::compare_digest::CompareDigest;
pub use crate::machine::raise_version::RaiseVersion;
pub use crate::machine::reseal::Reseal;
pub use crate::number_plan::NumberPlan;
pub use crate::number_plan::install::PortNumber;
pub use crate::orders::Purchase;
pub use crate::orders::confirmation::answer::Confirm;
pub use crate::orders::confirmation::{AskConfirmation, AskPurchase};
pub use crate::orders::delivery::RecordDeliveries;
pub use crate::orders::pay::{CapturePayment, RefundPayment, ReversePayment};
pub use crate::orders::pay_request::PayRequest;
pub use crate::orders::record_payment::{RecordCapture, RecordHold, RecordPayment};
pub use crate::orders::refund::{RecordRefund, RefundOrder};
pub use crate::orders::reservation::ChargeReservation;
pub use crate::orders::reversal::{GiveUpPayment, RecordReversal, ReverseOrder};
pub use crate::products::UploadListed;
pub use crate::products::national_goods::TakeGoods;
pub use crate::products::product_review::{
    DeleteProduct, PublishProduct, ReviewProduct, UploadProduct, WithdrawProduct,
};
pub use crate::rails::bank_top_up::TopUpByBank;
pub use crate::rails::binding::{BindCard, ConfirmBinding, PushTopUp, PushTopUpNamed, UnbindCard};
pub use crate::rails::binding_request::ask::RefuseBindingRequest;
pub use crate::rails::binding_request::{AskBinding, BindRequestedCard};
pub use crate::rails::card_change::ChangeCard;
pub use crate::rails::engine::{BeginCalls, RecordCalls};
pub use crate::rails::recharge::ask::TopUpByCard;
pub use crate::rails::upp::PayUpp;
pub use crate::rails::upp::ask::{ConfirmUpp, RefundUpp, ReverseUpp};
pub use crate::sms::SendText;
pub use crate::sms::inbound::{HearOrder, RecordInboundSms, ReplyBySms, SmsOrder};
pub use crate::sms::record::RecordTexts;
pub use crate::sps::admission::AdmissionPolicy;
pub use crate::sps::admission::ask::{AskAdmission, DecideAdmission};
pub use crate::sps::admission::documents::RenewDocument;
pub use crate::sps::admit::{AdmitSp, SetSpSuspended};
pub use crate::sps::keys::SetSpKey;
pub use crate::sps::keys::set::EndSpKey;
pub use crate::staff::people::{ChangePerson, RecoverPerson, TakeOverPerson};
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

/// The result of a rule: some can not refuse.
trait Decided {
    fn decided(self) -> Result<Outcome, Refusal>;
}

impl Decided for Outcome {
    fn decided(self) -> Result<Outcome, Refusal> {
        Ok(self)
    }
}

impl Decided for Result<Outcome, Refusal> {
    fn decided(self) -> Result<Outcome, Refusal> {
        self
    }
}

macro_rules! commands {
    ($($place:literal since $version:literal $name:ident $(($says:ty))? => $rule:path;)*) => {
        /// Every command of the state machine. Each variant is described by the struct that it holds.
        #[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
        pub enum Verb {
            $(#[doc = concat!("Decided by `", stringify!($rule), "`.")] $name $(($says))?,)*
        }

        impl Verb {
            /// The state version that a verb came with: programs that know less can not read it.
            #[must_use]
            pub const fn since(&self) -> StateVersion {
                match self { $(commands!(@any $name $(($says))?) => StateVersion($version),)* }
            }

            /// Name of the command, for logs.
            #[must_use]
            pub const fn name(&self) -> &'static str {
                match self { $(commands!(@any $name $(($says))?) => stringify!($name),)* }
            }

            /// Runs the rule of this command.
            ///
            /// # Errors
            /// The rule's refusal; nothing has moved.
            pub(crate) fn decide(&self, state: &mut State) -> Result<Outcome, Refusal> {
                match self { $(commands!(@says said $name $(($says))?) => commands!(@rule state said $rule $(, $says)?).decided(),)* }
            }
        }
    };
    (@any $name:ident ($says:ty)) => { Self::$name(_) };
    (@any $name:ident) => { Self::$name };
    (@says $said:ident $name:ident ($says:ty)) => { Self::$name($said) };
    (@says $said:ident $name:ident) => { Self::$name };
    (@rule $state:ident $said:ident $rule:path, $says:ty) => { $rule($state, $said) };
    (@rule $state:ident $said:ident $rule:path) => { $rule($state) };
}

commands! {
    0 since 1 OpenAccount(OpenAccount) => accounts::open_account::open_account;
    1 since 1 ChangeAccount(ChangeAccount) => accounts::change_account::change_account;
    2 since 1 CloseAccount(CloseAccount) => accounts::close_account::close_account;
    3 since 1 FreezeAccount(FreezeAccount) => accounts::freeze_account::freeze_account;
    4 since 1 UnfreezeAccount(UnfreezeAccount) => accounts::freeze_account::unfreeze_account;
    5 since 1 TopUpCash(TopUpCash) => accounts::cash_top_up::top_up_cash;
    6 since 1 AdmitSp(AdmitSp) => sps::admit::admit_sp;
    7 since 1 SetSpSuspended(SetSpSuspended) => sps::admit::set_sp_suspended;
    8 since 1 UploadProduct(UploadProduct) => products::product_review::upload;
    9 since 1 ReviewProduct(ReviewProduct) => products::product_review::review_product;
    10 since 1 PublishProduct(PublishProduct) => products::product_review::publish_product;
    11 since 1 WithdrawProduct(WithdrawProduct) => products::product_review::withdraw_product;
    12 since 1 PlaceOrder(Purchase) => orders::purchase::buy;
    13 since 1 RecordPayment(RecordPayment) => orders::record_payment::record;
    14 since 1 GiveUpPayment(GiveUpPayment) => orders::reversal::give_up_payment;
    15 since 1 RecordDeliveries(RecordDeliveries) => orders::delivery::record_deliveries;
    16 since 1 ReverseOrder(ReverseOrder) => orders::reversal::reverse_order;
    17 since 1 RefundOrder(RefundOrder) => orders::refund::refund_order;
    18 since 1 RecordReversal(RecordReversal) => orders::reversal::record_reversal;
    19 since 1 RecordRefund(RecordRefund) => orders::refund::record_refund;
    20 since 1 Pay(Box<PayRequest>) => orders::pay::take;
    21 since 1 ReversePayment(ReversePayment) => orders::pay::reverse_payment;
    22 since 1 RefundPayment(RefundPayment) => orders::pay::refund_payment;
    23 since 1 Transfer(TransferOrder) => accounts::transfer_money::transfer_money;
    24 since 1 CreditTransfer(CreditTransfer) => accounts::transfer_money::credit_transfer;
    25 since 1 RecordTransferCredit(RecordTransferCredit) => accounts::transfer_money::record_transfer_credit;
    26 since 1 AcknowledgeEffects(AcknowledgeEffects) => machine::acknowledge::acknowledge_effects;
    27 since 1 Tick => machine::tick::tick;
    28 since 1 CompareDigest(CompareDigest) => machine::compare_digest::compare_digest;
    29 since 1 InstallNumberPlan(Box<NumberPlan>) => number_plan::install::install_number_plan;
    30 since 1 PortNumber(PortNumber) => number_plan::install::port_number;
    31 since 1 SetPolicy(Box<Policy>) => number_plan::install::set_policy;
    32 since 1 RaiseVersion(RaiseVersion) => machine::raise_version::raise_version;
    33 since 3 OpenOutside(OpenOutside) => accounts::open_account::open_linked;
    34 since 3 BeginCalls(BeginCalls) => rails::engine::begin_calls;
    35 since 3 RecordCalls(RecordCalls) => rails::engine::record_calls;
    36 since 3 RecordHold(RecordHold) => orders::record_payment::record_hold;
    37 since 3 CapturePayment(CapturePayment) => orders::pay::capture_payment;
    38 since 3 RecordCapture(RecordCapture) => orders::record_payment::record_capture;
    39 since 3 BindCard(BindCard) => rails::binding::ask_for_binding;
    40 since 3 ConfirmBinding(ConfirmBinding) => rails::binding::confirm_binding;
    41 since 3 UnbindCard(UnbindCard) => rails::binding::unbind_card;
    42 since 3 PushTopUp(PushTopUp) => rails::binding::push_top_up;
    43 since 3 FreezeByOffice(FreezeByOffice) => accounts::office_freeze::freeze_by_office;
    44 since 3 HoldPayment(Box<PayRequest>) => orders::pay::hold;
    45 since 3 FundPool(FundPool) => fulfilment::lottery::awards::ask::fund_pool;
    46 since 3 AskAward(AskAward) => fulfilment::lottery::awards::ask::ask_award;
    47 since 3 DecideAward(DecideAward) => fulfilment::lottery::awards::ask::decide_award;
    48 since 3 CreditAward(CreditAward) => fulfilment::lottery::awards::credit::credit_award;
    49 since 3 RecordAward(RecordAward) => fulfilment::lottery::awards::ask::record_award;
    50 since 3 SetAwardPolicy(Box<AwardPolicy>) => fulfilment::lottery::awards::policy::set_award_policy;
    51 since 3 LoadCards(LoadCards) => fulfilment::pin_cards::load::load_cards;
    52 since 3 RevealCards(RevealCards) => fulfilment::pin_cards::reveal::reveal_cards;
    53 since 3 CheckTicket(CheckTicket) => fulfilment::tickets::admit::check_ticket;
    54 since 3 PayBill(Box<PayBill>) => orders::purchase::pay_bill;
    55 since 3 TopUpByCard(TopUpByCard) => rails::recharge::ask::top_up_by_card;
    56 since 3 BuyShipped(Box<BuyShipped>) => orders::purchase::buy_shipped;
    57 since 3 RecordShipment(RecordShipment) => fulfilment::shipping::steps::record_shipment;
    58 since 3 RecordReceipt(RecordReceipt) => fulfilment::shipping::steps::record_receipt;
    59 since 3 SetDraw(SetDraw) => fulfilment::lottery::draws::set_draw;
    60 since 3 PayUpp(Box<PayUpp>) => rails::upp::ask::pay_upp;
    61 since 3 ReverseUpp(ReverseUpp) => rails::upp::ask::reverse_upp;
    62 since 3 RefundUpp(RefundUpp) => rails::upp::ask::refund_upp;
    63 since 3 ConfirmUpp(ConfirmUpp) => rails::upp::ask::confirm_upp;
    64 since 3 ChangeCard(ChangeCard) => rails::card_change::change_card;
    65 since 3 AskBinding(Box<AskBinding>) => rails::binding_request::ask::ask_binding;
    66 since 3 BindRequestedCard(Box<BindRequestedCard>) => rails::binding_request::ask::bind_requested_card;
    67 since 3 RefuseBindingRequest(RefuseBindingRequest) => rails::binding_request::ask::refuse_binding_request;
    68 since 3 IssueCode(Box<IssueCode>) => fulfilment::payment_codes::issue::issue_code;
    69 since 3 BuyByCode(Box<BuyByCode>) => orders::purchase::buy_by_code;
    70 since 3 PayByCode(Box<PayByCode>) => orders::pay::pay_by_code;
    71 since 3 CountGuess(CountGuess) => fulfilment::payment_codes::present::guessed;
    72 since 3 PayForBill(Box<PayForBill>) => orders::pay::pay_for_bill;
    73 since 3 SetBillPolicy(Box<BillPolicy>) => fulfilment::bills::allowance::set_bill_policy;
    74 since 3 TopUpByBank(Box<TopUpByBank>) => rails::bank_top_up::ask::top_up_by_bank;
    75 since 4 AskPurchase(Box<AskPurchase>) => orders::purchase::ask_subscriber;
    76 since 4 AskConfirmation(Box<AskConfirmation>) => orders::pay::ask_to_confirm;
    77 since 4 Confirm(Confirm) => orders::confirmation::answer::confirm;
    78 since 4 ChargeReservation(ChargeReservation) => orders::reservation::charge_reservation;
    79 since 4 SetSpKey(Box<SetSpKey>) => sps::keys::set::set_sp_key;
    80 since 4 EndSpKey(EndSpKey) => sps::keys::set::end_sp_key;
    81 since 4 RecordTexts(RecordTexts) => sms::record::record_texts;
    82 since 4 RecordInboundSms(RecordInboundSms) => sms::inbound::hear_words;
    83 since 4 ReplyBySms(ReplyBySms) => sms::inbound::answer_words;
    84 since 4 DeleteProduct(DeleteProduct) => products::product_review::delete_product;
    85 since 4 UploadListed(Box<UploadListed>) => products::goods_reference::upload_listed;
    86 since 4 TakeNationalGoods(Box<TakeGoods>) => products::national_goods::copies::take_national_goods;
    87 since 4 AskAdmission(Box<AskAdmission>) => sps::admission::ask::ask_admission;
    88 since 4 DecideAdmission(DecideAdmission) => sps::admission::ask::decide_admission;
    89 since 4 RenewDocument(RenewDocument) => sps::admission::documents::renew_document;
    90 since 4 SetAdmissionPolicy(Box<AdmissionPolicy>) => sps::admission::grade::set_admission_policy;
    91 since 4 CheckPassword(CheckPassword) => accounts::password_check::check_password_alone;
    92 since 4 SendText(Box<SendText>) => sms::from_sp::send_text;
    93 since 5 CancelDraw(CancelDraw) => fulfilment::lottery::cancellation::cancel_draw;
    94 since 5 RecordTier(RecordTier) => accounts::real_name::record_tier;
    95 since 5 PushTopUpNamed(PushTopUpNamed) => rails::binding::push_top_up_named;
    96 since 5 RecordSettledCalls(RecordCalls) => rails::engine::record_calls;
    97 since 5 HearOrder(HearOrder) => sms::inbound::hear_order;
    98 since 6 UnfreezeByOffice(UnfreezeByOffice) => accounts::office_freeze::unfreeze_by_office;
    99 since 7 AskAct(Box<AskAct<Verb>>) => envelope;
    100 since 7 DecideAct(Box<DecideAct>) => envelope;
    101 since 7 PermitGroupChange(PermitGroupChange) => staff::waiting::permit;
    102 since 7 ChangePerson(Box<ChangePerson>) => staff::people::change_person;
    103 since 7 RecoverPerson(Box<RecoverPerson>) => staff::people::recover_person;
    104 since 7 Enrol(Box<Enrol>) => staff::sign_in::enrol;
    105 since 7 SignIn(Box<SignIn>) => staff::sign_in::sign_in;
    106 since 7 MakeToken(Box<MakeToken>) => staff::tokens::make_token;
    107 since 7 EndToken(EndToken) => staff::tokens::end_token;
    108 since 7 NoteActs(NoteActs) => audit::notes::note_acts;
    109 since 7 RecordCheckpoint(Checkpoint) => audit::witness::record_checkpoint;
    110 since 7 WitnessTree(Box<WitnessTree>) => audit::witness::witness_tree;
    111 since 7 ChangeDirectory(Box<DirectoryChange>) => directory::change::change_directory;
    112 since 7 SetActPolicy(ActPolicy) => staff::waiting::set_act_policy;
    113 since 7 TakeOverPerson(Box<TakeOverPerson>) => staff::people::take_over_person;
    114 since 7 WitnessAnew(WitnessAnew) => audit::witness::witness_anew;
    115 since 7 Signed(Box<Signed<Verb>>) => envelope;
    116 since 7 Reseal(Reseal) => machine::reseal::reseal;
    117 since 8 Noted(Box<Noted<Verb>>) => envelope;
    118 since 8 SetAccountingPolicy(Box<AccountingPolicy>) => accounting::terms::set::set_policy;
    119 since 8 SetAgreement(Box<Agreement>) => accounting::terms::set::set_agreement;
    120 since 8 SetLayout(Box<SetLayout>) => accounting::terms::set::set_layout;
    121 since 8 SetFeePlan(Box<FeePlan>) => accounting::fees::accrue::set_fee_plan;
    122 since 8 CloseCdrFile => accounting::cdrs::files::close_by_hand;
    123 since 8 RecordCdrFiles(RecordCdrFiles) => accounting::cdrs::files::record_files;
    124 since 8 RecordCdrReceipt(Box<RecordCdrReceipt>) => accounting::cdrs::receipt::record_receipt;
    125 since 8 TakeFile(Box<TakeFile>) => accounting::reconciliation::take::take_file;
    126 since 8 RecordMatch(Box<RecordMatch>) => accounting::reconciliation::record::record_match;
    127 since 8 Adjust(Adjust) => accounting::balancing::adjust::adjust;
    128 since 8 DecideAdjustment(DecideAdjustment) => accounting::balancing::adjust::decide_adjustment;
    129 since 8 ReverseAdjustment(ReverseAdjustment) => accounting::balancing::adjust::reverse_adjustment;
    130 since 8 Settle(Settle) => accounting::settlement::settle::settle;
    131 since 8 DecideSettlement(DecideSettlement) => accounting::settlement::settle::decide_settlement;
    132 since 8 SetPayoutAccount(Box<SetPayoutAccount>) => accounting::settlement::instruct::set_payout_account;
    133 since 8 InstructPayouts(InstructPayouts) => accounting::settlement::instruct::instruct_payouts;
    134 since 8 RecordPayoutFile(RecordPayoutFile) => accounting::settlement::instruct::record_payout_file;
    135 since 8 RecordPayout(RecordPayout) => accounting::settlement::statement::record_payout;
    136 since 8 RecordDayCheck(Box<RecordDayCheck>) => accounting::days::close::record_check;
    137 since 8 RepairClearing(Box<RepairClearing>) => accounting::days::repair::repair_clearing;
    138 since 8 RecordNetting(Box<Netting>) => accounting::days::close::record_netting;
    139 since 8 PostPositions(Box<PostPositions>) => accounting::days::close::post_positions;
    140 since 8 CertifyDay(Box<CertifyDay>) => accounting::days::close::certify_day;
    141 since 9 SetColdPolicy(ColdPolicy) => cold::leave::set_policy;
    142 since 9 Recall(Recall) => cold::recall::recall;
}

/// A command that runs another one is opened by `machine::execute`, above this table. Inside an act it is refused.
const fn envelope<T>(_: &mut State, _: &T) -> Result<Outcome, Refusal> {
    Err(Refusal::NotPermitted)
}

impl Verb {
    /// The purchase that the command carries, if any.
    #[must_use]
    pub const fn purchase(&self) -> Option<&Purchase> {
        match self {
            Self::PayBill(ask) => Some(&ask.purchase),
            Self::BuyShipped(ask) => Some(&ask.purchase),
            Self::BuyByCode(ask) => Some(&ask.purchase),
            Self::AskPurchase(ask) => Some(&ask.purchase),
            _ => None,
        }
    }
}
