//! Chinese and English labels for the reports. Names without a translation are shown as they are in the record.

use crate::record::{Province, RequestOutcome, RunResult};

const FLOWS: &[(&str, &str)] = &[
    ("local", "本地购买"),
    ("roaming", "漫游购买"),
    ("national", "全国购买"),
    ("racing", "并发购买"),
    ("impatient", "付款途中要求冲正"),
    ("cards", "购卡"),
    ("tickets", "票务"),
    ("transfer", "转账"),
    ("top_up", "充值"),
    ("bank_top_up", "银行卡充值"),
    ("reversal", "冲正"),
    ("refund", "退款"),
    ("balance", "余额"),
    ("statement", "流水"),
    ("catalogue", "商品目录"),
    ("limits", "限额"),
    ("password", "密码"),
    ("wrong_password", "密码错误"),
    ("freeze", "冻结"),
    ("unfreeze", "解冻"),
    ("travel", "漫游出行"),
    ("conflict", "请求号冲突"),
    ("bad_input", "错误报文"),
    ("set_up", "准备"),
    ("step", "步骤"),
    ("look", "检查"),
    ("new_plan", "下发号段表"),
    ("port_number", "携号转网"),
    ("open_in_moving_block", "迁移号段内开户"),
    ("change_group", "调整副本组"),
    ("show_cluster", "查看副本组"),
];

const FAULTS: &[(&str, &str)] = &[
    ("crash", "崩溃"),
    ("restart", "重启"),
    ("blackout", "全省断电"),
    ("pause", "进程暂停"),
    ("slow_node", "机器变慢"),
    ("slow_disk", "磁盘变慢"),
    ("stalled_sync", "落盘停滞"),
    ("full_disk", "磁盘写满"),
    ("sync_error", "落盘失败"),
    ("bit_flip_log", "日志位翻转"),
    ("bit_flip_snapshot", "快照位翻转"),
    ("clock_jump", "时钟跳变"),
    ("wrong_clock", "时钟错误"),
    ("older_disk", "旧盘恢复"),
    ("second_copy", "副本重复启动"),
    ("machine_replaced", "换机"),
    ("province_replaced", "全省换机"),
    ("cut", "断链"),
    ("isolation", "网络隔离"),
    ("deaf_leader", "主节点单向断链"),
    ("province_cut", "省际断链"),
    ("loss", "丢包"),
    ("delay", "延迟"),
    ("duplication", "重复"),
    ("reordering", "乱序"),
    ("bit_flip_message", "报文位翻转"),
    ("sp_loses", "SP 丢失"),
    ("sp_late", "SP 响应超时"),
    ("sp_busy", "SP 繁忙"),
    ("sp_twice", "SP 重复"),
    ("sp_refuses", "SP 拒绝"),
    ("smsc_loses", "短信丢失"),
    ("smsc_late", "短信响应超时"),
    ("smsc_twice", "短信重复"),
    ("smsc_refuses", "短信拒绝"),
    ("new_plan", "新号段表"),
    ("ported_number", "携号转网"),
    ("rolling_upgrade", "滚动升级"),
    ("leadership_handed_over", "移交主节点"),
];

/// Returns the Chinese label of a flow, or an empty string.
pub(crate) fn flow_zh(flow: &str) -> &'static str {
    exact(FLOWS, flow)
}

/// Returns the Chinese label of a kind of fault, or an empty string.
pub(crate) fn fault_zh(kind: &str) -> &'static str {
    exact(FAULTS, kind)
}

/// Returns the sort key of a flow: purchases first, unknown flows last.
pub(crate) fn flow_rank(flow: &str) -> usize {
    FLOWS.iter().position(|(name, _)| *name == flow).unwrap_or(FLOWS.len())
}

/// Returns a result's Chinese label, English label, and a symbol that identifies it without colour.
pub(crate) fn run_result(check_result: RunResult) -> (&'static str, &'static str, &'static str) {
    match check_result {
        RunResult::Passed => ("通过", "passed", "✓"),
        RunResult::Violated => ("违反", "VIOLATED", "✕"),
        RunResult::Inconclusive => ("未定", "inconclusive", "?"),
    }
}

/// Returns the label of an outcome.
pub(crate) fn outcome(ending: RequestOutcome) -> &'static str {
    match ending {
        RequestOutcome::Done => "done",
        RequestOutcome::Refused => "refused",
        RequestOutcome::Unknown => "unknown",
    }
}

/// Returns a province's label, such as `广东 Guangdong`. The code substitutes for a missing name.
pub(crate) fn province(province: &Province) -> String {
    [&province.name_zh, &province.name, &province.code]
        .into_iter()
        .filter(|word| !word.is_empty())
        .take(2)
        .cloned()
        .collect::<Vec<_>>()
        .join(" ")
}

fn exact(table: &[(&str, &'static str)], word: &str) -> &'static str {
    table.iter().find(|(name, _)| *name == word).map_or("", |(_, chinese)| chinese)
}
