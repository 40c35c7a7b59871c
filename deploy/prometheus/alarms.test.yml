# Generated from the table of alarms by `MPSS_UPDATE_GOLDEN=1 cargo test --workspace golden`.
# Two nodes report each alarm for two minutes; it is one alert, which ends with them.
rule_files: [alarms.rules.yml]
tests:
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="file_missing",object="x",severity="minor"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="file_missing",object="x",severity="minor"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: file_missing, exp_alerts: [{exp_labels: {province: '44', object: x, severity: minor}, exp_annotations: {summary: 'Reconciliation file overdue', summary_zh: '对账文件逾期未到', runbook_url: 'https://c/alarms/runbooks/file_missing'}}]}
      - {eval_time: 3m, alertname: file_missing}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="cdr_receipt_missing",object="x",severity="minor"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="cdr_receipt_missing",object="x",severity="minor"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: cdr_receipt_missing, exp_alerts: [{exp_labels: {province: '44', object: x, severity: minor}, exp_annotations: {summary: 'CDR receipt overdue', summary_zh: '话单回执逾期未到', runbook_url: 'https://c/alarms/runbooks/cdr_receipt_missing'}}]}
      - {eval_time: 3m, alertname: cdr_receipt_missing}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="run_blocked",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="run_blocked",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: run_blocked, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Reconciliation blocked', summary_zh: '对账受阻', runbook_url: 'https://c/alarms/runbooks/run_blocked'}}]}
      - {eval_time: 3m, alertname: run_blocked}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="cdr_file_differs",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="cdr_file_differs",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: cdr_file_differs, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'CDR file content mismatch', summary_zh: '话单文件内容不符', runbook_url: 'https://c/alarms/runbooks/cdr_file_differs'}}]}
      - {eval_time: 3m, alertname: cdr_file_differs}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="accounting_disk_failed",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="accounting_disk_failed",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: accounting_disk_failed, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Failed to write accounting files', summary_zh: '账务文件写盘失败', runbook_url: 'https://c/alarms/runbooks/accounting_disk_failed'}}]}
      - {eval_time: 3m, alertname: accounting_disk_failed}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="journal_loss",object="x",severity="critical"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="journal_loss",object="x",severity="critical"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: journal_loss, exp_alerts: [{exp_labels: {province: '44', object: x, severity: critical}, exp_annotations: {summary: 'Journal records lost', summary_zh: '流水记录丢失', runbook_url: 'https://c/alarms/runbooks/journal_loss'}}]}
      - {eval_time: 3m, alertname: journal_loss}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="damage_unrepaired",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="damage_unrepaired",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: damage_unrepaired, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Damaged data not repaired', summary_zh: '数据损坏未能修复', runbook_url: 'https://c/alarms/runbooks/damage_unrepaired'}}]}
      - {eval_time: 3m, alertname: damage_unrepaired}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="disk_space_low",object="x",severity="critical"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="disk_space_low",object="x",severity="critical"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: disk_space_low, exp_alerts: [{exp_labels: {province: '44', object: x, severity: critical}, exp_annotations: {summary: 'Low disk space', summary_zh: '磁盘空间不足', runbook_url: 'https://c/alarms/runbooks/disk_space_low'}}]}
      - {eval_time: 3m, alertname: disk_space_low}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="accounting_result_differs",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="accounting_result_differs",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: accounting_result_differs, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Recomputed result mismatch', summary_zh: '重算结果不一致', runbook_url: 'https://c/alarms/runbooks/accounting_result_differs'}}]}
      - {eval_time: 3m, alertname: accounting_result_differs}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="log_time_jumped",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="log_time_jumped",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: log_time_jumped, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'System clock jumped several days', summary_zh: '系统时间跳过多日', runbook_url: 'https://c/alarms/runbooks/log_time_jumped'}}]}
      - {eval_time: 3m, alertname: log_time_jumped}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="suspense_old",object="x",severity="minor"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="suspense_old",object="x",severity="minor"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: suspense_old, exp_alerts: [{exp_labels: {province: '44', object: x, severity: minor}, exp_annotations: {summary: 'Suspense items overdue', summary_zh: '挂账超期', runbook_url: 'https://c/alarms/runbooks/suspense_old'}}]}
      - {eval_time: 3m, alertname: suspense_old}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="sp_owes",object="x",severity="minor"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="sp_owes",object="x",severity="minor"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: sp_owes, exp_alerts: [{exp_labels: {province: '44', object: x, severity: minor}, exp_annotations: {summary: 'Merchant debt overdue', summary_zh: '商户欠款超期', runbook_url: 'https://c/alarms/runbooks/sp_owes'}}]}
      - {eval_time: 3m, alertname: sp_owes}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="settlement_late",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="settlement_late",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: settlement_late, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Settlement overdue', summary_zh: '结算逾期', runbook_url: 'https://c/alarms/runbooks/settlement_late'}}]}
      - {eval_time: 3m, alertname: settlement_late}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="close_failed",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="close_failed",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: close_failed, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Day-end check failed', summary_zh: '轧账核对未通过', runbook_url: 'https://c/alarms/runbooks/close_failed'}}]}
      - {eval_time: 3m, alertname: close_failed}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="clearing_differs",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="clearing_differs",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: clearing_differs, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Inter-province clearing mismatch', summary_zh: '省际清算不一致', runbook_url: 'https://c/alarms/runbooks/clearing_differs'}}]}
      - {eval_time: 3m, alertname: clearing_differs}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="clearing_without_event",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="clearing_without_event",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: clearing_without_event, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Transaction missing in peer province', summary_zh: '对方省无此交易', runbook_url: 'https://c/alarms/runbooks/clearing_without_event'}}]}
      - {eval_time: 3m, alertname: clearing_without_event}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="exposure_high",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="exposure_high",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: exposure_high, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Debt near its exposure limit', summary_zh: '对方欠款接近敞口限额', runbook_url: 'https://c/alarms/runbooks/exposure_high'}}]}
      - {eval_time: 3m, alertname: exposure_high}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="refund_held",object="x",severity="minor"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="refund_held",object="x",severity="minor"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: refund_held, exp_alerts: [{exp_labels: {province: '44', object: x, severity: minor}, exp_annotations: {summary: 'Merchant refund held', summary_zh: '商户退款暂缓', runbook_url: 'https://c/alarms/runbooks/refund_held'}}]}
      - {eval_time: 3m, alertname: refund_held}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="custody_short",object="x",severity="critical"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="custody_short",object="x",severity="critical"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: custody_short, exp_alerts: [{exp_labels: {province: '44', object: x, severity: critical}, exp_annotations: {summary: 'Client funds shortfall', summary_zh: '备付金不足', runbook_url: 'https://c/alarms/runbooks/custody_short'}}]}
      - {eval_time: 3m, alertname: custody_short}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="custody_debit_unexplained",object="x",severity="critical"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="custody_debit_unexplained",object="x",severity="critical"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: custody_debit_unexplained, exp_alerts: [{exp_labels: {province: '44', object: x, severity: critical}, exp_annotations: {summary: 'Unexplained debit on a custody account', summary_zh: '存管账户有不明支出', runbook_url: 'https://c/alarms/runbooks/custody_debit_unexplained'}}]}
      - {eval_time: 3m, alertname: custody_debit_unexplained}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="custody_statement_gap",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="custody_statement_gap",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: custody_statement_gap, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Custody statements are not continuous', summary_zh: '存管对账单余额不连续', runbook_url: 'https://c/alarms/runbooks/custody_statement_gap'}}]}
      - {eval_time: 3m, alertname: custody_statement_gap}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="inbox_file_left",object="x",severity="minor"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="inbox_file_left",object="x",severity="minor"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: inbox_file_left, exp_alerts: [{exp_labels: {province: '44', object: x, severity: minor}, exp_annotations: {summary: 'Inbox file not imported', summary_zh: '收件目录有未导入的文件', runbook_url: 'https://c/alarms/runbooks/inbox_file_left'}}]}
      - {eval_time: 3m, alertname: inbox_file_left}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="payouts_held",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="payouts_held",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: payouts_held, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Payouts held after a restore', summary_zh: '数据恢复后出款暂停', runbook_url: 'https://c/alarms/runbooks/payouts_held'}}]}
      - {eval_time: 3m, alertname: payouts_held}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="backup_stale",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="backup_stale",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: backup_stale, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Backup out of date', summary_zh: '备份已过时', runbook_url: 'https://c/alarms/runbooks/backup_stale'}}]}
      - {eval_time: 3m, alertname: backup_stale}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="webhook_failing",object="x",severity="minor"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="webhook_failing",object="x",severity="minor"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: webhook_failing, exp_alerts: [{exp_labels: {province: '44', object: x, severity: minor}, exp_annotations: {summary: 'Webhooks keep failing', summary_zh: '商户通知持续失败', runbook_url: 'https://c/alarms/runbooks/webhook_failing'}}]}
      - {eval_time: 3m, alertname: webhook_failing}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="return_without_receipt",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="return_without_receipt",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: return_without_receipt, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Return without a receipt', summary_zh: '退回款项无对应来款', runbook_url: 'https://c/alarms/runbooks/return_without_receipt'}}]}
      - {eval_time: 3m, alertname: return_without_receipt}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="no_leader",object="x",severity="critical"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="no_leader",object="x",severity="critical"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: no_leader, exp_alerts: [{exp_labels: {province: '44', object: x, severity: critical}, exp_annotations: {summary: 'No leader', summary_zh: '集群无主节点', runbook_url: 'https://c/alarms/runbooks/no_leader'}}]}
      - {eval_time: 3m, alertname: no_leader}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="replica_down",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="replica_down",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: replica_down, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Replica down', summary_zh: '副本失联', runbook_url: 'https://c/alarms/runbooks/replica_down'}}]}
      - {eval_time: 3m, alertname: replica_down}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="replica_behind",object="x",severity="minor"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="replica_behind",object="x",severity="minor"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: replica_behind, exp_alerts: [{exp_labels: {province: '44', object: x, severity: minor}, exp_annotations: {summary: 'Replica behind', summary_zh: '副本同步滞后', runbook_url: 'https://c/alarms/runbooks/replica_behind'}}]}
      - {eval_time: 3m, alertname: replica_behind}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="majority_at_risk",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="majority_at_risk",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: majority_at_risk, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Majority at risk', summary_zh: '集群已无冗余', runbook_url: 'https://c/alarms/runbooks/majority_at_risk'}}]}
      - {eval_time: 3m, alertname: majority_at_risk}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="ledger_unbalanced",object="x",severity="critical"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="ledger_unbalanced",object="x",severity="critical"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: ledger_unbalanced, exp_alerts: [{exp_labels: {province: '44', object: x, severity: critical}, exp_annotations: {summary: 'Ledger invariant broken', summary_zh: '账务不平，副本已停止', runbook_url: 'https://c/alarms/runbooks/ledger_unbalanced'}}]}
      - {eval_time: 3m, alertname: ledger_unbalanced}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="replica_diverged",object="x",severity="critical"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="replica_diverged",object="x",severity="critical"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: replica_diverged, exp_alerts: [{exp_labels: {province: '44', object: x, severity: critical}, exp_annotations: {summary: 'Replica diverged', summary_zh: '副本数据不一致，已停止', runbook_url: 'https://c/alarms/runbooks/replica_diverged'}}]}
      - {eval_time: 3m, alertname: replica_diverged}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="disk_filling",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="disk_filling",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: disk_filling, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Disk filling up', summary_zh: '磁盘即将写满', runbook_url: 'https://c/alarms/runbooks/disk_filling'}}]}
      - {eval_time: 3m, alertname: disk_filling}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="disk_slow",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="disk_slow",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: disk_slow, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Disk slow', summary_zh: '磁盘写入缓慢', runbook_url: 'https://c/alarms/runbooks/disk_slow'}}]}
      - {eval_time: 3m, alertname: disk_slow}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="clock_offset",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="clock_offset",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: clock_offset, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Clock offset', summary_zh: '时钟偏差过大', runbook_url: 'https://c/alarms/runbooks/clock_offset'}}]}
      - {eval_time: 3m, alertname: clock_offset}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="certificate_expiring",object="x",severity="warning"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="certificate_expiring",object="x",severity="warning"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: certificate_expiring, exp_alerts: [{exp_labels: {province: '44', object: x, severity: warning}, exp_annotations: {summary: 'Certificate expiring', summary_zh: '证书即将到期', runbook_url: 'https://c/alarms/runbooks/certificate_expiring'}}]}
      - {eval_time: 3m, alertname: certificate_expiring}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="province_unreachable",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="province_unreachable",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: province_unreachable, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Province unreachable', summary_zh: '省际链路中断', runbook_url: 'https://c/alarms/runbooks/province_unreachable'}}]}
      - {eval_time: 3m, alertname: province_unreachable}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="bank_link_down",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="bank_link_down",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: bank_link_down, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Bank link down', summary_zh: '银行链路中断', runbook_url: 'https://c/alarms/runbooks/bank_link_down'}}]}
      - {eval_time: 3m, alertname: bank_link_down}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="smsc_link_down",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="smsc_link_down",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: smsc_link_down, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'SMSC link down', summary_zh: '短信中心链路中断', runbook_url: 'https://c/alarms/runbooks/smsc_link_down'}}]}
      - {eval_time: 3m, alertname: smsc_link_down}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="rail_timeouts",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="rail_timeouts",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: rail_timeouts, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Payment rail not responding', summary_zh: '支付通道大量无应答', runbook_url: 'https://c/alarms/runbooks/rail_timeouts'}}]}
      - {eval_time: 3m, alertname: rail_timeouts}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="outbox_backlog",object="x",severity="minor"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="outbox_backlog",object="x",severity="minor"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: outbox_backlog, exp_alerts: [{exp_labels: {province: '44', object: x, severity: minor}, exp_annotations: {summary: 'Outbox backlog', summary_zh: '待发队列积压', runbook_url: 'https://c/alarms/runbooks/outbox_backlog'}}]}
      - {eval_time: 3m, alertname: outbox_backlog}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="overload",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="overload",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: overload, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Node overloaded', summary_zh: '节点过载', runbook_url: 'https://c/alarms/runbooks/overload'}}]}
      - {eval_time: 3m, alertname: overload}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="credential_guessing",object="x",severity="warning"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="credential_guessing",object="x",severity="warning"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: credential_guessing, exp_alerts: [{exp_labels: {province: '44', object: x, severity: warning}, exp_annotations: {summary: 'Credential guessing', summary_zh: '疑似暴力破解', runbook_url: 'https://c/alarms/runbooks/credential_guessing'}}]}
      - {eval_time: 3m, alertname: credential_guessing}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="backup_missing",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="backup_missing",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: backup_missing, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'No backup', summary_zh: '未配置备份', runbook_url: 'https://c/alarms/runbooks/backup_missing'}}]}
      - {eval_time: 3m, alertname: backup_missing}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="backup_failing",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="backup_failing",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: backup_failing, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Backup failing', summary_zh: '备份持续失败', runbook_url: 'https://c/alarms/runbooks/backup_failing'}}]}
      - {eval_time: 3m, alertname: backup_failing}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="audit_not_witnessed",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="audit_not_witnessed",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: audit_not_witnessed, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Audit log not witnessed', summary_zh: '审计日志未获见证', runbook_url: 'https://c/alarms/runbooks/audit_not_witnessed'}}]}
      - {eval_time: 3m, alertname: audit_not_witnessed}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="upgrade_incomplete",object="x",severity="warning"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="upgrade_incomplete",object="x",severity="warning"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: upgrade_incomplete, exp_alerts: [{exp_labels: {province: '44', object: x, severity: warning}, exp_annotations: {summary: 'Upgrade incomplete', summary_zh: '升级未完成', runbook_url: 'https://c/alarms/runbooks/upgrade_incomplete'}}]}
      - {eval_time: 3m, alertname: upgrade_incomplete}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="test",object="x",severity="warning"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="test",object="x",severity="warning"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: test, exp_alerts: [{exp_labels: {province: '44', object: x, severity: warning}, exp_annotations: {summary: 'Test alarm', summary_zh: '测试告警', runbook_url: 'https://c/alarms/runbooks/test'}}]}
      - {eval_time: 3m, alertname: test}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="work_order_overdue",object="x",severity="minor"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="work_order_overdue",object="x",severity="minor"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: work_order_overdue, exp_alerts: [{exp_labels: {province: '44', object: x, severity: minor}, exp_annotations: {summary: 'Work orders overdue', summary_zh: '工单超时', runbook_url: 'https://c/alarms/runbooks/work_order_overdue'}}]}
      - {eval_time: 3m, alertname: work_order_overdue}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="collection_overdue",object="x",severity="minor"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="collection_overdue",object="x",severity="minor"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: collection_overdue, exp_alerts: [{exp_labels: {province: '44', object: x, severity: minor}, exp_annotations: {summary: 'Corporate collection overdue', summary_zh: '集团托收逾期', runbook_url: 'https://c/alarms/runbooks/collection_overdue'}}]}
      - {eval_time: 3m, alertname: collection_overdue}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="collection_held",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="collection_held",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: collection_held, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Collection held after a restore', summary_zh: '数据恢复后托收暂停', runbook_url: 'https://c/alarms/runbooks/collection_held'}}]}
      - {eval_time: 3m, alertname: collection_held}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="risk_search_behind",object="x",severity="minor"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="risk_search_behind",object="x",severity="minor"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: risk_search_behind, exp_alerts: [{exp_labels: {province: '44', object: x, severity: minor}, exp_annotations: {summary: 'Search for suspicious patterns behind', summary_zh: '可疑交易监测滞后', runbook_url: 'https://c/alarms/runbooks/risk_search_behind'}}]}
      - {eval_time: 3m, alertname: risk_search_behind}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="province_down",object="x",severity="critical"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="province_down",object="x",severity="critical"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: province_down, exp_alerts: [{exp_labels: {province: '44', object: x, severity: critical}, exp_annotations: {summary: 'Province down', summary_zh: '省平台无法提供服务', runbook_url: 'https://c/alarms/runbooks/province_down'}}]}
      - {eval_time: 3m, alertname: province_down}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="publication_drift",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="publication_drift",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: publication_drift, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Province''s shared data differs', summary_zh: '省平台数据与全国不一致', runbook_url: 'https://c/alarms/runbooks/publication_drift'}}]}
      - {eval_time: 3m, alertname: publication_drift}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="policy_differs",object="x",severity="minor"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="policy_differs",object="x",severity="minor"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: policy_differs, exp_alerts: [{exp_labels: {province: '44', object: x, severity: minor}, exp_annotations: {summary: 'Province departs from the national policy', summary_zh: '省策略与全国策略不一致', runbook_url: 'https://c/alarms/runbooks/policy_differs'}}]}
      - {eval_time: 3m, alertname: policy_differs}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="policy_announced",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="policy_announced",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: policy_announced, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'National policy announced', summary_zh: '全国策略即将生效', runbook_url: 'https://c/alarms/runbooks/policy_announced'}}]}
      - {eval_time: 3m, alertname: policy_announced}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="blocklist_announced",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="blocklist_announced",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: blocklist_announced, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'National blocklist entries announced', summary_zh: '全国黑名单条目即将生效', runbook_url: 'https://c/alarms/runbooks/blocklist_announced'}}]}
      - {eval_time: 3m, alertname: blocklist_announced}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="quota_near_limit",object="x",severity="minor"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="quota_near_limit",object="x",severity="minor"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: quota_near_limit, exp_alerts: [{exp_labels: {province: '44', object: x, severity: minor}, exp_annotations: {summary: 'Quota nearly used up', summary_zh: '配额即将用尽', runbook_url: 'https://c/alarms/runbooks/quota_near_limit'}}]}
      - {eval_time: 3m, alertname: quota_near_limit}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="transfer_unanswered",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="transfer_unanswered",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: transfer_unanswered, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Transfer unanswered', summary_zh: '跨省转账长期未应答', runbook_url: 'https://c/alarms/runbooks/transfer_unanswered'}}]}
      - {eval_time: 3m, alertname: transfer_unanswered}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="task_failed",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="task_failed",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: task_failed, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Task failed', summary_zh: '后台任务异常退出', runbook_url: 'https://c/alarms/runbooks/task_failed'}}]}
      - {eval_time: 3m, alertname: task_failed}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="job_failed",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="job_failed",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: job_failed, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Job given up', summary_zh: '后台作业多次失败，已停止', runbook_url: 'https://c/alarms/runbooks/job_failed'}}]}
      - {eval_time: 3m, alertname: job_failed}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="quarantine",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="quarantine",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: quarantine, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Command or timer quarantined', summary_zh: '有指令或定时任务被隔离', runbook_url: 'https://c/alarms/runbooks/quarantine'}}]}
      - {eval_time: 3m, alertname: quarantine}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="day_uncertified",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="day_uncertified",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: day_uncertified, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'Day not certified', summary_zh: '日终轧账逾期未完成', runbook_url: 'https://c/alarms/runbooks/day_uncertified'}}]}
      - {eval_time: 3m, alertname: day_uncertified}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="province_closed",object="x",severity="critical"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="province_closed",object="x",severity="critical"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: province_closed, exp_alerts: [{exp_labels: {province: '44', object: x, severity: critical}, exp_annotations: {summary: 'Province closed after a restore', summary_zh: '数据恢复后尚未开放业务', runbook_url: 'https://c/alarms/runbooks/province_closed'}}]}
      - {eval_time: 3m, alertname: province_closed}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="memory_low",object="x",severity="warning"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="memory_low",object="x",severity="warning"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: memory_low, exp_alerts: [{exp_labels: {province: '44', object: x, severity: warning}, exp_annotations: {summary: 'Memory running low', summary_zh: '内存即将不足', runbook_url: 'https://c/alarms/runbooks/memory_low'}}]}
      - {eval_time: 3m, alertname: memory_low}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="ocs_link_down",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="ocs_link_down",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: ocs_link_down, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'OCS link down', summary_zh: '在线计费系统链路中断', runbook_url: 'https://c/alarms/runbooks/ocs_link_down'}}]}
      - {eval_time: 3m, alertname: ocs_link_down}
  - interval: 1m
    external_labels: {console: 'https://c'}
    input_series: [{series: 'mpss_alarm{province="44",node="1",name="sms_failing",object="x",severity="major"}', values: '1 1 stale'}, {series: 'mpss_alarm{province="44",node="2",name="sms_failing",object="x",severity="major"}', values: '1 1 stale'}]
    alert_rule_test:
      - {eval_time: 1m, alertname: sms_failing, exp_alerts: [{exp_labels: {province: '44', object: x, severity: major}, exp_annotations: {summary: 'SMS failing', summary_zh: '短信大量发送失败', runbook_url: 'https://c/alarms/runbooks/sms_failing'}}]}
      - {eval_time: 3m, alertname: sms_failing}
