using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers.Records;
using Serf.Cluster.History;
using Serf.Cluster.Kept;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Cluster.Turns;
using Serf.Primitives;
using Serf.Rollouts;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;

namespace Serf.Core.Tests.Rollouts;

/// <summary>Answers the steps of the planners for the nodes of an example, and notes those that change something.</summary>
internal sealed class ExampleFleet
{
    private readonly SortedDictionary<string, Node> _nodes = new(StringComparer.Ordinal);
    private readonly Dictionary<EventId, Dictionary<string, EventReport>> _reports = [];
    private readonly KeptEntry _entry = new(Name);
    private ulong _lamportTime;

    public static ByteString Name { get; } = ByteString.FromText("app");

    public List<string> Output { get; } = [];

    public Instant Now { get; private set; }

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

    private List<MemberInfo> Infos => [.. _nodes.Values.Select(static node => node.Info)];

    public static KeyValuePair<ByteString, ByteString> Tag(string key, string value) =>
        new(ByteString.FromText(key), ByteString.FromText(value));

    /// <summary>Adds a node, or replaces its traits.</summary>
    public void Set(string name, ExampleLine traits)
    {
        _nodes.TryAdd(name, new Node(name));
        _nodes[name].Traits = traits;
    }

    public void Do(RolloutStep step, byte[]? payload)
    {
        switch (step)
        {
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
                Output.Add($"sleep {Math.Round(sleep.Time.TotalSeconds, 1)}s");
                Now += sleep.Time;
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
                before.Report = Ended(_nodes[$"{before.Member.Name}"].Traits.Has("fails") ? FailureText.Exit(1) : "");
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

    private static HandlerResult ResultOf(string command, string failure) =>
        new(command, 1, failure, default, 0, [], IsOver: true);

    private static EventReport Ended(string failure = "") => new(RunState.Ended, [ResultOf("install", failure)]);

    private UserEvent NewEvent(EventTarget target, byte[]? payload) =>
        new(++_lamportTime, target.AddTo(Name), payload ?? [], coalesce: false);

    private void Read(ReadStep read)
    {
        foreach ((string name, Node node) in _nodes)
        {
            if (read.Id == RecordProbe.Turns && node.IsAlive)
            {
                _ = read.Take(name, new(RunState.Ended, [node.AnswerTurns(Now).ToResult()]));
            }
            else if (RecordProbe.IsProbe(read.Id) && node.IsAlive)
            {
                _ = read.Take(name, new(RunState.Ended, [new RecordAnswer(node.Record).ToResult()]));
            }
            else if (_reports.GetValueOrDefault(read.Id)?.GetValueOrDefault(name) is { } report)
            {
                _ = read.Take(name, report);
            }
        }
    }

    private void Spread(SpreadStep spread)
    {
        List<string> names = spread.Members.ConvertAll(MemberSelection.NameOf);
        Output.Add("fetch " + string.Join(' ', names));
        spread.Id = new(++_lamportTime, 1);
        names.ForEach(name => spread.Reports.Take(name, Ended(_nodes[name].Traits.Has("disk-full") ? "no room" : "")));
    }

    private void Send(SendStep send, byte[]? payload)
    {
        List<string> names = send.Members.ConvertAll(MemberSelection.NameOf);
        Output.Add("batch " + string.Join(' ', names));
        UserEvent batch = NewEvent(send.Target, payload);
        send.Id = batch.Id;
        _reports[batch.Id] = names.ToDictionary(static name => name, name => _nodes[name].Run(batch));
    }

    private void Publish(PublishStep publish)
    {
        UserEvent step = NewEvent(publish.Target, publish.Payload);
        Output.Add($"{step.Keep!.Step.ToString().ToLowerInvariant()} {KeptEntry.LabelOf(step)}");
        _entry.Add(step);
        publish.Id = step.Id;
        _reports[step.Id] =
            _nodes.Where(static one => one.Value.IsAlive).ToDictionary(static one => one.Key, static _ => Ended());
    }

    private sealed class Node(string name)
    {
        private string _version = "";

        public ExampleLine Traits { get; set; } = new([]);

        public RunRecord? Record { get; private set; }

        public bool IsAlive => !Traits.Has("down");

        public MemberInfo Info =>
            new(ByteString.FromText(name), default, Tags, IsAlive ? MemberStatus.Alive : MemberStatus.Failed, default)
            {
                Release = Traits.Has("1.19") ? new(1, 19, 0) : ProgramRelease.Current,
                Lifetime = NodeLifetime.Lasting,
                IsExpected = !IsAlive,
            };

        private Tags Tags => Tags.From(
        [
            Tag("role", Traits.Value("role") ?? "web"),
            Record is { State: RecordState.Failed } ? Tag(KeptEntry.FailedTag, $"{Name}") : Tag(KeptEntry.TagPrefix + Name, _version),
        ]);

        // What others do ends after a second.
        public TurnAnswer AnswerTurns(Instant now)
        {
            if (now >= default(Instant) + TimeSpan.FromSeconds(1))
            {
                return new([]);
            }

            return new(Traits.Value("claim") is { } claim ? [TurnExampleTests.ClaimOf(claim.Split(','))] : [])
            {
                FirstUntried = Traits.Has("untried") ? 1UL : 0,
            };
        }

        public EventReport Run(UserEvent batch)
        {
            if (!IsAlive)
            {
                return new(RunState.Down, []);
            }

            if (Traits.Has("wrong-clock"))
            {
                return Ended(FailureText.Refusal("expired"));
            }

            _version = KeptEntry.LabelOf(batch);
            Record = new(RunMark.Of(batch), RecordState.Running);
            if (Traits.Has("hangs"))
            {
                return new(RunState.Waiting, []);
            }

            bool fails = Traits.Has("fails") || Traits.Value("fails") == _version;
            Record = Record with { State = fails || Traits.Has("fails-check") ? RecordState.Failed : RecordState.Ok };
            if (Traits.Has("gets-newer"))
            {
                Record = Record with { Mark = Record.Mark with { Rollout = new(batch.LamportTime + 100, 1) } };
            }

            if (Traits.Has("then-crashes"))
            {
                Traits = new(["fails-check"]);
            }

            if (Traits.Has("then-stops"))
            {
                Traits = new(["down"]);
            }

            if (fails || batch.Health is null)
            {
                return Ended(fails ? FailureText.Exit(1) : "");
            }

            Record = Record with { HasFailedCheck = Record.State == RecordState.Failed };
            Record = Record with { Failure = Record.State == RecordState.Failed ? HealthWait.NotPassed : "" };
            return new(RunState.Ended, [ResultOf("install", ""), ResultOf(HealthWait.VerdictName, FailureText.Unchecked)]);
        }
    }
}
