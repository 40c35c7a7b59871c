//! What replicas of an older program can read of a command: a verb may carry something newer than itself (decision 0106).

use crate::base::refusal::Refusal;
use crate::base::version::StateVersion;
use crate::machine::command::{HearOrder, Noted, ReplyBySms, Signed, SmsOrder, Verb};
use crate::sms::answer::SmsAnswer;

impl Verb {
    /// The state version from which on every replica can read the verb and what it carries.
    #[must_use]
    pub fn readable_since(&self) -> StateVersion {
        match self {
            Self::AskAct(ask) => return ask.by.since().max(ask.verb.readable_since()),
            Self::Signed(ask) => return self.since().max(ask.verb.readable_since()),
            Self::Noted(ask) => return self.since().max(ask.verb.readable_since()),
            Self::DecideAct(decision) => return self.since().max(decision.by.since()),
            _ => {}
        }
        let is_newer = matches!(
            self,
            Self::HearOrder(HearOrder { order: SmsOrder::Idempotent, .. })
                | Self::ReplyBySms(ReplyBySms { answer: SmsAnswer::DoneBefore(_), .. })
        );
        if is_newer { StateVersion::TIGHT_BOUNDS } else { self.since() }
    }

    /// The verb as a group at `version` can read it. Another province may refuse by newer rules, for a reason that has no name
    /// here yet: it is recorded as [`Refusal::Unresolved`], which says as well that nothing was kept.
    /// A note for accounting is left out where there is none yet.
    #[must_use]
    pub fn worded_for(mut self, version: StateVersion) -> Self {
        if let Self::Noted(noted) = self {
            let verb = noted.verb.worded_for(version);
            return if version.has_accounting() { Self::Noted(Box::new(Noted { verb, ..*noted })) } else { verb };
        }
        if let Self::Signed(signed) = self {
            return Self::Signed(Box::new(Signed { verb: signed.verb.worded_for(version), ..*signed }));
        }
        let result = match &mut self {
            Self::RecordPayment(told) => &mut told.result,
            Self::RecordRefund(told) => &mut told.result,
            Self::RecordAward(told) => &mut told.result,
            Self::RecordTransferCredit(told) => &mut told.result,
            _ => return self,
        };
        if result.is_err_and(|refusal| refusal.since() > version) {
            *result = Err(Refusal::Unresolved);
        }
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::ids::OrderId;
    use crate::machine::command::RecordPayment;

    #[test]
    fn a_refusal_of_a_newer_neighbour_is_recorded_in_words_that_all_replicas_know() {
        let order: OrderId = "O20261223000000000-44-00000".parse().expect("an id");
        let recorded = |refusal, version| {
            let verb = Verb::RecordPayment(RecordPayment { order, result: Err(refusal) });
            match verb.worded_for(StateVersion(version)) {
                Verb::RecordPayment(RecordPayment { result: Err(refusal), .. }) => refusal,
                other => panic!("another verb: {other:?}"),
            }
        };
        let cases = [
            (Refusal::InsufficientFunds, 1, Refusal::InsufficientFunds),
            (Refusal::PolicyNotNewer, 1, Refusal::PolicyNotNewer),
            (Refusal::LineNotInService, 1, Refusal::Unresolved),
            (Refusal::LineNotInService, 3, Refusal::LineNotInService),
            (Refusal::ConfirmationExpired, 3, Refusal::Unresolved),
            (Refusal::ConfirmationExpired, 4, Refusal::ConfirmationExpired),
            (Refusal::BalanceNotCash, 4, Refusal::Unresolved),
            (Refusal::DrawCancelled, 5, Refusal::DrawCancelled),
        ];
        for (refusal, version, expected) in cases {
            assert_eq!(recorded(refusal, version), expected, "{} at {version}", refusal.code());
        }
    }
}
