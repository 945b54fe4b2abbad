using System;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cluster.Marks;

/// <summary>What must start anew after a run.</summary>
internal enum NodeReturn : byte
{
    None,
    Restart,
    Reboot,
}

/// <summary>What a node must show after its run before that counts (<c>docs/protocol/rollouts.md#checks</c>).</summary>
/// <param name="Check">A command for the shell that must succeed; empty for none.</param>
/// <param name="Timeout">The time for the return and the check together.</param>
internal sealed record HealthWait(string Check, NodeReturn Return, TimeSpan Timeout)
{
    public const int CheckSizeMax = 400;

    /// <summary>In the result that ends a wait, this stands for the command. No program has such a name.</summary>
    public const string VerdictName = "-check";

    public const string NotPassed = "check not passed";
    public const string NotBack = "not back";

    public static TimeSpan TimeoutMax => TimeSpan.FromDays(365);

    /// <summary>The longest run of the check.</summary>
    public static TimeSpan TryTimeMax => TimeSpan.FromSeconds(30);

    /// <summary>The last try gets this time, however little of the timeout is left.</summary>
    public static TimeSpan TryTimeMin => TimeSpan.FromSeconds(2);

    public bool AwaitsReturn => Return != NodeReturn.None;

    /// <summary>The state of a node whose agent or machine has not started anew.</summary>
    public string NotReturned => Return == NodeReturn.Reboot ? "has not rebooted" : "has not restarted";

    /// <summary>Whether the start of another agent is the return that is expected.</summary>
    public bool IsReturn(bool hasRebooted) =>
        Return == NodeReturn.Restart || (Return == NodeReturn.Reboot && hasRebooted);

    /// <summary>The time for a try of the check, in whole seconds.</summary>
    public static TimeSpan TryTimeOf(TimeSpan left) => TimeSpan.FromSeconds(
        Math.Ceiling(Math.Clamp(left.TotalSeconds, TryTimeMin.TotalSeconds, TryTimeMax.TotalSeconds)));

    /// <summary>Turns a state such as <c>not back (no answer)</c> into the failure at the timeout.</summary>
    public string AtTimeout(string state)
    {
        int detail = state.IndexOf(" (", StringComparison.Ordinal);
        return state.Insert(detail < 0 ? state.Length : detail, " after " + GoDuration.ToText(Timeout));
    }

    /// <summary>Such as <c>up to 10m0s for web1 to reboot and pass the check</c>.</summary>
    public string Describe(string nodes)
    {
        string back = Return == NodeReturn.Reboot ? "reboot" : "restart the agent";
        string goal = (AwaitsReturn, Check.Length > 0) switch
        {
            (true, true) => back + " and pass the check",
            (true, false) => back,
            _ => "pass the check",
        };
        return $"up to {GoDuration.ToText(Timeout)} for {nodes} to {goal}";
    }

    /// <returns>Null for the timeout 0, and for a check that no client would send.</returns>
    public static HealthWait? Read(ref VarintReader fields)
    {
        NodeReturn awaited = (NodeReturn)fields.Number((ulong)NodeReturn.Reboot);
        ulong milliseconds = fields.Number((ulong)TimeoutMax.TotalMilliseconds);
        ReadOnlySpan<byte> check = fields.Text();
        if (milliseconds == 0 || check.Length > CheckSizeMax || check.Contains((byte)0))
        {
            return null;
        }

        return new(ByteText.FromBytes(check), awaited, TimeSpan.FromMilliseconds((long)milliseconds));
    }

    public void Write(ByteBuffer output)
    {
        Varint.Write((ulong)Return, output);
        Varint.Write((ulong)Math.Ceiling(Timeout.TotalMilliseconds), output);
        Varint.WriteText(ByteText.ToBytes(Check), output);
    }
}
