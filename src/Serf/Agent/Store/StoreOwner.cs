using System;
using System.Collections.Generic;
using System.Globalization;
using System.Text;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Cluster;
using Serf.Cluster.Store.Format;
using Serf.Linux.Interop;
using Serf.Primitives;

namespace Serf.Agent.Store;

/// <summary>
/// Tells apart the agents of a host that have the same node name, so that each has a default store of its own
/// (<c>docs/protocol/event-store.md#the-default-store</c>). An empty file in the store names its owner.
/// </summary>
/// <param name="Host">Of the setting <c>bind</c>, as in a file name. Empty for all addresses.</param>
internal sealed record StoreOwner(string Host, string Port)
{
    private const string FilePrefix = "bind@";
    private const int MachineIdSize = 32;
    private const int HeadSizeMax = 64 * 1024;

    private string File => $"{FilePrefix}{Port}@{Host}";

    public static StoreOwner Of(AgentConfig config)
    {
        string bind = config.Get(Settings.Bind);
        int colon = bind.LastIndexOf(':');
        bool hasPort = colon > bind.LastIndexOf(']');
        string host = hasPort ? bind[..colon] : bind;
        return new StoreOwner(
            host is "0.0.0.0" or "[::]" ? "" : DefaultStore.NameOf(host),
            hasPort ? DefaultStore.NameOf(bind[(colon + 1)..]) : "7946");
    }

    /// <returns>Null if nothing shows whose the store is.</returns>
    public static StoreOwner? Read(string store)
    {
        List<string> names = [];
        _ = Libc.ListDirectory(store, names);
        string? name = names.Find(static one => one.StartsWith(FilePrefix, StringComparison.Ordinal));
        return name?.Split('@') is [_, string port, string host] ? new StoreOwner(host, port) : ReadOfRelease2(store);
    }

    /// <summary>The directory of this agent's default store. It may not exist yet.</summary>
    /// <param name="first">That of the node's first agent, which is the one that release 2.0 uses.</param>
    public string FindStore(string first)
    {
        string ofPort = $"{first}@{Port}";
        string ofAddress = $"{ofPort}@{Host}";
        if (ConfigFile.IsDirectory(ofAddress))
        {
            return ofAddress;
        }

        string path = ConfigFile.IsDirectory(ofPort) || (Read(first)?.Port ?? Port) != Port ? ofPort : first;

        // A machine's address may change, so another one means another agent only if that agent runs.
        bool isOtherAddress = Host.Length > 0 && Read(path) is { Host.Length: > 0 } owner && owner.Host != Host;
        return isOtherAddress && StoreDirectory.IsInUse(path) && !StoreDirectory.HasStoppingAgent(path)
            ? ofAddress
            : path;
    }

    public void Claim(StoreDirectory directory)
    {
        if (Read(directory.PathOf("")) is { } earlier && earlier != this)
        {
            directory.Remove(earlier.File);
        }

        // If not even an empty file fits, the next start tries again.
        _ = directory.Append(File, []);
    }

    // That release has written the port, mixed with a hash of the machine's ID.
    private static StoreOwner? ReadOfRelease2(string store)
    {
        byte[] head = ReadFile($"{store}/{StoreHeader.File}", HeadSizeMax);
        foreach (string line in Encoding.UTF8.GetString(head).Split('\n'))
        {
            if (line.Split(' ') is ["machine", string text]
                && ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong mixed))
            {
                byte[] id = ReadFile("/etc/machine-id", MachineIdSize);
                ulong port = mixed ^ (id.Length > 0 ? EventId.Of(0, id, []).Hash : 0);
                return port <= ushort.MaxValue ? new StoreOwner("", $"{port}") : null;
            }
        }

        return null;
    }

    private static byte[] ReadFile(string path, int sizeMax)
    {
        try
        {
            return RecordFile.Read(path, sizeMax).ToArray();
        }
        catch (SerfException)
        {
            return [];
        }
    }
}
