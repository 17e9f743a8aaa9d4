# The built-in alerting rules. The platform evaluates this file itself; `vgd alerts export` prints it
# for the `rule_files` of a Prometheus that scrapes the server. A rule of the same name in a file of
# your own (VGD_ALERT_RULES) overrides the one here.
groups:
  - name: visualgriddev-flows
    rules:
      - alert: VgdFlowDown
        expr: vgd_flow_up == 0 and vgd_flow_wanted == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.flow }} should be running but is down."
          runbook: >-
            `vgd ps` shows the reason. If it is waiting for a worker, start one with the labels it
            requires (`vgd ps --workers`). If it has failed, read `vgd logs {{ $labels.flow }}`,
            then deploy a fixed revision or roll back to the last good one.

      # An upgrade restarts flows on purpose. Its last restart leaves the window a little later.
      - alert: VgdFlowRestarting
        expr: >-
          max by (flow) (resets(vgd_copy_counted_seconds[10m])) >= 3
          unless on (flow) max_over_time(vgd_flow_upgrading[11m])
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.flow }} was restarted {{ $value }} times in 10 minutes."
          runbook: >-
            Unless it was restarted on purpose, its workers are crashing or disconnecting.
            `vgd logs {{ $labels.flow }}` shows which were
            lost. Check their memory, and look for a message that crashes a node every time.

      # The `and` leaves out the errors of revisions that were rolled back, and of removed flows.
      # A replica that restarts or moves has no rate for a while, which is no recovery.
      - alert: VgdFlowErrors
        expr: >-
          clamp_max(
          (sum by (flow) (rate(vgd_flow_errors_total[5m]) and vgd_flow_errors_total) > 0.005)
          / sum by (flow) (rate(vgd_flow_inputs_total[5m]) and vgd_flow_inputs_total), 1) > 0.05
        for: 2m
        keep_firing_for: 1m
        labels: {severity: warning}
        annotations:
          summary: >-
            {{ $labels.flow }} has an error rate of {{ $value | humanizePercentage }}.
          runbook: >-
            The canvas marks the nodes that fail, and `vgd logs {{ $labels.flow }}` has the errors
            that no catch node handled. If they began with a new revision, roll it back;
            otherwise check the service or the input of the failing node.

      - alert: VgdFlowUnhealthy
        expr: vgd_flow_healthy == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.flow }} exceeds the limit of a fitness node."
          runbook: >-
            `vgd logs {{ $labels.flow }}` shows which limit, and by how much. If this began with a
            new revision, roll it back; otherwise check the flow's input, or adjust
            the limit.

      - alert: VgdRolloutRejected
        expr: vgd_flow_rejected_revision > 0
        labels: {severity: warning}
        annotations:
          summary: "The rollout of {{ $labels.flow }} has rolled back revision {{ $value }}."
          runbook: >-
            The previous revision is running again. `vgd rollout status {{ $labels.flow }}` shows
            what was worse. Fix the flow or its model, and deploy again. The alert ends with the
            next revision, or after a day.

      # The state itself begins only after several seconds, so this needs no `for`.
      - alert: VgdFlowNotTakingMessages
        expr: vgd_flow_held_back == 1
        keep_firing_for: 15s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.flow }} is not taking messages as fast as they arrive."
          runbook: >-
            `vgd ps` and `vgd logs {{ $labels.flow }}` name the slow node or the cause, such as a full
            disk. Meanwhile, webhooks may be refused, and a broker drops messages once its queue is full.

      - alert: VgdFlowWriteBlocked
        expr: vgd_flow_write_blocked == 1
        keep_firing_for: 15s
        labels: {severity: warning}
        annotations:
          summary: >-
            A write of {{ $labels.flow }} waits for {{ $labels.obstacle }}, and does not wait on
            disk, because the flow expects its result or error.
          runbook: >-
            `vgd ps` names the node and what blocks it. End the transaction that holds the lock, or
            resume the pooler. If the node has on_outage="fail", set it to "wait".

      - alert: VgdFlowQueueFull
        expr: max by (flow) (vgd_flow_queued / vgd_flow_queue_limit) > 0.8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The queue of {{ $labels.flow }} is {{ $value | humanizePercentage }} full."
          runbook: >-
            Messages arrive faster than they are processed. At the limit, sources wait or messages are
            dropped. Find the node with the longest queue on the canvas. Run it in a thread or a
            process, or give its part more replicas. A higher limit only helps with bursts.

      # The second term is for a loss before the first sample, which `increase` does not see.
      - alert: VgdFlowLostMessages
        expr: >-
          sum by (flow) (increase(vgd_flow_lost_total[10m])) > 0
          or sum by (flow) (vgd_flow_lost_total and vgd_copy_counted_seconds < 600) > 0
          or sum by (flow) (increase(vgd_backlog_lost_total[10m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.flow }} has lost messages."
          runbook: >-
            `vgd logs {{ $labels.flow }}` shows how many, and at which limit. Restore the
            receiver, free space on the worker's disk, or increase the queue or outbox limit.

      - alert: VgdFlowBacklog
        expr: vgd_backlog_messages > 0
        for: 5m
        keep_firing_for: 15s
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} messages of {{ $labels.flow }} are queued on a worker's disk."
          runbook: >-
            `vgd ps` shows the reason. They are safe as long as that disk is. When an outbox or the
            log of a wire is full, the flow's sources have to wait.

      # Only the buckets around the threshold decide, and the others are most of all series.
      # The value is interpolated between them, so the summary names only the lower bound.
      - alert: VgdFlowSlow
        expr: >-
          histogram_quantile(0.99, sum by (flow, le)
          (rate(vgd_flow_latency_seconds_bucket{le=~"(10|60)(.0)?|.Inf"}[2m]))) > 30
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: >-
            More than 1% of messages spend over 10 seconds in a node of {{ $labels.flow }}.
          runbook: >-
            Use "Trace this message" on the canvas to see which node is slow. Usually it is
            waiting for a service: check that service, and set a timeout in the node.

      - alert: VgdFlowUnmeasured
        expr: vgd_flow_up == 1 unless on (flow) vgd_copy_counted_seconds
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.flow }} is running, but its metrics are missing."
          runbook: >-
            No other alert can see this flow now. Its worker is blocked by a node, or is older than
            the server: compare the versions in `vgd ps --workers`, and read the worker's log.

  # `for` gives a restarted server the time to catch up on missed runs.
  - name: visualgriddev-jobs
    rules:
      - alert: VgdJobOverdue
        expr: vgd_job_overdue_seconds > 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A run of job {{ $labels.job_name }} is {{ $value | humanizeDuration }} overdue."
          runbook: >-
            `vgd job runs {{ $labels.job_id }}` shows whether it is queued or running. If it hangs,
            cancel it and give the job a timeout. If it is queued, check the runs ahead of it.
            A job that has never succeeded may run until an hour after its next due time.

      - alert: VgdJobNotSucceeding
        expr: vgd_job_success_overdue_seconds > 7200
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Job {{ $labels.job_name }} has not succeeded on its schedule."
          runbook: >-
            `vgd job runs {{ $labels.job_id }}` shows whether its runs fail or are skipped. If the job
            is paused, resume it. If it should stay paused, remove its schedule or silence this alert.

      - alert: VgdJobParentOverdue
        expr: vgd_job_parent_overdue_seconds > 3600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Job {{ $labels.job_name }} waits for {{ $labels.parent_name }}, which is {{ $value | humanizeDuration }} overdue."
          runbook: >-
            `vgd job list` shows the day that it waits for. Fix the upstream job, and run it for that
            day: `vgd job run {{ $labels.parent_id }} --due DAY`. The waiting job then follows.

  - name: visualgriddev-workers
    rules:
      - alert: VgdWorkerSilent
        expr: vgd_worker_up == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Worker {{ $labels.worker }} is connected but not responding."
          runbook: >-
            A node is blocking its event loop, or its machine is overloaded. Its log shows any node
            that hangs. Run that node in a thread or a process, or restart the worker.

      - alert: VgdDeviceOffline
        expr: vgd_device_up == 0 unless vgd_device_reconnecting
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Device {{ $labels.device }} is offline."
          runbook: >-
            `vgd device list --offline` shows when it was last seen. Check its power and network,
            and run `vgd worker status` on it. If it is permanently gone, run
            `vgd device remove {{ $labels.device }}`.

      - alert: VgdDeviceCloned
        expr: vgd_device_clones > 0
        labels: {severity: warning}
        annotations:
          summary: "A clone of device {{ $labels.device }} was refused."
          runbook: >-
            `vgd device list` shows its address. To give the clone its own identity, run
            `vgd worker reset` on it, and then `vgd worker --join TOKEN`. If it is gone, run
            `vgd device forget-clones {{ $labels.device }}`.

      - alert: VgdWorkerBusy
        expr: rate(vgd_worker_cpu_seconds_total[5m]) / vgd_worker_cpu_limit_cores > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: >-
            Worker {{ $labels.worker }} is using {{ $value | humanizePercentage }} of its core.
          runbook: >-
            All flows of a worker share one core. Add a worker, then move a flow there or give the
            busiest one more replicas.

      - alert: VgdWorkerMemory
        expr: vgd_worker_memory_bytes / vgd_worker_memory_limit_bytes > 0.9
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: >-
            Worker {{ $labels.worker }} is using {{ $value | humanizePercentage }} of its memory.
          runbook: >-
            The operating system is about to kill it. Look for a long queue or a growing context in its flows.
            Drain and restart the worker, or give it more memory.

      - alert: VgdWorkerDisk
        expr: vgd_worker_disk_bytes / vgd_worker_disk_limit_bytes > 0.95
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: >-
            The disk of worker {{ $labels.worker }} is {{ $value | humanizePercentage }} full.
          runbook: >-
            On a full disk, state is not saved and messages for other workers cannot be queued. Remove
            files that flows and jobs have written, or enlarge the disk.
