//! The lines about reconciliation and settlement.

use mpss_domain::accounting::balancing::DifferenceStatus;
use mpss_domain::accounting::days::DayStatus;
use mpss_domain::accounting::reconciliation::{Class, RunStatus};
use mpss_domain::accounting::settlement::SettlementStatus;
use mpss_domain::{BusinessDay, Money, RailName};
use mpss_values::TimelineStepKind;

use super::Party::{self, Merchant, Serving};
use super::{Line, Writer};
use crate::api::why::template;

impl Writer<'_> {
    pub(super) fn reconciled(
        &self,
        recorder: Party,
        rail: Option<RailName>,
        day: BusinessDay,
        status: RunStatus,
    ) -> Line {
        let result = match status {
            RunStatus::WaitingForFile => ("尚未收到对账文件", "its file has not arrived"),
            RunStatus::Reading | RunStatus::Matching => ("正在核对", "being matched"),
            RunStatus::Matched => ("账目一致", "matched"),
            RunStatus::Differs => ("当日有差错尚未处理", "the day has open differences"),
            RunStatus::Closed => ("当日的差错已处理", "the day's differences are resolved"),
        };
        let party = rail.map_or(("商户", "the merchant"), template::provider);
        let values = self.values().with("party", party).with("result", result).with_figure("day", Some(day));
        let text =
            values.render(("与{party}对账（{day}）：{result}", "Reconciliation of {day} with {party}: {result}"));
        Line::new(TimelineStepKind::Reconciliation, (recorder, recorder), text)
    }

    pub(super) fn difference(
        &self,
        recorder: Party,
        class: Class,
        status: DifferenceStatus,
        in_suspense: Money,
    ) -> Line {
        let finding = match class {
            Class::Chargeback => ("银行退单", "a chargeback"),
            Class::InDoubt => ("请求的结果存疑", "a request whose result is in doubt"),
            Class::UndoneHere => {
                ("平台已冲正，对方仍记为成功", "reversed here, but successful in the other party's file")
            }
            Class::LateAcceptance => ("商户逾期受理", "accepted too late by the merchant"),
            Class::TheirsOnly | Class::UnknownOrder => ("对方有记录，平台没有", "only in the other party's books"),
            Class::OursOnly | Class::Waiting => ("平台有记录，对方没有", "only in our books"),
            Class::RepeatedLine => ("对方重复记账", "booked twice by the other party"),
            Class::StatusDiffers => ("双方的状态不符", "the statuses differ"),
            Class::AmountDiffers => ("双方的金额不符", "the amounts differ"),
            Class::FeeDiffers => ("双方的手续费不符", "the fees differ"),
            Class::WrongDay => ("双方的记账日不同", "booked on different days"),
            Class::Unreadable | Class::Matched | Class::BillingRejected => ("记录有误", "a faulty record"),
        };
        let state =
            if status.is_final() { ("已处理", "resolved") } else { ("尚未处理完毕", "not resolved yet") };
        let values = self.values().with("finding", finding).with("state", state);
        let text = values.with_figure("sum", Some(in_suspense).filter(|sum| sum.is_positive())).render((
            "对账差错：{finding}；{state}[，挂账 {sum} 元]",
            "Reconciliation difference: {finding}; {state}[, with {sum} yuan in suspense]",
        ));
        Line::new(TimelineStepKind::Reconciliation, (recorder, recorder), text).failed_if(!status.is_final())
    }

    pub(super) fn day_close(
        &self,
        recorder: Party,
        day: BusinessDay,
        status: DayStatus,
        has_disagreement: bool,
    ) -> Line {
        let state = match status {
            _ if has_disagreement => ("两省对本单的记录曾不一致", "the provinces' records of this order differed"),
            DayStatus::Open => ("当日结束后对账", "to be reconciled after the day ends"),
            DayStatus::Cut => ("已日切，尚未核对完毕", "cut, but not checked yet"),
            DayStatus::Checked => ("账务核对无误", "checked"),
            DayStatus::Netted => ("核对无误，省际已轧差", "checked, and netted between the provinces"),
            DayStatus::Certified => ("核对无误，已轧账", "checked and certified"),
        };
        let values = self.values().with("state", state).with_figure("day", Some(day));
        let text = values.render(("会计日 {day}：{state}", "Accounting day {day}: {state}"));
        Line::new(TimelineStepKind::Reconciliation, (recorder, recorder), text).failed_if(has_disagreement)
    }

    pub(super) fn settlement(
        &self,
        day: BusinessDay,
        is_return: bool,
        state: Option<(SettlementStatus, BusinessDay)>,
    ) -> Line {
        let values = self.values().with_figure("day", Some(day)).with_figure("date", state.map(|(_, date)| date));
        let result = values.fill_in(match state.map(|(status, _)| status) {
            None | Some(SettlementStatus::Rejected) => ("尚未结算", "not settled yet"),
            Some(SettlementStatus::Drawn) => ("结算单等待复核", "the settlement awaits approval"),
            Some(SettlementStatus::Approved) => ("已结算[，应付日 {date}]", "settled[, due on {date}]"),
            Some(SettlementStatus::Instructed) => ("已结算，正在出款", "settled; the payout is with the bank"),
            Some(SettlementStatus::Paid) => ("已结算[，于 {date} 付讫]", "settled[, and paid on {date}]"),
            Some(SettlementStatus::Returned) => {
                ("已结算，但出款被银行退回", "settled, but the bank returned the payout")
            }
        });
        let text = values.with_text("result", Some(result)).render(match is_return {
            true => {
                ("从商户结算款中扣回（{day}）：{result}", "Deduction of {day} from the merchant's settlement: {result}")
            }
            false => ("向商户结算本单（{day}）：{result}", "The merchant's sale of {day}: {result}"),
        });
        let arrow = if state.is_some() { (Serving, Merchant) } else { (Serving, Serving) };
        Line::new(TimelineStepKind::Settlement, arrow, text)
            .failed_if(matches!(state, Some((SettlementStatus::Returned, _))))
    }
}
