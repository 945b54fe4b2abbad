using System;
using Serf.Fuzz.Engine;
using Serf.Gossip.Tests.Wire;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Fuzz.Targets;

/// <summary>
/// Checks that a message is written in the announced size, and that the written bytes read as the same
/// message.
/// </summary>
internal static class Fixpoint
{
    public static void Check(string message, ReadOnlySpan<byte> body)
    {
        if (MessageRecoder.Recode(message, body, out byte[] once) != ReadStatus.Ok)
        {
            return;
        }

        CheckInside(message, body);
        int start = message is "pushNodeState" or "tags" ? 0 : 1;
        ReadStatus status = MessageRecoder.Recode(message, once.AsSpan(start), out byte[] twice);
        FuzzException.Check(status == ReadStatus.Ok, $"{message}: what was written is refused: {status}");
        FuzzException.Check(once.AsSpan().SequenceEqual(twice), $"{message}: written and read, it is another");
    }

    // Checks the parts of a message that other code reads later.
    private static void CheckInside(string message, ReadOnlySpan<byte> body)
    {
        if (message == "relay" && WireCodec.Read(body, out RelayHeader _, out ReadOnlySpan<byte> inner) == ReadStatus.Ok
            && inner.Length > 0 && inner[0] < SerfCodecTarget.ByType.Length && inner[0] != (byte)SerfMessageType.Relay)
        {
            Check(SerfCodecTarget.ByType[inner[0]], inner[1..]);
        }

        if (message == "query" && WireCodec.Read(body, out QueryMessage query) == ReadStatus.Ok)
        {
            ListReader<QueryFilterElement> filters = new(query.Filters);
            while (filters.TryNext(out QueryFilterElement filter))
            {
                if (filter.Value.Length > 0)
                {
                    Check(filter.Value[0] == 0 ? "filterNode" : "filterTag", filter.Value[1..]);
                }
            }
        }
    }
}
