using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Results;
using Serf.Deploys.Rollouts;
using Serf.Deploys.Rollouts.Verdicts;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Tests.Rollouts;

/// <summary>Runs one command of an example with the production planners, through the agent of the node a.</summary>
internal sealed class ExampleClient(ExampleFleet fleet, ExampleLine line) : IRolloutReporter
{
    private static readonly ClientFacts _facts = new("a", Cluster: default, WallTime: 10, Random: 5);

    // Null unless a kept rollout has begun.
    private RolloutFacts? _result;

    private KeptVerdict? Verdict => _result is null ? null : new(_result, new ExampleCommands(line.Value("-expect")), width: null);

    private Expectation? Expected => Expectation.TryParse(line.Value("-expect") ?? "", out Expectation given) ? given : null;

    /// <returns>How the command has ended.</returns>
    public string Run()
    {
        try
        {
            return line.Command is "event" or "run" ? RunPlain() : RunKept(new(ExampleFleet.Name, fleet.Status, this));
        }
        catch (RolloutRefusedException refusal)
        {
            _result = _result is null ? null : _result with { Refusal = refusal.Message };
            return "refused: " + refusal.Message;
        }
    }

    /// <summary>After <see cref="Run"/>: does the rollback that <c>-auto-rollback</c> asks for.</summary>
    /// <returns>The verdict, as a log has it.</returns>
    public List<string> Conclude()
    {
        if (!line.Has("-auto-rollback") || _result is not { End: RolloutEnd.Failed, Status.Versions: [{ } kept, ..] })
        {
            return Verdict?.Lines() ?? [];
        }

        ExampleClient back = new(fleet, new(["rollback", $"to={kept.Label}", .. line.Words[2..]]));
        fleet.Output.Add(back.Run());
        return Verdict!.LinesAfter(back.Verdict);
    }

    void IProgressReporter.Progress(string text)
    {
        if (text.StartsWith("Warning: no other server", StringComparison.Ordinal))
        {
            fleet.Output.Add("warn of the last server");
        }

        if (text.StartsWith("Warning: an earlier try", StringComparison.Ordinal))
        {
            fleet.Output.Add("warn of a crash");
        }

        if (text.StartsWith("Warning: -expect", StringComparison.Ordinal))
        {
            fleet.Output.Add("warn of -expect");
        }
    }

    void IProgressReporter.Hint(string text)
    {
        if (text.StartsWith("-pause has no effect", StringComparison.Ordinal))
        {
            fleet.Output.Add("warn of the pause");
        }
    }

    void IRolloutReporter.Missing(List<string> nodes, bool hasRemedy)
    {
    }

    void IRolloutReporter.Unchanged(string node) => fleet.Output.Add("unchanged " + node);

    void IRolloutReporter.Returned(string node) => fleet.Output.Add("returned " + node);

    void IRolloutReporter.Checked(string node, bool isCutOff) => fleet.Output.Add("checked " + node);

    private static string EndOf(RolloutStop? stop, bool hasSucceeded = true)
    {
        if (stop is not null)
        {
            return $"stopped: {stop.Reason}";
        }

        return hasSucceeded ? "ok" : "failed";
    }

    private string RunPlain()
    {
        WantedVersion version = NewVersion();
        RolloutPlanner batches = RunBatches(OptionsOf(version, version.Target, Expectation.All));
        if (batches is { HasSucceeded: false, HasConflict: false } && batches.Place() is { } place)
        {
            IEnumerable<string> flags = place.Exceptions.Select(static one => (one.IsIncluded ? " -also=" : " -skip=") + one.Node);
            fleet.Output.Add($"resume with -after={place.After}{string.Concat(flags)}");
        }

        return EndOf(batches.Stop, batches.HasSucceeded);
    }

