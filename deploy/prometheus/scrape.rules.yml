# What no node can report.
groups:
  - name: mpss-scrapes
    rules:
      - alert: province_not_scraped
        expr: max by (province) (up{job=~"mpss-.+"}) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: No node responds to Prometheus. The province is down, or the monitoring token has expired
          summary_zh: 所有节点均无法采集，全省可能已中断，或监控令牌已过期
