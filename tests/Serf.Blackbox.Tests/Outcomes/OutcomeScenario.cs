using System;
using System.Linq;

namespace Serf.Blackbox.Outcomes;

/// <summary>When a fault begins, relative to the first command of its round.</summary>
public enum Moment
{
    Before,
    During,
    After,
}

/// <summary>The outline of a round.</summary>
public sealed record OutcomeScenario(
    RequestKind Kind, (FaultKind Kind, Moment Moment)[] Faults, bool HasRival = false, bool HasSignal = false,
    bool IsCommand = false)
{
    /// <summary>The first round of each cluster, so that even a short run meets the likeliest false successes.</summary>
    public static OutcomeScenario[] Openings { get; } =
    [
        new(RequestKind.Job, [], HasRival: true),
        new(RequestKind.Event, [], HasRival: true),
        new(RequestKind.Rollout, [], HasRival: true),
        new(RequestKind.Rollout, [], HasSignal: true),
        new(RequestKind.Rollout, [(FaultKind.Crash, Moment.Before), (FaultKind.OperatorRestart, Moment.Before)]),
        new(RequestKind.Rollout, [], HasRival: true, IsCommand: true),
        new(RequestKind.Rollout, [], HasSignal: true, IsCommand: true),
        new(RequestKind.Query, [(FaultKind.Crash, Moment.Before)]),
        new(RequestKind.Event, [(FaultKind.Leave, Moment.After)]),
        new(RequestKind.Event, [(FaultKind.Newcomer, Moment.Before)]),
    ];

    public static OutcomeScenario Draw(Random chance)
    {
        Moment[] moments = [Moment.Before, Moment.Before, Moment.Before, Moment.During, Moment.During, Moment.After];
        (FaultKind, Moment)[] faults = [.. OutcomeFaults.Draw(chance).Select(fault => (fault, chance.Pick(moments)))];
        RequestKind kind = chance.Next(9) switch
        {
            < 4 => RequestKind.Event,
            < 7 => RequestKind.Rollout,
            7 => RequestKind.Query,
            _ => RequestKind.Job,
        };
        bool hasRival = kind != RequestKind.Query && chance.Next(faults.Length == 0 ? 2 : 5) == 0;
        bool hasSignal = !hasRival && chance.Next(kind is RequestKind.Rollout or RequestKind.Query ? 4 : 12) == 0;
        return new OutcomeScenario(kind, faults, hasRival, hasSignal, kind == RequestKind.Rollout && chance.Next(2) == 0);
    }
}
