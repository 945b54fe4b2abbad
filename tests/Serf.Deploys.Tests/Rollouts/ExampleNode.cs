using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Deploys.Kept;
using Serf.Deploys.Records;
using Serf.Deploys.Turns;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Deploys.Tests.Rollouts;

/// <summary>A node of an example, which behaves as its traits say. <c>testdata/README.md</c> lists them.</summary>
internal sealed class ExampleNode(string name)
{
    private UserEvent? _batch;
    private RunRecord? _record;
    private string _versionBefore = "";

    public static UserEvent PlainEvent { get; } = new(1, ExampleFleet.Name, null, coalesce: false);

    /// <summary>How <see cref="PlainEvent"/> ends; null unless that runs until the node's batch.</summary>
    public EventReport? PlainReport =>
        Traits.Value("runs-plain") is { } end ? Ended(end == "ok" ? "" : FailureText.Exit(1)) : null;

    public ExampleLine Traits { get; set; } = new([]);

    public UnkeptBatches Unkept { get; } = new();

    /// <summary>The label of its last batch.</summary>
    public string Version => _batch is null ? "" : KeptEntry.LabelOf(_batch);

    /// <summary>When it last started a program.</summary>
    public Instant StartedAt { get; private set; }

    public bool IsAlive => !Traits.Has("down") && !Traits.Has("left") && !Traits.Has("pruned");

    public bool Serves => IsAlive && HasTag;

    public bool HasFailed => ShownRecord is { State: RecordState.Failed };

    public bool ShowsRecord => IsAlive && !Traits.Has("silent") && !Traits.Has("dead");

    public MemberInfo Info => new(ByteString.FromText(name), default, Tags, Status, default)
    {
        Release = ProgramRelease.Current,
        Lifetime = Traits.Has("ephemeral") ? NodeLifetime.Ephemeral : NodeLifetime.Lasting,
        IsExpected = Traits.Has("down") || Traits.Has("listed-down"),
    };

    public RecordAnswer Answer => new(ShownRecord)
    {
        Version = _batch?.Keep is null || Traits.Has("old-record") ? 0 : ContentHash.OfVersion(Traits.Has("other-version") ? PlainEvent : _batch),
        Accepted = Traits.Has("has-accepted") && _record is { Mark: { } last } ? last with { Event = new(last.Event.Time + 1, 1) } : null,
        OffersCheck = ShownRecord is { State: RecordState.Ok } && _batch?.Health is not null && !Traits.Has("old-record"),
        IsStopping = Traits.Has("stopping"),
    };

    private RunRecord? ShownRecord
    {
        get
        {
            if (Traits.Has("no-record"))
            {
                return null;
            }

            if (HasTag && Traits.Has("lost-plain-result"))
            {
                return new(RunMark.Of(PlainEvent), RecordState.Failed) { Failure = FailureText.Interrupted };
            }

            RecordState plainState = Traits.Has("in-check") ? RecordState.Unchecked : RecordState.Running;
            return HasTag && PlainReport is not null ? new(RunMark.Of(PlainEvent), plainState) : _record;
        }
    }

    private bool HasTag => _record is { State: RecordState.Ok } or { IsUnchanged: true };

    private bool FailsCheck => Traits.Has("fails-check") || Traits.Value("fails-check") == Version;

    private MemberStatus Status =>
        IsAlive && !Traits.Has("listed-down") ? MemberStatus.Alive : Traits.Has("left") ? MemberStatus.Left : MemberStatus.Failed;

    private Tags Tags
    {
        get
        {
            List<KeyValuePair<ByteString, ByteString>> tags = [ExampleFleet.Tag("role", Traits.Value("role") ?? "web")];
            if (HasTag && !Traits.Has("no-tag"))
            {
                tags.Add(ExampleFleet.Tag(KeptEntry.TagPrefix + ExampleFleet.Name, Version));
            }
            else if (Traits.Has("old-tag"))
            {
                tags.Add(ExampleFleet.Tag(KeptEntry.TagPrefix + ExampleFleet.Name, _versionBefore));
            }

            if (!HasTag && _record is { State: RecordState.Failed })
            {
                tags.Add(ExampleFleet.Tag(KeptEntry.FailedTag, $"{ExampleFleet.Name}"));
            }
            else if (Traits.Has("fails-other"))
            {
                tags.Add(ExampleFleet.Tag(KeptEntry.FailedTag, "config"));
            }

            return Tags.From([.. tags]);
        }
    }

    public static EventReport Ended(string failure = "") => new(RunState.Ended, [ResultOf("install", failure)]);

    public TurnAnswer AnswerTurns(Instant now)
    {
        TimeSpan time = TimeSpan.FromSeconds((long)Math.Max(Traits.Number("for"), 1));
        if (now >= default(Instant) + time && !Traits.Has("for-ever"))
        {
            return new([]);
        }

        return new(Traits.Value("claim") is { } claim ? [TurnExampleTests.ClaimOf(claim.Split(','))] : [])
        {
            FirstUntried = Traits.Has("untried") ? 1UL : 0,
            RunningDeploy = Traits.Has("blocked") ? new(1, 1) : default,
        };
    }

    public EventReport Fetch()
    {
        if (Traits.Has("dies-fetching"))
        {
            Traits = new(["down"]);
            return new(RunState.Down, []);
        }

        if (Traits.Has("stops-fetching"))
        {
            Traits = new(["stopping"]);
            return Ended(FailureText.Refusal(FailureText.ShuttingDown));
        }

        return Ended(Traits.Has("disk-full") ? "no room" : "");
    }

