//! The texts of the generated forms.

use mpss_pages::capability::FormLabels;

pub(crate) const LABELS: FormLabels = FormLabels {
    titles: &[
        ("start_backup", "立即备份节点"),
        ("get_approval_policy", "查看复核策略"),
        ("set_approval_policy", "修改复核策略"),
        ("get_topology", "查看网络拓扑"),
        ("get_nation", "查看全国运行状态"),
        ("get_go_live_checklist", "查看上线检查清单"),
        ("get_service_levels", "查看服务质量月报"),
        ("get_recent_purchases", "查看近 1 小时和近 24 小时交易"),
        ("get_storage", "查看节点存储"),
        ("get_trace", "按调用链查订单"),
        ("get_node_keys", "查看节点密钥与证书"),
        ("list_approvals", "查询待复核事项"),
        ("read_audit_changes", "查询变更记录"),
        ("get_payment_signature", "查看扣款签名"),
        ("list_tokens", "查询令牌"),
        ("list_users", "查询人员"),
    ],
    buttons: &[
        ("add_user", "新增人员", "Add user"),
        ("change_members", "变更成员", "Change members"),
        ("create_token", "创建令牌", "Create token"),
        ("disconnect_province", "断开省份", "Disconnect a province"),
        ("set_approval_policy", "修改策略", "Edit policy"),
        ("set_channel", "设置渠道", "Set up channel"),
        ("set_roles", "变更角色", "Edit roles"),
        ("start_scrub", "校验本节点数据", "Check this node's data"),
        ("start_backup", "立即备份本节点", "Back up this node now"),
    ],
    fields: &[
        ("create_token/from", "来源地址", "Allowed addresses"),
        ("set_channel/from", "来源地址", "Allowed addresses"),
        ("acknowledge_alarm/name", "告警名称", "Alarm"),
        ("list_approvals/everywhere", "包含其他省份", "Include other provinces"),
    ],
};
