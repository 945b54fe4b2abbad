using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Text;
using Serf.Agent.Api;
using Serf.Agent.Telemetry;
using Serf.Cluster.Handlers;
using Serf.Cluster.Health;
using Serf.Cluster.Members;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;
using Serf.Wire.Messages;

namespace Serf.Http.Endpoints;

/// <summary>
/// The metrics in the Prometheus text format (<c>docs/protocol/metrics.md#prometheus</c>). Node thread only.
/// </summary>
internal sealed class MetricsPage(
    IClientAgent agent, ByteString node, AgentMetrics metrics, RunTotals runs)
{
    /// <summary>Failed members that the metrics name. Every node reports each of them.</summary>
    private const int MemberCountMax = 20;

    private const string Counter = "counter";
    private const string Gauge = "gauge";
    private const string Summary = "summary";

    // Many readers must not stall the node.
    private static readonly TimeSpan _keptTime = TimeSpan.FromMilliseconds(100);

    private readonly StringBuilder _text = new();
    private readonly List<Action<byte[]>> _readers = [];
    private byte[] _kept = [];
    private Instant _keptUntil;

    /// <summary>The page for callers without a token. The arguments of handlers may be secrets.</summary>
    public MetricsPage WithoutArguments =>
        field ??= new(agent, node, metrics, runs) { LabelOf = RunTotals.OpenLabelOf, StartedAt = StartedAt };

    private Func<string, string> LabelOf { get; init; } = RunTotals.LabelOf;

    private double StartedAt { get; init; } = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() / 1000.0;

    /// <param name="found">Called once, at once or later, with a text that is at most a tenth of a second old.</param>
    public void Read(Instant now, Action<byte[]> found)
    {
        if (_kept.Length > 0 && now < _keptUntil)
        {
            found(_kept);
            return;
        }

        _readers.Add(found);
        if (_readers.Count == 1)
        {
            agent.FindAlarmsForScrape(report => agent.FindOwnAlarms(own => Answer(report, own, now)));
        }
    }

    private void Answer(AlarmReport report, OwnAlarms own, Instant now)
    {
        _text.Clear();
        WriteCluster();
        WriteStatistics();
        WriteSigners();
        WriteCommandSigners();
        WriteTotals(metrics.Totals(out (Metric Metric, ByteString Name)[] names), names);
        WriteHandlers();
        WriteJobs(now);
        WriteAlarms(report);
        WriteOwnAlarms(own);
        WriteProcess();
        _kept = Encoding.UTF8.GetBytes(_text.ToString());
        _keptUntil = now + _keptTime;

        List<Action<byte[]>> readers = [.. _readers];
        _readers.Clear();
        readers.ForEach(reader => reader(_kept));
    }

    private void WriteAlarms(AlarmReport report)
    {
        Begin("serf_alarm", Gauge, "1 for each alarm that serf top and the dashboard show, and each of its members.");

        // Names that look alike share one series.
        HashSet<(string, string, string)> series = [];
        foreach (Alarm alarm in report.Alarms)
        {
            // The alert of a queue must not begin anew when its jobs fail on another worker.
            List<string> members = alarm.IsOfQueue || alarm.Nodes.Count == 0 ? [""] : alarm.Nodes;
            string name = VisibleText.Of(alarm.Name);
            foreach (string member in members.Take(MemberCountMax).Select(static one => VisibleText.Of(one)))
            {
                if (series.Add((alarm.Kind, name, member)))
                {
                    Add("serf_alarm", 1, ("kind", alarm.Kind), ("name", name), ("member", member));
                }
            }
        }
    }

    private void WriteOwnAlarms(OwnAlarms alarms)
    {
        foreach (AlarmGauge gauge in AlarmGauge.Of(alarms))
        {
            Begin(gauge.Metric, Gauge, gauge.Help);
            foreach ((string name, double value) in gauge.Values)
            {
                Add(gauge.Metric, value, ("name", name));
            }
        }

        // Names that look alike share one series.
        Begin("serf_jobs_alarm", Gauge, "1 for each alarm of a queue, by its kind.");
        foreach (Alarm alarm in alarms.Queues.DistinctBy(static one => (VisibleText.Of(one.Name), one.Kind)))
        {
            Add("serf_jobs_alarm", 1, ("queue", VisibleText.Of(alarm.Name)), ("kind", alarm.Kind));
        }
    }

    private void WriteCluster()
    {
        Begin("serf_build_info", Gauge, "Build information for this agent.");
        Add("serf_build_info", 1, ("node", node.ToString()), ("version", ProgramVersion.Text));
        Begin("serf_ready", Gauge, "1 if the node is ready, as reported by /readyz.");
        Add("serf_ready", agent.UnhealthyReason is null ? 1 : 0);
        SortedDictionary<string, int> counts = new(StringComparer.Ordinal)
        {
            [MemberStatus.Alive.Label()] = 0,
            [MemberStatus.Failed.Label()] = 0,
            [MemberStatus.Leaving.Label()] = 0,
            [MemberStatus.Left.Label()] = 0,
        };
        List<MemberInfo> failed = [];
        List<MemberInfo> stopped = [];
        foreach (MemberInfo member in agent.Members())
        {
            if (member.IsExpected)
            {
                (member.Status == MemberStatus.Failed ? failed : stopped).Add(member);
            }

            string status = member.Status.Label();
            counts[status] = counts.GetValueOrDefault(status) + 1;
        }

        Begin("serf_members", Gauge, "Members by status, as seen by this node.");
        foreach ((string status, int count) in counts)
        {
            Add("serf_members", count, ("status", status));
        }

        Begin("serf_members_missing", Gauge, "Members that have failed or stopped, and are expected back.");
        Add("serf_members_missing", failed.Count + stopped.Count);
        WriteMissing("serf_member_failed", "1 for each of the most recently failed members.", failed);
        WriteMissing("serf_member_stopped", "1 for each of the most recently stopped members.", stopped);
    }

    // The most recent ones, so that a new one raises an alert however many old ones there are.
    private void WriteMissing(string metric, string help, List<MemberInfo> missing)
    {
        missing.Sort(static (left, right) =>
            left.Since == right.Since ? left.Name.CompareTo(right.Name) : right.Since.CompareTo(left.Since));
        Begin(metric, Gauge, help);
        HashSet<string> names = [];
        for (int index = 0; index < missing.Count && names.Count < MemberCountMax; index++)
        {
            // Two names may look alike.
            string name = VisibleText.Of(missing[index].Name.ToString());
            if (names.Add(name))
            {
                Add(metric, 1, ("member", name));
            }
        }
    }

    private void WriteStatistics()
    {
        Dictionary<string, string> stats = [];
        IReadOnlyList<KeyValuePair<string, Tags>> sections = agent.Stats();
        WriteFaults("serf_member_clock_error", "1 for each member with a wrong clock.", sections, RpcNames.ClockErrors);
        WriteFaults("serf_member_disk_error", "1 for each member that cannot write.", sections, RpcNames.DiskErrors);
        foreach ((string section, Tags list) in sections)
        {
            // The signers may be many, and have their own metrics.
            foreach ((ByteString key, ByteString value) in section is "signers" or "run_signers" ? [] : list.Entries)
            {
                stats[$"{section}.{key}"] = value.ToString();
            }
        }

        Begin("serf_encrypted", Gauge, "1 if the node encrypts all gossip and refuses plaintext.");
        Add("serf_encrypted", stats.GetValueOrDefault("serf.encrypted") == "true" ? 1 : 0);
        Begin("serf_once_blocked", Gauge, "1 if so many voters are missing that serf once finds no majority.");
        Add("serf_once_blocked", stats.ContainsKey("once.missing_voters") ? 1 : 0);
        WriteReload(stats.GetValueOrDefault("reload.result"), stats.GetValueOrDefault("reload.time"));
        Begin("serf_health_score", Gauge, "0 is healthy. Probe timeouts are multiplied by 1 + score.");
        Add("serf_health_score", Number(stats, "serf.health_score"));
        Begin("serf_queue_messages", Gauge, "Messages queued for gossip to other members.");
        foreach (string queue in (string[])["event", "intent", "query"])
        {
            Add("serf_queue_messages", Number(stats, $"serf.{queue}_queue"), ("queue", queue));
        }

        Begin("serf_lost_total", Counter, "Lost or dropped items, by kind.");
        foreach (string kind in AgentStats.LossKinds)
        {
            Add("serf_lost_total", Number(stats, "loss." + kind), ("kind", kind));
        }

        Begin("serf_lost_events_total", Counter, "Events that this node or one of its handlers missed.");
        foreach (string reason in (string[])["handler", "late", "missed", "refused"])
        {
            Add("serf_lost_events_total", Number(stats, $"loss.{reason}_events"), ("reason", reason));
        }

        Add("serf_lost_events_total", Number(stats, "loss.jobs"), ("reason", "jobs"));
    }

    private void WriteFaults(
        string metric, string help, IReadOnlyList<KeyValuePair<string, Tags>> sections, string section)
    {
        Begin(metric, Gauge, help);
        Tags faults = sections.FirstOrDefault(one => one.Key == section).Value ?? Tags.Empty;

        // Two names may look alike.
        HashSet<string> names = [];
        foreach ((ByteString member, _) in faults.Entries)
        {
            string name = VisibleText.Of(member.ToString());
            if (names.Count < MemberCountMax && names.Add(name))
            {
                Add(metric, 1, ("member", name));
            }
        }
    }

    private void WriteReload(string? result, string? time)
    {
        Begin("serf_last_reload_successful", Gauge, "0 if the last reload failed or was incomplete.");
        Add("serf_last_reload_successful", result is null or ReloadReply.Ok ? 1 : 0);
        Begin("serf_last_reload_timestamp_seconds", Gauge, "Time of the last reload; 0 before the first.");
        Add(
            "serf_last_reload_timestamp_seconds",
            time is null ? 0 : DateTimeOffset.Parse(time, CultureInfo.InvariantCulture).ToUnixTimeSeconds());
    }

    private void WriteSigners()
    {
        Begin("serf_protected_names", Gauge, "Entries in the setting signers.");
        Add("serf_protected_names", agent.ProtectedNames.Count);
        Begin("serf_signer_info", Gauge, "1 for each key that may sign a protected name.");

        // Two names may look alike.
        HashSet<(string, string)> shown = [];
        foreach ((string name, List<string> signers) in agent.ProtectedNames)
        {
            foreach (string signer in signers.Count > 0 ? signers : [":"])
            {
                if (shown.Count == Limits.ShownSignerCountMax)
                {
                    return;
                }

                (string Name, string Signer) series = (VisibleText.Of(name), VisibleText.Of(signer));
                if (shown.Add(series))
                {
                    string[] parts = series.Signer.Split(':', 2);
                    Add(
                        "serf_signer_info", 1, ("name", series.Name),
                        ("signer", parts[0]), ("key", parts is [_, string key] ? key : ""));
                }
            }
        }
    }

    private void WriteCommandSigners()
    {
        IReadOnlyList<string> signers = agent.CommandSigners;
        Begin("serf_run_signers", Gauge, "Entries in the setting run_signers.");
        Add("serf_run_signers", signers.Count);
        Begin("serf_run_signer_info", Gauge, "1 for each key that may sign commands.");
        for (int index = 0; index < Math.Min(signers.Count, Limits.ShownSignerCountMax); index++)
        {
            string[] parts = signers[index].Split(':', 2);
            Add("serf_run_signer_info", 1, ("signer", parts[0]), ("key", parts[1]));
        }
    }

    private void WriteTotals(MetricInterval totals, (Metric Metric, ByteString Name)[] names)
    {
        Begin("serf_member_changes_total", Counter, "Membership changes seen by this node.");
        foreach ((Metric metric, string change) in ((Metric, string)[])
        [
            (Metric.MemberFailed, "failed"), (Metric.MemberJoined, "join"), (Metric.MemberLeft, "leave"),
            (Metric.MemberUpdated, "update"),
        ])
        {
            Add("serf_member_changes_total", totals[metric.Index].Count, ("change", change));
        }

        WriteNamed("serf_events_total", "User events by name.", Metric.UserEventsByName, totals, names);
        WriteNamed("serf_queries_total", "Queries by name.", Metric.QueriesByName, totals, names);
        Begin("serf_probe_seconds", Summary, "Ping round-trip time. Lost pings record the timeout.");
        MetricTotals probes = totals[Metric.ProbeTime.Index];
        Add("serf_probe_seconds_sum", probes.Sum / 1000);
        Add("serf_probe_seconds_count", probes.Count);
        Begin("serf_lost_pings_total", Counter, "Pings that timed out.");
        Add("serf_lost_pings_total", totals[Metric.PingLost.Index].Count);
        Begin("serf_throttled_retries_total", Counter, "Retries and repairs that were put off to limit the load.");
        Add("serf_throttled_retries_total", totals[Metric.RetryThrottled.Index].Count);
        Begin("serf_failed_transfers_total", Counter, "Requests for events, jobs or votes that got no response.");
        Add("serf_failed_transfers_total", totals[Metric.TransferFailed.Index].Count);
        Begin("serf_tree_fallbacks_total", Counter, "Times that events were gossiped because a member did not ack.");
        Add("serf_tree_fallbacks_total", totals[Metric.TreeFallback.Index].Count);
        Begin("serf_udp_received_bytes_total", Counter, "Gossip bytes received over UDP.");
        Add("serf_udp_received_bytes_total", totals[Metric.PacketReceived.Index].Sum);
        Begin("serf_udp_sent_bytes_total", Counter, "Gossip bytes sent over UDP.");
        Add("serf_udp_sent_bytes_total", totals[Metric.PacketSent.Index].Sum);
    }

    private void WriteNamed(
        string metric, string help, Metric named, MetricInterval totals,
        (Metric Metric, ByteString Name)[] names)
    {
        // Names that look alike share one series.
        Dictionary<string, long> counts = [];
        for (int index = Metric.All.Count; index < names.Length; index++)
        {
            if (names[index].Metric == named)
            {
                string name = VisibleText.Of(names[index].Name.ToString());
                counts[name] = counts.GetValueOrDefault(name) + totals[index].Count;
            }
        }

        Begin(metric, Counter, help);
        foreach ((string name, long count) in counts)
        {
            Add(metric, count, ("name", name));
        }
    }

    private void WriteHandlers()
    {
        // Prometheus sees no increase in the first value of a series, so that must be 0.
        IReadOnlyList<HandlerState> handlers = agent.Handlers().Handlers;
        foreach (HandlerState handler in handlers)
        {
            runs.Include(handler.Command);
        }

        KeyValuePair<string, RunTotal>[] commands = runs.SumBy(LabelOf);
        Begin("serf_handler_run_seconds", Summary, "Duration of event handler runs.");
        foreach ((string command, (long count, _, _, TimeSpan time)) in commands)
        {
            Add("serf_handler_run_seconds_sum", time.TotalSeconds, ("command", command));
            Add("serf_handler_run_seconds_count", count, ("command", command));
        }

        Begin("serf_handler_failures_total", Counter, "Failed event handler runs.");
        foreach ((string command, RunTotal total) in commands)
        {
            Add("serf_handler_failures_total", total.Failures, ("command", command));
        }

        Begin("serf_handler_errors_total", Counter, "The same, without the runs of jobs that are tried again.");
        foreach ((string command, RunTotal total) in commands)
        {
            Add("serf_handler_errors_total", total.Errors, ("command", command));
        }

        WriteBacklogs(handlers);
    }

    private void WriteBacklogs(IReadOnlyList<HandlerState> handlers)
    {
        // Two handlers may have one command.
        SortedDictionary<string, CommandLoad> loads = new(StringComparer.Ordinal);
        long now = Environment.TickCount64;
        foreach (HandlerState handler in handlers)
        {
            string label = LabelOf(handler.Command);
            CommandLoad load = loads.GetValueOrDefault(label) ?? new CommandLoad(0, 0, 0, 0);
            long age = handler.IsRunning ? now - handler.BegunAt : 0;
            loads[label] = new CommandLoad(
                load.Waiting + handler.Waiting,
                load.Running + (handler.IsRunning ? 1 : 0),
                Math.Max(load.Age, age),
                Math.Max(load.UnlimitedAge, handler.HasTimeout ? 0 : age));
        }

        Write("serf_handler_waiting_events", "Events waiting for an event handler.", load => load.Waiting);
        Write("serf_handler_running", "Event handler runs in progress.", load => load.Running);
        Write(
            "serf_handler_oldest_run_seconds", "Age of the oldest run in progress, or 0.",
            load => load.Age / 1000.0);
        Write(
            "serf_handler_unlimited_run_seconds", "The same, without the runs that have a timeout.",
            load => load.UnlimitedAge / 1000.0);

        void Write(string metric, string help, Func<CommandLoad, double> value)
        {
            Begin(metric, Gauge, help);
            foreach ((string command, CommandLoad load) in loads)
            {
                Add(metric, value(load), ("command", command));
            }
        }
    }

    private void WriteJobs(Instant now)
    {
        Begin("serf_draining", Gauge, "1 if this node has been told to take no jobs.");
        Add("serf_draining", agent.Jobs.IsDraining ? 1 : 0);

        // Clients can invent names, so only queues are labels. Names that look alike share one series.
        SortedDictionary<string, List<QueueSummary>> queues = new(StringComparer.Ordinal);
        long unhandledCount = 0;
        foreach (QueueSummary queue in agent.Jobs.Summarize(now))
        {
            unhandledCount += queue.IsQueue ? 0 : queue.WaitingCount;
            if (queue.IsQueue)
            {
                string name = VisibleText.Of(queue.Name.ToString());
                queues[name] = [.. queues.GetValueOrDefault(name) ?? [], queue];
            }
        }

        Begin("serf_unhandled_events", Gauge, "Kept events that no handler in the cluster has received.");
        Add("serf_unhandled_events", unhandledCount);
        Begin("serf_jobs", Gauge, "Jobs in the cluster, by queue and state.");
        Write("serf_jobs", "waiting", static queue => queue.WaitingCount);
        Write("serf_jobs", "running", static queue => queue.RunningCount);
        Write("serf_jobs", "failed", static queue => queue.FailedCount);
        Begin("serf_jobs_succeeded_total", Counter, "Jobs that have succeeded on any node, by queue.");
        Write("serf_jobs_succeeded_total", "", static queue => queue.SucceededCount);
        Begin("serf_job_workers", Gauge, "Live nodes with a handler for the queue, by state.");
        foreach (string state in (string[])["active", "backing_off", "draining"])
        {
            Write("serf_job_workers", state, queue => queue.Workers.Count(one => StateOf(one) == state));
        }

        Begin("serf_jobs_oldest_seconds", Gauge, "Age of the oldest waiting job, or 0.");
        long wallTime = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        foreach ((string name, List<QueueSummary> alike) in queues)
        {
            long age = 0;
            alike.ForEach(queue => age = Math.Max(age, queue.OldestAt == 0 ? 0 : wallTime - queue.OldestAt));
            Add("serf_jobs_oldest_seconds", age / 1000.0, ("queue", name));
        }

        // They are no state of serf_jobs, whose sum tells autoscalers how much work there is.
        Begin("serf_jobs_delayed", Gauge, "Jobs in the cluster whose time has not come, by queue.");
        Write("serf_jobs_delayed", "", static queue => queue.DelayedCount);
        Begin("serf_jobs_next_due_timestamp_seconds", Gauge, "When the next delayed job of a queue is due.");
        foreach ((string name, List<QueueSummary> alike) in queues)
        {
            if (alike.FindAll(static queue => queue.DelayedCount > 0) is [_, ..] delaying)
            {
                long next = delaying.Min(static queue => queue.NextDueAt);
                Add("serf_jobs_next_due_timestamp_seconds", next / 1000.0, ("queue", name));
            }
        }

        WriteRoom(queues);

        static string StateOf(WorkerSummary worker) =>
            worker.IsDraining ? "draining" : worker.IsBackingOff ? "backing_off" : "active";

        void Write(string metric, string state, Func<QueueSummary, double> value)
        {
            foreach ((string name, List<QueueSummary> alike) in queues)
            {
                double sum = 0;
                alike.ForEach(queue => sum += value(queue));
                Add(metric, sum, state.Length == 0 ? [("queue", name)] : [("queue", name), ("state", state)]);
            }
        }
    }

    private void WriteRoom(SortedDictionary<string, List<QueueSummary>> queues)
    {
        Write("serf_job_room_used_bytes", "The room that the jobs of a queue take.", static queue => queue.Size);
        Write("serf_job_room_delayed_bytes", "The part for delayed jobs.", static queue => queue.DelayedSize);
        Begin("serf_job_room_bytes", Gauge, "The room for the jobs of all queues.");
        if (queues.Values.FirstOrDefault() is [{ } any, ..])
        {
            Add("serf_job_room_bytes", any.Room);
        }

        Begin("serf_job_files_bytes", Gauge, "The files and large payloads of jobs on this node.");
        Add("serf_job_files_bytes", agent.Uploads.JobSize);
        Begin("serf_job_files_room_bytes", Gauge, "The room for them: half of file_store_size.");
        Add("serf_job_files_room_bytes", agent.Uploads.JobRoom);

        void Write(string metric, string help, Func<QueueSummary, long> size)
        {
            Begin(metric, Gauge, help);
            foreach ((string name, List<QueueSummary> alike) in queues)
            {
                Add(metric, alike.Sum(size), ("queue", name));
            }
        }
    }

    private void WriteProcess()
    {
        double threads = 0;
        double resident = 0;
        new RuntimeGauges().Sample((metric, value) =>
        {
            threads = metric == Metric.RuntimeThreads ? value : threads;
            resident = metric == Metric.RuntimeResidentSize ? value : resident;
        });
        Begin("process_cpu_seconds_total", Counter, "CPU time used by the agent, in seconds.");
        Add("process_cpu_seconds_total", Environment.CpuUsage.TotalTime.TotalSeconds);
        Begin("process_resident_memory_bytes", Gauge, "Resident memory of the agent, in bytes.");
        Add("process_resident_memory_bytes", resident);
        Begin("process_start_time_seconds", Gauge, "Start time of the agent, in Unix seconds.");
        Add("process_start_time_seconds", StartedAt);
        Begin("process_threads", Gauge, "Number of threads in the agent.");
        Add("process_threads", threads);
    }

    private static double Number(Dictionary<string, string> stats, string key) =>
        double.TryParse(
            stats.GetValueOrDefault(key), NumberStyles.None, CultureInfo.InvariantCulture, out double value)
            ? value
            : 0;

    private void Begin(string metric, string type, string help) =>
        _text.Append("# HELP ").Append(metric).Append(' ').Append(help)
            .Append("\n# TYPE ").Append(metric).Append(' ').Append(type).Append('\n');

    private void Add(string metric, double value, params ReadOnlySpan<(string Name, string Value)> labels)
    {
        _text.Append(metric);
        char before = '{';
        foreach ((string name, string text) in labels)
        {
            _text.Append(before).Append(name).Append("=\"");
            foreach (char unit in text)
            {
                // The format has no escape for other control characters. Their value becomes text: \x1b.
                _ = unit is '\\' or '"' ? _text.Append('\\').Append(unit)
                    : unit == '\n' ? _text.Append("\\n")
                    : unit == '\t' || !char.IsControl(unit) ? _text.Append(unit)
                    : _text.Append(CultureInfo.InvariantCulture, $"\\\\x{(int)unit:x2}");
            }

            _text.Append('"');
            before = ',';
        }

        _text.Append(labels.IsEmpty ? " " : "} ");
        _text.Append(CultureInfo.InvariantCulture, $"{value}\n");
    }

    /// <param name="Age">Milliseconds.</param>
    private sealed record CommandLoad(long Waiting, int Running, long Age, long UnlimitedAge);
}
