using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Store.Replication;

/// <summary>Sends members the stored events that their <see cref="EventFetcher"/> asks for.</summary>
internal sealed class EventServer(
    NodeContext node, StoreWriter writer, UnsentEvents unsent, IMemberView members, PeerClient peers)
{
    /// <summary>The bytes of all pieces that wait for the disk.</summary>
    private const int OpenSizeMax = 64 * Limits.StorePieceSize;

    private int _openSize;

    /// <param name="call">Null if the response needs a connection of its own.</param>
    public void Respond(in StoreRequest request, IncomingCall? call)
    {
        if (_openSize >= OpenSizeMax || members.Find(request.Node) is not { } member)
        {
            return;
        }

        CallHeader header = call?.Header ?? CallHeader.Plain;
        int size = int.Min(header.PieceSize, int.Max((OpenSizeMax - _openSize) / 4, Limits.StorePieceSize));
        int countedSize = int.Max(size, Limits.StorePieceSize);
        _openSize += countedSize;
        ulong token = request.Token;
        ulong from = request.From;
        ulong to = request.To;
        ulong hiddenFrom = unsent.HiddenFrom;
        NodeAddress address = member.Address;
        CompactedJobs compacted = new();
        compacted.Queues.UnionWith(node.Queues.QueueHashes());
        writer.Run((store, _) =>
        {
            using ByteBuffer records = new();
            HashSet<ulong>? known = header.Known.Count == 0 ? null : [.. header.Known];
            ulong next = store.CopyTimes(from, to, size, records, hiddenFrom, known, compacted);
            compacted.Write(records);
            if (token == StoreRequest.SyncToken && records.Length > 0 && (store.Sync() ?? store.DiskError) is not null)
            {
                records.Clear();
            }

            ByteBuffer message = new();
            message.WriteByte((byte)SerfMessageType.StoreResponse);
            StoreResponse.Write(token, next, records.Written, message);
            return at =>
            {
                _openSize -= countedSize;
                if (call is null)
                {
                    peers.Send(address, message.Written, at, static (_, _) => { }, isPacked: true);
                }
                else
                {
                    call.Stream.Respond(message.Written);
                }

                message.Dispose();
            };
        });
    }
}
