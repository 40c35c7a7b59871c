# Scrapes the nodes of compose.yaml. `mpss simulate compose setup` writes the files in `site/`.
global:
  scrape_interval: 10s
  evaluation_interval: 10s
  external_labels:
    console: https://gd.localhost:24415

rule_files: [alarms.rules.yml, scrape.rules.yml]

scrape_configs:
  - job_name: mpss-00
    scheme: https
    tls_config: {ca_file: site/cn.pem}
    authorization: {credentials_file: site/cn.token}
    static_configs: [{targets: ["cn-1:8086", "cn-2:8086", "cn-3:8086"], labels: {province: "00"}}]
    honor_labels: true
  - job_name: mpss-44
    scheme: https
    tls_config: {ca_file: site/gd.pem}
    authorization: {credentials_file: site/gd.token}
    static_configs: [{targets: ["gd-1:8086", "gd-2:8086", "gd-3:8086"], labels: {province: "44"}}]
    honor_labels: true
  - job_name: mpss-11
    scheme: https
    tls_config: {ca_file: site/bj.pem}
    authorization: {credentials_file: site/bj.token}
    static_configs: [{targets: ["bj-1:8086", "bj-2:8086", "bj-3:8086"], labels: {province: "11"}}]
    honor_labels: true
