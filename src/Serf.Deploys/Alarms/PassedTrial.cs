using System;
using Serf.Cluster;
using Serf.Deploys.Kept;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Alarms;

/// <summary>A deploy that has succeeded without being kept (<c>docs/protocol/alarms.md#trials</c>).</summary>
/// <param name="Time">When it began, in milliseconds since 1970.</param>
internal sealed record PassedTrial(ByteString Name, ulong Serial, string Label, long Time)
{
    public static PassedTrial Of(UserEvent attempt) =>
        new(attempt.Name, attempt.Keep!.Serial, KeptEntry.LabelOf(attempt), attempt.Details?.Time ?? 0);

    public static PassedTrial Read(ref VarintReader fields) => new(
        ByteString.Copy(fields.Text()), fields.Number(), ByteText.FromBytes(fields.Text()),
        (long)fields.Number(long.MaxValue / 2));

    /// <summary>A time far in the future is from a wrong clock, and must not hide a forgotten trial.</summary>
    public bool IsOverdue(long now) => Math.Abs(now - Time) > TimeSpan.MillisecondsPerDay;

    /// <summary>A tag adds a hash to a label that another version has too.</summary>
    public bool IsOn(KeptNode node) => node.State == KeptNode.Differs
        && (node.Version == Label || node.Version.StartsWith(Label + "#", StringComparison.Ordinal));

    public void Write(ByteBuffer output)
    {
        Varint.WriteText(Name.Span, output);
        Varint.Write(Serial, output);
        Varint.WriteText(ByteText.ToBytes(Label), output);
        Varint.Write((ulong)Time, output);
    }
}
