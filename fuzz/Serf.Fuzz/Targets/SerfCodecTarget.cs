using System;
using System.Collections.Generic;
using System.Linq;
using System.Text.Json;
using Serf.Fixtures;
using Serf.Fuzz.Engine;
using Serf.Jobs.WorkQueue;
using Serf.Wire.Messages;

namespace Serf.Fuzz.Targets;

/// <summary>
/// Reads a single message of the Serf layer. The first byte chooses the message, and the rest is its body.
/// </summary>
internal sealed class SerfCodecTarget : FuzzTarget
{
    /// <summary>The messages by their type byte.</summary>
    public static readonly string[] ByType =
    [
        "leave", "join", "pushPull", "userEvent", "query", "queryResponse", "conflictResponse", "keyRequest",
        "keyResponse", "relay",
    ];

    private static readonly string[] _messages =
        [.. ByType, "tags", "filterNode", "filterTag", "ackPayload", "coordinate"];

    public override IEnumerable<byte[]> Seeds() =>
        ByMessage(_messages, "tags", "serf-messages.json", "serf-decode.json").Concat(JobMessageSamples.All());

    public override void Run(ReadOnlySpan<byte> input)
    {
        if (!input.IsEmpty && JobMessage.HasType((SerfMessageType)input[0]))
        {
            if (Rewrite(input) is { } once)
            {
                FuzzException.Check(Rewrite(once)?.SequenceEqual(once) == true, "a message about items reads back as another");
            }
        }
        else if (!input.IsEmpty)
        {
            Fixpoint.Check(_messages[input[0] % _messages.Length], input[1..]);
        }
    }

    private static byte[]? Rewrite(ReadOnlySpan<byte> input) =>
        JobMessage.Read((SerfMessageType)input[0], input[1..], out _) is { } message ? JobMessageSamples.Bytes(message) : null;

    /// <summary>Reads message bodies from two files of vectors and prefixes the number of the message.</summary>
    /// <param name="messages">The names of the messages.</param>
    /// <param name="whole">A message whose vectors have no type byte.</param>
    /// <param name="encodings">The file whose vectors name the message in their input and begin with a type
    /// byte.</param>
    /// <param name="decodings">The file whose vectors are bodies.</param>
    public static IEnumerable<byte[]> ByMessage(
        string[] messages, string whole, string encodings, string decodings)
    {
        foreach (JsonElement vector in VectorFile.Load(encodings))
        {
            string? message = vector.GetProperty("input").GetProperty("message").GetString();
            int place = Array.IndexOf(messages, message);
            if (place >= 0 && VectorFile.HexOrNull(vector, "hex") is { Length: > 0 } bytes)
            {
                yield return [(byte)place, .. bytes.AsSpan(message == whole ? 0 : 1)];
            }
        }

        foreach (JsonElement vector in VectorFile.Load(decodings))
        {
            int place = Array.IndexOf(messages, vector.GetProperty("message").GetString());
            if (place >= 0 && VectorFile.HexOrNull(vector, "hex") is { } body)
            {
                yield return [(byte)place, .. body];
            }
        }
    }
}
