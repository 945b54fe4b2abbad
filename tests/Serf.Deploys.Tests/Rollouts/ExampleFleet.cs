using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Deploys.Kept;
using Serf.Deploys.Records;
using Serf.Deploys.Rollouts;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using static Serf.Deploys.Tests.Rollouts.ExampleNode;

namespace Serf.Deploys.Tests.Rollouts;

/// <summary>Answers the steps of the planners for the nodes of an example, and notes those that change something.</summary>
internal sealed class ExampleFleet
{
    private static readonly TimeSpan _longWait = TimeSpan.FromSeconds(20);

    private readonly SortedDictionary<string, ExampleNode> _nodes = new(StringComparer.Ordinal);
    private readonly Dictionary<EventId, Dictionary<string, EventReport>> _reports = [];
    private readonly KeptEntry _entry = new(Name);
    private ulong _lamportTime;
    private Instant _sleepingSince;

    public static ByteString Name { get; } = ByteString.FromText("app");

    public List<string> Output { get; } = [];

    /// <summary>Of the last command.</summary>
    public List<string> Verdict { get; private set; } = [];

    public Instant Now { get; private set; }

    /// <summary>Each sleep takes at least this long.</summary>
    public TimeSpan SleepMin { get; set; }

    /// <summary>Runs before each node gets a batch, or is asked for its check.</summary>
    public Action? BeforeRun { get; set; }

    public List<ExampleNode> Nodes => [.. _nodes.Values];

    public List<RpcMember> Members => [.. new RpcMembers(Infos, isDetailed: true)];

    public KeptStatus Status
    {
        get
        {
            List<KeptNode> nodes = KeptNode.Of(_entry, Infos, static _ => true);
            List<RememberedVersion> versions = _entry.Versions.ConvertAll(static one => new RememberedVersion(one, "anna"));
            return new(Name, _entry.NewestSerial, _entry.IsUnfinished, versions, "", nodes)
            {
                IsSynced = true,
                UndoSerial = KeptStatus.UndoTargetOf(_entry, nodes)?.Keep!.Serial ?? 0,
            };
        }
    }

    private List<MemberInfo> Infos =>
        [.. _nodes.Values.Where(static node => !node.Traits.Has("pruned")).Select(static node => node.Info)];

    public static KeyValuePair<ByteString, ByteString> Tag(string key, string value) =>
        new(ByteString.FromText(key), ByteString.FromText(value));

    public void Run(string line) => Run(new ExampleLine(line.Split(' ')));

    /// <summary>Does one line of an example. A command replaces the output.</summary>
    public void Run(ExampleLine line)
    {
        if (line.Command == "catch-up")
        {
            UserEvent kept = _entry.Record!;
            _nodes[line.Words[1]].CatchUp(NewEvent(EventTarget.In(kept.WholeTarget), kept.Payload), Now);
            return;
        }

        if (line.Command == "verdict")
        {
            Output.Clear();
            Output.AddRange(Verdict);
            return;
        }

        if (line.Command != "nodes")
        {
            Output.Clear();
            ExampleClient client = new(this, line);
            Output.Add(client.Run());
            Verdict = client.Conclude();
            return;
        }

        foreach (string name in line.Words[1].Split(','))
        {
            _nodes.TryAdd(name, new ExampleNode(name));
            _nodes[name].Traits = line;
        }
    }

    public void Do(RolloutStep step, byte[]? payload)
    {
        switch (step)
        {
            case ListMembersStep list when Nodes[0].Traits.Has("rejoins"):
                list.Members = Members[..1];
                list.NotReadyReason = "it has not joined";
                Nodes[0].Traits = new([]);
                break;
            case ListMembersStep list:
                list.Members = Members;
                break;
            case ListKeptStep list:
                list.Statuses = [Status];
                break;
            case ReadStep read:
                Read(read);
                break;
            case SleepStep sleep:
                Sleep(sleep.Time);
                break;
            case ClaimStep { Claim.WaitsFor: { } subject }:
                if (subject.Length > 0 && !Output.Contains("wait for " + subject))
                {
                    Output.Add("wait for " + subject);
                }

                break;
            case BeforeStep before:
                Output.Add($"before {before.Member.Name}");
                before.Id = new(++_lamportTime, 1);
                before.Report = Ended(_nodes[$"{before.Member.Name}"].Migrate());
                break;
            case ServiceCheckStep check:
                Output.Add($"ask {check.Node}");
                BeforeRun?.Invoke();
                check.Report = _nodes[check.Node].AnswerCheck();
                break;
            case UploadStep:
                Output.Add("upload");
                break;
            case SpreadStep spread:
                Spread(spread);
                break;
            case SendStep send:
                Send(send, payload);
                break;
            default:
                Publish((PublishStep)step);
                break;
        }
    }

