using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Handlers;

/// <summary>The files with the progress of applications.</summary>
internal interface IApplicationCheckpoints
{
    /// <summary>Call this before the first <see cref="IHandlerCheckpoints.SetAside"/>.</summary>
    List<SavedApplication> FindApplications();

    /// <summary>Deletes the progress of a handler, whose checkpoint must be closed.</summary>
    void Delete(HandlerKey key);
}

/// <summary>What the event store has of an <see cref="ApplicationHandler"/>.</summary>
/// <param name="Instance">The last one that was connected; 0 if the progress is lost.</param>
/// <param name="IsExpected">It was among the handlers of the last agent.</param>
internal sealed record SavedApplication(EventFilter Filter, string Command, ulong Instance, bool IsExpected)
{
    public static SavedApplication Of(HandlerKey key, byte[] stored, bool isExpected)
    {
        HandlerProgress progress = new();
        _ = progress.TryRead(stored);
        ByteString events = ByteString.FromText(key.Filters.Split(':', 2) is [_, { } named] ? named : "");
        return new(new("user", events), key.Command, progress.ProcessStart, isExpected);
    }
}
