using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Deploys.Kept;
using Serf.Primitives;

namespace Serf.Deploys.Alarms;

/// <summary>An unfinished rollout of a kept name. Only the nodes that have seen its batches know that.</summary>
internal sealed record BegunRollout(ByteString Name, ulong Serial)
{
    public static List<BegunRollout> In(KeptTable table) => table.Entries.FindAll(static entry => entry.IsUnfinished)
        .ConvertAll(static entry => new BegunRollout(entry.Name, entry.BegunSerial));

    public static BegunRollout Read(ref VarintReader fields) => new(ByteString.Copy(fields.Text()), fields.Number());

    /// <returns>The status as it would be if its node had seen the batches too.</returns>
    public KeptStatus AddTo(KeptStatus status, List<MemberInfo> members)
    {
        if (status.Name != Name || status.IsUnfinished)
        {
            return status;
        }

        KeptStatus begun = status with { IsUnfinished = true, Serial = Math.Max(status.Serial, Serial) };
        if (status.Versions is [{ } kept, ..])
        {
            return Serial > kept.Serial ? begun : status;
        }

        // The name has been deleted since.
        if (status.Attempt is null && Serial <= status.Serial)
        {
            return status;
        }

        // Without a record, each node that has run the name counts as selected.
        List<KeptNode> nodes = KeptNode.Of(new(Name) { BegunSerial = Serial }, members, static _ => true);
        return begun with { Nodes = nodes, Unselected = [] };
    }

    public void Write(ByteBuffer output)
    {
        Varint.WriteText(Name.Span, output);
        Varint.Write(Serial, output);
    }
}