    // Sleeps in a row are one line. A long wait jumps to its timeout, which saves many rounds.
    private void Sleep(TimeSpan time)
    {
        if (Output is [.., { } last] && last.StartsWith("sleep ", StringComparison.Ordinal))
        {
            Output.RemoveAt(Output.Count - 1);
        }
        else
        {
            _sleepingSince = Now;
        }

        TimeSpan step = time < SleepMin ? SleepMin : time;
        Now += Now - _sleepingSince > _longWait ? TimeSpan.FromMinutes(10) : step;
        TimeSpan slept = Now - _sleepingSince;
        Output.Add(slept > _longWait ? "sleep until the timeout" : $"sleep {Math.Round(slept.TotalSeconds, 1)}s");
    }

    private UserEvent NewEvent(EventTarget target, byte[]? payload) =>
        new(++_lamportTime, target.AddTo(Name), payload ?? [], coalesce: false);

    private void Read(ReadStep read)
    {
        if (read is { Purpose: ReadPurpose.LateResults, Waits: true })
        {
            Output.Add("wait for late results");
        }

        if (read.Purpose == ReadPurpose.LateResults)
        {
            Nodes.ForEach(static node => node.ChangeTraits("late"));
        }

        if (read.TimeLimit is { } limit && _reports[read.Id].Values.Any(static one => one.State == RunState.Waiting))
        {
            Sleep(limit);
        }

        foreach ((string name, ExampleNode node) in _nodes)
        {
            if (read.Id == RecordProbe.Turns && node.IsAlive)
            {
                _ = read.Take(name, new(RunState.Ended, [node.AnswerTurns(Now).ToResult()]));
            }
            else if (RecordProbe.IsProbe(read.Id) && node.ShowsRecord)
            {
                _ = read.Take(name, new(RunState.Ended, [node.Unkept.Answer(read.Id) ?? node.Answer.ToResult()]));
            }
            else if (read.Id == PlainEvent.Id && node.PlainReport is { } plain)
            {
                if (node.Answer.Last?.Mark.Event == PlainEvent.Id)
                {
                    Output.Add("read a run that has not ended");
                }

                _ = read.Take(name, plain);
            }
            else if (_reports.GetValueOrDefault(read.Id)?.GetValueOrDefault(name) is { } report)
            {
                _ = read.Take(name, report);
            }
            else if (read.Purpose == ReadPurpose.Batch && node.Traits.Has("asked-always"))
            {
                _ = read.Take(name, new(RunState.NoHandler, []));
            }
        }
    }

    private void Spread(SpreadStep spread)
    {
        List<string> names = spread.Members.ConvertAll(MemberSelection.NameOf);
        Output.Add("fetch " + string.Join(' ', names));
        spread.Id = new(++_lamportTime, 1);
        names.ForEach(name => spread.Reports.Take(name, _nodes[name].Fetch()));
    }

    private void Send(SendStep send, byte[]? payload)
    {
        List<string> names = send.Members.ConvertAll(MemberSelection.NameOf);
        Output.Add("batch " + string.Join(' ', names));
        UserEvent batch = NewEvent(send.Target, payload);
        send.Id = batch.Id;
        _reports[batch.Id] = names.ToDictionary(static name => name, name =>
        {
            BeforeRun?.Invoke();
            return _nodes[name].Run(batch, Now);
        });
        Nodes.FindAll(static node => !node.Traits.Has("missed-batches")).ForEach(node => node.Unkept.Take(batch));
        Nodes.ForEach(static node => node.ChangeTraits("meanwhile"));
    }

    private void Publish(PublishStep publish)
    {
        UserEvent step = NewEvent(publish.Target, publish.Payload);
        Output.Add($"{step.Keep!.Step.ToString().ToLowerInvariant()} {KeptEntry.LabelOf(step)}");
        _entry.Add(step);
        Nodes.ForEach(node => node.Unkept.Take(step));
        publish.Id = step.Id;
        _reports[step.Id] =
            _nodes.Where(static one => one.Value.IsAlive).ToDictionary(static one => one.Key, static _ => Ended());
    }
}
