using System;
using System.Buffers.Text;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Marks;

/// <summary>
/// What a batch tells the nodes about its rollout (<c>docs/protocol/rollouts.md#batches</c>). Like
/// <see cref="RolloutMark"/> it is a filter that matches anything, so a signature covers it.
/// </summary>
/// <param name="NodeCount">The nodes that the rollout is for.</param>
/// <param name="Health">Null if the end of the run decides.</param>
internal sealed record BatchPlan(int NodeCount, HealthWait? Health)
{
    public static ByteString TagName { get; } = ByteString.FromText("\0plan");

    /// <summary>The time between two batches. The rollout has not stopped just because so much has passed.</summary>
    public int PauseSeconds { get; init; }

    /// <summary>
    /// One bit for each name of the batch, set if the client counts that node as not in service. Empty if none is set.
    /// </summary>
    public ByteString Premise { get; init; }

    public ByteString TagValue
    {
        get
        {
            using ByteBuffer fields = new();
            Varint.Write((ulong)NodeCount, fields);
            bool hasPause = PauseSeconds > 0 || !Premise.IsEmpty;
            if (Health is not null || hasPause)
            {
                (Health ?? new("", NodeReturn.None, TimeSpan.Zero)).Write(fields);
            }

            if (hasPause)
            {
                Varint.Write((ulong)PauseSeconds, fields);
            }

            if (!Premise.IsEmpty)
            {
                Varint.WriteText(Premise.Span, fields);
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
                Premise = fields.Rest.IsEmpty ? default : ByteString.Copy(fields.Text()),
            };
        }

        return !fields.IsDamaged && plan.TagValue == value ? plan : null;
    }

    /// <returns>The <see cref="Premise"/> with these bits.</returns>
    public static ByteString BitsOf(List<bool> flags)
    {
        byte[] bits = new byte[(flags.LastIndexOf(true) + 8) / 8];
        for (int index = 0; index < flags.Count; index++)
        {
            if (flags[index])
            {
                bits[index / 8] |= (byte)(1 << (index % 8));
            }
        }

        return ByteString.Copy(bits);
    }

    /// <summary>Whether the client counts this node of the batch as not in service.</summary>
    public bool HasPremiseFor(EventTarget batch, ByteString node)
    {
        for (int index = 0; index < Math.Min(batch.Nodes.Count, 8 * Premise.Length); index++)
        {
            if (batch.Nodes[index] == node)
            {
                return (Premise.Span[index / 8] & (1 << (index % 8))) != 0;
            }
        }

        return false;
    }
}
