# Prometheus alerts for Serf. They expect that a job named "serf" scrapes every agent, as docs/monitoring.md shows.
# Each further cluster needs a job of its own, named like "serf-staging". Every "by" and "on" lists the job, so that
# one cluster never hides another. Any member can choose a name, so the commands to copy have placeholders.
groups:
# The alarms that serf top and the dashboard show. The agents decide them, and these rules only wait for a while.
- name: serf-alarms
  rules:
  - alert: SerfNotReady
    expr: max by (job, member) (serf_alarm{kind="not-ready"})
    for: 5m
    annotations:
      summary: "{{ $labels.member }} has not joined its cluster, or is leaving it"
      description: >-
        Run 'serf top' on that server for the reason. Start its peers, or let it reach them.
  - alert: SerfMemberFailed
    expr: max by (job, member) (serf_alarm{kind="member-failed"})
    for: 5m
    annotations:
      summary: "Member {{ $labels.member }} has failed"
      description: >-
        Start the server and its agent, or repair its network. If the server is gone for good, run: serf force-leave
        -prune NODE
  - alert: SerfMemberStopped
    expr: max by (job, member) (serf_alarm{kind=~"member-stopped|member-stopping"})
    for: 15m
    annotations:
      summary: "Member {{ $labels.member }} has stopped, and has not returned"
      description: >-
        Start its agent with 'systemctl start serf'. If the server is gone for good, run: serf force-leave -prune NODE
  - alert: SerfClockWrong
    expr: max by (job, member) (serf_alarm{kind="clock"})
    for: 10m
    annotations:
      summary: "The clock of {{ $labels.member }} is wrong"
      description: >-
        Set that server's clock, for example with: timedatectl set-ntp true
  - alert: SerfDiskFailing
    expr: max by (job, member) (serf_alarm{kind="disk"})
    for: 5m
    annotations:
      summary: "Member {{ $labels.member }} cannot write its event store"
      description: >-
        Free space on that server's disk, or repair it. The agent then recovers by itself.
  - alert: SerfOnceBlocked
    expr: max by (job) (serf_alarm{kind="once-blocked"})
    for: 5m
    annotations:
      summary: "No job of serf once can run, because voters are missing"
      description: >-
        Start the voters that 'serf top' names. If most are gone for good, run: serf once -reset-voters
  - alert: SerfOnceFailed
    expr: max by (job, name) (serf_alarm{kind="once"})
    for: 1m
    annotations:
      summary: "The last run of job {{ $labels.name }} has not succeeded"
      description: >-
        Fix the cause. Then run the job on one server with the command that 'serf top' shows. If you have removed the
        job, run: serf once -forget NAME

  # The label "name" is empty for the rollouts of serf run, and "member" if the nodes are not known.
  - alert: SerfRolloutFailed
    expr: max by (job, name, member) (serf_alarm{kind="rollout"})
    for: 5m
    annotations:
      summary: 'The rollout of {{ or $labels.name "a command" }} has not succeeded{{ with $labels.member }} on {{ . }}{{ end }}'
      description: >-
        Fix the cause, which 'serf top' shows, and repeat the command. To give a deploy up, return to the kept version
        with 'serf rollback NAME VERSION'. If none is kept, run: serf kept -delete NAME
  - alert: SerfKeptVersionMissing
    expr: max by (job, name, member) (serf_alarm{kind="version"})
    for: 5m
    annotations:
      summary: '{{ or $labels.member "A node" }} is behind with {{ or $labels.name "a command" }}'
      description: >-
        Run 'serf top', which says why, and names the command that ends this. Finish an unfinished rollout or an old
        trial, or undo it with: serf rollback NAME

  - alert: SerfQueueStuck
    expr: max by (job, queue) (serf_jobs_alarm{kind=~"queue-failed|queue-stalled"})
    for: 5m
    annotations:
      summary: "Queue {{ $labels.queue }} has failed jobs, or does not move"
      description: >-
        Run 'serf top', which says why jobs have failed or what they wait for. Retry failed jobs with 'serf queue
        -retry-failed NAME', or discard them. Kill a handler that hangs, and give it a timeout.
  - alert: SerfQueueFull
    expr: max by (job, queue) (serf_jobs_alarm{kind="queue-full"})
    for: 5m
    annotations:
      summary: "Queue {{ $labels.queue }} has no room, and refuses jobs"
      description: >-
        Add workers, cancel jobs, or raise event_store_size on all nodes. 'serf queue' shows what takes the room.
  - alert: SerfQueueFilesFull
    expr: max by (job, name) (serf_alarm{kind="queue-files-full"})
    for: 5m
    annotations:
      summary: "Queue {{ $labels.name }} has no room for payloads, and refuses large jobs"
      description: >-
        Add workers, cancel jobs, free the disk, or raise file_store_size. 'serf top' names the nodes.
  - alert: SerfQueueFailing
    expr: max by (job, queue) (serf_jobs_alarm{kind="queue-failing"})
    for: 5m
    annotations:
      summary: "The jobs of queue {{ $labels.queue }} keep failing, and none succeeds"
      description: >-
        Fix the cause, which 'serf top' shows. A persistent handler gets new code with a deploy, or with 'serf reload'.
        The jobs are retried by themselves, and the first success ends the alert.
  - alert: SerfQueueShared
    expr: max by (job, queue) (serf_jobs_alarm{kind="queue-shared"})
    for: 5m
    annotations:
      summary: "Different commands share the jobs of queue {{ $labels.queue }} on one node"
      description: >-
        'serf top' names the node. Remove the handlers there that should take no jobs, and reload.
  - alert: SerfQueueHasNoWorker
    expr: max by (job, queue) (serf_jobs_alarm{kind="queue-waiting"})
    for: 5m
    annotations:
      summary: "Queue {{ $labels.queue }} has waiting jobs, and no worker takes them"
      description: >-
        Start a worker for the queue, or let a drained one take jobs again with: serf queue -resume

  # Each of these four lasts for ten minutes or until somebody acts, or has been building up for a while.
  - alert: SerfHandlerFailed
    expr: max by (job, name, member) (serf_alarm{kind="handler-failed"})
    annotations:
      summary: "A handler for {{ $labels.name }} has failed on {{ $labels.member }}"
      description: >-
        Fix the cause, which 'serf top' shows, and run 'serf event -retry-failed NAME', or discard the events with
        -clear-failed. For member events and queries, the alert ends 10 minutes after the last failure.
  - alert: SerfHandlerBehind
    expr: max by (job, name, member) (serf_alarm{kind="handler-behind"})
    annotations:
      summary: "The handler for {{ $labels.name }} is far behind on {{ $labels.member }}"
      description: >-
        Its backlog takes half of the event store, which drops the oldest events when it is full. Fix the handler or
        make it faster, send less, or raise event_store_size.
  - alert: SerfHandlerHangs
    expr: max by (job, name, member) (serf_alarm{kind="handler-hangs"})
    annotations:
      summary: "The handler for {{ $labels.name }} has been running for over 10 minutes on {{ $labels.member }}"
      description: >-
        End the handler's process on that server. The setting handler_timeout does that for later runs.
  - alert: SerfEventsLost
    expr: max by (job, member) (serf_alarm{kind="events-lost"})
    annotations:
      summary: "Events were lost on {{ $labels.member }}"
      description: >-
        Read the agent's log. A member that is down may still bring the events. Otherwise send them again if they are
        needed. The alert ends when all have arrived, or 10 minutes after the last loss.

  - alert: SerfHandlerUnreachable
    expr: max by (job, name, member) (serf_alarm{kind="handler-unreachable"})
    for: 5m
    annotations:
      summary: "The application for {{ $labels.name }} does not listen on {{ $labels.member }}"
      description: >-
        Start it, or correct the handler's URL and reload the agent. Its events wait meanwhile.
  - alert: SerfReloadFailed
    expr: max by (job, member) (serf_alarm{kind="reload-failed"})
    for: 5m
    annotations:
      summary: "The configuration of {{ $labels.member }} is not in effect"
      description: >-
        Run 'serf reload' on that server. Fix what it reports and repeat it, or restart the agent if a setting needs
        that.
  - alert: SerfNoStore
    expr: max by (job, member) (serf_alarm{kind="no-store"})
    for: 5m
    annotations:
      summary: "{{ $labels.member }} is running without an event store"
      description: >-
        The agent cannot use its default store, and 'serf top' says why. Set event_store to a directory that it can
        write, or to off, and restart it.
  - alert: SerfPingsLost
    expr: max by (job, member) (serf_alarm{kind="pings-lost"})
    annotations:
      summary: "Over 10% of the pings from {{ $labels.member }} are lost"
      description: >-
        Let UDP through on the gossip port in both directions, or reduce the load on that server and its network.
  - alert: SerfOnceOverdue
    expr: max by (job, name) (serf_alarm{kind="once-overdue"})
    for: 5m
    annotations:
      summary: "Job {{ $labels.name }} has not succeeded for one and a half periods"
      description: >-
        Check that cron starts the job. Run its command from the crontab in a terminal on one server. If the key is
        taken, that prints the command to use. If you have removed the job, run: serf once -forget NAME

# What only Prometheus can tell: whether it sees the agents.
- name: serf
  rules:
  # Without targets, no other rule can fire. Only its past tells that a further job should have some.
  - record: serf:targets:count
    expr: count by (job) (up{job=~"serf(-.+)?"})
  - alert: SerfNoTargets
    expr: >
      absent(up{job="serf"})
      or (max_over_time(serf:targets:count[1d]) unless on (job) up)
    for: 5m
    annotations:
      summary: "Prometheus finds no agent for the job {{ $labels.job }}, so its other alerts cannot fire"
      description: >-
        Start the agent at the job's url in prometheus.yml, or correct that url or its token. For a further cluster that
        you have removed, the alert ends after a day.
  - alert: SerfAgentDown
    expr: up{job=~"serf(-.+)?"} == 0
    for: 5m
    annotations:
      summary: "Prometheus cannot scrape the agent at {{ $labels.instance }}"
      description: >-
        Start the agent, and let Prometheus reach its HTTP port. If the server is gone for good, run: serf force-leave
        -prune NODE
