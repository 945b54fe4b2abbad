using System;
using Serf.Primitives;

namespace Serf.Cluster.Rpc;

/// <summary>The connection underlying a session.</summary>
internal interface IRpcOutput
{
    /// <summary>Bytes queued and not yet written.</summary>
    long PendingSize { get; }

    /// <summary>
    /// Whether more may be queued. Otherwise commands wait, and records are dropped.
    /// </summary>
    bool HasRoom => PendingSize <= Limits.RpcPendingSizeMax;

    /// <summary>Stream records queued and not yet written.</summary>
    int PendingRecordCount { get; }

    /// <summary>Queues a copy of one whole unit: a header, with its body if it has one.</summary>
    /// <param name="record">
    /// True for a stream record: it counts in <see cref="PendingRecordCount"/> until written.
    /// </param>
    void Send(ReadOnlySpan<byte> unit, bool record);

    /// <summary>
    /// Asks for a call of the session's <c>SendLate</c> once the client has read what is queued.
    /// </summary>
    void AwaitRoom()
    {
    }

    /// <summary>Writes what is queued, then closes.</summary>
    void Close();

    /// <summary>The client's address, for log lines.</summary>
    string ClientText { get; }
}
