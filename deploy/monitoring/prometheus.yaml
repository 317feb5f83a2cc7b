# Replace the targets with all nodes of your cluster. See docs/cluster/monitor.md.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yaml]

scrape_configs:
  - job_name: skein
    # For nodes without a certificate, as in the Compose and Kubernetes setups, remove this and tls_config.
    scheme: https
    # The tls.crt files of all nodes. Remove this line if a public authority issued their certificates.
    tls_config: { ca_file: nodes.crt }
    authorization: { credentials_file: skein.token }
    static_configs:
      - targets: ['anser:8080', 'branta:8080', 'chen:8080']
