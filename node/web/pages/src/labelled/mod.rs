//! Labels and status colours of the accounting enums.

mod compliance;
mod corporate;
mod payments;
mod support;

use mpss_domain::accounting::balancing::{AdjustmentStatus, DifferenceStatus, DoubtOutcome, Resolution};
use mpss_domain::accounting::cdrs::CloseReason;
use mpss_domain::accounting::clearing::ClearingKind;
use mpss_domain::accounting::days::custody::Coverage;
use mpss_domain::accounting::days::{DayStatus, Liability};
use mpss_domain::accounting::reconciliation::bank_statements::BalanceStatus;
use mpss_domain::accounting::reconciliation::{Class, RunStatus};
use mpss_domain::accounting::settlement::SettlementStatus;
use mpss_domain::accounting::terms::Authority;

use crate::builder::{Cell, Tone};
use crate::lang::Lang;

/// An enum with Chinese and English labels.
pub trait Labelled: Copy {
    /// Returns the Chinese label, the English label and the colour.
    fn labels(self) -> (&'static str, &'static str, Tone);

    /// Returns the label in `lang`.
    fn label(self, lang: Lang) -> &'static str {
        let (zh, en, _) = self.labels();
        lang.t(zh, en)
    }

    /// Returns the label as a coloured badge.
    fn badge(self, lang: Lang) -> Cell {
        Cell::badge(self.label(lang), self.labels().2)
    }
}

macro_rules! named {
    ($($of:ident { $($variant:ident $zh:literal $en:literal $($tone:ident)?;)* $(..$other:ident)? })*) => {$(
        impl $crate::labelled::Labelled for $of {
            fn labels(self) -> (&'static str, &'static str, $crate::labels::Tone) {
                use $crate::labels::Tone;
                match self {
                    $(Self::$variant => ($zh, $en, [$(Tone::$tone,)? Tone::Plain][0]),)*
                    $(Self::$other(_) => ("其他", "Other", Tone::Plain),)?
                }
            }
        }
    )*};
}

/// Like `named!`, for the enumerations of the API. A form lists their values in the order given here.
macro_rules! choice_labels {
    ($($of:ident { $($variant:ident $zh:literal $en:literal $($tone:ident)?;)* $(..$other:ident)? })*) => {$(
        $crate::labelled::named! { $of { $($variant $zh $en $($tone)?;)* $(..$other)? } }

        impl $crate::labelled::Selectable for $of {
            fn options(lang: $crate::lang::Lang) -> Vec<(&'static str, &'static str)> {
                vec![$((Self::$variant.name(), lang.t($zh, $en)),)*]
            }
        }
    )*};
}

use {choice_labels, named};

/// Templates pass their arguments by reference.
impl<T: Labelled> Labelled for &T {
    fn labels(self) -> (&'static str, &'static str, Tone) {
        (*self).labels()
    }
}

/// An enumeration of the API that a form can offer.
pub trait Selectable {
    /// Returns the name and the label of each value.
    fn options(lang: Lang) -> Vec<(&'static str, &'static str)>;
}

/// Returns the label of a name whose type is unknown, as in an audit record, from the first of `types` that has it.
pub fn find(lang: Lang, name: &str, types: &[Options]) -> Option<&'static str> {
    types.iter().flat_map(|options| options(lang)).find(|(known, _)| *known == name).map(|(_, label)| label)
}

/// [`Selectable::options`] of one type.
pub type Options = fn(Lang) -> Vec<(&'static str, &'static str)>;

