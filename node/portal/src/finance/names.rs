//! What people call the words of accounting, and the colours of its statuses.

use mpss_domain::accounting::AlarmCode;
use mpss_domain::accounting::balancing::{AdjustmentStatus, DifferenceStatus, Verdict, Way};
use mpss_domain::accounting::cdrs::EndReason;
use mpss_domain::accounting::days::DayStatus;
use mpss_domain::accounting::days::custody::Cover;
use mpss_domain::accounting::lines::LineKind;
use mpss_domain::accounting::reconciliation::{Class, RunStatus};
use mpss_domain::accounting::settlement::SettlementStatus;
use mpss_domain::accounting::terms::Authority;

use crate::sheet::{Cell, Tone};
use crate::table::Lang;

/// Something that has a name in both languages.
pub(crate) trait Named: Copy {
    /// Chinese, English, colour.
    fn names(self) -> (&'static str, &'static str, Tone);

    fn called(self, lang: Lang) -> &'static str {
        let (zh, en, _) = self.names();
        lang.t(zh, en)
    }

    fn badge(self, lang: Lang) -> Cell {
        Cell::badge(self.called(lang), self.names().2)
    }
}

macro_rules! named {
    ($($of:ident { $($variant:ident $zh:literal $en:literal $($tone:ident)?;)* })*) => {$(
        impl Named for $of {
            fn names(self) -> (&'static str, &'static str, Tone) {
                match self {
                    $(Self::$variant => ($zh, $en, [$(Tone::$tone,)? Tone::Plain][0]),)*
                }
            }
        }
    )*};
}

named! {
    RunStatus {
        WaitingForFile "待收文件" "No file yet";
        Reading "读取中" "Reading";
        Matching "对账中" "Matching";
        Matched "已对平" "Matched" Good;
        Differs "有差错" "Differs" Warn;
        Closed "已平账" "Resolved" Good;
    }
    Class {
        Unreadable "无法识别" "Unreadable line";
        RepeatedLine "重复记录" "Duplicate line";
        UnknownOrder "无此单" "Unknown order";
        UndoneHere "我方已撤销" "Voided on our side";
        LateAcceptance "逾期受理" "Accepted too late";
        TheirsOnly "长款" "In their file only";
        StatusDiffers "状态不符" "Status differs";
        AmountDiffers "金额不符" "Amount differs";
        FeeDiffers "手续费不符" "Fee differs";
        WrongDay "跨日" "Booked on another day";
        Matched "已对平" "Matched";
        Waiting "待对" "Awaiting their next file";
        OursOnly "短款" "In our books only";
        InDoubt "存疑" "In doubt";
        BillingRejected "话单被拒" "Rejected by billing";
    }
    DifferenceStatus {
        Open "待处理" "Open" Warn;
        Proposed "待复核" "To approve";
        Decided "已处理" "Decided" Good;
        ToLookAt "需重新核查" "Look again" Bad;
        Gone "已自动消除" "Cleared" Good;
    }
    Verdict {
        Unknown "尚无对账文件" "No file has said anything yet";
        Done "对方已处理" "They carried it out";
        NotDone "对方未处理" "They did not carry it out";
        Declined "对方已拒绝" "They declined it";
        Disputed "对方金额不同" "They have another amount";
    }
    Way {
        TheirWord "以对方结果为准" "Accept their result";
        GiveBack "原路退还" "Return to the subscriber";
        IntoWallet "退入虚拟账户" "Credit the virtual account";
        Claim "追讨" "Claim from them";
        SpBears "计入商户账户" "Post to the merchant";
        WriteOff "核销" "Write off";
        Explain "说明后关闭" "Close with a note";
    }
    AdjustmentStatus {
        Proposed "待复核" "To approve" Warn;
        Posted "已入账" "Posted" Good;
        Refused "已驳回" "Rejected" Bad;
        Reversed "已冲销" "Reversed";
    }
    SettlementStatus {
        Drawn "待复核" "To approve" Warn;
        Approved "已核准" "Approved";
        Instructed "出款中" "Instructed";
        Paid "已到账" "Paid" Good;
        Returned "已退票" "Returned" Bad;
        Rejected "已驳回" "Rejected" Bad;
    }
    DayStatus {
        Open "未日切" "Open";
        Cut "已日切" "Cut" Warn;
        Checked "已核对" "Checked";
        Netted "已清算" "Netted";
        Certified "已签发证书" "Certified" Good;
    }
    Cover {
        Passed "足额" "Covered" Good;
        Failed "不足" "Short" Bad;
        Unknown "无对账单" "No statement";
    }
    Authority {
        Theirs "以对方为准" "Theirs";
        Ours "以我方为准" "Ours";
        Asked "以被请求省为准" "The province that was asked";
    }
    EndReason {
        DayCut "日切" "Day cut";
        Size "达到大小上限" "Size limit";
        Age "达到时长上限" "Time limit";
        Records "达到条数上限" "Record limit";
        ByHand "手工截断" "By hand";
        Layout "格式变更" "New layout";
    }
    LineKind {
        Sale "销售" "Sale";
        Reversal "冲正" "Reversal";
        Refund "退款" "Refund";
        Prize "派奖" "Prize";
        PoolIn "奖池注资" "Into the prize pool";
        PoolOut "奖池提款" "Out of the prize pool";
        ShareIn "分成收入" "Revenue share in";
        ShareOut "分成支出" "Revenue share out";
        Take "扣款" "Debit";
        Capture "预授权完成" "Capture";
        Void "撤销" "Void";
        Credit "入账" "Credit";
        Push "划账充值" "Pushed top-up";
        Purchase "消费" "Purchase";
        Transfer "转账" "Transfer";
        Payment "支付" "Payment";
        CashIn "现金收入" "Cash in";
        CashOut "现金支出" "Cash out";
        Payout "出款" "Payout";
        ExpectedIn "来款" "Money in";
    }
    AlarmCode {
        FileMissing "对账文件逾期未到" "A counterparty's file is overdue";
        CdrReceiptMissing "话单回执逾期未到" "Billing's receipt is overdue";
        CdrFileDiffers "话单文件内容不符" "A CDR file on disk has other contents";
        DiskFailed "账务文件写盘失败" "Accounting files can't be written";
        ResultDiffers "两次计算结果不一致" "The same work gave two results";
        LogTimeJumped "系统时间跳过多日" "The clock jumped several days";
        SuspenseOld "挂账超期" "Suspense items are overdue";
        SpOwes "商户欠款超期" "A merchant's debt is overdue";
        CloseFailed "轧账核对未通过" "A day-end check failed";
        ClearingDiffers "省际清算不一致" "Two provinces disagree";
        ClearingWithoutEvent "对方省无此交易" "The other province has no such transaction";
        ProvinceExposed "省际净应付超过限额" "Net debt to other provinces is over the cap";
        CustodyShort "备付金不足" "Client money is not covered";
    }
}

