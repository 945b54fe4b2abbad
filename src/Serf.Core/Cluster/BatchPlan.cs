using System;
using System.Buffers.Text;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// What a batch tells the nodes about its rollout (<c>docs/protocol/rollouts.md#batches</c>). Like
/// <see cref="RolloutMark"/> it is a filter that matches anything: a signature covers it, and earlier releases run the
/// batch without it.
/// </summary>
/// <param name="NodeCount">The nodes that the rollout is for.</param>
/// <param name="Health">Null if the end of the run decides.</param>
internal sealed record BatchPlan(int NodeCount, HealthWait? Health)
{
    public static ByteString TagName { get; } = ByteString.FromText("\0plan");

    /// <summary>The time between two batches. The rollout has not stopped just because so much has passed.</summary>
    public int PauseSeconds { get; init; }

    public ByteString TagValue
    {
        get
        {
            using ByteBuffer fields = new();
            Varint.Write((ulong)NodeCount, fields);
            if (Health is not null || PauseSeconds > 0)
            {
                (Health ?? new("", NodeReturn.None, TimeSpan.Zero)).Write(fields);
            }

            if (PauseSeconds > 0)
            {
                Varint.Write((ulong)PauseSeconds, fields);
            }

            return ByteString.FromText("^|" + Base64Url.EncodeToString(fields.Written));
        }
    }

    /// <summary>The bytes that it takes in an event. They do not count toward the event's size.</summary>
    public int Size => TagName.Length + TagValue.Length + 3;

    /// <returns>Null if the value is not valid.</returns>
    public static BatchPlan? Parse(ByteString value)
    {
        if (!value.Span.StartsWith("^|"u8) || !Base64Url.IsValid(value.Span[2..]))
        {
            return null;
        }

        VarintReader fields = new(Base64Url.DecodeFromUtf8(value.Span[2..]));
        BatchPlan plan = new((int)fields.Number(int.MaxValue), Health: null);
        if (!fields.Rest.IsEmpty)
        {
            plan = plan with
            {
                Health = HealthWait.Read(ref fields),
                PauseSeconds = fields.Rest.IsEmpty ? 0 : (int)fields.Number(int.MaxValue),
            };
        }

        return !fields.IsDamaged && plan.TagValue == value ? plan : null;
    }
}
