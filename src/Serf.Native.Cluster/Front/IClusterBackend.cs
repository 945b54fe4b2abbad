using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;
using Serf.Cluster;
using Serf.Cluster.Queries;
using Serf.Once;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Native.Front;

/// <summary>
/// What is behind a <see cref="ClusterFront"/>: a node, or the connection to an agent. Calls come from any thread, with
/// checked arguments that the backend may keep, and only after <see cref="StartAsync"/> has succeeded.
/// </summary>
/// <remarks>
/// Every call must end when its token is canceled. The front cancels all tokens at disposal and after
/// <see cref="ClusterFeed.Fail"/>, and reports the right exception. Disposal comes once, also after a failed start.
/// </remarks>
internal interface IClusterBackend : IAsyncDisposable
{
    /// <summary>
    /// Sets the name, the members and the state of the feed before it returns, and listens for
    /// <see cref="ClusterFeed.Interests"/>, which may exist already.
    /// </summary>
    ValueTask StartAsync(ClusterFeed feed, CancellationToken cancel);

    /// <summary><see cref="ClusterFeed.Interests"/> has changed. Returns once the new ones are in effect.</summary>
    ValueTask ListenAsync(CancellationToken cancel);

    ValueTask<int> JoinAsync(IReadOnlyList<string> addresses, CancellationToken cancel);

    ValueTask ForceLeaveAsync(ByteString member, bool prune, CancellationToken cancel);

    ValueTask UpdateTagsAsync(Tags set, IReadOnlyList<ByteString> delete, CancellationToken cancel);

    /// <summary>A change of tags that an agent undoes when this process ends. A node ends with it anyway.</summary>
    /// <param name="held">This process's comma-separated parts of the changed values; empty for none.</param>
    ValueTask HoldTagsAsync(Tags set, IReadOnlyList<ByteString> delete, Tags held, CancellationToken cancel) =>
        UpdateTagsAsync(set, delete, cancel);

    /// <summary>Waits while the node is overloaded.</summary>
    ValueTask PublishAsync(OutgoingEvent outgoing, CancellationToken cancel);

    /// <summary>Returns when the query has ended.</summary>
    /// <param name="reply">
    /// Any thread; runs no user code. The front keeps one reply for each member: an answer, or else the first reason,
    /// or else <see cref="QueryOutcome.Missing"/>. A backend may therefore report all selected members as missing.
    /// </param>
    ValueTask QueryAsync(QueryParameters query, Action<QueryReply> reply, CancellationToken cancel);

    ValueTask<bool> TryClaimAsync(OnceParameters claim, CancellationToken cancel);

    ValueTask ResetVotersAsync(CancellationToken cancel);

    /// <summary>The host has no more time, so the disposal must not wait for other members.</summary>
    void Hurry()
    {
    }
}

/// <param name="Name">Without the target.</param>
/// <param name="Target">Null for all nodes.</param>
internal sealed record OutgoingEvent(ByteString Name, byte[] Payload, bool Coalesce, EventTarget? Target)
{
    /// <summary>The tag filters of the target as the application has given them; null for none.</summary>
    public TagFilters? Filters { get; init; }

    /// <summary>Writes a filter for an error.</summary>
    public static string Spell(string tag, string expression) => $"Tags[\"{tag}\"] = \"{expression}\"";
}

/// <summary>What the application listens for.</summary>
/// <param name="AllEvents">Some subscription wants events of any name.</param>
/// <param name="HandledNames">Those of the handlers that still take events; an empty one for all.</param>
internal sealed record ClusterInterests(
    bool AllEvents, IReadOnlySet<string> EventNames, IReadOnlySet<string> QueryNames,
    IReadOnlySet<string> HandledNames);

/// <summary>The result of a query handler.</summary>
/// <param name="Failure">Null for success.</param>
internal readonly record struct QueryAnswer(byte[] Payload, string? Failure);

/// <summary>The result of an event handler.</summary>
/// <param name="Failure">Null for success.</param>
/// <param name="IsFatal">The failure is a <see cref="FatalHandlerException"/>.</param>
internal readonly record struct HandlerRun(
    EventQueue Handler, string? Failure, TimeSpan Duration = default, bool IsFatal = false);
