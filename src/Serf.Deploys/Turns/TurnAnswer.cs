using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Deploys.Records;
using Serf.Primitives;

namespace Serf.Deploys.Turns;

/// <summary>A node's answer to <see cref="RecordProbe.Turns"/> (<c>docs/protocol/turns.md#answers</c>).</summary>
/// <param name="Claims">Its own, and those of its clients. The last ones are left out if they do not fit.</param>
internal sealed record TurnAnswer(List<TurnClaim> Claims)
{
    private const string ResultName = "-turns";
    private const ulong FormatVersion = 1;

    /// <summary>The deploy whose command runs on the node; the default for none.</summary>
    public EventId RunningDeploy { get; init; }

    /// <summary>The lowest first serial of the deploys whose first try the node has not ended; 0 for none.</summary>
    public ulong FirstUntried { get; init; }

    /// <returns>Null if the node's release takes no turns, or the answer is not whole.</returns>
    public static TurnAnswer? In(string node, IReadOnlyList<HandlerResult> results)
    {
        if (results is not [{ Command: ResultName, IsShortened: false } result])
        {
            return null;
        }

        VarintReader fields = new(result.Output);
        if (fields.Number() != FormatVersion)
        {
            return null;
        }

        TurnAnswer answer = new([])
        {
            RunningDeploy = new(fields.Number(), fields.Number()),
            FirstUntried = fields.Number(),
        };
        while (!fields.Rest.IsEmpty)
        {
            if (TurnClaim.Read(fields.Text()) is { } claim)
            {
                answer.Claims.Add(claim with { Node = node });
            }
        }

        return fields.IsDamaged ? null : answer;
    }

    public HandlerResult ToResult()
    {
        const int LengthSize = 2;
        using ByteBuffer output = new();
        Varint.Write(FormatVersion, output);
        Varint.Write(RunningDeploy.Time, output);
        Varint.Write(RunningDeploy.Hash, output);
        Varint.Write(FirstUntried, output);
        foreach (byte[] claim in Claims.ConvertAll(static one => one.ToBytes()))
        {
            if (output.Length + LengthSize + claim.Length <= Limits.RunOutputSizeMax)
            {
                Varint.WriteText(claim, output);
            }
        }

        return new HandlerResult(ResultName, 1, "", default, 0, output.Written.ToArray(), IsOver: true);
    }
}
