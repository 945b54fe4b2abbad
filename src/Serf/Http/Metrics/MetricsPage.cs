using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Serf.Agent.Api;
using Serf.Agent.Telemetry;
using Serf.Cluster.Health;
using Serf.Cluster.Members;
using Serf.Cluster.Rpc;
using Serf.Deploys.Http;
using Serf.Jobs.Http;
using Serf.Jobs.WorkQueue;
using Serf.Once.Http;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;
using Serf.Wire.Messages;
using static Serf.Http.Metrics.MetricsText;

namespace Serf.Http.Metrics;

/// <summary>
/// The metrics in the Prometheus text format (<c>docs/protocol/metrics.md#prometheus</c>). Node thread only.
/// </summary>
internal sealed class MetricsPage(
    IClientAgent agent, ByteString node, AgentMetrics metrics, RunTotals runs)
{
    /// <summary>Failed members that the metrics name. Every node reports each of them.</summary>
    private const int MemberCountMax = 20;

    // Many readers must not stall the node.
    private static readonly TimeSpan _keptTime = TimeSpan.FromMilliseconds(100);

    private readonly MetricsText _text = new();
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
        JobMetrics jobs = new(agent, _text);
        DeployMetrics deploys = new(agent, _text);
        OnceMetrics once = new(_text);
        _text.Clear();
        WriteCluster();
        WriteStatistics(once);
        WriteSigners();
        deploys.WriteSigners();
        WriteTotals(metrics.Totals(out (Metric Metric, ByteString Name)[] names), names);
        WriteHandlers();
        jobs.WriteQueues(now);
        WriteAlarms(report);
        deploys.WriteAlarms(own.Rollouts);
        once.WriteJobs(own);
        jobs.WriteAlarms(own);
        WriteProcess();
        _kept = _text.ToBytes();
        _keptUntil = now + _keptTime;

        List<Action<byte[]>> readers = [.. _readers];
        _readers.Clear();
        readers.ForEach(reader => reader(_kept));
    }

    private void WriteAlarms(AlarmReport report)
    {
        _text.Begin(
            "serf_alarm", Gauge, "1 for each alarm that serf top and the dashboard show, and each of its members.");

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
                    _text.Add("serf_alarm", 1, ("kind", alarm.Kind), ("name", name), ("member", member));
                }
            }
        }

        _text.Begin("serf_failed_events", Gauge, "Failed events that wait for a retry, by name and member.");
        foreach (FailedCount failed in report.FailedEvents)
        {
            (string name, string member) = (VisibleText.Of(failed.Name), VisibleText.Of(failed.Node));
            if (series.Add(("", name, member)))
            {
                _text.Add("serf_failed_events", failed.Count, ("name", name), ("member", member));
            }
        }
    }

    private void WriteCluster()
    {
        _text.Begin("serf_build_info", Gauge, "Build information for this agent.");
        _text.Add("serf_build_info", 1, ("node", node.ToString()), ("version", ProgramVersion.Text));
        _text.Begin("serf_ready", Gauge, "1 if the node is ready, as reported by /readyz.");
        _text.Add("serf_ready", agent.UnhealthyReason is null ? 1 : 0);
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

        _text.Begin("serf_members", Gauge, "Members by status, as seen by this node.");
        foreach ((string status, int count) in counts)
        {
            _text.Add("serf_members", count, ("status", status));
        }

        _text.Begin("serf_members_missing", Gauge, "Members that have failed or stopped, and are expected back.");
        _text.Add("serf_members_missing", failed.Count + stopped.Count);
        WriteMissing("serf_member_failed", "1 for each of the most recently failed members.", failed);
        WriteMissing("serf_member_stopped", "1 for each of the most recently stopped members.", stopped);
    }

    // The most recent ones, so that a new one raises an alert however many old ones there are.
    private void WriteMissing(string metric, string help, List<MemberInfo> missing)
    {
        missing.Sort(static (left, right) =>
            left.Since == right.Since ? left.Name.CompareTo(right.Name) : right.Since.CompareTo(left.Since));
        _text.Begin(metric, Gauge, help);
        HashSet<string> names = [];
        for (int index = 0; index < missing.Count && names.Count < MemberCountMax; index++)
        {
            // Two names may look alike.
            string name = VisibleText.Of(missing[index].Name.ToString());
            if (names.Add(name))
            {
                _text.Add(metric, 1, ("member", name));
            }
        }
    }

    private void WriteStatistics(OnceMetrics once)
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

        _text.Begin("serf_encrypted", Gauge, "1 if the node encrypts all gossip and refuses plaintext.");
        _text.Add("serf_encrypted", stats.GetValueOrDefault("serf.encrypted") == "true" ? 1 : 0);
        once.WriteVoters(stats);
        WriteReload(stats.GetValueOrDefault("reload.result"), stats.GetValueOrDefault("reload.time"));
        _text.Begin("serf_health_score", Gauge, "0 is healthy. Probe timeouts are multiplied by 1 + score.");
        _text.Add("serf_health_score", Number(stats, "serf.health_score"));
        _text.Begin("serf_queue_messages", Gauge, "Messages queued for gossip to other members.");
        foreach (string queue in (string[])["event", "intent", "query"])
        {
            _text.Add("serf_queue_messages", Number(stats, $"serf.{queue}_queue"), ("queue", queue));
        }

        _text.Begin("serf_lost_total", Counter, "Lost or dropped items, by kind.");
        foreach (string kind in AgentStats.LossKinds)
        {
            _text.Add("serf_lost_total", Number(stats, "loss." + kind), ("kind", kind));
        }

        _text.Begin("serf_lost_events_total", Counter, "Events that this node or one of its handlers missed.");
        foreach (string reason in (string[])["handler", "late", "missed", "refused"])
        {
            _text.Add("serf_lost_events_total", Number(stats, $"loss.{reason}_events"), ("reason", reason));
        }

        _text.Add("serf_lost_events_total", Number(stats, "loss.jobs"), ("reason", "jobs"));
    }

    private void WriteFaults(
        string metric, string help, IReadOnlyList<KeyValuePair<string, Tags>> sections, string section)
    {
        _text.Begin(metric, Gauge, help);
        Tags faults = sections.FirstOrDefault(one => one.Key == section).Value ?? Tags.Empty;

        // Two names may look alike.
        HashSet<string> names = [];
        foreach ((ByteString member, _) in faults.Entries)
        {
            string name = VisibleText.Of(member.ToString());
            if (names.Count < MemberCountMax && names.Add(name))
            {
                _text.Add(metric, 1, ("member", name));
            }
        }
    }

    private void WriteReload(string? result, string? time)
    {
        _text.Begin("serf_last_reload_successful", Gauge, "0 if the last reload failed or was incomplete.");
        _text.Add("serf_last_reload_successful", result is null or ReloadReply.Ok ? 1 : 0);
        _text.Begin("serf_last_reload_timestamp_seconds", Gauge, "Time of the last reload; 0 before the first.");
        _text.Add(
            "serf_last_reload_timestamp_seconds",
            time is null ? 0 : DateTimeOffset.Parse(time, CultureInfo.InvariantCulture).ToUnixTimeSeconds());
    }

    private void WriteSigners()
    {
        _text.Begin("serf_protected_names", Gauge, "Entries in the setting signers.");
        _text.Add("serf_protected_names", agent.ProtectedNames.Count);
        _text.Begin("serf_signer_info", Gauge, "1 for each key that may sign a protected name.");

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
                    _text.Add(
                        "serf_signer_info", 1, ("name", series.Name),
                        ("signer", parts[0]), ("key", parts is [_, string key] ? key : ""));
                }
            }
        }
    }

    private void WriteTotals(MetricInterval totals, (Metric Metric, ByteString Name)[] names)
    {
        _text.Begin("serf_member_changes_total", Counter, "Membership changes seen by this node.");
        foreach ((Metric metric, string change) in ((Metric, string)[])
        [
            (Metric.MemberFailed, "failed"), (Metric.MemberJoined, "join"), (Metric.MemberLeft, "leave"),
            (Metric.MemberUpdated, "update"),
        ])
        {
            _text.Add("serf_member_changes_total", totals[metric.Index].Count, ("change", change));
        }

        WriteNamed("serf_events_total", "User events by name.", Metric.UserEventsByName, totals, names);
        WriteNamed("serf_queries_total", "Queries by name.", Metric.QueriesByName, totals, names);
        _text.Begin("serf_probe_seconds", Summary, "Ping round-trip time. Lost pings record the timeout.");
        MetricTotals probes = totals[Metric.ProbeTime.Index];
        _text.Add("serf_probe_seconds_sum", probes.Sum / 1000);
        _text.Add("serf_probe_seconds_count", probes.Count);
        _text.Begin("serf_lost_pings_total", Counter, "Pings that timed out.");
        _text.Add("serf_lost_pings_total", totals[Metric.PingLost.Index].Count);
        _text.Begin(
            "serf_throttled_retries_total", Counter, "Retries and repairs that were put off to limit the load.");
        _text.Add("serf_throttled_retries_total", totals[Metric.RetryThrottled.Index].Count);
        _text.Begin("serf_failed_transfers_total", Counter, "Requests for events, jobs or votes that got no response.");
        _text.Add("serf_failed_transfers_total", totals[Metric.TransferFailed.Index].Count);
        _text.Begin(
            "serf_tree_fallbacks_total", Counter, "Times that events were gossiped because a member did not ack.");
        _text.Add("serf_tree_fallbacks_total", totals[Metric.TreeFallback.Index].Count);
        _text.Begin("serf_udp_received_bytes_total", Counter, "Gossip bytes received over UDP.");
        _text.Add("serf_udp_received_bytes_total", totals[Metric.PacketReceived.Index].Sum);
        _text.Begin("serf_udp_sent_bytes_total", Counter, "Gossip bytes sent over UDP.");
        _text.Add("serf_udp_sent_bytes_total", totals[Metric.PacketSent.Index].Sum);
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

        _text.Begin(metric, Counter, help);
        foreach ((string name, long count) in counts)
        {
            _text.Add(metric, count, ("name", name));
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
        _text.Begin("serf_handler_run_seconds", Summary, "Duration of event handler runs.");
        foreach ((string command, (long count, _, _, TimeSpan time)) in commands)
        {
            _text.Add("serf_handler_run_seconds_sum", time.TotalSeconds, ("command", command));
            _text.Add("serf_handler_run_seconds_count", count, ("command", command));
        }

        _text.Begin("serf_handler_failures_total", Counter, "Failed event handler runs.");
        foreach ((string command, RunTotal total) in commands)
        {
            _text.Add("serf_handler_failures_total", total.Failures, ("command", command));
        }

        _text.Begin("serf_handler_errors_total", Counter, "The same, without the runs of jobs that are tried again.");
        foreach ((string command, RunTotal total) in commands)
        {
            _text.Add("serf_handler_errors_total", total.Errors, ("command", command));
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
            _text.Begin(metric, Gauge, help);
            foreach ((string command, CommandLoad load) in loads)
            {
                _text.Add(metric, value(load), ("command", command));
            }
        }
    }

    private void WriteProcess()
    {
        double threads = 0;
        double resident = 0;
        new RuntimeGauges().Sample((metric, value) =>
        {
            if (metric == Metric.RuntimeThreads)
            {
                threads = value;
            }
            else if (metric == Metric.RuntimeResidentSize)
            {
                resident = value;
            }
        });
        _text.Begin("process_cpu_seconds_total", Counter, "CPU time used by the agent, in seconds.");
        _text.Add("process_cpu_seconds_total", Environment.CpuUsage.TotalTime.TotalSeconds);
        _text.Begin("process_resident_memory_bytes", Gauge, "Resident memory of the agent, in bytes.");
        _text.Add("process_resident_memory_bytes", resident);
        _text.Begin("process_start_time_seconds", Gauge, "Start time of the agent, in Unix seconds.");
        _text.Add("process_start_time_seconds", StartedAt);
        _text.Begin("process_threads", Gauge, "Number of threads in the agent.");
        _text.Add("process_threads", threads);
    }

    private static double Number(Dictionary<string, string> stats, string key) =>
        double.TryParse(
            stats.GetValueOrDefault(key), NumberStyles.None, CultureInfo.InvariantCulture, out double value)
            ? value
            : 0;

    /// <param name="Age">Milliseconds.</param>
    private sealed record CommandLoad(long Waiting, int Running, long Age, long UnlimitedAge);
}
