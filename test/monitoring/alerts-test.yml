# For `promtool test rules`. Each series has one sample a minute: an hour without a lasting fault, then the fault.
# The query lists every alert that has fired so far. It must be empty just before the alert is due.
rule_files: [../../contrib/monitoring/alerts.yml]
tests:
  - name: RaftctlNoLeader
    interval: 1m
    input_series:
      - series: up{job="raftctl",instance="n1"}
        values: 1x121
      - series: raftctl_leader{job="raftctl",instance="n1"}
        values: 1x30 0 2x28 0x60
      - series: up{job="raftctl",instance="n2"}
        values: 1x121
      - series: raftctl_leader{job="raftctl",instance="n2"}
        values: 0x121
    promql_expr_test:
      - {
          eval_time: 61m,
          expr: 'count_over_time(ALERTS{alertstate="firing",alertname!~".*NoTargets"}[2h])',
          exp_samples: [],
        }
    alert_rule_test:
      - eval_time: 62m
        alertname: RaftctlNoLeader
        exp_alerts:
          - exp_labels: { job: raftctl, severity: critical }
            exp_annotations:
              summary: No node of raftctl knows a leader, so all writes fail.
              description: Run raftctl doctor.

  - name: RaftctlNoTargets
    interval: 1m
    input_series:
      - series: up{job="raftctl-lab",instance="n1"}
        values: 1x59 stale
      - series: up{job="raftctl-prod",instance="n2"}
        values: 1x129 stale
    alert_rule_test:
      - { eval_time: 64m, alertname: RaftctlNoTargets, exp_alerts: [] }
      - eval_time: 65m
        alertname: RaftctlNoTargets
        exp_alerts:
          - exp_labels: { job: raftctl-lab, severity: critical }
            exp_annotations:
              summary: Prometheus finds no node of raftctl-lab.
              description: Run raftctl status, and check the service discovery of Prometheus.
      - { eval_time: 125m, alertname: RaftctlNoTargets, exp_alerts: [] }
      - eval_time: 600m
        alertname: RaftctlNoTargets
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: Prometheus finds no node of any raftctl job.
              description: Run raftctl status, and check the service discovery of Prometheus.

  - name: RaftctlLostEntries
    interval: 1m
    input_series:
      - series: raftctl_lost_entries{job="raftctl",instance="n1"}
        values: 0x60 3x60
    promql_expr_test:
      - {
          eval_time: 60m,
          expr: 'count_over_time(ALERTS{alertstate="firing",alertname!~".*NoTargets"}[2h])',
          exp_samples: [],
        }
    alert_rule_test:
      - eval_time: 61m
        alertname: RaftctlLostEntries
        exp_alerts:
          - exp_labels: { job: raftctl, instance: n1, severity: critical }
            exp_annotations:
              summary: n1 has lost log entries, and no longer takes part.
              description: Run raftctl doctor, and replace the node.

  - name: RaftctlNoSpace
    interval: 1m
    input_series:
      - series: raftctl_space_level{job="raftctl",instance="n1"}
        values: 1x60 2x60
    promql_expr_test:
      - {
          eval_time: 61m,
          expr: 'count_over_time(ALERTS{alertstate="firing",alertname!~".*NoTargets"}[2h])',
          exp_samples: [],
        }
    alert_rule_test:
      - eval_time: 62m
        alertname: RaftctlNoSpace
        exp_alerts:
          - exp_labels: { job: raftctl, instance: n1, severity: critical }
            exp_annotations:
              summary: n1 has too little disk space for writes.
              description: Free some space. The node resumes by itself.

  - name: RaftctlWritesFailing
    interval: 1m
    input_series:
      - series: raftctl_proposals_failed_total{job="raftctl",instance="n1",code="E_OVERLOADED"}
        values: 0+4x60 300+60x60
      - series: raftctl_proposals_failed_total{job="raftctl",instance="n1",code="E_NOT_LEADER"}
        values: 0+100x121
      - series: raftctl_proposal_seconds_count{job="raftctl",instance="n1"}
        values: 0+100x60 6000x60
    promql_expr_test:
      - {
          eval_time: 70m,
          expr: 'count_over_time(ALERTS{alertstate="firing",alertname!~".*NoTargets"}[2h])',
          exp_samples: [],
        }
    alert_rule_test:
      - eval_time: 71m
        alertname: RaftctlWritesFailing
        exp_alerts:
          - exp_labels: { job: raftctl, instance: n1, severity: critical }
            exp_annotations:
              summary: n1 fails more than one write for 20 that succeed.
              description: Run raftctl doctor. raftctl_proposals_failed_total has the error code.

  - name: RaftctlNodeDown
    interval: 1m
    input_series:
      - series: up{job="raftctl",instance="n1"}
        values: 1x30 0 0 1x27 0x60
      - series: up{instance="n1",job="other"}
        values: 0x121
      - series: raftctl_leader{job="raftctl",instance="n2"}
        values: 2x121
    promql_expr_test:
      - {
          eval_time: 63m,
          expr: 'count_over_time(ALERTS{alertstate="firing",alertname!~".*NoTargets"}[2h])',
          exp_samples: [],
        }
    alert_rule_test:
      - eval_time: 64m
        alertname: RaftctlNodeDown
        exp_alerts:
          - exp_labels: { job: raftctl, instance: n1, severity: warning }
            exp_annotations:
              summary: n1 does not answer Prometheus.
              description: Start the node. raftctl status shows how many more may fail.

  - name: RaftctlNodeNotReady
    interval: 1m
    input_series:
      - series: raftctl_ready{job="raftctl",instance="n1"}
        values: 0x30 1x29 0x60
      - series: raftctl_voters{job="raftctl",instance="n1"}
        values: 0x30 3x90
    promql_expr_test:
      - {
          eval_time: 75m,
          expr: 'count_over_time(ALERTS{alertstate="firing",alertname!~".*NoTargets"}[2h])',
          exp_samples: [],
        }
    alert_rule_test:
      - eval_time: 76m
        alertname: RaftctlNodeNotReady
        exp_alerts:
          - exp_labels: { job: raftctl, instance: n1, severity: warning }
            exp_annotations:
              summary: n1 runs, but is not ready to serve.
              description: Its page /readyz has the reason.

  - name: RaftctlPeerUnreachable
    interval: 1m
    input_series:
      - series: raftctl_peer_connected{job="raftctl",instance="n1",peer="2"}
        values: 0x30 1x29 0x60
      - series: raftctl_is_leader{job="raftctl",instance="n1"}
        values: 0x30 1x90
    promql_expr_test:
      - {
          eval_time: 65m,
          expr: 'count_over_time(ALERTS{alertstate="firing",alertname!~".*NoTargets"}[2h])',
          exp_samples: [],
        }
    alert_rule_test:
      - eval_time: 66m
        alertname: RaftctlPeerUnreachable
        exp_alerts:
          - exp_labels: { job: raftctl, instance: n1, peer: 2, severity: warning }
            exp_annotations:
              summary: The leader n1 cannot reach node 2.
              description: Run raftctl doctor.

  - name: RaftctlFollowerLagging
    interval: 1m
    input_series:
      - series: raftctl_commit_index{job="raftctl",instance="n1"}
        values: 9000+10000x121
      - series: raftctl_peer_match_index{job="raftctl",instance="n1",peer="2"}
        values: 0+10000x60 600000x60
      - series: raftctl_peer_connected{job="raftctl",instance="n1",peer="2"}
        values: 1x121
    promql_expr_test:
      - {
          eval_time: 70m,
          expr: 'count_over_time(ALERTS{alertstate="firing",alertname!~".*NoTargets"}[2h])',
          exp_samples: [],
        }
    alert_rule_test:
      - eval_time: 71m
        alertname: RaftctlFollowerLagging
        exp_alerts:
          - exp_labels: { job: raftctl, instance: n1, peer: 2, severity: warning }
            exp_annotations:
              summary: Node 2 is over a minute behind the leader n1.
              description: Run raftctl progress.

  - name: RaftctlFrequentLeaderChanges
    interval: 1m
    input_series:
      - series: raftctl_leader_changes_total{job="raftctl",instance="n1"}
        values: 0x30 1 2 3x27 9+6x60
    promql_expr_test:
      - {
          eval_time: 61m,
          expr: 'count_over_time(ALERTS{alertstate="firing",alertname!~".*NoTargets"}[2h])',
          exp_samples: [],
        }
    alert_rule_test:
      - eval_time: 62m
        alertname: RaftctlFrequentLeaderChanges
        exp_alerts:
          - exp_labels: { job: raftctl, severity: warning }
            exp_annotations:
              summary: The leader of raftctl changes often.
              description: Run raftctl history --type leader.

  - name: RaftctlCallsFailing
    interval: 1m
    input_series:
      - series: raftctl_calls_total{job="raftctl",instance="n1",method="KvService/Get",code="E_INTERNAL"}
        values: 0+4x60 300+60x60
      - series: raftctl_calls_total{job="raftctl",instance="n1",method="KvService/Get",code="E_USAGE"}
        values: 0+100x121
    promql_expr_test:
      - {
          eval_time: 70m,
          expr: 'count_over_time(ALERTS{alertstate="firing",alertname!~".*NoTargets"}[2h])',
          exp_samples: [],
        }
    alert_rule_test:
      - eval_time: 71m
        alertname: RaftctlCallsFailing
        exp_alerts:
          - exp_labels: { job: raftctl, instance: n1, method: KvService/Get, severity: warning }
            exp_annotations:
              summary: n1 fails over 5% of the calls of KvService/Get.
              description: Read its log. raftctl_calls_total has the error code.

  - name: RaftctlSlowWrites
    interval: 1m
    input_series:
      - series: raftctl_proposal_seconds_bucket{job="raftctl",instance="n1",le="0.5"}
        values: 0+100x60 6090+90x60
      - series: raftctl_proposal_seconds_bucket{job="raftctl",instance="n1",le="1"}
        values: 0+100x121
      - series: raftctl_proposal_seconds_bucket{job="raftctl",instance="n1",le="+Inf"}
        values: 0+100x121
    promql_expr_test:
      - {
          eval_time: 70m,
          expr: 'count_over_time(ALERTS{alertstate="firing",alertname!~".*NoTargets"}[2h])',
          exp_samples: [],
        }
    alert_rule_test:
      - eval_time: 71m
        alertname: RaftctlSlowWrites
        exp_alerts:
          - exp_labels: { job: raftctl, instance: n1, severity: warning }
            exp_annotations:
              summary: 1% of the writes on n1 take over 500 ms.
              description: Run raftctl top, and look for a slow disk or link.

  - name: RaftctlSlowReads
    interval: 1m
    input_series:
      - series: raftctl_call_seconds_bucket{job="raftctl",instance="n1",method="KvService/Get",le="0.25"}
        values: 0+100x60 6090+90x60
      - series: raftctl_call_seconds_bucket{job="raftctl",instance="n1",method="KvService/Get",le="0.5"}
        values: 0+100x121
      - series: raftctl_call_seconds_bucket{job="raftctl",instance="n1",method="KvService/Get",le="+Inf"}
        values: 0+100x121
    promql_expr_test:
      - {
          eval_time: 70m,
          expr: 'count_over_time(ALERTS{alertstate="firing",alertname!~".*NoTargets"}[2h])',
          exp_samples: [],
        }
    alert_rule_test:
      - eval_time: 71m
        alertname: RaftctlSlowReads
        exp_alerts:
          - exp_labels: { job: raftctl, instance: n1, method: KvService/Get, severity: warning }
            exp_annotations:
              summary: 1% of the calls of KvService/Get on n1 take over 250 ms.
              description: Run raftctl top, and look for a busy node or a slow link.

  - name: RaftctlSlowDisk
    interval: 1m
    input_series:
      - series: raftctl_flush_seconds_bucket{job="raftctl",instance="n1",le="0.25"}
        values: 0+100x60 6090+90x60
      - series: raftctl_flush_seconds_bucket{job="raftctl",instance="n1",le="0.5"}
        values: 0+100x121
      - series: raftctl_flush_seconds_bucket{job="raftctl",instance="n1",le="+Inf"}
        values: 0+100x121
    promql_expr_test:
      - {
          eval_time: 70m,
          expr: 'count_over_time(ALERTS{alertstate="firing",alertname!~".*NoTargets"}[2h])',
          exp_samples: [],
        }
    alert_rule_test:
      - eval_time: 71m
        alertname: RaftctlSlowDisk
        exp_alerts:
          - exp_labels: { job: raftctl, instance: n1, severity: warning }
            exp_annotations:
              summary: 1% of the flushes on n1 take over 250 ms.
              description: Stop other users of the disk, or move to a faster one.

  - name: RaftctlSlowApplies
    interval: 1m
    input_series:
      - series: raftctl_slow_applies_total{job="raftctl",instance="n1"}
        values: 0+9x60 640+100x60
      - series: raftctl_apply_seconds_count{job="raftctl",instance="n1"}
        values: 0+1000x121
    promql_expr_test:
      - {
          eval_time: 70m,
          expr: 'count_over_time(ALERTS{alertstate="firing",alertname!~".*NoTargets"}[2h])',
          exp_samples: [],
        }
    alert_rule_test:
      - eval_time: 71m
        alertname: RaftctlSlowApplies
        exp_alerts:
          - exp_labels: { job: raftctl, instance: n1, severity: warning }
            exp_annotations:
              summary: 1% of the applies on n1 take over 100 ms.
              description: Check its processor and memory, and your state machine.

  - name: RaftctlSlowNetwork
    interval: 1m
    input_series:
      - series: raftctl_peer_rtt_seconds{job="raftctl",instance="n1",peer="2"}
        values: 0.2x60 0.3x60
    promql_expr_test:
      - {
          eval_time: 70m,
          expr: 'count_over_time(ALERTS{alertstate="firing",alertname!~".*NoTargets"}[2h])',
          exp_samples: [],
        }
    alert_rule_test:
      - eval_time: 71m
        alertname: RaftctlSlowNetwork
        exp_alerts:
          - exp_labels: { job: raftctl, instance: n1, peer: 2, severity: warning }
            exp_annotations:
              summary: A round trip from n1 to node 2 takes over 250 ms.
              description: Run raftctl check net.

  - name: RaftctlDiskFillingUp
    interval: 1m
    input_series:
      - series: raftctl_disk_free_bytes{job="raftctl",instance="n1"}
        values: 200000x30 100000x29 90000-500x60
      - series: raftctl_disk_reserve_bytes{job="raftctl",instance="n1"}
        values: 256x121
    promql_expr_test:
      - {
          eval_time: 75m,
          expr: 'count_over_time(ALERTS{alertstate="firing",alertname!~".*NoTargets"}[2h])',
          exp_samples: [],
        }
    alert_rule_test:
      - eval_time: 76m
        alertname: RaftctlDiskFillingUp
        exp_alerts:
          - exp_labels: { job: raftctl, instance: n1, severity: warning }
            exp_annotations:
              summary: The disk of n1 is nearly full, or will be within four hours.
              description: Free some space, or enlarge the disk.

  - name: RaftctlChangeStuck
    interval: 1m
    input_series:
      - series: raftctl_change_running{job="raftctl",instance="n1"}
        values: 1x20 0x39 1x60
    promql_expr_test:
      - {
          eval_time: 90m,
          expr: 'count_over_time(ALERTS{alertstate="firing",alertname!~".*NoTargets"}[2h])',
          exp_samples: [],
        }
    alert_rule_test:
      - eval_time: 91m
        alertname: RaftctlChangeStuck
        exp_alerts:
          - exp_labels: { job: raftctl, severity: warning }
            exp_annotations:
              summary: A membership change of raftctl has not finished.
              description: Run raftctl member change status.

  - name: RaftctlCertificateExpiring
    interval: 1m
    input_series:
      - series: raftctl_certificate_ends_timestamp_seconds{job="raftctl",instance="n1"}
        values: 0x30 1213230x90
    promql_expr_test:
      - {
          eval_time: 60m,
          expr: 'count_over_time(ALERTS{alertstate="firing",alertname!~".*NoTargets"}[2h])',
          exp_samples: [],
        }
    alert_rule_test:
      - eval_time: 61m
        alertname: RaftctlCertificateExpiring
        exp_alerts:
          - exp_labels: { job: raftctl, instance: n1, severity: warning }
            exp_annotations:
              summary: The certificate of n1 has less than 14 days left.
              description: Replace its files, or its CA if that expires first. The node reloads them.

  - name: RaftctlCredentialsUnusable
    interval: 1m
    input_series:
      - series: raftctl_credentials_stale{job="raftctl",instance="n1"}
        values: 0x60 1x60
    promql_expr_test:
      - {
          eval_time: 65m,
          expr: 'count_over_time(ALERTS{alertstate="firing",alertname!~".*NoTargets"}[2h])',
          exp_samples: [],
        }
    alert_rule_test:
      - eval_time: 66m
        alertname: RaftctlCredentialsUnusable
        exp_alerts:
          - exp_labels: { job: raftctl, instance: n1, severity: warning }
            exp_annotations:
              summary: n1 cannot use its new certificate or tokens.
              description: Fix the files before it restarts. raftctl doctor has the reason.

  - name: RaftctlFileDescriptorsLow
    interval: 1m
    input_series:
      - series: process_open_fds{job="raftctl",instance="n1"}
        values: 80x60 81x60
      - series: process_max_fds{job="raftctl",instance="n1"}
        values: 100x121
      - series: raftctl_uptime_seconds{job="raftctl",instance="n1"}
        values: 0+60x121
    promql_expr_test:
      - {
          eval_time: 65m,
          expr: 'count_over_time(ALERTS{alertstate="firing",alertname!~".*NoTargets"}[2h])',
          exp_samples: [],
        }
    alert_rule_test:
      - eval_time: 66m
        alertname: RaftctlFileDescriptorsLow
        exp_alerts:
          - exp_labels: { job: raftctl, instance: n1, severity: warning }
            exp_annotations:
              summary: n1 uses over 80% of its file descriptors.
              description: Raise the limit, or find the client that leaks connections.
