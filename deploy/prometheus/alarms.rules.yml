# Generated from the table of alarms by `MPSS_UPDATE_GOLDEN=1 cargo test --workspace golden`.
# The nodes apply the thresholds and hold times.
groups:
  - name: mpss-alarms
    rules:
      - alert: file_missing
        expr: max by (province, object, severity) (mpss_alarm{name="file_missing"})
        annotations: {summary: 'Reconciliation file overdue', summary_zh: '对账文件逾期未到', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/file_missing'}
      - alert: cdr_receipt_missing
        expr: max by (province, object, severity) (mpss_alarm{name="cdr_receipt_missing"})
        annotations: {summary: 'CDR receipt overdue', summary_zh: '话单回执逾期未到', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/cdr_receipt_missing'}
      - alert: run_blocked
        expr: max by (province, object, severity) (mpss_alarm{name="run_blocked"})
        annotations: {summary: 'Reconciliation blocked', summary_zh: '对账受阻', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/run_blocked'}
      - alert: cdr_file_differs
        expr: max by (province, object, severity) (mpss_alarm{name="cdr_file_differs"})
        annotations: {summary: 'CDR file content mismatch', summary_zh: '话单文件内容不符', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/cdr_file_differs'}
      - alert: accounting_disk_failed
        expr: max by (province, object, severity) (mpss_alarm{name="accounting_disk_failed"})
        annotations: {summary: 'Failed to write accounting files', summary_zh: '账务文件写盘失败', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/accounting_disk_failed'}
      - alert: journal_loss
        expr: max by (province, object, severity) (mpss_alarm{name="journal_loss"})
        annotations: {summary: 'Journal records lost', summary_zh: '流水记录丢失', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/journal_loss'}
      - alert: damage_unrepaired
        expr: max by (province, object, severity) (mpss_alarm{name="damage_unrepaired"})
        annotations: {summary: 'Damaged data not repaired', summary_zh: '数据损坏未能修复', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/damage_unrepaired'}
      - alert: disk_space_low
        expr: max by (province, object, severity) (mpss_alarm{name="disk_space_low"})
        annotations: {summary: 'Low disk space', summary_zh: '磁盘空间不足', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/disk_space_low'}
      - alert: accounting_result_differs
        expr: max by (province, object, severity) (mpss_alarm{name="accounting_result_differs"})
        annotations: {summary: 'Recomputed result mismatch', summary_zh: '重算结果不一致', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/accounting_result_differs'}
      - alert: log_time_jumped
        expr: max by (province, object, severity) (mpss_alarm{name="log_time_jumped"})
        annotations: {summary: 'System clock jumped several days', summary_zh: '系统时间跳过多日', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/log_time_jumped'}
      - alert: suspense_old
        expr: max by (province, object, severity) (mpss_alarm{name="suspense_old"})
        annotations: {summary: 'Suspense items overdue', summary_zh: '挂账超期', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/suspense_old'}
      - alert: sp_owes
        expr: max by (province, object, severity) (mpss_alarm{name="sp_owes"})
        annotations: {summary: 'Merchant debt overdue', summary_zh: '商户欠款超期', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/sp_owes'}
      - alert: settlement_late
        expr: max by (province, object, severity) (mpss_alarm{name="settlement_late"})
        annotations: {summary: 'Settlement overdue', summary_zh: '结算逾期', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/settlement_late'}
      - alert: close_failed
        expr: max by (province, object, severity) (mpss_alarm{name="close_failed"})
        annotations: {summary: 'Day-end check failed', summary_zh: '轧账核对未通过', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/close_failed'}
      - alert: clearing_differs
        expr: max by (province, object, severity) (mpss_alarm{name="clearing_differs"})
        annotations: {summary: 'Inter-province clearing mismatch', summary_zh: '省际清算不一致', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/clearing_differs'}
      - alert: clearing_without_event
        expr: max by (province, object, severity) (mpss_alarm{name="clearing_without_event"})
        annotations: {summary: 'Transaction missing in peer province', summary_zh: '对方省无此交易', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/clearing_without_event'}
      - alert: exposure_high
        expr: max by (province, object, severity) (mpss_alarm{name="exposure_high"})
        annotations: {summary: 'Debt near its exposure limit', summary_zh: '对方欠款接近敞口限额', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/exposure_high'}
      - alert: refund_held
        expr: max by (province, object, severity) (mpss_alarm{name="refund_held"})
        annotations: {summary: 'Merchant refund held', summary_zh: '商户退款暂缓', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/refund_held'}
      - alert: custody_short
        expr: max by (province, object, severity) (mpss_alarm{name="custody_short"})
        annotations: {summary: 'Client funds shortfall', summary_zh: '备付金不足', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/custody_short'}
      - alert: custody_debit_unexplained
        expr: max by (province, object, severity) (mpss_alarm{name="custody_debit_unexplained"})
        annotations: {summary: 'Unexplained debit on a custody account', summary_zh: '存管账户有不明支出', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/custody_debit_unexplained'}
      - alert: custody_statement_gap
        expr: max by (province, object, severity) (mpss_alarm{name="custody_statement_gap"})
        annotations: {summary: 'Custody statements are not continuous', summary_zh: '存管对账单余额不连续', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/custody_statement_gap'}
      - alert: inbox_file_left
        expr: max by (province, object, severity) (mpss_alarm{name="inbox_file_left"})
        annotations: {summary: 'Inbox file not imported', summary_zh: '收件目录有未导入的文件', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/inbox_file_left'}
      - alert: payouts_held
        expr: max by (province, object, severity) (mpss_alarm{name="payouts_held"})
        annotations: {summary: 'Payouts held after a restore', summary_zh: '数据恢复后出款暂停', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/payouts_held'}
      - alert: backup_stale
        expr: max by (province, object, severity) (mpss_alarm{name="backup_stale"})
        annotations: {summary: 'Backup out of date', summary_zh: '备份已过时', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/backup_stale'}
      - alert: webhook_failing
        expr: max by (province, object, severity) (mpss_alarm{name="webhook_failing"})
        annotations: {summary: 'Webhooks keep failing', summary_zh: '商户通知持续失败', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/webhook_failing'}
      - alert: return_without_receipt
        expr: max by (province, object, severity) (mpss_alarm{name="return_without_receipt"})
        annotations: {summary: 'Return without a receipt', summary_zh: '退回款项无对应来款', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/return_without_receipt'}
      - alert: no_leader
        expr: max by (province, object, severity) (mpss_alarm{name="no_leader"})
        annotations: {summary: 'No leader', summary_zh: '集群无主节点', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/no_leader'}
      - alert: replica_down
        expr: max by (province, object, severity) (mpss_alarm{name="replica_down"})
        annotations: {summary: 'Replica down', summary_zh: '副本失联', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/replica_down'}
      - alert: replica_behind
        expr: max by (province, object, severity) (mpss_alarm{name="replica_behind"})
        annotations: {summary: 'Replica behind', summary_zh: '副本同步滞后', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/replica_behind'}
      - alert: majority_at_risk
        expr: max by (province, object, severity) (mpss_alarm{name="majority_at_risk"})
        annotations: {summary: 'Majority at risk', summary_zh: '集群已无冗余', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/majority_at_risk'}
      - alert: ledger_unbalanced
        expr: max by (province, object, severity) (mpss_alarm{name="ledger_unbalanced"})
        annotations: {summary: 'Ledger invariant broken', summary_zh: '账务不平，副本已停止', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/ledger_unbalanced'}
      - alert: replica_diverged
        expr: max by (province, object, severity) (mpss_alarm{name="replica_diverged"})
        annotations: {summary: 'Replica diverged', summary_zh: '副本数据不一致，已停止', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/replica_diverged'}
      - alert: disk_filling
        expr: max by (province, object, severity) (mpss_alarm{name="disk_filling"})
        annotations: {summary: 'Disk filling up', summary_zh: '磁盘即将写满', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/disk_filling'}
      - alert: disk_slow
        expr: max by (province, object, severity) (mpss_alarm{name="disk_slow"})
        annotations: {summary: 'Disk slow', summary_zh: '磁盘写入缓慢', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/disk_slow'}
      - alert: clock_offset
        expr: max by (province, object, severity) (mpss_alarm{name="clock_offset"})
        annotations: {summary: 'Clock offset', summary_zh: '时钟偏差过大', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/clock_offset'}
      - alert: certificate_expiring
        expr: max by (province, object, severity) (mpss_alarm{name="certificate_expiring"})
        annotations: {summary: 'Certificate expiring', summary_zh: '证书即将到期', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/certificate_expiring'}
      - alert: province_unreachable
        expr: max by (province, object, severity) (mpss_alarm{name="province_unreachable"})
        annotations: {summary: 'Province unreachable', summary_zh: '省际链路中断', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/province_unreachable'}
      - alert: bank_link_down
        expr: max by (province, object, severity) (mpss_alarm{name="bank_link_down"})
        annotations: {summary: 'Bank link down', summary_zh: '银行链路中断', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/bank_link_down'}
      - alert: smsc_link_down
        expr: max by (province, object, severity) (mpss_alarm{name="smsc_link_down"})
        annotations: {summary: 'SMSC link down', summary_zh: '短信中心链路中断', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/smsc_link_down'}
      - alert: rail_timeouts
        expr: max by (province, object, severity) (mpss_alarm{name="rail_timeouts"})
        annotations: {summary: 'Payment rail not responding', summary_zh: '支付通道大量无应答', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/rail_timeouts'}
      - alert: outbox_backlog
        expr: max by (province, object, severity) (mpss_alarm{name="outbox_backlog"})
        annotations: {summary: 'Outbox backlog', summary_zh: '待发队列积压', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/outbox_backlog'}
      - alert: overload
        expr: max by (province, object, severity) (mpss_alarm{name="overload"})
        annotations: {summary: 'Node overloaded', summary_zh: '节点过载', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/overload'}
      - alert: credential_guessing
        expr: max by (province, object, severity) (mpss_alarm{name="credential_guessing"})
        annotations: {summary: 'Credential guessing', summary_zh: '疑似暴力破解', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/credential_guessing'}
      - alert: backup_missing
        expr: max by (province, object, severity) (mpss_alarm{name="backup_missing"})
        annotations: {summary: 'No backup', summary_zh: '未配置备份', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/backup_missing'}
      - alert: backup_failing
        expr: max by (province, object, severity) (mpss_alarm{name="backup_failing"})
        annotations: {summary: 'Backup failing', summary_zh: '备份持续失败', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/backup_failing'}
      - alert: audit_not_witnessed
        expr: max by (province, object, severity) (mpss_alarm{name="audit_not_witnessed"})
        annotations: {summary: 'Audit log not witnessed', summary_zh: '审计日志未获见证', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/audit_not_witnessed'}
      - alert: upgrade_incomplete
        expr: max by (province, object, severity) (mpss_alarm{name="upgrade_incomplete"})
        annotations: {summary: 'Upgrade incomplete', summary_zh: '升级未完成', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/upgrade_incomplete'}
      - alert: test
        expr: max by (province, object, severity) (mpss_alarm{name="test"})
        annotations: {summary: 'Test alarm', summary_zh: '测试告警', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/test'}
      - alert: work_order_overdue
        expr: max by (province, object, severity) (mpss_alarm{name="work_order_overdue"})
        annotations: {summary: 'Work orders overdue', summary_zh: '工单超时', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/work_order_overdue'}
      - alert: collection_overdue
        expr: max by (province, object, severity) (mpss_alarm{name="collection_overdue"})
        annotations: {summary: 'Corporate collection overdue', summary_zh: '集团托收逾期', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/collection_overdue'}
      - alert: collection_held
        expr: max by (province, object, severity) (mpss_alarm{name="collection_held"})
        annotations: {summary: 'Collection held after a restore', summary_zh: '数据恢复后托收暂停', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/collection_held'}
      - alert: risk_search_behind
        expr: max by (province, object, severity) (mpss_alarm{name="risk_search_behind"})
        annotations: {summary: 'Search for suspicious patterns behind', summary_zh: '可疑交易监测滞后', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/risk_search_behind'}
      - alert: province_down
        expr: max by (province, object, severity) (mpss_alarm{name="province_down"})
        annotations: {summary: 'Province down', summary_zh: '省平台无法提供服务', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/province_down'}
      - alert: publication_drift
        expr: max by (province, object, severity) (mpss_alarm{name="publication_drift"})
        annotations: {summary: 'Province''s shared data differs', summary_zh: '省平台数据与全国不一致', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/publication_drift'}
      - alert: policy_differs
        expr: max by (province, object, severity) (mpss_alarm{name="policy_differs"})
        annotations: {summary: 'Province departs from the national policy', summary_zh: '省策略与全国策略不一致', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/policy_differs'}
      - alert: policy_announced
        expr: max by (province, object, severity) (mpss_alarm{name="policy_announced"})
        annotations: {summary: 'National policy announced', summary_zh: '全国策略即将生效', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/policy_announced'}
      - alert: blocklist_announced
        expr: max by (province, object, severity) (mpss_alarm{name="blocklist_announced"})
        annotations: {summary: 'National blocklist entries announced', summary_zh: '全国黑名单条目即将生效', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/blocklist_announced'}
      - alert: quota_near_limit
        expr: max by (province, object, severity) (mpss_alarm{name="quota_near_limit"})
        annotations: {summary: 'Quota nearly used up', summary_zh: '配额即将用尽', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/quota_near_limit'}
      - alert: transfer_unanswered
        expr: max by (province, object, severity) (mpss_alarm{name="transfer_unanswered"})
        annotations: {summary: 'Transfer unanswered', summary_zh: '跨省转账长期未应答', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/transfer_unanswered'}
      - alert: task_failed
        expr: max by (province, object, severity) (mpss_alarm{name="task_failed"})
        annotations: {summary: 'Task failed', summary_zh: '后台任务异常退出', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/task_failed'}
      - alert: job_failed
        expr: max by (province, object, severity) (mpss_alarm{name="job_failed"})
        annotations: {summary: 'Job given up', summary_zh: '后台作业多次失败，已停止', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/job_failed'}
      - alert: quarantine
        expr: max by (province, object, severity) (mpss_alarm{name="quarantine"})
        annotations: {summary: 'Command or timer quarantined', summary_zh: '有指令或定时任务被隔离', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/quarantine'}
      - alert: day_uncertified
        expr: max by (province, object, severity) (mpss_alarm{name="day_uncertified"})
        annotations: {summary: 'Day not certified', summary_zh: '日终轧账逾期未完成', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/day_uncertified'}
      - alert: province_closed
        expr: max by (province, object, severity) (mpss_alarm{name="province_closed"})
        annotations: {summary: 'Province closed after a restore', summary_zh: '数据恢复后尚未开放业务', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/province_closed'}
      - alert: memory_low
        expr: max by (province, object, severity) (mpss_alarm{name="memory_low"})
        annotations: {summary: 'Memory running low', summary_zh: '内存即将不足', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/memory_low'}
      - alert: ocs_link_down
        expr: max by (province, object, severity) (mpss_alarm{name="ocs_link_down"})
        annotations: {summary: 'OCS link down', summary_zh: '在线计费系统链路中断', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/ocs_link_down'}
      - alert: sms_failing
        expr: max by (province, object, severity) (mpss_alarm{name="sms_failing"})
        annotations: {summary: 'SMS failing', summary_zh: '短信大量发送失败', runbook_url: '{{ $externalLabels.console }}/alarms/runbooks/sms_failing'}
