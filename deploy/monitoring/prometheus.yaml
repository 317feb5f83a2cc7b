# Replace the targets with all nodes of your cluster. See docs/cluster/monitor.md.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yaml]

scrape_configs:
  - job_name: skein
    authorization: { credentials_file: skein.token }
    static_configs:
      - targets: ['anser:8080', 'branta:8080', 'chen:8080']
