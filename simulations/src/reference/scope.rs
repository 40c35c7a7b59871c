//! The commands that the reference model implements.

use mpss_domain::Command;
use mpss_domain::command::{PaymentKind, PurchaseKind};

use super::Reference;

impl Reference {
    /// Returns `true` if the model implements `command`.
    ///
    /// The match has no wildcard, so that a new command does not compile until it is listed on one side.
    #[must_use]
    pub fn knows(command: &Command) -> bool {
        match command {
            Command::OpenAccount(opening) => opening.funding.is_none(),
            Command::PlaceOrder(purchase) => match purchase.kind {
                PurchaseKind::Plain | PurchaseKind::Bill { .. } | PurchaseKind::Shipped(_) => true,
                PurchaseKind::Code(_) | PurchaseKind::Confirmed(_) => false,
            },
            Command::Pay(request) => match request.kind {
                PaymentKind::Plain | PaymentKind::Bill { .. } => true,
                PaymentKind::Hold | PaymentKind::Code(_) | PaymentKind::Confirmed { .. } => false,
            },
            Command::ChangeAccount(_)
            | Command::CheckPassword(_)
            | Command::DecideApproval(_)
            | Command::PermitGroupChange(_)
            | Command::ChangeUser(_)
            | Command::RecoverUser(_)
            | Command::CreateToken(_)
            | Command::RecordAuditEvents(_)
            | Command::RecordCheckpoint(_)
            | Command::WitnessTree(_)
            | Command::CloseAccount(_)
            | Command::FreezeAccount(_)
            | Command::UnfreezeAccount(_)
            | Command::TopUpCash(_)
            | Command::AdmitSp(_)
            | Command::SetSpKey(_)
            | Command::SetSpSuspended(_)
            | Command::UploadProduct(_)
            | Command::ReviewProduct(_)
            | Command::PublishProduct(_)
            | Command::WithdrawProduct(_)
            | Command::RecordPayment(_)
            | Command::AbandonPayment(_)
            | Command::RecordDeliveries(_)
            | Command::ReverseOrder(_)
            | Command::RefundOrder(_)
            | Command::RecordReversal(_)
            | Command::RecordRefund(_)
            | Command::ReversePayment(_)
            | Command::RefundPayment(_)
            | Command::Transfer(_)
            | Command::CreditTransfer(_)
            | Command::RecordTransferCredit(_)
            | Command::AcknowledgeEffects(_)
            | Command::RecordSmsResults(_)
            | Command::Tick
            | Command::CompareDigest(_)
            | Command::InstallNumberPlan(_)
            | Command::PortNumber(_)
            | Command::SetPolicy(_)
            | Command::RaiseVersion(_)
            | Command::LoadCards(_)
            | Command::RevealCards(_)
            | Command::CheckTicket(_)
            | Command::RecordShipment(_)
            | Command::RecordReceipt(_)
            | Command::SetDraw(_)
            | Command::SetBillPolicy(_)
            | Command::DeleteProduct(_)
            | Command::ImportNationalProducts(_)
            | Command::AcceptJournalLoss(_)
            | Command::CloseCdrFile(_)
            | Command::RecordCdrFiles(_)
            | Command::RecordDayCheck(_)
            | Command::RecordNetting(_)
            | Command::PostPositions(_)
            | Command::CertifyDay(_) => true,
            Command::BeginCalls(_)
            | Command::RecordCalls(_)
            | Command::RecordHold(_)
            | Command::CapturePayment(_)
            | Command::RecordCapture(_)
            | Command::BindCard(_)
            | Command::ConfirmBinding(_)
            | Command::UnbindCard(_)
            | Command::PushTopUp(_)
            | Command::FreezeByBackOffice(_)
            | Command::FundPool(_)
            | Command::RequestAward(_)
            | Command::CreditAward(_)
            | Command::RecordAward(_)
            | Command::SetAwardPolicy(_)
            | Command::TopUpByCard(_)
            | Command::PayUpp(_)
            | Command::ReverseUpp(_)
            | Command::RefundUpp(_)
            | Command::ConfirmUpp(_)
            | Command::ChangeCard(_)
            | Command::RequestBinding(_)
            | Command::BindRequestedCard(_)
            | Command::RefuseBindingRequest(_)
            | Command::IssueCode(_)
            | Command::CountGuess(_)
            | Command::TopUpByBank(_)
            | Command::Confirm(_)
            | Command::ChargeReservation(_)
            | Command::RevokeSpKey(_)
            | Command::RecordInboundSms(_)
            | Command::ReplyBySms(_)
            | Command::RequestAdmission(_)
            | Command::DecideAdmission(_)
            | Command::RenewDocument(_)
            | Command::SetAdmissionPolicy(_)
            | Command::SendSms(_)
            | Command::CancelDraw(_)
            | Command::RecordTier(_)
            | Command::UnfreezeByBackOffice(_)
            | Command::Enrol(_)
            | Command::SignIn(_)
            | Command::RevokeToken(_)
            | Command::ChangeDirectory(_)
            | Command::SetApprovalPolicy(_)
            | Command::ResetWitness(_)
            | Command::Reencrypt(_)
            | Command::SetAccountingPolicy(_)
            | Command::SetAgreement(_)
            | Command::SetLayout(_)
            | Command::SetFeePlan(_)
            | Command::RecordCdrReceipt(_)
            | Command::ImportFile(_)
            | Command::RecordMatch(_)
            | Command::Adjust(_)
            | Command::ReverseAdjustment(_)
            | Command::Settle(_)
            | Command::SetPayoutAccount(_)
            | Command::InstructPayouts(_)
            | Command::RecordPayoutFile(_)
            | Command::RecordPayout(_)
            | Command::ReleasePayouts(_)
            | Command::RepairClearing(_)
            | Command::SetColdPolicy(_)
            | Command::Recall(_)
            | Command::NoOp => false,
        }
    }
}
