//! Labels of the enumerations of compliance.

use mpss_values::{
    BlocklistMode, BlocklistStatus, BlocklistTargetKind, GroupCondition, IdentitySource, RiskCaseStatus, RiskPattern,
    RiskSubjectKind, RiskTransactionKind, SupervisionEvent,
};

use super::choice_labels;

choice_labels! {
    SupervisionEvent {
        Reviewed "定期复审" "Periodic review";
        Graded "等级调整" "Grade changed";
        CaseConfirmed "风险事件确认" "Risk case confirmed";
        RiskControl "风险控制" "Risk control";
        Suspended "证照过期，商户停用" "Suspended for an expired licence";
        Resumed "商户恢复" "Suspension ended";
        ..Unrecognized
    }
    RiskPattern {
        Structuring "化整为零" "Structuring";
        PassThrough "快进快出" "Pass-through";
        ManyToOne "分散转入" "Many to one";
        MerchantRefunds "退款异常" "Many refunds";
        MerchantSpike "交易突增" "Sales spike";
        FakeTrade "虚假交易" "Fake trade";
        BlocklistAlert "名单预警" "Blocklist";
        ..Unrecognized
    }
    RiskCaseStatus {
        Open "待认定" "Open" Warn;
        FalseAlarm "误报" "False alarm";
        Confirmed "已确认" "Confirmed" Bad;
        Reported "已报告" "Reported" Good;
        ..Unrecognized
    }
    BlocklistTargetKind {
        Number "号码" "Number";
        Person "客户" "Person";
        Card "银行卡" "Card";
        Sp "商户" "Merchant";
        ..Unrecognized
    }
    RiskSubjectKind {
        Number "号码" "Number";
        Person "客户" "Person";
        Sp "商户" "Merchant";
        ..Unrecognized
    }
    GroupCondition {
        Silent "无响应" "Silent";
        NoQuorum "多数节点故障" "No quorum";
        Critical "紧急告警" "Critical alarm";
        Drifting "数据不一致" "Out of sync";
        Disconnected "已断开" "Disconnected";
        Degraded "需要关注" "Degraded";
        Healthy "正常" "Healthy";
        ..Unrecognized
    }
    BlocklistMode {
        Both "禁止收付款" "Block paying and receiving";
        Debit "禁止付款" "Block paying";
        Credit "禁止收款" "Block receiving";
        Alert "仅预警" "Alert only";
        ..Unrecognized
    }
    BlocklistStatus {
        Active "生效中" "Active";
        Expired "已到期" "Expired";
        Removed "已移出" "Removed";
        ..Unrecognized
    }
    RiskTransactionKind {
        Purchase "消费" "Purchase";
        TransferOut "转出" "Transfer sent";
        TransferIn "转入" "Transfer received";
        PayOut "提现" "Payout";
        Sale "销售" "Sale";
        Refund "退款" "Refund";
        ..Unrecognized
    }
    IdentitySource {
        Operator "运营商" "Carrier";
        Police "公安" "Police";
        Bank "银行" "Bank";
        SocialInsurance "社保" "Social insurance";
        HousingFund "公积金" "Housing fund";
        Tax "税务" "Tax office";
        CreditBureau "征信" "Credit bureau";
        InPerson "面对面核验" "In person";
        ..Unrecognized
    }
}
