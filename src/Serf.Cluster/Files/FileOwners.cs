using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Files;

/// <summary>An extension that has files held on this node beyond the runs of their events.</summary>
internal interface IFileOwner
{
    /// <summary>The IDs of the files that must stay.</summary>
    HashSet<ByteString> NeededFiles();

    /// <summary>The IDs of its copies that give way to runs and uploads, in that order.</summary>
    /// <param name="needed">The files that stay for other reasons.</param>
    List<ByteString> SpareFiles(HashSet<ByteString> needed);
}

/// <summary>Owns the files of the versions of kept names.</summary>
internal interface IVersionFiles : IFileOwner
{
    /// <summary>Whether a remembered version has these files.</summary>
    bool IsRemembered(ByteString id);

    /// <summary>See <see cref="FileStore.RecordSteps"/>.</summary>
    List<UserEvent> Steps();
}

/// <summary>Owns the files of the events in queues.</summary>
internal interface IQueuedFiles : IFileOwner
{
    /// <summary>After each change of its answer, <see cref="FileStore.OnJobsChanged"/> must be called.</summary>
    JobUse UseOf(ByteString id);
}

/// <summary>What the extensions need of the files on this node. Each sets its own property.</summary>
internal sealed class FileOwners
{
    public IVersionFiles? Versions { get; set; }

    public IQueuedFiles? Queues { get; set; }

    public HashSet<ByteString> OfVersions() => NeededBy(Versions);

    public bool IsRemembered(ByteString id) => Versions?.IsRemembered(id) == true;

    public JobUse UseOf(ByteString id) => Queues?.UseOf(id) ?? JobUse.None;

    public List<ByteString> SpareOfVersions() => Versions?.SpareFiles(NeededBy(Queues)) ?? [];

    public List<ByteString> SpareOfQueues() => Queues?.SpareFiles(NeededBy(Versions)) ?? [];

    private static HashSet<ByteString> NeededBy(IFileOwner? owner) => owner?.NeededFiles() ?? new(ByteString.Comparer);
}
