using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Deploys.Records;

namespace Serf.Deploys.Rollouts;

/// <summary>The hybrid logical clock of the rollouts of a kept name (<c>docs/protocol/kept.md#events</c>).</summary>
internal static class KeptSerial
{
    // While serials are ahead of the clocks, two clients that begin together would otherwise choose the same one.
    private const ulong StepMax = 1000;

    /// <summary>
    /// A serial above all that the live nodes have seen. The clock only orders it after those that none of them knows.
    /// </summary>
    /// <param name="ofAgent">The highest serial that the client's agent has seen; 0 for none.</param>
    /// <param name="wallTime">The client's clock, in milliseconds since 1970.</param>
    /// <param name="random">Any random number.</param>
    public static ulong Next(ulong ofAgent, IEnumerable<RecordAnswer> answers, long wallTime, ulong random)
    {
        ulong known = answers.Select(static answer => answer.KeptSerial).Append(ofAgent).Max();
        ulong now = (ulong)Math.Max(wallTime, 0);
        return now > known ? now : known + 1 + (random % StepMax);
    }
}
