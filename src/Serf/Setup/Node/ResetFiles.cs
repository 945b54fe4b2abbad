using System;
using System.Collections.Generic;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Agent.Keys;
using Serf.Agent.Signing;
using Serf.Agent.State;
using Serf.Agent.Store;
using Serf.Http;
using Serf.Linux.Interop;
using Serf.Primitives;
using Serf.Setup.Agent;
using static Serf.Setup.Service.ServiceFiles;

namespace Serf.Setup.Node;

/// <summary>The files that the setup and the agent have made for a node, as opposed to those of its operator.</summary>
/// <param name="config">The node's settings; empty if they cannot be read.</param>
internal sealed class ResetFiles(NodePlace place, AgentConfig config)
{
    private string DefaultStore => place.StateDirectory + "/events";

    /// <summary>The event store, which the operator may have moved.</summary>
    public string Store => config.Get(Settings.EventStore) is ['/', ..] path ? path : DefaultStore;

    /// <summary>A directory that the operator has chosen may hold other files, so it stays. Null for none.</summary>
    public string? KeptStore => Store != DefaultStore && Exists(Store) ? Store : null;

    /// <summary>Whether an agent holds the event store.</summary>
    public bool IsInUse => StoreDirectory.IsInUse(Store);

    /// <summary>
    /// The paths that exist, in the order of their removal. The keyring is first and the configuration last, so no
    /// agent starts from what an interrupted reset leaves, and the command can be repeated.
    /// </summary>
    public List<string> List()
    {
        List<string> files = [];
        string moved = place.KeyringIn(config);
        foreach (string keyring in moved == place.KeyringPath ? [moved] : (string[])[moved, place.KeyringPath])
        {
            files.AddRange([keyring, keyring + InviteFile.Suffix, keyring + RemovedKeys.Suffix]);
            files.AddRange([keyring + ClusterFile.Suffix, keyring + RemovedSigners.Suffix, keyring + HttpToken.Suffix]);
        }

        if (Exists(place.ConfigPath))
        {
            string snapshot = config.Get(Settings.SnapshotPath) is ['/', ..] path
                ? path
                : place.StateDirectory + "/snapshot";
            files.AddRange(Array.ConvertAll(StoredData.SnapshotSuffixes, suffix => snapshot + suffix));
            files.AddRange([DefaultStore, place.SocketPath, .. place.SignerFiles().FindAll(HasOnlySigners)]);
            files.AddRange(place.IsService ? [$"{place.ConfigDirectory}/{RootReview.FileName}"] : []);
        }

        files.AddRange([SetupFiles.PendingPathOf(place), place.ConfigPath]);
        List<string> paths = [];
        files.ForEach(path => paths.AddRange([path + SetupFiles.FreshSuffix, path]));
        return paths.FindAll(path => Exists(path) && (path == DefaultStore || !ConfigFile.IsDirectory(path)));
    }

    /// <summary>What a setup has set aside stays: whoever has joined the wrong cluster needs it back.</summary>
    public List<string> ListSetAside()
    {
        List<string> names = [];
        _ = Libc.ListDirectory(place.StateDirectory, names);
        names.Sort(StringComparer.Ordinal);
        return names
            .FindAll(static name => name.Contains(StoredData.AsideSuffix, StringComparison.Ordinal))
            .ConvertAll(name => $"{place.StateDirectory}/{name}");
    }

    /// <exception cref="SerfException">A file remains.</exception>
    public void Remove()
    {
        foreach (string path in List())
        {
            DirectoryTree.Remove(path);
            if (Exists(path))
            {
                throw new SerfException($"cannot remove {path}. Remove it yourself, and repeat this command");
            }

            Libc.SyncDirectoryOf(path);
        }
    }

    private static bool HasOnlySigners(string path)
    {
        try
        {
            return !ConfigFile.IsDirectory(path)
                && ConfigFile.Load(path, new ConfigWarnings(isCheck: false)) is [AgentConfig file]
                && Settings.All.TrueForAll(
                    setting => !file.Has(setting) || setting == Settings.RunSigners || setting == Settings.Signers);
        }
        catch (SerfException)
        {
            return false;
        }
    }
}
