using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Deploys.Kept;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Wire.Messages;

namespace Serf.Deploys.Rollouts;

/// <summary>Checks before any change that a version's tag has room, and that its files go where they may.</summary>
internal sealed class PlacementReview(IProgressReporter reporter, UserEvent version)
{
    private readonly KeyValuePair<ByteString, ByteString> _tag = new(
        ByteString.FromText(KeptEntry.TagPrefix + version.Name), ByteString.FromText(KeptEntry.LabelOf(version)));

    /// <exception cref="RolloutRefusedException">A node could not show the version.</exception>
    public void CheckTagRoom(List<RpcMember> selected)
    {
        List<RpcMember> tight = selected.FindAll(one => MemberSelection.IsAlive(one) && !KeptEntry.Fits(WithTag(one)));
        if (tight.FindAll(one => !CanMakeRoom(one)) is [_, ..] full)
        {
            throw new RolloutRefusedException(
                $"no room for the tag {_tag.Key} on {NamesOf(full)}: "
                + $"it needs the tags to be within {KeptEntry.TagsSizeMax} bytes. Nothing was sent");
        }

        if (tight.Count > 0)
        {
            reporter.Progress($"Warning: the tags of {NamesOf(tight)} lack room, and will show shortened versions");
        }
    }

    /// <summary>The files of a new version pass through the client's agent, wherever they may stay.</summary>
    public void MentionUploadThrough(RpcMember entry)
    {
        if (version is { Files: not null, Details.HasSpareCopies: false } && !version.Suits(entry.Tags))
        {
            reporter.Progress(
                $"Warning: the files pass through {MemberSelection.NameOf(entry)}, which is not selected, and which "
                + "deletes them after the deploy. To avoid that, connect to a selected server");
        }
    }

    private static string NamesOf(List<RpcMember> members) => NameList.Of(members.ConvertAll(MemberSelection.NameOf));

    private Tags WithTag(RpcMember member) => Tags.From([.. member.Tags.Entries, _tag]);

    private bool CanMakeRoom(RpcMember member)
    {
        // A name keeps its room after a failure too, whatever its next label is.
        string[] failed = member.Tags[ByteString.FromText(KeptEntry.FailedTag).Span].ToString().Split(',');
        bool hasRoom = !member.Tags[_tag.Key.Span].IsEmpty || Array.IndexOf(failed, version.Name.ToString()) >= 0;
        return hasRoom || KeptTagList.FitsShortened(WithTag(member));
    }
}
