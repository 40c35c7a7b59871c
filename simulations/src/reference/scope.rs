//! The commands that the reference model implements.

use mpss_domain::Verb;
use mpss_domain::command::{PaymentKind, PurchaseKind};

use super::Reference;

impl Reference {
    /// Returns `true` if the model implements `verb`.
    ///
    /// The match has no wildcard, so that a new command does not compile until it is listed on one side.
    #[must_use]
    pub fn knows(verb: &Verb) -> bool {
        match verb {
            Verb::OpenAccount(opening) => opening.funding.is_none(),
            Verb::PlaceOrder(purchase) => match purchase.kind {
                PurchaseKind::Plain | PurchaseKind::Bill { .. } | PurchaseKind::Shipped(_) => true,
                PurchaseKind::Code(_) | PurchaseKind::Confirmed(_) => false,
            },
            Verb::Pay(request) => match request.kind {
                PaymentKind::Plain | PaymentKind::Bill { .. } => true,
                PaymentKind::Hold | PaymentKind::Code(_) | PaymentKind::Confirmed { .. } => false,
            },
            Verb::ChangeAccount(_)
            | Verb::CheckPassword(_)
            | Verb::DecideAct(_)
            | Verb::PermitGroupChange(_)
            | Verb::ChangePerson(_)
            | Verb::RecoverPerson(_)
            | Verb::MakeToken(_)
            | Verb::NoteActs(_)
            | Verb::RecordCheckpoint(_)
            | Verb::WitnessTree(_)
            | Verb::CloseAccount(_)
            | Verb::FreezeAccount(_)
            | Verb::UnfreezeAccount(_)
            | Verb::TopUpCash(_)
            | Verb::AdmitSp(_)
            | Verb::SetSpKey(_)
            | Verb::SetSpSuspended(_)
            | Verb::UploadProduct(_)
            | Verb::ReviewProduct(_)
            | Verb::PublishProduct(_)
            | Verb::WithdrawProduct(_)
            | Verb::RecordPayment(_)
            | Verb::GiveUpPayment(_)
            | Verb::RecordDeliveries(_)
            | Verb::ReverseOrder(_)
            | Verb::RefundOrder(_)
            | Verb::RecordReversal(_)
            | Verb::RecordRefund(_)
            | Verb::ReversePayment(_)
            | Verb::RefundPayment(_)
            | Verb::Transfer(_)
            | Verb::CreditTransfer(_)
            | Verb::RecordTransferCredit(_)
            | Verb::AcknowledgeEffects(_)
            | Verb::RecordTexts(_)
            | Verb::Tick
            | Verb::CompareDigest(_)
            | Verb::InstallNumberPlan(_)
            | Verb::PortNumber(_)
            | Verb::SetPolicy(_)
            | Verb::RaiseVersion(_)
            | Verb::LoadCards(_)
            | Verb::RevealCards(_)
            | Verb::CheckTicket(_)
            | Verb::RecordShipment(_)
            | Verb::RecordReceipt(_)
            | Verb::SetDraw(_)
            | Verb::SetBillPolicy(_)
            | Verb::DeleteProduct(_)
            | Verb::TakeNationalGoods(_)
            | Verb::RecordCdrFiles(_)
            | Verb::RecordDayCheck(_)
            | Verb::RecordNetting(_)
            | Verb::PostPositions(_)
            | Verb::CertifyDay(_) => true,
            Verb::BeginCalls(_)
            | Verb::RecordCalls(_)
            | Verb::RecordHold(_)
            | Verb::CapturePayment(_)
            | Verb::RecordCapture(_)
            | Verb::BindCard(_)
            | Verb::ConfirmBinding(_)
            | Verb::UnbindCard(_)
            | Verb::PushTopUp(_)
            | Verb::FreezeByOffice(_)
            | Verb::FundPool(_)
            | Verb::AskAward(_)
            | Verb::CreditAward(_)
            | Verb::RecordAward(_)
            | Verb::SetAwardPolicy(_)
            | Verb::TopUpByCard(_)
            | Verb::PayUpp(_)
            | Verb::ReverseUpp(_)
            | Verb::RefundUpp(_)
            | Verb::ConfirmUpp(_)
            | Verb::ChangeCard(_)
            | Verb::AskBinding(_)
            | Verb::BindRequestedCard(_)
            | Verb::RefuseBindingRequest(_)
            | Verb::IssueCode(_)
            | Verb::CountGuess(_)
            | Verb::TopUpByBank(_)
            | Verb::Confirm(_)
            | Verb::ChargeReservation(_)
            | Verb::EndSpKey(_)
            | Verb::RecordInboundSms(_)
            | Verb::ReplyBySms(_)
            | Verb::AskAdmission(_)
            | Verb::DecideAdmission(_)
            | Verb::RenewDocument(_)
            | Verb::SetAdmissionPolicy(_)
            | Verb::SendText(_)
            | Verb::CancelDraw(_)
            | Verb::RecordTier(_)
            | Verb::UnfreezeByOffice(_)
            | Verb::Enrol(_)
            | Verb::SignIn(_)
            | Verb::EndToken(_)
            | Verb::ChangeDirectory(_)
            | Verb::SetActPolicy(_)
            | Verb::WitnessAnew(_)
            | Verb::Reseal(_)
            | Verb::SetAccountingPolicy(_)
            | Verb::SetAgreement(_)
            | Verb::SetLayout(_)
            | Verb::SetFeePlan(_)
            | Verb::CloseCdrFile(_)
            | Verb::RecordCdrReceipt(_)
            | Verb::TakeFile(_)
            | Verb::RecordMatch(_)
            | Verb::Adjust(_)
            | Verb::ReverseAdjustment(_)
            | Verb::Settle(_)
            | Verb::SetPayoutAccount(_)
            | Verb::InstructPayouts(_)
            | Verb::RecordPayoutFile(_)
            | Verb::RecordPayout(_)
            | Verb::RepairClearing(_)
            | Verb::SetColdPolicy(_)
            | Verb::Recall(_)
            | Verb::NoOp => false,
        }
    }
}
