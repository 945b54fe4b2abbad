using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Members;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Files;

/// <summary>
/// Chooses the version of a manifest by the releases of the members (<c>docs/protocol/files.md#versions</c>).
/// </summary>
/// <param name="isAgentOld">The agent that takes the upload reads only version 1.</param>
internal sealed class ManifestReaders(List<RpcMember> members, bool isAgentOld, bool isCommand)
{
    private const uint ReadByAll = 0b000_100_100;

    /// <summary>Version 1 is used if some member needs it, and it does these files no harm.</summary>
    public bool OmitsModes(List<ManifestEntry> files) =>
        (isAgentOld || members.Exists(MayBeOld)) && files.TrueForAll(file => ObstacleOf(file) is null);

    /// <returns>Null, or a file that the agent or a selected member cannot take, and why.</returns>
    public (string Name, string Reason)? Refusal(FileManifest manifest, EventTarget target)
    {
        // Releases that know no files at all are named by the agent.
        List<string> names = members
            .FindAll(member => ReleaseOf(member) is { IsSupported: true, KnowsFormatsOf119: false }
                && (member.Status != MemberStatus.Left.Label() || member.IsExpected || target.Names(member.Name))
                && (target.IsEverybody || target.Selects(member.Name, member.Tags)))
            .ConvertAll(static member => $"{member.Name} ({member.Release})");
        if ((names.Count == 0 && !isAgentOld)
            || manifest.Files.Find(one => ObstacleOf(one) is not null) is not { } file)
        {
            return null;
        }

        string readers = names.Count > 0 ? NameList.Of(names) : "the agent that this command connects to";
        return (file.Name, $"it needs Serf.Native 1.19 or later on {readers}. {ObstacleOf(file)}");
    }

    private static ProgramRelease ReleaseOf(RpcMember member) => ProgramRelease.Parse(member.Release ?? "");

    // The release of a member that is down may be unknown. It gets an event at its return, but no command.
    // Earlier releases have no lifetime.
    private bool MayBeOld(RpcMember member) => ReleaseOf(member) is { KnowsFormatsOf119: false } release
        && (release.IsKnown || member.Lifetime == NodeLifetime.Unspecified)
        && (release.IsKnown || !isCommand || member.Status == MemberStatus.Alive.Label());

    private string? ObstacleOf(ManifestEntry file)
    {
        if (!FileManifest.IsNameOfVersion1(file.Name))
        {
            return "Earlier releases take only names of ASCII letters, digits and ._+~- that begin with a letter, a "
                + "digit or _. Upgrade, or rename the file";
        }

        // Without a mode, only the agent's user can read the file of a handler.
        return isCommand && (file.Mode & ReadByAll) is not (null or ReadByAll)
            ? "Earlier releases would let other users read this private file. Upgrade, put it into an archive that "
                + "keeps its mode, or run chmod a+r on it if it is no secret"
            : null;
    }
}
