# Run with: promtool test rules alerts.test.yaml
# Each problem begins after ten minutes. Series of other jobs must not cause an alert.
rule_files: [alerts.yaml]
tests:
  - interval: 1m
    input_series:
      - series: up{job="skein",instance="a"}
        values: 1x9 0x60
      - series: up{job="skein",instance="b"}
        values: 1x70
      - series: up{job="skein",instance="laptop"}
        values: 1x9 0x60
      - series: skein_roaming{job="skein",instance="laptop"}
        values: 1x9 stale
      - series: skein_roaming{job="skein",instance="a"}
        values: 0x9 stale
      - series: up{job="other",instance="c"}
        values: 0x70
    alert_rule_test:
      - { alertname: SkeinTargetDown, eval_time: 10m }
      - alertname: SkeinTargetDown
        eval_time: 45m
        exp_alerts:
          - exp_labels: { job: skein, instance: a, severity: warning }
            exp_annotations:
              summary: Prometheus cannot scrape a
              description: Check that the node runs, and that the token is valid.

  - interval: 1m
    input_series:
      - series: skein_node_offline{job="skein",instance="a",node="chen"}
        values: _x10 1x60
      - series: skein_node_offline{job="skein",instance="b",node="chen"}
        values: _x10 1x60
    alert_rule_test:
      - { alertname: SkeinNodeOffline, eval_time: 10m }
      - alertname: SkeinNodeOffline
        eval_time: 45m
        exp_alerts:
          - exp_labels: { job: skein, node: chen, severity: warning }
            exp_annotations:
              summary: Node chen is offline
              description: Check its power and network. If it will not return, run `skein node remove`.

  - interval: 1m
    input_series:
      - series: skein_state_differs{job="skein",instance="a",node="chen"}
        values: _x10 1x60
    alert_rule_test:
      - { alertname: SkeinStateDiffers, eval_time: 10m }
      - alertname: SkeinStateDiffers
        eval_time: 45m
        exp_alerts:
          - exp_labels: { job: skein, node: chen, severity: critical }
            exp_annotations:
              summary: The state of node chen differs from that of other nodes
              description: Run `skein status`, and see `skein log set-aside --help`.

  - interval: 1m
    input_series:
      - series: skein_quorum{job="skein",instance="a"}
        values: 0x70
      - series: skein_quorum{job="skein",instance="b"}
        values: 1x9 0x60
    alert_rule_test:
      - { alertname: SkeinNoQuorum, eval_time: 10m }
      - alertname: SkeinNoQuorum
        eval_time: 45m
        exp_alerts:
          - exp_labels: { job: skein, severity: critical }
            exp_annotations:
              summary: The cluster has no quorum
              description: No runs are accepted or scheduled. Run `skein status`.

  - interval: 1m
    input_series:
      - series: skein_leader{job="skein",instance="a"}
        values: 1x70
      - series: skein_leader{job="skein",instance="b"}
        values: 0x9 1x60
      - series: skein_leader{job="skein-2",instance="c"}
        values: 1x70
    alert_rule_test:
      - { alertname: SkeinPartitioned, eval_time: 10m }
      - alertname: SkeinPartitioned
        eval_time: 45m
        exp_alerts:
          - exp_labels: { job: skein, severity: critical }
            exp_annotations:
              summary: The cluster has more than one leader
              description: The sides merge when they can reach each other. Run `skein status` on each side.

  - interval: 1m
    input_series:
      - series: skein_losses_tolerated{job="skein",instance="a"}
        values: 1x9 0x60
      - series: skein_nodes{job="skein",instance="a",state="online"}
        values: 3x9 2x60
      - series: skein_nodes{job="skein",instance="a",state="offline"}
        values: 0x9 1x60
      - series: skein_losses_tolerated{job="skein-3",instance="d"}
        values: 0x70
      - series: skein_nodes{job="skein-3",instance="d",state="online"}
        values: 3x70
      - series: skein_roaming_nodes{job="skein-3",instance="d"}
        values: 1x70
      - series: skein_losses_tolerated{job="skein-2",instance="c"}
        values: 0x70
      - series: skein_nodes{job="skein-2",instance="c",state="online"}
        values: 2x70
    alert_rule_test:
      - { alertname: SkeinNoFaultTolerance, eval_time: 10m }
      - alertname: SkeinNoFaultTolerance
        eval_time: 45m
        exp_alerts:
          - exp_labels: { job: skein, severity: warning }
            exp_annotations:
              summary: One more failure loses the quorum
              description: Bring an offline node back, or add a node.

  - interval: 1m
    input_series:
      - series: skein_term{job="skein",instance="a"}
        values: 1x9 2+1x60
    alert_rule_test:
      - { alertname: SkeinFrequentElections, eval_time: 10m }
      - alertname: SkeinFrequentElections
        eval_time: 45m
        exp_alerts:
          - exp_labels: { job: skein, severity: warning }
            exp_annotations:
              summary: The leader changes often
              description: A node may be overloaded, or the network unreliable. Run `skein doctor`.

  - interval: 1m
    input_series:
      - series: skein_healthy{job="skein",instance="a"}
        values: 1x70
      - series: skein_healthy{job="skein",instance="b"}
        values: 1x9 0x60
    alert_rule_test:
      - { alertname: SkeinUnhealthy, eval_time: 10m }
      - alertname: SkeinUnhealthy
        eval_time: 45m
        exp_alerts:
          - exp_labels: { job: skein, severity: warning }
            exp_annotations:
              summary: The cluster is unhealthy
              description: Run `skein status` for the cause.

  - interval: 1m
    input_series:
      - series: skein_disk_free_bytes{job="skein",instance="a"}
        values: 3000000000x9 2000000000x60
    alert_rule_test:
      - { alertname: SkeinDiskLow, eval_time: 10m }
      - alertname: SkeinDiskLow
        eval_time: 45m
        exp_alerts:
          - exp_labels: { job: skein, instance: a, severity: warning }
            exp_annotations:
              summary: a has less than 2 GiB of free disk space
              description: The node stops accepting modules when its disk is nearly full.

  - interval: 1m
    input_series:
      - series: skein_offline_files{job="skein",instance="a"}
        values: 0x9 4x60
    alert_rule_test:
      - { alertname: SkeinFilesUnavailable, eval_time: 10m }
      - alertname: SkeinFilesUnavailable
        eval_time: 45m
        exp_alerts:
          - exp_labels: { job: skein, severity: critical }
            exp_annotations:
              summary: Some files exist only on offline nodes
              description: Bring those nodes back. `skein node list` shows them.

  - interval: 1m
    input_series:
      - series: skein_single_copy_files{job="skein",instance="a"}
        values: 0x9 4x60
      - series: skein_nodes{job="skein",instance="a",state="online"}
        values: 2x70
      - series: skein_single_copy_files{job="skein-2",instance="c"}
        values: 4x70
      - series: skein_nodes{job="skein-2",instance="c",state="online"}
        values: 1x70
    alert_rule_test:
      - { alertname: SkeinFilesNotReplicated, eval_time: 10m }
      - alertname: SkeinFilesNotReplicated
        eval_time: 45m
        exp_alerts:
          - exp_labels: { job: skein, severity: warning }
            exp_annotations:
              summary: Some files have only one copy
              description: Losing a node could lose them. Check the disk space of the other nodes.

  - interval: 1m
    input_series:
      - series: skein_modules{job="skein",instance="a",phase="ready"}
        values: 2x70
      - series: skein_modules{job="skein",instance="a",phase="running"}
        values: 1x9 0x60
      - series: skein_queue_paused{job="skein",instance="a"}
        values: 0x70
      - series: skein_queue_wait_seconds{job="skein",instance="a"}
        values: 1+60x70
      - series: skein_modules{job="skein-2",instance="a",phase="ready"}
        values: 2x70
      - series: skein_modules{job="skein-2",instance="a",phase="running"}
        values: 1x9 0x60
      - series: skein_queue_paused{job="skein-2",instance="a"}
        values: 1x70
      - series: skein_queue_wait_seconds{job="skein-2",instance="a"}
        values: 1+60x70
    alert_rule_test:
      - { alertname: SkeinQueueStalled, eval_time: 10m }
      - alertname: SkeinQueueStalled
        eval_time: 45m
        exp_alerts:
          - exp_labels: { job: skein, severity: warning }
            exp_annotations:
              summary: Modules are ready, but none is running
              description: No node may meet their requirements. Run `skein queue`.

  - interval: 1m
    input_series:
      - series: skein_runs_total{job="skein",instance="a",result="failure"}
        values: 0x9 1x60
      - series: skein_runs_total{job="skein-2",instance="c",result="success"}
        values: 0+1x70
    alert_rule_test:
      - { alertname: SkeinRunsFailing, eval_time: 10m }
      - alertname: SkeinRunsFailing
        eval_time: 45m
        exp_alerts:
          - exp_labels: { job: skein, severity: info }
            exp_annotations:
              summary: A run failed in the last hour
              description: Run `skein runs list --phase failed`.

  - interval: 1m
    input_series:
      - series: skein_cut_off{job="skein",instance="a"}
        values: 0x9 1x60
      - series: skein_cut_off{job="skein",instance="laptop"}
        values: 0x9 1x60
      - series: skein_roaming{job="skein",instance="laptop"}
        values: 1x70
    alert_rule_test:
      - { alertname: SkeinCutOff, eval_time: 10m }
      - alertname: SkeinCutOff
        eval_time: 45m
        exp_alerts:
          - exp_labels: { job: skein, instance: a, severity: critical }
            exp_annotations:
              summary: a is cut off from the majority
              description: Schedules and earlier runs wait on its side. Run `skein status` there.

  - interval: 1m
    input_series:
      - series: skein_trigger_last_success_timestamp_seconds{job="skein",instance="a",trigger="late"}
        values: 60x70
      - series: skein_trigger_expect_seconds{job="skein",instance="a",trigger="late"}
        values: 1200x70
      - series: skein_trigger_paused{job="skein",instance="a",trigger="late"}
        values: 0x70
      # A node that lags behind does not make a trigger overdue.
      - series: skein_trigger_last_success_timestamp_seconds{job="skein",instance="a",trigger="fine"}
        values: 60+60x70
      - series: skein_trigger_last_success_timestamp_seconds{job="skein",instance="b",trigger="fine"}
        values: 60x70
      - series: skein_trigger_expect_seconds{job="skein",instance="a",trigger="fine"}
        values: 1200x70
      - series: skein_trigger_last_success_timestamp_seconds{job="skein",instance="a",trigger="paused"}
        values: 60x70
      - series: skein_trigger_expect_seconds{job="skein",instance="a",trigger="paused"}
        values: 1200x70
      - series: skein_trigger_paused{job="skein",instance="a",trigger="paused"}
        values: 1x70
      - series: skein_trigger_last_success_timestamp_seconds{job="skein",instance="a",trigger="new"}
        values: 0x70
      - series: skein_trigger_expect_seconds{job="skein",instance="a",trigger="new"}
        values: 1200x70
      - series: skein_trigger_last_success_timestamp_seconds{job="skein",instance="a",trigger="rare"}
        values: 60x70
    alert_rule_test:
      - { alertname: SkeinTriggerOverdue, eval_time: 20m }
      - alertname: SkeinTriggerOverdue
        eval_time: 45m
        exp_alerts:
          - exp_labels: { job: skein, trigger: late, severity: critical }
            exp_annotations:
              summary: Trigger late has not succeeded within its expected time
              description: Run `skein trigger view late`.

  - interval: 1m
    input_series:
      - series: skein_trigger_problem{job="skein",instance="a",trigger="inbox",code="unwatched"}
        values: _x10 1x60
      - series: skein_trigger_problem{job="skein",instance="b",trigger="inbox",code="unwatched"}
        values: _x10 1x60
    alert_rule_test:
      - { alertname: SkeinTriggerProblem, eval_time: 10m }
      - alertname: SkeinTriggerProblem
        eval_time: 45m
        exp_alerts:
          - exp_labels: { job: skein, trigger: inbox, code: unwatched, severity: warning }
            exp_annotations:
              summary: Trigger inbox has the problem unwatched
              description: Run `skein trigger view inbox`.
