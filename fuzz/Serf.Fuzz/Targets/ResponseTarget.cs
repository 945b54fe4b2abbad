using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Serf.Fuzz.Engine;
using Serf.Http;

namespace Serf.Fuzz.Targets;

/// <summary>
/// The first byte is the size of the pieces in which the response of a handler's URL arrives. The result is the same as
/// for one piece, and a body that keeps the connection open ends at the last byte.
/// </summary>
internal sealed class ResponseTarget : FuzzTarget
{
    private static readonly string[] _responses =
    [
        "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok",
        "HTTP/1.0 500 Error\nConnection: keep-alive, close\n\nuntil the end",
        "HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\nHTTP/1.1 204\r\nContent-Length: 5\r\n\r\n",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3;a=b\r\nans\r\n3\r\nwer\r\n0\r\nA: b\r\n\r\n",
        "HTTP/1.1 101 Switching Protocols\r\n\r\n\0",
        "HTTP/1.1 302 Found\r\nContent-Length: 1048577\r\nContent-Length: 1048577\r\n\r\n",
    ];

    public override IEnumerable<byte[]> Seeds() => _responses.Select(static text => Encoding.ASCII.GetBytes("\u0002" + text));

    public override void Run(ReadOnlySpan<byte> input)
    {
        if (input is not [byte pieceSize, .. ReadOnlySpan<byte> bytes])
        {
            return;
        }

        using ResponseReader whole = Read(bytes, bytes.Length, out _);
        using ResponseReader divided = Read(bytes, pieceSize + 1, out int readSize);
        FuzzException.Check(whole.Status is 0 or 101 or (>= 200 and <= 999), "no final status");
        FuzzException.Check(!whole.KeepsOpen || (divided.KeepsOpen && readSize == bytes.Length), "surplus bytes");
        whole.End();
        divided.End();
        FuzzException.Check(!whole.IsWhole || (whole.Error is null && whole.Status != 0), "whole without a head");
        FuzzException.Check(
            (whole.Status, whole.IsWhole, whole.Error) == (divided.Status, divided.IsWhole, divided.Error),
            "the pieces change the result");
        FuzzException.Check(whole.Body.SequenceEqual(divided.Body), "the pieces change the body");
    }

    private static ResponseReader Read(ReadOnlySpan<byte> bytes, int pieceSize, out int readSize)
    {
        ResponseReader reader = new();
        for (readSize = 0; readSize < bytes.Length && reader.NeedsMore;)
        {
            int size = Math.Min(pieceSize, bytes.Length - readSize);
            reader.Add(bytes.Slice(readSize, size));
            readSize += size;
        }

        return reader;
    }
}
