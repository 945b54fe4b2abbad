using System;
using Serf.Cluster.Rpc;
using Serf.Primitives;

namespace Serf.Rpc.Server;

/// <summary>
/// The session of one client, without its underlying connection. It sends through an
/// <see cref="IRpcOutput"/>.
/// </summary>
internal interface IClientSession
{
    /// <summary>False while the connection need not be read.</summary>
    bool WantsInput { get; }

    /// <summary>The most bytes that it wants at a time; at least 1.</summary>
    int ReadSizeMax => int.MaxValue;

    /// <summary>When <see cref="Advance"/> has something to do.</summary>
    Instant NextDeadline { get; }

    /// <summary>
    /// Whether the client has sent all that it must send before it is served. Until then, the client may lose
    /// its connection to a new one.
    /// </summary>
    bool IsGreeted { get; }

    /// <summary>The client has asked the agent to leave, and has no answer yet.</summary>
    bool AwaitsLeave { get; }

    /// <summary>
    /// Handles the next bytes. With no bytes, it continues with the bytes that arrived earlier.
    /// </summary>
    void Receive(ReadOnlySpan<byte> bytes, Instant now);

    /// <summary>Does the work that is due.</summary>
    void Advance(Instant now);

    /// <summary>Sends the records that were kept while the client was too slow.</summary>
    /// <returns>False while the client is still too slow.</returns>
    bool SendLate(Instant now);

    /// <summary>The client sends nothing more.</summary>
    /// <returns>True if an answer is still to come. The session closes the connection after it.</returns>
    bool EndInput() => false;

    /// <summary>The connection closes after this call, so it is the last chance for an answer.</summary>
    void AgentStopping()
    {
    }

    /// <summary>Ends the session, because its connection is closed.</summary>
    void Closed();
}
