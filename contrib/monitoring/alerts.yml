# Prometheus alert rules; see docs/monitoring.md. A cluster is one job (in one namespace) with "raftctl" in its name.
# A rule on a rate waits longer than its window, so that a single spike does not fire it.
groups:
  - name: raftctl
    rules:
      - alert: RaftctlNoLeader
        expr: |
          count by (job, namespace) (up{job=~".*raftctl.*"})
            unless count by (job, namespace) (raftctl_leader > 0)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No node of {{ $labels.job }} knows a leader, so all writes fail."
          description: Run raftctl doctor.

      # Without a target, no other rule can fire. The first half finds one cluster that has vanished among several.
      - alert: RaftctlNoTargets
        expr: |
          (group by (job, namespace) (last_over_time(up{job=~".*raftctl.*"}[60m]))
            unless group by (job, namespace) (up{job=~".*raftctl.*"}))
            or absent(up{job=~".*raftctl.*"})
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'Prometheus finds no node of {{ or $labels.job "any raftctl job" }}.'
          description: Run raftctl status, and check the service discovery of Prometheus.

      - alert: RaftctlLostEntries
        expr: raftctl_lost_entries > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has lost log entries, and no longer takes part."
          description: Run raftctl doctor, and replace the node.

      - alert: RaftctlNoSpace
        expr: raftctl_space_level > 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has too little disk space for writes."
          description: Free some space. The node resumes by itself.

      - alert: RaftctlWritesFailing
        expr: |
          sum without (code) (rate(raftctl_proposals_failed_total{code=~"E_NO_QUORUM|E_NO_SPACE|E_OUTCOME_UNKNOWN|E_OVERLOADED"}[5m]))
            > 0.05 * rate(raftctl_proposal_seconds_count[5m])
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} fails more than one write for 20 that succeed."
          description: Run raftctl doctor. raftctl_proposals_failed_total has the error code.

      - alert: RaftctlNodeDown
        expr: up{job=~".*raftctl.*"} == 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus."
          description: Start the node. raftctl status shows how many more may fail.

      - alert: RaftctlNodeNotReady
        expr: raftctl_ready == 0 and raftctl_voters > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} runs, but is not ready to serve."
          description: Its page /readyz has the reason.

      - alert: RaftctlPeerUnreachable
        expr: raftctl_peer_connected == 0 and ignoring (peer) raftctl_is_leader == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The leader {{ $labels.instance }} cannot reach node {{ $labels.peer }}."
          description: Run raftctl doctor.

      - alert: RaftctlFollowerLagging
        expr: |
          raftctl_peer_match_index < ignoring (peer) group_left raftctl_commit_index offset 1m
            and raftctl_peer_connected == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.peer }} is over a minute behind the leader {{ $labels.instance }}."
          description: Run raftctl progress.

      - alert: RaftctlFrequentLeaderChanges
        expr: max by (job, namespace) (increase(raftctl_leader_changes_total[15m])) > 5
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The leader of {{ $labels.job }} changes often."
          description: Run raftctl history --type leader.

      - alert: RaftctlCallsFailing
        expr: |
          sum without (code) (rate(raftctl_calls_total{code=~"E_CONN_TIMEOUT|E_CORRUPT|E_DISK|E_INTERNAL|E_OVERLOADED"}[5m]))
            > 0.05 * sum without (code) (rate(raftctl_calls_total[5m]))
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} fails over 5% of the calls of {{ $labels.method }}."
          description: Read its log. raftctl_calls_total has the error code.

      - alert: RaftctlSlowWrites
        expr: histogram_quantile(0.99, rate(raftctl_proposal_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "1% of the writes on {{ $labels.instance }} take over 500 ms."
          description: Run raftctl top, and look for a slow disk or link.

      - alert: RaftctlSlowReads
        expr: histogram_quantile(0.99, rate(raftctl_call_seconds_bucket{method=~"KvService/Get|KV/Range|RegisterService/Read|ProposalService/Query"}[5m])) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "1% of the calls of {{ $labels.method }} on {{ $labels.instance }} take over 250 ms."
          description: Run raftctl top, and look for a busy node or a slow link.

      - alert: RaftctlSlowDisk
        expr: histogram_quantile(0.99, rate(raftctl_flush_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "1% of the flushes on {{ $labels.instance }} take over 250 ms."
          description: Stop other users of the disk, or move to a faster one.

      - alert: RaftctlSlowApplies
        expr: rate(raftctl_slow_applies_total[5m]) > 0.01 * rate(raftctl_apply_seconds_count[5m])
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "1% of the applies on {{ $labels.instance }} take over 100 ms."
          description: Check its processor and memory, and your state machine.

      - alert: RaftctlSlowNetwork
        expr: raftctl_peer_rtt_seconds > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "A round trip from {{ $labels.instance }} to node {{ $labels.peer }} takes over 250 ms."
          description: Run raftctl check net.

      - alert: RaftctlDiskFillingUp
        expr: |
          raftctl_disk_free_bytes < 4 * raftctl_disk_reserve_bytes
            or raftctl_disk_free_bytes + 24 * delta(raftctl_disk_free_bytes[10m]) < raftctl_disk_reserve_bytes
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is nearly full, or will be within four hours."
          description: Free some space, or enlarge the disk.

      - alert: RaftctlChangeStuck
        expr: max by (job, namespace) (raftctl_change_running) == 1
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "A membership change of {{ $labels.job }} has not finished."
          description: Run raftctl member change status.

      - alert: RaftctlCertificateExpiring
        expr: (raftctl_certificate_ends_timestamp_seconds > 0) - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: "The certificate of {{ $labels.instance }} has less than 14 days left."
          description: Replace its files, or its CA if that expires first. The node reloads them.

      - alert: RaftctlCredentialsUnusable
        expr: raftctl_credentials_stale == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot use its new certificate or tokens."
          description: Fix the files before it restarts. raftctl doctor has the reason.

      - alert: RaftctlFileDescriptorsLow
        expr: process_open_fds > 0.8 * process_max_fds and raftctl_uptime_seconds
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses over 80% of its file descriptors."
          description: Raise the limit, or find the client that leaks connections.
