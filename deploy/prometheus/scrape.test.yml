rule_files: [scrape.rules.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'up{job="mpss-44",province="44",instance="a"}', values: 0 0 0 0 0}
      - {series: 'up{job="mpss-44",province="44",instance="b"}', values: 1 1 0 0 1}
    alert_rule_test:
      - {eval_time: 2m, alertname: province_not_scraped}
      - eval_time: 3m
        alertname: province_not_scraped
        exp_alerts:
          - exp_labels: {province: "44", severity: critical}
            exp_annotations:
              summary: No node responds to Prometheus. The province is down, or the monitoring token has expired
              summary_zh: 所有节点均无法采集，全省可能已中断，或监控令牌已过期
      - {eval_time: 4m, alertname: province_not_scraped}
