using System;
using System.IO;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Cluster.Persistence;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.State;

/// <summary>
/// The ID of the cluster to which a node's stored data belongs (<c>docs/protocol/invites.md#stored-data</c>). The file
/// is in the event store, so that it moves and goes with that data, or else next to the snapshot. A second
/// one, next to the keyring, tells to which cluster the keys belong.
/// </summary>
internal static class ClusterFile
{
    public const string Suffix = ".cluster-id";
    public const int IdSize = 16;

    private static readonly ChecksumFormat _format =
        new(version: 1, sizeMax: 1024, afterDamage: "The node goes on without the ID of its cluster");

    /// <returns>Empty if no setting names a place. A default store finds out itself where it belongs.</returns>
    public static string PathOf(AgentConfig config)
    {
        if (config.ConfiguredStore.Length > 0)
        {
            return Path.Join(config.ConfiguredStore, "cluster-id");
        }

        return config.Has(Settings.SnapshotPath) ? config.Get(Settings.SnapshotPath) + Suffix : "";
    }

    /// <summary>For the start of an agent, which logs damage.</summary>
    /// <inheritdoc cref="Read" path="/returns|/exception"/>
    public static ByteString Open(AgentConfig config, ILog log) =>
        PathOf(config) is { Length: > 0 } path ? IdIn(FileAt(path).Open(log)) : default;

    /// <returns>Empty if the file is missing or damaged.</returns>
    /// <exception cref="SerfException">The file is of a later version, or cannot be read.</exception>
    public static ByteString Read(string path) => IdIn(FileAt(path).Read());

    /// <summary>Refuses data that was put under a node of another cluster, for example from a wrong backup.</summary>
    /// <param name="path">See <see cref="PathOf"/>.</param>
    /// <exception cref="SerfException">The data and the keys have different IDs.</exception>
    public static void ThrowIfForeign(string path, string keyringPath)
    {
        if (path.Length == 0 || keyringPath.Length == 0)
        {
            return;
        }

        ByteString ofData = Read(path);
        ByteString ofKeys = Read(keyringPath + Suffix);
        if (!ofData.IsEmpty && !ofKeys.IsEmpty && ofData != ofKeys)
        {
            string data = path.EndsWith(Suffix, StringComparison.Ordinal)
                ? $"{path[..^Suffix.Length]}, with the files that begin with its name,"
                : Path.GetDirectoryName(path)!;
            throw new SerfException($"{data} is from another cluster than the keys in {keyringPath}, and its events "
                + "and jobs would run there. Move it away, and try again");
        }
    }

    public static byte[] ContentOf(ByteString id) => _format.Wrap(id.Span);

    private static StateFile FileAt(string path) => new(StateDirectory.Working, path, _format);

    private static ByteString IdIn(FileContent content) => content.Body.Length == IdSize ? new(content.Body) : default;
}