/// What a way does, for whoever chooses one.
pub(super) fn consequence(way: Way, lang: Lang) -> &'static str {
    let (zh, en) = match way {
        Way::TheirWord => ("按对方文件的结果入账。", "Posts the transaction as their file says it ended."),
        Way::GiveBack => {
            ("通过原支付渠道退还用户，并短信通知。", "Refunds by the original channel, and tells the subscriber.")
        }
        Way::IntoWallet => {
            ("原渠道拒绝退款时使用，须复核。", "For a refund that the channel declined. Always needs a checker.")
        }
        Way::Claim => {
            ("不入账；差错保留，直至对方文件补上。", "Posts nothing. Stays open until a file of theirs brings it.")
        }
        Way::SpBears => {
            ("在商户下次结算中收付，须复核。", "Goes into the merchant's next settlement. Always needs a checker.")
        }
        Way::WriteOff => ("从挂账转入核销科目。", "Moves the amount from suspense to written off."),
        Way::Explain => ("不涉及资金，仅记录说明。", "No money moves. The note is kept."),
    };
    lang.t(zh, en)
}

/// The name of an account of the books, by the part before its colon.
pub(super) fn account(word: &str, lang: Lang) -> &str {
    let (zh, en) = match word {
        "wallets" => ("用户虚拟账户", "Subscribers' balances"),
        "sp_payable" => ("应付商户款", "Payable to merchant"),
        "sp_reserve" => ("商户风险准备金", "Merchant's reserve"),
        "prize_pool" => ("奖池", "Prize pool"),
        "due_to" => ("应付往来", "Due to"),
        "due_from" => ("应收往来", "Due from"),
        "agent_cash" => ("代理点现金", "Cash at agents"),
        "rail_held" => ("渠道预扣", "Held at channel"),
        "rail_clearing" => ("渠道待清算", "Channel clearing"),
        "rail_returning" => ("渠道退款在途", "Refunds under way"),
        "suspense" => ("挂账", "Suspense"),
        "settlement_account" => ("结算账户", "Settlement account"),
        "awards_pending" => ("待审批奖金", "Prizes to approve"),
        "awards_waiting" => ("待派奖金", "Prizes to pay"),
        "tax_payable" => ("应交代扣税", "Tax withheld"),
        "fee_income" => ("手续费收入", "Fee income"),
        "channel_fees" => ("渠道手续费", "Channel fees"),
        "payouts_under_way" => ("出款在途", "Payouts under way"),
        "written_off" => ("核销", "Written off"),
        other => (other, other),
    };
    lang.t(zh, en)
}
