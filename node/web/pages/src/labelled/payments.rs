//! Labels of the enumerations of accounts, orders, merchants and nodes.

use mpss_values::{
    AccountKind, AccountStatus, AdmissionStatus, Application, ApprovalStatus, BindingRequestRefusal, BindingStatus,
    Channel, DocumentKind, IdentityQuestion, Operator, OrderEvent, OrderListStatus, OrderStatus, PaymentStatus,
    ProductStatus, ReplicaCondition, ReplicaRole, Scope, ShipmentStatus, SmsStatus, SpKeyStatus, SpStatus,
    StatementKind, TicketStatus, Tier, TopUpMethod, UserStatus,
};

use super::choice_labels;

choice_labels! {
    AccountKind {
        Communication "话费账户" "Phone bill";
        StoredValue "钱包余额" "Wallet balance";
        Bank "银行卡" "Bank card";
        ..Unrecognized
    }
    AccountStatus {
        Pending "待确认" "Pending";
        Active "正常" "Active" Good;
        Frozen "已冻结" "Frozen" Warn;
        Closed "已销户" "Closed";
        ..Unrecognized
    }
    Tier {
        Anonymous "未实名" "Anonymous";
        Basic "基础实名" "Basic";
        Full "完整实名" "Fully verified";
        ..Unrecognized
    }
    Operator {
        ChinaTelecom "中国电信" "China Telecom";
        ChinaMobile "中国移动" "China Mobile";
        ChinaUnicom "中国联通" "China Unicom";
        ChinaBroadnet "中国广电" "China Broadnet";
        TelecomVirtual "电信虚拟运营商" "China Telecom MVNO";
        MobileVirtual "移动虚拟运营商" "China Mobile MVNO";
        UnicomVirtual "联通虚拟运营商" "China Unicom MVNO";
        ..Unrecognized
    }
    TopUpMethod {
        Cash "现金" "Cash";
        RechargeCard "充值卡" "Recharge card";
        BankCard "银行卡" "Bank card";
    }
    StatementKind {
        Clearing "清算" "Clearing";
        Purchase "消费" "Purchase";
        Reversal "冲正" "Reversal";
        Refund "退款" "Refund";
        TopUp "充值" "Top-up";
        PayOut "提现" "Withdrawal";
        Transfer "转账" "Transfer";
        TransferReturned "转账退回" "Transfer returned";
        Returned "退回" "Returned";
        Award "中奖派奖" "Prize";
        Correction "调账" "Adjustment";
        OpeningBalance "期初余额" "Opening balance";
        ..Unrecognized
    }
    BindingStatus {
        Waiting "等待中" "Pending";
        Active "正常" "Active" Good;
        Refused "已拒绝" "Refused" Bad;
        Expired "已过期" "Expired" Warn;
        Ended "已终止" "Ended";
        ..Unrecognized
    }
    BindingRequestRefusal {
        CardUnknown "银行查无此卡。" "The bank has no record of this card.";
        NotTheHolder "手机号码与持卡人预留信息不符。" "Your phone number does not match the cardholder's.";
        CardUnusable "该卡当前不可用。" "This card is currently unavailable.";
        NotOffered "该银行暂不支持此类卡。" "The bank does not support this card type.";
        Unspecified "银行未说明原因。" "The bank gave no reason.";
        ..Unrecognized
    }
    OrderStatus {
        Created "已创建" "Created";
        Paying "付款中" "Paying";
        Paid "已付款" "Paid";
        Delivering "商户处理中" "Processing";
        Delivered "交易成功" "Completed" Good;
        Declined "支付失败" "Payment failed" Bad;
        Reversing "交易撤销中" "Reversing";
        Reversed "交易已撤销" "Reversed" Warn;
        PartlyRefunded "部分退款" "Partially refunded" Warn;
        Refunded "已退款" "Refunded" Warn;
        AwaitingConfirmation "待用户确认" "Waiting for confirmation";
        Expired "已过期" "Expired" Warn;
        Reserved "已冻结款项" "On hold";
        ..Unrecognized
    }
    OrderListStatus {
        Succeeded "成交" "Sold" Good;
        Failed "失败" "Failed" Bad;
        InProgress "处理中" "In progress";
        Refunded "退款" "Refunded" Warn;
        Reversed "成交后冲正" "Reversed after the sale" Warn;
        Returned "退款与冲正" "Refunded or reversed" Warn;
        Prize "派奖" "Prize paid";
    }
    OrderEvent {
        Created "已创建" "Created";
        PaymentRequested "付款处理中" "Payment requested";
        Paid "已付款" "Paid";
        Declined "支付失败" "Payment failed";
        DeliveryRequested "已通知商户" "Sent to merchant";
        Delivered "交易成功" "Completed";
        ReversalRequested "已申请退回款项" "Reversal requested";
        Reversed "交易已撤销" "Reversed";
        RefundRequested "已申请退款" "Refund requested";
        Refunded "已退款" "Refunded";
        RefundDeclined "退款失败" "Refund failed";
        LateAcceptance "商户超时确认" "Merchant confirmed too late";
        LatePayment "付款超时到账" "Payment arrived too late";
        CardsRevealed "已查看卡密" "PIN revealed";
        TicketChecked "已检票" "Ticket used";
        Shipped "已发货" "Shipped";
        Received "已收货" "Received";
        ConfirmationRequested "已发送确认短信" "Confirmation requested by SMS";
        Reserved "已冻结款项" "On hold";
        Charged "已扣款" "Charged";
        RefundHeld "退款暂缓" "Refund held";
        ..Unrecognized
    }
    Channel {
        Web "网页" "Web";
        Wap "WAP 网站" "WAP";
        Sms "短信" "SMS";
        Ivr "语音" "Voice";
        App "客户端" "App";
        Pos "终端" "Point of sale";
        Isag "ISAG 网关" "ISAG";
        Api "商户接口" "Merchant API";
        ..Unrecognized
    }
    PaymentStatus {
        Reserved "已冻结款项" "On hold";
        Captured "已扣款" "Debited" Good;
        Released "已解冻" "Released";
        Declined "支付失败" "Payment failed" Bad;
        Reversed "交易已撤销" "Reversed" Warn;
        PartlyRefunded "部分退款" "Partially refunded" Warn;
        Refunded "已退款" "Refunded" Warn;
        Pending "待确认" "Pending";
        Reversing "交易撤销中" "Reversing";
        ..Unrecognized
    }
    ShipmentStatus {
        NotShipped "待发货" "Awaiting shipment";
        Shipped "已发货" "Shipped";
        Received "已收货" "Received" Good;
        ..Unrecognized
    }
    TicketStatus {
        Valid "有效" "Valid" Good;
        Checked "已检票" "Used" Warn;
        Refunded "已退款" "Refunded" Warn;
        Reversed "交易已撤销" "Reversed" Warn;
        ..Unrecognized
    }
    Application {
        BillPayment "缴费" "Bill payment";
        Lottery "彩票" "Lottery";
        CardSale "购卡" "Prepaid cards";
        Shopping "购物" "Shopping";
        PayPerUse "便捷支付" "Pay-per-use";
        Ticketing "票务" "Tickets";
        ..Unrecognized
    }
    Scope {
        Local "本省用户" "Local subscribers";
        Roaming "漫游用户" "Roaming subscribers";
        National "全国用户" "All subscribers";
        ..Unrecognized
    }
    ProductStatus {
        InReview "待审核" "In review" Warn;
        Rejected "已驳回" "Rejected" Bad;
        Approved "已通过" "Approved" Good;
        Published "在售" "On sale" Good;
        Withdrawn "已下架" "Withdrawn" Warn;
        Deleted "已删除" "Deleted";
        ..Unrecognized
    }
    AdmissionStatus {
        InReview "待审核" "In review" Warn;
        Rejected "已驳回" "Rejected" Bad;
        Admitted "已准入" "Approved";
        ..Unrecognized
    }
    DocumentKind {
        BusinessLicence "营业执照" "Business licence";
        TelecomLicence "增值电信业务经营许可证" "Telecom services licence";
        TaxRegistration "税务登记证" "Tax registration";
        AccountPermit "开户许可证" "Bank account permit";
        RepresentativeIdentity "法定代表人身份证明" "Legal representative's ID";
        TradePermit "行业许可证" "Trade permit";
        Agreement "合作协议" "Cooperation agreement";
        ..Unrecognized
    }
    SpStatus {
        Active "正常" "Active" Good;
        Suspended "已停用" "Suspended" Bad;
        ..Unrecognized
    }
    SpKeyStatus {
        Waiting "等待中" "Pending";
        Valid "有效" "Valid" Good;
        Expired "已过期" "Expired" Warn;
        Revoked "已撤销" "Revoked" Bad;
        ..Unrecognized
    }
    SmsStatus {
        Sending "发送中" "Sending";
        Sent "已发送" "Sent" Good;
        Delivered "已送达" "Delivered" Good;
        Failed "发送失败" "Failed" Bad;
        Superseded "已作废" "Superseded";
        Unknown "状态未知" "Unknown";
        Waiting "等待中" "Pending";
        ..Unrecognized
    }
    IdentityQuestion {
        LastTopUp "最近一次充值" "Last top-up";
        OpeningMonth "开户月份" "Month of opening";
        IdDocument "证件尾号" "ID document";
        RecentOrder "近期订单" "Recent order";
        ..Unrecognized
    }
    UserStatus {
        Invited "待激活" "Invited";
        Active "正常" "Active" Good;
        Suspended "已停用" "Suspended" Bad;
        ..Unrecognized
    }
    ApprovalStatus {
        Waiting "等待中" "Pending";
        Done "已完成" "Done" Good;
        Rejected "已驳回" "Rejected" Bad;
        Expired "已过期" "Expired" Warn;
        Failed "未能执行" "Failed" Bad;
        ..Unrecognized
    }
    ReplicaRole {
        Leader "主节点" "Leader";
        Follower "从节点" "Follower";
        Candidate "候选节点" "Candidate";
        Learner "学习节点" "Learner";
        Stopped "已停止" "Stopped";
        Voter "投票节点" "Voter";
        ..Unrecognized
    }
    ReplicaCondition {
        UpToDate "已同步" "Up to date" Good;
        Behind "同步落后" "Behind" Warn;
        Unreachable "无法连接" "Unreachable" Bad;
        Unknown "状态未知" "Unknown";
        ..Unrecognized
    }
}
