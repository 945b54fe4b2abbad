using System;
using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Cluster.Store.Replication;
using Serf.Fixtures;
using Serf.Wire.Codec;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Store;

/// <summary>Finds the messages of event stores on streams that are neither compressed nor encrypted.</summary>
internal static class StoreTraffic
{
    public static bool IsPiece(byte[] sent) => UserMessageIn(sent) is [(byte)SerfMessageType.StoreResponse, ..];

    /// <returns>The requests for events that the host has sent since the last call.</returns>
    public static List<(ulong Token, ulong From)> TakeRequests(SerfHost host)
    {
        List<(ulong Token, ulong From)> requests = [];
        foreach (byte[] sent in host.SentOnStreams)
        {
            if (UserMessageIn(sent) is [(byte)SerfMessageType.Call, .. ReadOnlySpan<byte> call]
                && CallHeader.Read(call, out ReadOnlySpan<byte> inner) is not null
                && inner[0] == (byte)SerfMessageType.StoreRequest)
            {
                Assert.True(StoreRequest.TryRead(inner[1..], out StoreRequest request));
                requests.Add((request.Token, request.From));
            }
        }

        host.SentOnStreams.Clear();
        return requests;
    }

    private static ReadOnlySpan<byte> UserMessageIn(byte[] sent)
    {
        MsgpackReader reader = new(sent.AsSpan(1));
        return sent[0] == (byte)MessageType.User && WireCodec.Read(ref reader, out UserStreamHeader _) == ReadStatus.Ok
            ? reader.Remaining
            : default;
    }
}
