# Alert rules for Prometheus. Each cluster is one scrape job, whose name begins with `skein`.
groups:
  - name: skein
    rules:
      - alert: SkeinTargetDown
        expr: |
          up{job=~"skein.*"} == 0
          unless on (job, instance) last_over_time(skein_roaming[15d]) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Prometheus cannot scrape {{ $labels.instance }}
          description: Check that the node runs, and that the token is valid.

      - alert: SkeinNodeOffline
        expr: max by (job, node) (skein_node_offline) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.node }} is offline
          description: Check its power and network. If it will not return, run `skein node remove`.

      - alert: SkeinStateDiffers
        expr: max by (job, node) (skein_state_differs) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The state of node {{ $labels.node }} differs from that of other nodes
          description: Run `skein status`, and see `skein log set-aside --help`.

      - alert: SkeinNoQuorum
        expr: max by (job) (skein_quorum) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The cluster has no quorum
          description: No runs are accepted or scheduled. Run `skein status`.

      - alert: SkeinPartitioned
        expr: sum by (job) (skein_leader) > 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: The cluster has more than one leader
          description: The sides merge when they can reach each other. Run `skein status` on each side.

      - alert: SkeinCutOff
        expr: skein_cut_off == 1 unless on (job, instance) skein_roaming == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} is cut off from the majority'
          description: Schedules and earlier runs wait on its side. Run `skein status` there.

      - alert: SkeinNoFaultTolerance
        expr: |
          min by (job) (skein_losses_tolerated) == 0
          and max by (job) (
            sum by (job, instance) (skein_nodes) - on (job, instance) skein_roaming_nodes
            or sum by (job, instance) (skein_nodes)
          ) >= 3
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: One more failure loses the quorum
          description: Bring an offline node back, or add a node.

      - alert: SkeinFrequentElections
        expr: max by (job) (changes(skein_term[15m])) > 5
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The leader changes often
          description: A node may be overloaded, or the network unreliable. Run `skein doctor`.

      - alert: SkeinUnhealthy
        expr: min by (job) (skein_healthy) == 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The cluster is unhealthy
          description: Run `skein status` for the cause.

      - alert: SkeinDiskLow
        expr: skein_disk_free_bytes < 2 * 1024 ^ 3
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has less than 2 GiB of free disk space'
          description: The node stops accepting modules when its disk is nearly full.

      - alert: SkeinFilesUnavailable
        expr: max by (job) (skein_offline_files) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: Some files exist only on offline nodes
          description: Bring those nodes back. `skein node list` shows them.

      - alert: SkeinFilesNotReplicated
        expr: |
          max by (job) (skein_single_copy_files) > 0
          and max by (job) (skein_nodes{state="online"}) > 1
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: Some files have only one copy
          description: Losing a node could lose them. Check the disk space of the other nodes.

      - alert: SkeinQueueStalled
        expr: |
          max by (job) (skein_modules{phase="ready"}) > 0
          and max by (job) (skein_modules{phase="running"}) == 0
          and max by (job) (skein_queue_paused) == 0
          and max by (job) (skein_queue_wait_seconds) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: Modules are ready, but none is running
          description: No node may meet their requirements. Run `skein queue`.

      - alert: SkeinRunsFailing
        expr: sum by (job) (increase(skein_runs_total{result="failure"}[1h])) > 0
        for: 1m
        labels: { severity: info }
        annotations:
          summary: A run failed in the last hour
          description: Run `skein runs list --phase failed`.

      # Unlike the problem `overdue`, this also fires while the cluster has no leader. It lasts until
      # a run succeeds, also after `skein trigger dismiss`.
      - alert: SkeinTriggerOverdue
        expr: |
          time() - (max by (job, trigger) (skein_trigger_last_success_timestamp_seconds) > 0)
          > max by (job, trigger) (skein_trigger_expect_seconds)
          unless max by (job, trigger) (skein_trigger_paused) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Trigger {{ $labels.trigger }} has not succeeded within its expected time
          description: Run `skein trigger view {{ $labels.trigger }}`.

      - alert: SkeinTriggerProblem
        expr: max by (job, trigger, code) (skein_trigger_problem) == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: Trigger {{ $labels.trigger }} has the problem {{ $labels.code }}
          description: Run `skein trigger view {{ $labels.trigger }}`.
