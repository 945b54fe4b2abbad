using System;
using System.Collections.Generic;
using Serf.Fuzz.Engine;
using Serf.Wire.Codec;

namespace Serf.Fuzz;

/// <summary>
/// A planted bug that needs a matching type, name, number and length. A fuzzer that misses it would miss real
/// bugs, too.
/// </summary>
internal sealed class Canary : FuzzTarget
{
    public override int InputSizeMax => 256;

    public override IEnumerable<byte[]> Seeds() => [[0x81, 0xA1, 0x61, 0x01]];

    public override void Run(ReadOnlySpan<byte> input)
    {
        MsgpackReader reader = new(input);
        if (reader.ReadMapHeader(16, out int count) != ReadStatus.Ok || count < 2)
        {
            return;
        }

        if (reader.ReadKey(16, out ReadOnlySpan<byte> name) != ReadStatus.Ok || !name.SequenceEqual("Bird"u8))
        {
            return;
        }

        if (reader.ReadUInt64(out ulong number) != ReadStatus.Ok || number is < 0xFFFF or > 0x7FFF_FFFF)
        {
            return;
        }

        if (reader.ReadBytes(64, out ReadOnlySpan<byte> content) == ReadStatus.Ok && content.Length == count + 3)
        {
            throw new FuzzException("the canary sings");
        }
    }

    /// <summary>Searches for the planted bug. Without instrumentation the search must fail.</summary>
    /// <returns>The number of executions; -1 if it was not found.</returns>
    public static long Hunt(int seed, long countMax, string wordsPath)
    {
        Coverage.Forget();
        Canary canary = new();
        FuzzLoop loop = new(canary, seed, wordsPath);
        loop.Run(canary.Seeds(), countMax, TimeSpan.FromMinutes(1));
        return loop.Reason is FuzzException ? loop.ExecutionCount : -1;
    }
}
