using System;
using System.Buffers.Binary;
using System.IO;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Persistence;
using Serf.Host;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;

namespace Serf.Agent.State;

/// <summary>The file of members: in the event store, or else next to the snapshot.</summary>
internal static class MemberFile
{
    public const string Suffix = ".members";

    private const int MachineIdSize = 32;

    /// <inheritdoc cref="StateFile.Read" path="/exception"/>
    public static void Open(AgentConfig config, SerfNode node, StateDirectory files, DiskRunner disk)
    {
        string path = PathOf(config);
        if (path.Length > 0)
        {
            node.KeepMembers(files, path, disk, MonotonicClock.Now, PlaceOf(path));
        }
    }

    /// <summary>The hostname, unless the node knows another member of that name. It then keeps its own.</summary>
    public static string NameFor(string hostName, AgentConfig config, ConfigWarnings warnings)
    {
        string path = PathOf(config);
        ByteString last = path.Length == 0 ? default : OwnerBeside(hostName, path);
        if (last.IsEmpty)
        {
            return hostName;
        }

        warnings.Add(
            $"the hostname {hostName} is the name of another member, so this node is still called {last}. "
            + $"To take that member's place, set node_name to {hostName}");
        return last.ToString();
    }

    /// <returns>Empty if the agent has no such file.</returns>
    public static string PathOf(AgentConfig config)
    {
        if (config.ConfiguredStore.Length == 0 && config.Get(Settings.SnapshotPath) is { Length: > 0 } snapshot)
        {
            return snapshot + Suffix;
        }

        // A node that was not told to remember its members starts alone, as in HashiCorp Serf.
        string store = config.Lifetime == NodeLifetime.Lasting ? config.StorePath : config.ConfiguredStore;
        return store.Length > 0 ? Path.Join(store, "members") : "";
    }

    /// <returns>A fingerprint of the file's directory on this machine; 0 if it cannot be taken.</returns>
    public static ulong PlaceOf(string path, string machineIdPath = "/etc/machine-id")
    {
        // The number of the device is left out, because it may change with a reboot or a new container.
        if (!Libc.TryStat(Path.Join(Path.GetDirectoryName(path), "."), out FileStat directory))
        {
            return 0;
        }

        Span<byte> inode = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(inode, directory.Inode);
        try
        {
            return BucketChecksums.HashOf(inode, RecordFile.Read(machineIdPath, MachineIdSize)) | 1;
        }
        catch (SerfException)
        {
            return 0;
        }
    }

    private static ByteString OwnerBeside(string member, string path)
    {
        try
        {
            StateFile file = new(StateDirectory.Working, path, new MemberFormat());
            return PersistedMembers.OwnerBeside(ByteString.FromText(member), file, PlaceOf(path));
        }
        catch (SerfException)
        {
            // The start fails with this error, when it opens the file.
            return default;
        }
    }
}
