using System;
using Serf.Wire.Codec;

namespace Serf.Compare.Rpc;

/// <summary>The record that an agent streams for each event: a header and a body, both maps.</summary>
internal static class EventRecord
{
    private const int FieldCountMax = 16;
    private const int DepthMax = 8;

    /// <summary>Reads the first record.</summary>
    /// <param name="mark">The mark of the events that count.</param>
    /// <param name="size">The size of the record.</param>
    /// <param name="number">The number of the event; -1 if it does not count.</param>
    /// <returns>Whether the record was complete.</returns>
    public static bool TryTake(ReadOnlySpan<byte> source, uint mark, out int size, out int number)
    {
        size = 0;
        number = -1;
        MsgpackReader reader = new(source);
        if (reader.Skip(DepthMax) != ReadStatus.Ok
            || reader.ReadMapHeader(FieldCountMax, out int count) != ReadStatus.Ok)
        {
            return false;
        }

        for (int field = 0; field < count; field++)
        {
            if (reader.ReadKey(int.MaxValue, out ReadOnlySpan<byte> key) != ReadStatus.Ok)
            {
                return false;
            }

            if (!key.SequenceEqual("Payload"u8))
            {
                if (reader.Skip(DepthMax) != ReadStatus.Ok)
                {
                    return false;
                }
            }
            else if (reader.ReadBytes(int.MaxValue, out ReadOnlySpan<byte> payload) == ReadStatus.Ok)
            {
                number = Parcel.NumberIn(payload, mark);
            }
            else
            {
                return false;
            }
        }

        size = reader.Consumed;
        return true;
    }
}