    private string RunKept(KeptPlanner kept)
    {
        if (line.Command == "delete")
        {
            DoSteps(kept.Delete(_facts));
            return EndOf(kept.Stop);
        }

        if (line.Has("missing-file"))
        {
            DoSteps(kept.ReportFailure(line.Words[1], _facts));
            return "failed";
        }

        VersionChoice choice = new(fleet.Status, isOwn: static _ => false, this)
        {
            ReadClaims = () => [.. fleet.Nodes.SelectMany(node => node.AnswerTurns(fleet.Now).Claims)],
        };
        WantedVersion? version = line.Command switch
        {
            "deploy" or "keep" => NewVersion() with { Before = line.Has("-before") ? "migrate" : "" },
            "sign" => choice.ToRepeat(line.Words[1], EventTarget.Of([], [])),
            _ => choice.ToRollBack(line.Value("to"), fleet.Members),
        };
        if (version is null)
        {
            return "nothing to do";
        }

        version = version with { Details = WithFlags(version.Details) };
        DoSteps(kept.Plan(version, _facts));
        DoSteps(kept.Begin());
        _result = RolloutFacts.Of(RolloutEnd.Stopped, kept, batches: null);
        RolloutPlanner batches = RunBatches(OptionsOf(version, kept.Target, KeptPlanner.Expectation) with
        {
            HasBefore = kept.Before.Length > 0,
            IsWayBack = version.IsWayBack,
            IsAutomatic = line.Command == "rollback" && line.Has("-auto-rollback"),
            KeptExpectation = KeptPlanner.GuardOf(line.Value("-batch") is not null, Expected),
        }, kept);
        if (batches.HasLostTie)
        {
            fleet.Output.Add("lose a tie");
        }

        DoSteps(batches.MayKeep ? kept.Keep(batches) : kept.SurveyFailure(batches, line.Command != "rollback" && line.Has("-auto-rollback")));
        RolloutEnd success = kept.IsTrial ? RolloutEnd.TrialPassed : RolloutEnd.Repaired;
        _result = RolloutFacts.Of(batches.HasSucceeded ? success : RolloutEnd.Failed, kept, batches);
        string end = EndOf(batches.Stop ?? kept.Stop, batches.HasSucceeded);
        return new ExpectAdvice(_result).AfterExplanation() is [_, ..] advice ? $"{end}, with the advice {advice.Split(' ')[^1]}" : end;
    }

    private KeptDetails WithFlags(KeptDetails details) => details with
    {
        Batch = line.Value("-batch") ?? details.Batch,
        IsForced = line.Has("-force"),
        Pause = line.Value("-pause") is null ? details.Pause : TimeSpan.FromSeconds((long)line.Number("-pause")),
    };

    private WantedVersion NewVersion()
    {
        EventTarget target = EventTarget.Of(
            line.Value("-node") is { } node ? [.. node.Split(',').Select(ByteString.FromText)] : [],
            line.Value("-tag") is { } role ? [ExampleFleet.Tag("role", role)] : []);
        if (line.Command is not ("event" or "keep"))
        {
            target = target.With(new RemoteCommand(60));
        }

        if (line.Has("-file"))
        {
            target = target.With(new EventFiles(new ByteString(new byte[32])));
        }

        NodeReturn awaited = line.Has("-restart") ? NodeReturn.Restart : NodeReturn.None;

        // The versions of a deploy differ only by their labels.
        return new(ByteText.ToBytes(line.Command == "deploy" ? "install" : line.Words[1]), target, new()
        {
            Label = line.Words[1],
            Batch = line.Value("-batch") ?? "100%",
            Pause = TimeSpan.FromSeconds((long)line.Number("-pause")),
            Health = line.Has("-check") ? new("check", awaited, TimeSpan.FromMinutes(1)) : null,
        });
    }

    private RolloutOptions OptionsOf(WantedVersion version, EventTarget target, Expectation byDefault) =>
        new(ExampleFleet.Name, target, version.Payload, NodeCount.Parse(version.Details.Batch)!.Value)
        {
            Expectation = Expected ?? byDefault,
            FailureCountMax = NodeCount.Parse(line.Value("-failures") ?? ""),
            Pause = version.Details.Pause,
            Health = version.Details.Health,
            Skip = line.Value("-skip")?.Split(',') ?? [],
            Overlaps = line.Has("-overlap"),
            EntryNode = _facts.EntryNode,
        };

    private RolloutPlanner RunBatches(RolloutOptions options, KeptPlanner? kept = null)
    {
        TargetSelection selection = new(options.Target);
        RolloutPlanner planner = new(options, selection, fleet.Members, number: 1, this);
        while (planner.Next(fleet.Now) is { } step)
        {
            if (line.Has("interrupted") && step is SleepStep sleep && sleep.Time == options.Pause)
            {
                planner.Abandon(mayHaveSent: false);
                break;
            }

            fleet.Do(step is KeepEarlyStep ? kept!.EarlyRecord(planner) : step, options.Payload);
            planner.Verify();
        }

        return planner;
    }

    private void DoSteps(IEnumerable<RolloutStep> steps)
    {
        StepSequence sequence = new(steps);
        while (sequence.Next() is { } step)
        {
            fleet.Do(step, payload: null);
        }
    }
}
