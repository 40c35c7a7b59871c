//! Labels of the enumerations of corporate pay.

use mpss_values::{
    CollectionStatus, CorporateKind, CorporateStatus, CoverageEndReason, CoverageKind, FeeItem, MandateStatus,
    PayerStatementStatus, PayerStatus, PrepaymentKind, PrepaymentStatus, SettlementMethod,
};

use super::choice_labels;

choice_labels! {
    CorporateKind {
        Government "政府机关" "Government body";
        Enterprise "企业" "Enterprise";
        Institution "事业单位" "Institution";
        ..Unrecognized
    }
    CorporateStatus {
        InReview "待银行确认" "Awaiting the bank" Warn;
        Active "正常" "Active" Good;
        Suspended "已暂停" "Suspended" Bad;
        Closed "已注销" "Closed";
        Rejected "开户未通过" "Rejected" Bad;
        ..Unrecognized
    }
    MandateStatus {
        Pending "银行处理中" "Awaiting the bank" Warn;
        Confirmed "已生效" "Confirmed" Good;
        Declined "银行已拒绝" "Declined" Bad;
        Ending "解约中" "Ending" Warn;
        Ended "已解约" "Ended";
        ..Unrecognized
    }
    PayerStatus {
        Open "正常" "Open" Good;
        Overdue "已欠费" "Overdue" Bad;
        Closed "已注销" "Closed";
        ..Unrecognized
    }
    PrepaymentKind {
        Deposit "预存" "Prepayment";
        Return "退回银行账户" "Return to the bank account";
        ..Unrecognized
    }
    PrepaymentStatus {
        Pending "银行处理中" "Awaiting the bank" Warn;
        Reversing "冲正中" "Reversing" Warn;
        InDoubt "待对账确认" "Awaiting reconciliation" Warn;
        Completed "已完成" "Completed" Good;
        Failed "失败" "Failed" Bad;
        ..Unrecognized
    }
    CollectionStatus {
        Open "托收中" "Collecting" Warn;
        Reversing "冲正中" "Reversing" Warn;
        InDoubt "待对账确认" "Awaiting reconciliation" Warn;
        Refused "扣款失败，待重试" "Refused, to be retried" Warn;
        Overdue "已欠费" "Overdue" Bad;
        Collected "已收款" "Collected" Good;
        Held "暂缓托收" "Held" Warn;
        ..Unrecognized
    }
    FeeItem {
        Monthly "月租费" "Monthly fee";
        Voice "语音通话费" "Calls";
        Messages "短信费" "Messages";
        Data "流量费" "Data";
        Roaming "漫游费" "Roaming";
        ValueAdded "增值业务费" "Value-added services";
        ..Unrecognized
    }
    CoverageKind {
        Full "全额" "In full";
        ByItem "按费项" "By item";
        Fixed "定额" "Fixed amount";
    }
    CoverageEndReason {
        RemovedByCompany "集团管理员移除" "Removed by the administrator";
        RemovedByStaff "运营商工作人员移除" "Removed by the operator's staff";
        OptedOut "成员发送 TC 退出" "The member replied TC";
        Terminated "号码已销户" "The line was terminated";
        NewOwner "号码已过户" "The line has a new owner";
        NewNumber "已改号" "The line has a new number";
        Ported "已携号转网" "The number was ported";
        ..Unrecognized
    }
    SettlementMethod {
        Cash "现金" "Cash";
        BankTransfer "银行转账" "Bank transfer";
        Handset "手机话费代付" "A mobile phone bill";
    }
    PayerStatementStatus {
        Provisional "未出账" "Provisional";
        Unpaid "待结清" "Unpaid" Warn;
        Overdue "已欠费" "Overdue" Bad;
        Settled "已结清" "Settled" Good;
        ..Unrecognized
    }
}
