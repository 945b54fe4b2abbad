using System;
using System.Collections.Generic;
using System.IO;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Agent.Keys;
using Serf.Agent.Signing;
using Serf.Agent.State;
using Serf.Agent.Store;
using Serf.Cluster.Members;
using Serf.Cluster.Persistence;
using Serf.Cluster.Snapshot;
using Serf.Cluster.Store.Format;
using Serf.Formats.Text;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;
using Serf.Setup.Agent;
using Serf.Setup.Formats;
using static Serf.Setup.Service.ServiceFiles;

namespace Serf.Setup.Node;

/// <summary>
/// Keeps what a node has stored in one cluster out of another, where its events, jobs and kept versions would run
/// (<c>docs/protocol/invites.md#stored-data</c>).
/// </summary>
/// <param name="directory">Where the agent's relative paths start; empty for the working directory.</param>
internal sealed class StoredData(AgentConfig config, string keyringPath, string directory = "")
{
    public const string AsideSuffix = ".other-cluster";

    private const int SnapshotSizeMax = 16 * 1024 * 1024;
    private const uint PrivateDirectory = 0b111_000_000;

    private readonly string _store = Resolve(directory, config.ConfiguredStore);
    private readonly string _snapshot = Resolve(directory, config.Get(Settings.SnapshotPath));
    private readonly string _idPath = Resolve(directory, ClusterFile.PathOf(config));
    private readonly string _keyring = Resolve(directory, keyringPath);

    /// <summary>The snapshot, and what the agent keeps beside it.</summary>
    public static string[] SnapshotSuffixes { get; } =
    [
        "", SnapshotDisk.FreshSuffix, MemberFile.Suffix, ProtectedNamesFile.Suffix, RetirementFile.Suffix,
        SignatureFile.Suffix, ChangedTagsFile.Suffix, MemberFile.Suffix + StateFile.DamagedSuffix,
        SignatureFile.Suffix + StateFile.DamagedSuffix, ClusterFile.Suffix + StateFile.DamagedSuffix,
        ClusterFile.Suffix,
    ];

    /// <summary>Addresses that an earlier inviter has named, as evidence beside the snapshot.</summary>
    public IReadOnlyList<string> EarlierMembers { get; init; } = [];

    /// <summary>Empty if the data has none.</summary>
    /// <inheritdoc cref="ClusterFile.Read" path="/exception"/>
    public ByteString ClusterId => _idPath.Length == 0 ? default : ClusterFile.Read(_idPath);

    // A directory that no agent has opened holds nothing.
    private bool HasStore => _store.Length > 0 && (Exists($"{_store}/{StoreHeader.File}") || Exists($"{_store}/lock"));

    /// <summary>The members that the node would rejoin.</summary>
    public List<NodeAddress> Peers()
    {
        List<NodeAddress> peers = [];
        if (IsFile(_snapshot))
        {
            SnapshotReader reader = new(rejoinAfterLeave: true, new WarningLog());
            reader.Read(RecordFile.Read(_snapshot, SnapshotSizeMax));
            foreach (KnownPeer peer in reader.Finish().KnownPeers())
            {
                peers.Add(peer.Address);
            }
        }

        return peers;
    }

    /// <summary>Whether the node may take what it has stored into the cluster that has admitted it.</summary>
    /// <param name="inviter">The address at which the inviter has responded.</param>
    public bool Fits(AdmissionResponse admission, NodeAddress inviter)
    {
        ByteString own = ClusterId;
        if (!own.IsEmpty && !admission.ClusterId.IsEmpty)
        {
            return own == admission.ClusterId;
        }

        if (Paths().Count == 0)
        {
            return true;
        }

        // A cluster from before release 1.20 has no ID. A name proves nothing: test and production may share theirs.
        if (own.IsEmpty && admission.ClusterId.IsEmpty)
        {
            return KnowsMemberOf(admission, inviter);
        }

        // Only one side has an ID, so this may be a new cluster with the names or the addresses of an old one.
        return admission.KnowsName != false && KnowsMemberOf(admission, inviter);
    }

    /// <summary>Prepares the node for a cluster that does not exist yet.</summary>
    /// <inheritdoc cref="Enter" path="/param[@name='notes']|/exception"/>
    public void BeginCluster(TextWriter notes) => StartOver(new(BoxKey.NewSeed()[..ClusterFile.IdSize]), notes);

    /// <summary>Prepares a node without keys for the cluster that has admitted it.</summary>
    /// <param name="notes">Receives a line for each path that is set aside.</param>
    /// <exception cref="SerfException">The node must not get the keys.</exception>
    public void Enter(AdmissionResponse admission, NodeAddress inviter, TextWriter notes)
    {
        if (Paths().Count == 0 || !Fits(admission, inviter))
        {
            StartOver(admission.ClusterId, notes);
            return;
        }

        if (RemovedKeys.Has(keyringPath, admission.Keys[0].Span))
        {
            throw new SerfException("the token brings a key that this node has had and removed, so the inviting node "
                + $"{inviter} has missed a rotation. Use a token from another member");
        }

        Adopt(admission.ClusterId);
    }

    /// <inheritdoc cref="ClusterFile.ThrowIfForeign" path="/summary|/exception"/>
    public void ThrowIfForeign() => ClusterFile.ThrowIfForeign(_idPath, _keyring);

