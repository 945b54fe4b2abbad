using System;
using System.Globalization;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Linux.Processes;

namespace Serf.Deploys.Agent;

/// <summary>Tells the program of a kept version why it runs, and for which rollout.</summary>
internal sealed record DeployStep(string Cause, ulong Serial)
{
    public const string Variable = "SERF_DEPLOY_STEP";

    private const string Batch = "batch";
    private const string CatchUp = "catch-up";
    private const string Rollback = "rollback";

    public bool IsRollback => Cause == Rollback;

    /// <summary>The version is run again, and nobody has just chosen its files.</summary>
    public bool IsReplay => Cause != Batch;

    /// <returns>The value of the variable; null for an event that is not kept.</returns>
    public static string? TextOf(UserEvent user) => user switch
    {
        { Keep: { } mark, Details.IsRollback: true } => $"{Rollback} {mark.Serial}",
        { Keep: { Step: KeepStep.Record } mark } => $"{CatchUp} {mark.Serial}",
        { Keep: { } mark } => $"{Batch} {mark.Serial}",
        _ => null,
    };

    /// <returns>Null unless a kept version has started this process.</returns>
    public static DeployStep? OfThisProcess(Func<string, string?> environment)
    {
        // sudo drops the variables.
        const string Mark = "SERF_SELF_NAME";
        string? text =
            environment(Mark) is null ? ProcessTable.VariableOfAncestor(Mark, Variable) : environment(Variable);
        return text?.Split(' ') is [string cause, string number]
            && ulong.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out ulong serial)
                ? new(cause, serial)
                : null;
    }
}
