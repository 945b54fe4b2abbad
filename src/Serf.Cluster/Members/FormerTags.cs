using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Members;

/// <summary>Tags that a member had between two times of the clock of user events.</summary>
/// <param name="Until">When the tags changed, or when the member began to leave if that was earlier.</param>
internal readonly record struct FormerTags(Tags Tags, ulong From, ulong Until)
{
    /// <summary>
    /// The member's tags matched at the event's time, and have stopped matching at some time since. If the
    /// event reached it only then, it has skipped the event and finds that it has no handler.
    /// </summary>
    public static bool Deselect(List<FormerTags>? all, ClusterMember member, EventTarget? target, ulong time)
    {
        if (target is null || all is null)
        {
            return false;
        }

        bool Selects(Tags tags) => target.Selects(member.Name, tags);
        int index = all.FindIndex(one => one.From <= time && time < one.Until);
        if (index < 0 || !Selects(all[index].Tags))
        {
            return false;
        }

        return !Selects(member.Tags) || all.FindIndex(index, one => !Selects(one.Tags)) >= 0;
    }

    /// <summary>Writes the latest sets of tags.</summary>
    public static void WriteAll(List<FormerTags> all, ByteBuffer output)
    {
        int count = Math.Min(all.Count, Limits.FormerTagsCountMax);
        Varint.Write((ulong)count, output);
        foreach (FormerTags one in all.GetRange(all.Count - count, count))
        {
            Varint.Write(one.From, output);
            Varint.Write(one.Until, output);
            GoneMember.WriteTags(one.Tags, output);
        }
    }

    /// <summary>Reads up to the first damaged set.</summary>
    public static List<FormerTags> ReadAll(ref VarintReader parts)
    {
        List<FormerTags> all = [];
        for (ulong left = parts.Number(Limits.FormerTagsCountMax); left > 0; left--)
        {
            ulong from = parts.Number();
            ulong until = parts.Number();
            if (GoneMember.ReadTags(ref parts) is not { } tags)
            {
                break;
            }

            all.Add(new(tags, from, until));
        }

        return all;
    }
}