    /// <summary>Records the ID of the cluster to which the data and the keys belong.</summary>
    /// <param name="id">Empty if the inviter has none.</param>
    public void Adopt(ByteString id)
    {
        if (id.IsEmpty || _idPath.Length == 0)
        {
            return;
        }

        if (id != ClusterId)
        {
            MakeStore();
            SetupFiles.Write(_idPath, ClusterFile.ContentOf(id));
        }

        SetupFiles.Write(_keyring + ClusterFile.Suffix, ClusterFile.ContentOf(id));
    }

    private static string Resolve(string directory, string path) =>
        path.Length == 0 ? "" : Path.TrimEndingDirectorySeparator(Path.GetFullPath(Path.Combine(directory, path)));

    private static bool IsFile(string path) =>
        path.Length > 0 && Libc.TryStat(path, out FileStat stat) && stat.IsRegular;

    private bool KnowsMemberOf(AdmissionResponse admission, NodeAddress inviter)
    {
        HashSet<string> known = [.. EarlierMembers, .. Peers().Select(static peer => peer.Canonical().ToString())];
        return known.Contains(inviter.Canonical().ToString())
            || (!admission.Advertised.IsNone && known.Contains(admission.Advertised.Canonical().ToString()))
            || admission.Members.Exists(member => known.Contains(member.ToString()));
    }

    // The ID is in the last of these, so what an interruption leaves behind is still seen to be foreign.
    private List<string> Paths()
    {
        List<string> paths = [];
        if (_snapshot.Length > 0)
        {
            paths.AddRange(SnapshotSuffixes.Select(suffix => _snapshot + suffix).Where(IsFile));
        }

        if (HasStore)
        {
            paths.Add(_store);
        }

        return paths;
    }

    private void StartOver(ByteString id, TextWriter notes)
    {
        ThrowIfStoreMustStay();
        List<string> paths = Paths();
        string suffix = AsideSuffix;
        for (int number = 2; paths.Exists(path => Exists(path + suffix)); number++)
        {
            suffix = $"{AsideSuffix}.{number}";
        }

        foreach (string path in paths)
        {
            if (Libc.MoveFile(path, path + suffix) is not 0 and int error)
            {
                throw Refusal(path, Errno.Text(error));
            }

            Libc.SyncDirectoryOf(path);
            notes.Write($"Set aside, because it is not known to be from this cluster: {path}{suffix}\n");
        }

        Libc.RemoveFile(keyringPath + RemovedKeys.Suffix);
        Libc.RemoveFile(_keyring + ClusterFile.Suffix);
        Libc.RemoveFile(_idPath);
        Adopt(id);
    }

    private void ThrowIfStoreMustStay()
    {
        if (!HasStore)
        {
            return;
        }

        if (StoreDirectory.IsInUse(_store))
        {
            throw new SerfException($"an agent still uses {_store}. Stop it, and try again");
        }

        if (Libc.TryStat(_store, followsLinks: false, out FileStat entry) && !entry.IsDirectory)
        {
            throw Refusal(_store, "it is a link");
        }

        if (_keyring.StartsWith(_store + "/", StringComparison.Ordinal))
        {
            throw Refusal(_store, "it is also the place of the keyring");
        }
    }

    private static SerfException Refusal(string path, string reason) =>
        new($"{path} has data that is not known to be from this cluster, and cannot be set aside: {reason}. Move that "
            + "data to another place, and try again");

    // Root runs this in a directory of the agent's user, who must get the store, and may have put a link there.
    private void MakeStore()
    {
        if (_store.Length == 0)
        {
            return;
        }

        if (Libc.TryStat(_store, followsLinks: false, out FileStat entry))
        {
            if (entry.User != 0 && Libc.TryStat(_store, out FileStat target) && target.User != entry.User)
            {
                throw new SerfException($"{_store} is a link to a directory of another user. Remove it, and try again");
            }

            return;
        }

        // The user gets the directory before it has its name, so that no crash leaves a store that is closed to them.
        string fresh = _store + SetupFiles.FreshSuffix;
        _ = Libc.RemoveDirectory(fresh);
        SetupFiles.ThrowIfFailed(_store, Libc.MakeDirectory(fresh, PrivateDirectory));
        GiveToOwnerOfParent(fresh);
        SetupFiles.ThrowIfFailed(_store, Libc.MoveFile(fresh, _store));
        Libc.SyncDirectoryOf(_store);
    }

    // Does nothing if the directory has been replaced by a link.
    private static void GiveToOwnerOfParent(string path)
    {
        int file = Libc.OpenFile(path, Libc.OpenReadOnly | Libc.OpenNonBlocking);
        if (file >= 0 && Libc.TryStat(file, out FileStat opened) && opened.IsDirectory
            && Libc.TryStat(path, followsLinks: false, out FileStat entry)
            && (entry.Device, entry.Inode) == (opened.Device, opened.Inode)
            && Libc.TryStat(Path.GetDirectoryName(path)!, out FileStat parent))
        {
            Libc.TakeOver(file, parent with { Mode = (ushort)PrivateDirectory });
        }

        Descriptors.Close(ref file);
    }
}