named! {
    RunStatus {
        WaitingForFile "待收文件" "Awaiting file";
        Reading "读取中" "Reading";
        Matching "对账中" "Matching";
        Matched "已对平" "Matched" Good;
        Differs "有差错" "Has differences" Warn;
        Closed "已平账" "Resolved" Good;
    }
    Class {
        Unreadable "无法识别" "Unparsable record";
        RepeatedLine "重复记录" "Duplicate record";
        Chargeback "退单" "Chargeback";
        UnknownOrder "订单不存在" "Unknown order";
        UndoneHere "我方已撤销" "Voided on our side";
        LateAcceptance "逾期受理" "Accepted too late";
        TheirsOnly "长款" "Missing from our records";
        StatusDiffers "状态不符" "Status mismatch";
        AmountDiffers "金额不符" "Amount mismatch";
        FeeDiffers "手续费不符" "Fee mismatch";
        WrongDay "跨日交易" "Date mismatch";
        Matched "已对平" "Matched";
        Waiting "待对账" "Awaiting next file";
        OursOnly "短款" "Missing from their file";
        InDoubt "存疑" "In doubt";
        BillingRejected "话单被拒" "Rejected by billing";
    }
    DifferenceStatus {
        Open "待处理" "Open" Warn;
        Proposed "待复核" "Pending approval";
        Decided "已处理" "Resolved" Good;
        NeedsReview "待重新核查" "Recheck" Bad;
        Gone "已自动平账" "Auto-cleared" Good;
    }
    DoubtOutcome {
        Unknown "尚无对账文件" "No file received yet";
        Done "对方已处理" "Processed";
        NotDone "对方未处理" "Not processed";
        Declined "对方已拒绝" "Declined";
        Disputed "对方金额不符" "Amount mismatch";
    }
    Resolution {
        AcceptCounterparty "以对方结果为准" "Accept counterparty's result";
        Refund "原路退还" "Refund to original payment method";
        CreditWallet "退至钱包" "Refund to wallet";
        Claim "追讨" "Claim from counterparty";
        ChargeSp "计入商户账户" "Post to merchant account";
        ChargeWallet "计入用户钱包" "Post to subscriber's wallet";
        WriteOff "核销" "Write off";
        Explain "备注后关闭" "Close with a note";
        ChargePayer "计入集团付费账户" "Post to payer account";
    }
    AdjustmentStatus {
        Proposed "待复核" "Pending approval" Warn;
        Posted "已入账" "Posted" Good;
        Refused "已驳回" "Rejected" Bad;
        Reversed "已冲销" "Reversed";
    }
    SettlementStatus {
        Drawn "待复核" "Pending approval" Warn;
        Approved "已复核" "Approved";
        Instructed "出款中" "Payout in progress";
        Paid "已到账" "Paid" Good;
        Returned "已退票" "Returned" Bad;
        Rejected "已驳回" "Rejected" Bad;
    }
    DayStatus {
        Open "未日切" "Open";
        Cut "已日切" "Cut off" Warn;
        Checked "已核对" "Checked";
        Netted "已清算" "Netted";
        Certified "已轧账" "Certified" Good;
    }
    Liability {
        Wallets "用户余额" "Stored value";
        Payables "应付商户、渠道及他省" "Owed to merchants, channels and provinces";
        Reserves "风险准备金" "Reserves";
        Prizes "奖池及待派奖金" "Prize pools and unpaid prizes";
        Tax "代扣税款" "Withheld tax";
        Refunds "在途退款" "Refunds in progress";
        Payouts "在途出款" "Payouts in progress";
        Suspense "待查来款及长款" "Credits in suspense";
        Prepaid "集团预存款" "Corporate prepayments";
    }
    BalanceStatus {
        Stated "对账单余额" "From the statement";
        Carried "节假日结转" "Carried over a holiday";
        Provisional "节假日结转，待确认" "Carried, not confirmed yet" Warn;
        Interim "日间对账单，待确认" "Interim statement" Warn;
        Missing "缺对账单" "No statement" Warn;
        Gap "余额不连续" "Balances not continuous" Bad;
        Unmatched "对账未完成" "Statement not matched" Warn;
        OtherAccount "账号已变更" "Account number changed" Warn;
    }
    Coverage {
        Passed "足额" "Covered" Good;
        Failed "不足" "Shortfall" Bad;
        Unknown "待确认" "Not established";
    }
    Authority {
        Theirs "以对方为准" "Counterparty's records";
        Ours "以我方为准" "Our records";
        Responder "以受理省为准" "Responding province's records";
    }
    CloseReason {
        DayCut "日切" "Daily cut-off";
        Size "达到大小上限" "Size limit";
        Age "达到时长上限" "Time limit";
        Records "达到条数上限" "Record limit";
        Manual "手工截断" "Manual";
        Layout "格式变更" "Format change";
    }
    ClearingKind {
        Sale "销售" "Sale";
        Reversal "冲正" "Reversal";
        Refund "退款" "Refund";
        Prize "派奖" "Prize";
        PoolIn "奖池注资" "Prize pool deposit";
        PoolOut "奖池提款" "Prize pool withdrawal";
        ShareIn "分成收入" "Revenue share received";
        ShareOut "分成支出" "Revenue share paid";
        Debit "扣款" "Debit";
        Capture "预授权完成" "Capture";
        Void "撤销" "Void";
        Credit "入账" "Credit";
        Push "划账充值" "Bank-initiated top-up";
        Chargeback "退单" "Chargeback";
        ChargebackReversal "退单撤销（再请款）" "Chargeback reversal";
        Purchase "消费" "Purchase";
        Transfer "转账" "Transfer";
        Payment "支付" "Payment";
        CashIn "现金收入" "Cash in";
        CashOut "现金支出" "Cash out";
        Payout "出款" "Payout";
        ExpectedIn "来款" "Incoming payment";
        Charge "银行手续费" "Bank charge";
        Interest "利息" "Interest";
        CoveredFee "代付话费" "Covered fee";
        PrepaidUsed "预存款抵扣" "Paid from prepayment";
        BonusUsed "预存优惠抵扣" "Paid from bonus";
    }
}