    public EventReport Run(UserEvent batch, Instant now)
    {
        if (Traits.Has("dead"))
        {
            Traits = new(["down"]);
        }

        if (!IsAlive)
        {
            return new(RunState.Down, []);
        }

        if (Traits.Has("wrong-clock"))
        {
            return Ended(FailureText.Refusal("expired"));
        }

        if (Traits.Value("reports") is { } state)
        {
            return new(Enum.Parse<RunState>(state), []);
        }

        if (Traits.Has("disk-error"))
        {
            return new(RunState.Unknown, [ResultOf("install", FailureText.Unwritable("no room"))]);
        }

        if (_record is { State: RecordState.Running } || Traits.Has("blocked"))
        {
            return Ended(FailureText.Refusal(FailureText.OlderRolloutRuns));
        }

        // After a pause, a failed check takes the tag as after a run.
        bool isSkipped = batch is { Details.IsForced: false } && HasTag && Version == KeptEntry.LabelOf(batch);
        bool serves = HasTag && Traits.Value("runs-plain") != "fails";
        bool hasPremise = batch.Plan?.HasPremiseFor(batch.Target!, Info.Name) == true && !Traits.Has("ignores-premise");
        if (Traits.Has("always-serves") || (hasPremise && !isSkipped && (serves || _record is null)))
        {
            return Ended(FailureText.Refusal(FailureText.InService));
        }

        bool keepsTag = isSkipped && (_record!.IsUnchanged || _batch!.Rollout != batch.Rollout);
        _versionBefore = Version;
        _batch = batch;
        _record = new(RunMark.Of(batch), RecordState.Running) { IsUnchanged = keepsTag };
        EventReport report = (isSkipped ? null : FailCommand(now)) ?? Check();
        ChangeAfterRun();
        ChangeTraits("then");
        return report;
    }

    /// <summary>Runs the check of its version for a <see cref="CheckRequest"/>.</summary>
    public EventReport AnswerCheck()
    {
        if (Traits.Has("wrong-clock"))
        {
            return Ended(FailureText.Refusal("expired"));
        }

        if (Traits.Has("never-passes"))
        {
            return Ended(RunOutcome.LimitText(30_000));
        }

        if (Traits.Has("refuses-check"))
        {
            return Ended(FailureText.Refusal("the key is not in run_signers"));
        }

        if (Traits.Has("lacks-check"))
        {
            return Ended(FailureText.Exit(127));
        }

        return Ended(FailsCheck ? FailureText.Exit(1) : "");
    }

    /// <summary>Whether a batch of this version would succeed now.</summary>
    public bool CanPass(string version)
    {
        string[] faults = ["fails", $"fails={version}", "fails-check", "never-passes", "hangs", "crashes"];
        return IsAlive && !Array.Exists(faults, Traits.Has);
    }

    /// <returns>The failure of a <c>-before</c>; empty for none.</returns>
    public string Migrate()
    {
        if (Traits.Has("migrates"))
        {
            Traits = new([]);
            return FailureText.BehindMigration;
        }

        return Traits.Has("fails") ? FailureText.Exit(1) : "";
    }

    public void CatchUp(UserEvent kept, Instant now)
    {
        _ = Run(kept, now);
        _record = _record! with { Mark = _record.Mark with { Origin = RunOrigin.CatchUp } };
    }

    /// <summary>Takes the traits that the trait with this key lists, if it has one.</summary>
    public void ChangeTraits(string key)
    {
        if (Traits.Value(key) is { } traits)
        {
            Traits = new(traits.Split('+'));
        }
    }

    private static HandlerResult ResultOf(string command, string failure) =>
        new(command, 1, failure, default, 0, [], IsOver: true);

    /// <returns>Null if the command succeeds.</returns>
    private EventReport? FailCommand(Instant now)
    {
        StartedAt = now;
        if (Traits.Has("hangs"))
        {
            return new(RunState.Waiting, []);
        }

        _record = _record! with { State = RecordState.Failed };
        if (Traits.Has("crashes"))
        {
            Traits = new(["down"]);
            return new(RunState.Down, []);
        }

        return Traits.Has("fails") || Traits.Value("fails") == Version ? Ended(FailureText.Exit(1)) : null;
    }

    private EventReport Check()
    {
        _record = _record! with { State = RecordState.Ok };
        if (_batch!.Health is null)
        {
            return Ended();
        }

        if (FailsCheck)
        {
            _record = _record with { State = RecordState.Failed, HasFailedCheck = true, Failure = HealthWait.NotPassed };
        }
        else if (Traits.Has("never-passes") || Traits.Has("then-leaves"))
        {
            _record = _record with { State = RecordState.Unchecked };
        }

        return new(RunState.Ended, [ResultOf("install", ""), ResultOf(HealthWait.VerdictName, FailureText.Unchecked)]);
    }

    private void ChangeAfterRun()
    {
        if (Traits.Has("gets-newer"))
        {
            _record = _record! with { Mark = _record.Mark with { Rollout = new(_batch!.LamportTime + 100, 1) } };
        }
        else if (Traits.Has("gets-older"))
        {
            _record = _record! with { Mark = _record.Mark with { Rollout = new(1, 1) } };
        }
        else if (Traits.Has("then-crashes"))
        {
            Traits = new(["fails-check"]);
        }
        else if (Traits.Has("then-stops"))
        {
            Traits = new(["down"]);
        }
        else if (Traits.Has("then-leaves"))
        {
            Traits = new([.. Traits.Words, "left"]);
        }
    }
}
