using System;
using System.Collections.Generic;
using System.Linq;
using System.Text.Json;
using Serf.Fixtures;
using Serf.Fuzz.Engine;
using Serf.Primitives;
using Serf.Wire.Codec;
using Serf.Wire.Crypto;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Fuzz.Targets;

/// <summary>
/// A stream reads the same in pieces of any size, and also after it was written again with the same layers.
/// The first two bytes are a <see cref="LayerPlan"/>, and the third sets the size of the pieces.
/// </summary>
internal sealed class StreamTarget : FuzzTarget
{
    private const int HeaderSize = LayerPlan.Size + 1;

    // Longer messages, such as expanded bombs, are not written again.
    private const int WrittenSizeMax = 32 * 1024;

    private static readonly ByteBuffer _wrapped = new();

    // The memory follows the expanded size, which an input of this length limits.
    public override long AllocationBase => 16 << 20;

    public override long AllocationPerByte => 16 * 1024;

    public override IEnumerable<byte[]> Seeds() => Serf.Fuzz.Seeds.Hex("memberlist-streams.json", "response")
        .Concat(Serf.Fuzz.Seeds.Hex("memberlist-compress.json", "hex"))
        .Select((stream, index) => (byte[])[(byte)(index * 4), 0, 3, .. stream])
        .Concat(Recorded())
        .Append([0, 0, 3, .. NodeFixture.Wrap(MessageType.Digest, [1, 2, 3])])
        .Append([0, 0, 3, .. NodeFixture.Wrap(MessageType.Difference, [0, 0, 1])]);

    public override void Run(ReadOnlySpan<byte> input)
    {
        if (input.Length < HeaderSize)
        {
            return;
        }

        LayerPlan plan = new(input);
        int pieceSize = 1 + input[LayerPlan.Size];
        ReadOnlySpan<byte> bytes = input[HeaderSize..];
        if (plan.Seals || plan.Compresses)
        {
            Wrap(plan, bytes);
            bytes = _wrapped.Written;
        }

        using GossipStreamReader whole = new(plan.Label, plan.Accepts, plan.ForReading());
        using GossipStreamReader pieces = new(plan.Label, plan.Accepts, plan.ForReading());
        ReadStatus expected = whole.Receive(bytes);
        FeedPieces(pieces, bytes, pieceSize, expected);
        if (expected == ReadStatus.NeedMore)
        {
            FuzzException.Check(pieces.MemorySize <= Math.Max(16, 2 * bytes.Length), "more is held than has come");
            whole.ReceiveEnd();
            pieces.ReceiveEnd();
        }

        FuzzException.Check(pieces.Error == whole.Error, $"{pieces.Error} in pieces, {whole.Error} at once");
        FuzzException.Check(pieces.ErrReply == whole.ErrReply, "another answer in pieces");
        FuzzException.Check((whole.Error == StreamError.None) == (expected == ReadStatus.Ok), "refused, and no reason");
        FuzzException.Check(
            !(plan.Seals && plan.IsForeign) || whole.Error == StreamError.EncryptionBroken, "the wrong keys open");
        if (expected == ReadStatus.Ok)
        {
            FuzzException.Check(pieces.Type == whole.Type, "another type in pieces");
            FuzzException.Check(pieces.Body.SequenceEqual(whole.Body), "another message in pieces");
            WriteAgain(plan, whole);
        }
    }

    private static void FeedPieces(
        GossipStreamReader pieces, ReadOnlySpan<byte> bytes, int pieceSize, ReadStatus expected)
    {
        ReadStatus status = ReadStatus.NeedMore;
        int taken = 0;
        while (taken < bytes.Length && status == ReadStatus.NeedMore)
        {
            int size = Math.Min(pieceSize, bytes.Length - taken);
            status = pieces.Receive(bytes.Slice(taken, size));
            taken += size;
            FuzzException.Check(
                pieces.MemorySize <= 2 * Math.Max(taken, Limits.StreamExpansionMax), "more is held than has come");
        }

        FuzzException.Check(bytes.IsEmpty || status == expected, $"{status} in pieces, {expected} at once");
    }

    // Recorded streams, and their decrypted contents to encrypt again.
    private static IEnumerable<byte[]> Recorded()
    {
        foreach (JsonElement vector in VectorFile.Load("memberlist-streams.json"))
        {
            JsonElement config = vector.GetProperty("input").GetProperty("config");
            byte[] stream = VectorFile.HexOrNull(vector, "hex") ?? [];
            byte[] plan = LayerPlan.Of(config, seals: false);
            yield return [.. plan, 6, .. stream];
            using ByteBuffer plain = new();
            if (Label.Strip(stream, out ReadOnlySpan<byte> label, out ReadOnlySpan<byte> rest) == ReadStatus.Ok
                && rest.Length > 5 && new LayerPlan(plan).ForReading() is { } encryption
                && encryption.Decrypt(rest[5..], (byte[])[.. rest[..5], .. label], plain) == DecryptError.None)
            {
                yield return [.. LayerPlan.Of(config, seals: true), 6, .. plain.Written];
            }
        }
    }

    private static void Wrap(LayerPlan plan, ReadOnlySpan<byte> content)
    {
        _wrapped.Clear();
        GossipStreamWriter writer = new(plan.Label, plan.Compresses, plan.Seals ? plan.ForSealing() : null);
        writer.Begin(plan.Accepts, _wrapped);
        writer.Write(content);
        writer.End();
    }

    private static void WriteAgain(LayerPlan plan, GossipStreamReader read)
    {
        if ((plan.HasKeys && plan.IsForeign) || read.Body.Length > WrittenSizeMax)
        {
            return;
        }

        _wrapped.Clear();
        GossipStreamWriter writer = new(plan.Label, plan.Compresses, plan.ForSealing());
        writer.Begin(plan.Accepts, _wrapped);
        writer.Write([(byte)read.Type]);
        writer.Write(read.Body);
        writer.End();
        using GossipStreamReader again = new(plan.Label, plan.Accepts, plan.ForReading());
        FuzzException.Check(again.Receive(_wrapped.Written) == ReadStatus.Ok, "what was written is refused");
        FuzzException.Check(again.Type == read.Type, "what was written is read as another type");
        FuzzException.Check(again.Body.SequenceEqual(read.Body), "what was written is read as another message");
    }
}
