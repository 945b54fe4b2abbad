using System;
using System.Linq;
using Serf.Cluster.Results;
using Serf.Deploys.Rollouts.Verdicts;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Kept;

/// <summary>A command line of <c>serf deploy</c> or <c>serf rollback</c>. It also writes those that its verdict names.</summary>
/// <param name="Version">Null for none.</param>
internal sealed record TypedCommand(bool IsRollback, string? Version) : INextCommands
{
    /// <summary>It has the version's command and files, so the version need not be remembered.</summary>
    public bool IsWhole { get; init; }

    public bool IsForced { get; init; }

    public bool RollsBack { get; init; }

    /// <summary>Null without <c>-expect</c>.</summary>
    public Expectation? Expected { get; init; }

    /// <param name="name">The kept name that the line must be about.</param>
    public static TypedCommand Parse(string line, string name)
    {
        string[] words = line.Split(' ');
        string[] flags = [.. words.Skip(2).TakeWhile(static word => word.StartsWith('-'))];
        string[] arguments = words[(2 + flags.Length)..];
        bool isValid = words[1] is "deploy" or "rollback" && arguments.Length is 1 or 2 && arguments[0] == name;
        Scenarios.Require(isValid ? null : $"'{line}' neither deploys {name} nor rolls it back");
        TypedCommand command = new(words[1] == "rollback", arguments.ElementAtOrDefault(1));
        return flags.Aggregate(command, static (typed, flag) => typed.With(flag));
    }

    public TypedCommand With(string flag) => flag.Split('=') switch
    {
        ["-force"] => this with { IsForced = true },
        ["-expect", string value] when Expectation.TryParse(value, out Expectation goal) => this with { Expected = goal },
        _ => throw new ArgumentException($"a simulated client has no flag {flag}", nameof(flag)),
    };

    public string Quote(string word) => word;

    public string TagFlag(string tag, string filter) => $"-tag={tag}={filter}";

    public string Deploy(string arguments) => $"serf deploy {arguments}";

    public string Rollback(string arguments) => $"serf rollback {arguments}";

    public string SameRollback(string arguments) =>
        Rollback(Expected is { IsShare: false } goal ? $"-expect={goal.Number} {arguments}" : arguments);

    public string Kept(string name) => $"serf kept {name}";

    public string History(string id) => $"serf history -id={id}";
}
