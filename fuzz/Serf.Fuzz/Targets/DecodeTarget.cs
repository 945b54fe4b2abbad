using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.Json;
using Serf.Cli.Decode;
using Serf.Fuzz.Engine;
using Serf.Host;
using Serf.Wire.Crypto;

namespace Serf.Fuzz.Targets;

/// <summary>
/// For any line `serf decode` prints a JSON object with messages or an error, and a text without control
/// characters. The lowest bit of the first byte chooses between a stream and a packet.
/// </summary>
internal sealed class DecodeTarget : FuzzTarget
{
    // The output is many times larger than the expanded input.
    public override long AllocationBase => 64 << 20;

    public override long AllocationPerByte => 256 * 1024;

    public override IEnumerable<byte[]> Seeds() => Serf.Fuzz.Seeds.Hex("memberlist-packets.json", "hex")
        .Concat(Serf.Fuzz.Seeds.Hex("serf-messages.json", "hex").Select(message => (byte[])[8, .. message]))
        .Append([8, 217, 5, 3, 4, 9, 1, 2, .. "n1"u8, 0]).Append([8, 218, 5, 2, .. "n1"u8, 2, 9, 7, 1, .. "ok"u8])
        .Append([8, 219, 1, 2, .. "n2"u8, 217, 5, 3, 4, 9, 1, 2, .. "n1"u8, 0])
        .Append([8, 3, 0x81, 0xA4, .. "Name"u8, 0xB4, .. "run\0"u8, 0xC1, 0, 4, .. "\0run"u8, 8, .. "t5,xabcd"u8])
        .Select(packet => (byte[])[0, .. packet])
        .Concat(Serf.Fuzz.Seeds.Hex("memberlist-streams.json", "hex").Select(stream => (byte[])[1, .. stream]));

    public override void Run(ReadOnlySpan<byte> input)
    {
        if (input.IsEmpty)
        {
            return;
        }

        string line = Print(writer => new JsonDecodePrinter(writer, inside: true), input);
        FuzzException.Check(line.EndsWith('\n') && line.IndexOf('\n') == line.Length - 1, "not one line");
        using JsonDocument document = JsonDocument.Parse(line);
        bool isAnswered = document.RootElement.TryGetProperty("messages", out _)
            || document.RootElement.TryGetProperty("error", out _);
        FuzzException.Check(isAnswered, "neither messages nor an error");

        string text = Print(writer => new TextDecodePrinter(writer), input);
        FuzzException.Check(!text.Any(unit => char.IsControl(unit) && unit != '\n'), "a control character is shown");
    }

    private static string Print(Func<TextWriter, DecodePrinter> form, ReadOnlySpan<byte> input)
    {
        Dissector dissector = new(null, new Encryption(new Keyring(), new SystemEntropy(), version: 1));
        StringWriter writer = new();
        DecodePrinter printer = form(writer);
        bool isPacket = (input[0] & 1) == 0;
        printer.Print(isPacket ? dissector.ReadPacket(input[1..]) : dissector.ReadStream(input[1..]));
        printer.Flush();
        return writer.ToString();
    }
}
