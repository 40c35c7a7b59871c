//! Corporate accounts and their direct-debit mandates (托收协议).

use mpss_domain::Money;
use mpss_gateways::bank::iso8583::{Message, ResponseCode, Transaction, number};

use super::{BankHost, CardState, code};

/// Balance of a corporate account that the bank first sees in a mandate: a million yuan.
const CORPORATE_BALANCE: Money = Money::yuan(1_000_000);

impl BankHost {
    /// Establishes or ends the mandate that `request` names.
    pub(super) fn change_mandate(
        &mut self,
        account: &str,
        transaction: Transaction,
        request: &Message,
    ) -> Result<(), ResponseCode> {
        let reference = request.get(number::HOLDER).and(request.get(number::PRIVATE_DATA)).ok_or(code(b"30"))?;
        if transaction == Transaction::EntrustCancel {
            let is_ended = self.mandates.get_mut(account).is_some_and(|references| references.remove(reference));
            return if is_ended { Ok(()) } else { Err(code(b"25")) };
        }
        let opened = CardState { balance: CORPORATE_BALANCE, ..CardState::default() };
        if self.cards.entry(account.to_owned()).or_insert(opened).blocked {
            return Err(code(b"62"));
        }
        self.mandates.entry(account.to_owned()).or_default().insert(reference.to_vec());
        Ok(())
    }

    /// Checks that a debit is a collection under a mandate, and that the account of a credit is open. A reversal needs
    /// neither.
    pub(super) fn check_account(
        &self,
        account: &str,
        transaction: Transaction,
        request: &Message,
    ) -> Result<(), ResponseCode> {
        let mandates = self.mandates.get(account).zip(request.get(number::PRIVATE_DATA));
        let has_mandate = mandates.is_some_and(|(references, reference)| references.contains(reference));
        match transaction {
            _ if request.kind().is_reversal() => Ok(()),
            Transaction::Purchase if !has_mandate || request.condition() != Some("28") => Err(code(b"57")),
            Transaction::Payout if self.card(account).blocked => Err(code(b"A3")),
            _ => Ok(()),
        }
    }

    /// Returns the references of an account's active mandates.
    #[must_use]
    pub fn mandates(&self, account: &str) -> Vec<String> {
        let references = self.mandates.get(account).into_iter().flatten();
        references.map(|reference| String::from_utf8_lossy(reference).into_owned()).collect()
    }

    /// Ends an account's mandates without telling the platform, as its holder can at a branch.
    pub fn revoke_mandates(&mut self, account: &str) {
        self.mandates.remove(account);
    }
}

#[cfg(test)]
mod tests {
    use mpss_gateways::bank::iso8583::{
        MessageType, MonthDay, MonthDayTime, OriginalData, ProcessingCode, Stan, TimeOfDay,
    };

    use super::*;

    const ACCOUNT: &str = "440100012345";

    fn message(kind: MessageType, processing: ProcessingCode, stan: u32, yuan: i64) -> Message {
        let mut message = Message::new(kind);
        let (date, time) = MonthDay::new(1, 2).zip(TimeOfDay::new(3, 4, 5)).expect("a valid time");
        message.set_transmission_time(MonthDayTime { date, time });
        message.set_stan(Stan::new(stan).expect("in range"));
        message.set_processing_code(processing);
        message.set_amount(Money::yuan(yuan)).expect("an amount");
        for (field, value) in [(25, "28"), (48, "TS-1"), (61, "Acme"), (102, ACCOUNT)] {
            message.set(field, value).expect("a valid value");
        }
        message
    }

    #[test]
    fn collection_needs_a_mandate_and_funds_but_its_reversal_does_not() {
        let mut bank = BankHost::default();
        let mut send = |request: &Message| {
            let response = bank.respond(request, None).expect("a response");
            response.response_code().ok().flatten().expect("a response code").to_string()
        };
        let collection = |stan, yuan| message(MessageType::FinancialRequest, ProcessingCode::PURCHASE, stan, yuan);
        let mandate = |stan, processing| message(MessageType::AuthorizationRequest, processing, stan, 0);
        assert_eq!(send(&collection(1, 1_000)), "57");
        assert_eq!(send(&mandate(2, ProcessingCode::ENTRUST)), "00");
        assert_eq!(send(&collection(3, 1_000_001)), "51");
        assert_eq!(send(&collection(4, 1_000)), "00");
        assert_eq!(send(&mandate(5, ProcessingCode::ENTRUST_CANCEL)), "00");
        assert_eq!(send(&mandate(6, ProcessingCode::ENTRUST_CANCEL)), "25");
        assert_eq!(send(&collection(7, 1_000)), "57");
        let mut reversal = message(MessageType::ReversalAdvice, ProcessingCode::PURCHASE, 8, 1_000);
        reversal.set_original_data(&OriginalData::of(&collection(4, 1_000)).expect("it has keys"));
        assert_eq!(send(&reversal), "00");
        assert_eq!(bank.card(ACCOUNT).balance, CORPORATE_BALANCE);
        let listed: Vec<_> = bank.books().lines().map(|line| (line.kind, line.fee)).collect();
        assert_eq!(listed, [("debit", Money::yuan(6)), ("void", Money::yuan(6))]);
    }
}
