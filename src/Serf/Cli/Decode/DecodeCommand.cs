using System;
using System.Collections.Generic;
using System.IO;
using Serf.Cli.Parsing;
using Serf.Host;
using Serf.Hosts;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Wire.Crypto;
using Serf.Wire.Framing;

namespace Serf.Cli.Decode;

/// <summary><c>serf decode</c>: decodes captured packets and streams.</summary>
internal sealed class DecodeCommand(FlagSet flags) : Command(flags)
{
    /// <summary>
    /// One stream as <c>serf decode</c> accepts it: the largest message, its headers, its frame and its
    /// label.
    /// </summary>
    private const int DecodeStreamSizeMax = Limits.StreamExpansionMax + (2 * Limits.StreamHeaderSizeMax);

    private const string ReadFailure = "Error reading standard input: ";
    private const string WriteFailure = "Error writing standard output: ";
    private const int ReadSize = 64 * 1024;

    private readonly Flag<bool> _expand = flags.AddBool("expand");
    private readonly Flag<string> _format = flags.AddText("format", "json");
    private readonly Flag<List<string>> _keys = flags.AddSecrets("key");
    private readonly Flag<string> _label = flags.AddText("label");
    private readonly Flag<bool> _stream = flags.AddBool("stream");

    public override string Help => """
        Usage: serf decode [options]

          Decodes captured gossip packets. Reads one packet per line from stdin, in
          hexadecimal. Bytes may be separated by spaces, colons or commas, and prefixed
          with 0x. Lines wrapped by "xxd -p" are rejoined.

          For each packet, prints its layers (label, encryption, crc, compression,
          compound), outermost first, and then its messages or the reason why it cannot
          be decoded. Does not need a running agent.

        Options:

          -expand                   Also decode nested data in JSON output: tags,
                                    coordinates, query filters and relayed messages.
                                    Text output always does. Default: false.
          -format=json|text         Output format; json prints one object per line.
                                    Default: json.
          -key=KEY                  Decryption key: @PATH to read it from a file, or
                                    base64. May be repeated to try several keys.
                                    Unencrypted packets are still decoded.
                                    Default: none.
          -label=TEXT               Require this cluster label. Default: accept any
                                    label, or none.
          -stream                   Treat each line as one direction of a TCP
                                    connection, from its first byte. With -label, a line
                                    without a label is decoded as the reply.
                                    Default: false.

        Examples:

          Watch this machine's gossip traffic:

          $ tshark -l -f "udp port 7946" -T fields -e udp.payload |
              serf decode -format=text

          Decode encrypted packets from an earlier capture:

          $ serf decode -key=@gossip.key < packets.hex | jq -c '.messages[]?'
        """;

    protected override int Run(CliContext context)
    {
        byte[]? wanted = _label.IsSet ? ByteText.ToBytes(_label.Value) : null;
        if (wanted is { Length: > Label.SizeMax })
        {
            throw new CommandException("Error: The label is longer than 255 bytes");
        }

        bool isJson = IsJson(_format);
        Failure = "Error reading key: ";
        Encryption encryption = new(ReadKeys(_keys.Value, context), new SystemEntropy(), version: 1)
        {
            VerifyIncoming = false,
        };
        Dissector dissector = new(wanted, encryption);
        DecodePrinter printer = isJson
            ? new JsonDecodePrinter(context.Output, _expand.Value)
            : new TextDecodePrinter(context.Output);
        return Decode(
            _stream.Value ? dissector.ReadStream : dissector.ReadPacket, _stream.Value, printer, context);
    }

    private static Keyring ReadKeys(List<string> texts, CliContext context)
    {
        Keyring ring = new();
        foreach (string text in texts)
        {
            // Unlike in "serf keys", "-" is not accepted: stdin carries the packets.
            string base64 = text is ['@', .. string path]
                ? SecretText.ReadFile("encryption key", path, context.Error)
                : text.Trim();
            string? error = Base64Text.Decode(base64, out byte[] key)
                ?? (ring.Add(key) ? null : "key size must be 16, 24 or 32 bytes");
            if (error is not null)
            {
                throw new CommandException($"Error: Invalid encryption key: {error}");
            }
        }

        return ring;
    }

    private static int Decode(Dissect dissect, bool isStream, DecodePrinter printer, CliContext context)
    {
        int sizeMax = isStream ? DecodeStreamSizeMax : Limits.PacketSizeMax;
        using LineDecoder decoder = new(dissect, printer, sizeMax);
        using HexLines lines = new(decoder, sizeMax);
        using StreamReader reader = new(context.Input, bufferSize: ReadSize, leaveOpen: true);
        char[] input = new char[ReadSize];
        string failure = ReadFailure;
        try
        {
            int size = input.Length;
            while (size > 0)
            {
                failure = ReadFailure;
                size = reader.Read(input);
                failure = WriteFailure;
                lines.Feed(input.AsSpan(0, size));

                // Before the next read blocks, because the packets may come from a live capture.
                printer.Flush();
            }

            decoder.Finish();
            printer.Flush();
            return 0;
        }
        catch (IOException exception)
        {
            context.Error.Write(failure + exception.Message + "\n");
            return 1;
        }
    }
}