/// Explains the effect of a resolution.
pub fn consequence(resolution: Resolution, lang: Lang) -> &'static str {
    let (zh, en) = match resolution {
        Resolution::AcceptCounterparty => {
            ("按对方文件的结果或手续费入账。", "Posts the result or the fee given in the counterparty's file.")
        }
        Resolution::Refund => (
            "通过原支付渠道退还用户，并短信通知。",
            "Refunds through the original channel and notifies the subscriber by SMS.",
        ),
        Resolution::CreditWallet => (
            "原渠道拒绝退款或撤回入账时使用，须复核。",
            "Use when the original channel declined the refund or withdrew the credit. Requires approval.",
        ),
        Resolution::Claim => (
            "暂不入账，待对方在后续对账文件中补记后平账。",
            "Posts nothing. Stays open until it appears in a later file.",
        ),
        Resolution::ChargeSp => {
            ("在商户下次结算中收付，须复核。", "Included in the merchant's next settlement. Requires approval.")
        }
        Resolution::ChargeWallet => (
            "以可用余额为限扣回被退单的充值或数据恢复时丢失的提现，或退还已扣回的款项，须复核。",
            "Recovers the top-up or the lost withdrawal, up to the available balance, or returns what was recovered. Requires approval.",
        ),
        Resolution::ChargePayer => (
            "在付费账户的下期账单中补收或抵减，须复核，入账后不可冲销。",
            "Included in the payer account's next statement. Requires approval and cannot be reversed.",
        ),
        Resolution::WriteOff => ("从挂账转入核销科目。", "Moves the amount from suspense to the write-off account."),
        Resolution::Explain => ("不涉及资金，仅记录说明。", "Records the note without moving money."),
    };
    lang.t(zh, en)
}

/// Returns the label of a ledger account type, the part of an account name before the colon.
pub fn account(kind: &str, lang: Lang) -> &str {
    let (zh, en) = match kind {
        "wallets" => ("用户钱包余额", "Subscriber wallets"),
        "sp_payable" => ("应付商户款", "Merchant payables"),
        "sp_reserve" => ("商户风险准备金", "Merchant reserve"),
        "prize_pool" => ("奖池", "Prize pool"),
        "due_to" => ("应付往来", "Due to"),
        "due_from" => ("应收往来", "Due from"),
        "province_clearing" => ("省际清算款", "Inter-province clearing"),
        "agent_cash" => ("代理点现金", "Cash at agents"),
        "rail_held" => ("通道预扣", "Rail holds"),
        "rail_clearing" => ("通道待清算", "Rail clearing"),
        "bank_clearing" => ("银行待清算", "Bank clearing"),
        "rail_returning" => ("渠道退款在途", "Refunds in transit"),
        "suspense" => ("挂账", "Suspense"),
        "settlement_account" => ("备付金账户", "Custody account"),
        "awards_pending" => ("待审批奖金", "Prizes pending approval"),
        "awards_waiting" => ("待派奖金", "Prizes payable"),
        "tax_payable" => ("应交代扣税", "Tax withheld"),
        "output_vat" => ("销项税额", "Output VAT"),
        "input_vat" => ("进项税额", "Input VAT"),
        "retained_earnings" => ("未分配利润", "Retained earnings"),
        "fee_income" => ("手续费收入", "Fee income"),
        "channel_fees" => ("渠道手续费", "Channel fees"),
        "payouts_in_flight" => ("出款在途", "Payouts in transit"),
        "migration" => ("迁移待收款", "Migration"),
        "claims_payable" => ("待付认领款", "Claims payable"),
        "receipts_returning" => ("待退误入款", "Receipts to be returned"),
        "cash_in_transit" => ("在途资金", "Cash in transit"),
        "bank_charges" => ("银行手续费", "Bank charges"),
        "interest_income" => ("利息收入", "Interest income"),
        "own_funds" => ("自有资金", "Own funds"),
        "written_off" => ("核销", "Written off"),
        "corporate_receivable" => ("应收集团代付款", "Corporate receivables"),
        "corporate_prepaid" => ("集团预存款", "Corporate prepayments"),
        "corporate_bonus" => ("集团预存优惠", "Unspent bonuses"),
        "bonus_expense" => ("预存优惠支出", "Bonus expense"),
        other => (other, other),
    };
    lang.t(zh, en)
}
