using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using System.Threading;
using Serf.Compare.Posix;

namespace Serf.Compare.Links;

/// <summary>Spreads a file with aria2 over BitTorrent. Peers learn of each other only from this class's tracker.</summary>
internal sealed class Torrent : IDisposable
{
    public const string Program = "/usr/bin/aria2c";

    private const int PieceSize = 256 * 1024;
    private const int PeerPort = 16881;

    private readonly TcpListener _tracker = new(IPAddress.Parse(LimitedNetwork.BridgeAddress), 0);
    private readonly List<IPAddress> _announced = [];
    private readonly List<ChildProcess> _peers = [];

    /// <returns>Seconds from the start of the receivers until all have the file. The sender is ready before that.</returns>
    public double Spread(LimitedNetwork network, string path)
    {
        string folder = Path.GetDirectoryName(path)!;
        _tracker.Start();
        new Thread(Track) { IsBackground = true }.Start();
        File.WriteAllBytes($"{folder}/torrent", Describe(path));
        File.WriteAllText($"{folder}/hook", "#!/bin/sh\n: >\"$3.done\"\n");
        LimitedNetwork.Run("chmod", "+x", $"{folder}/hook");
        Start(network.Sender, folder, "--bt-seed-unverified", $"--dir={folder}");
        LimitedNetwork.Await("aria2 announces itself", () => _announced.Count > 0);

        long start = Stopwatch.GetTimestamp();
        foreach (LinkedHost host in network.Receivers)
        {
            Start(host, folder, $"--on-bt-download-complete={folder}/hook", $"--dir={folder}/peer{host.Number}");
        }

        foreach (LinkedHost host in network.Receivers)
        {
            string mark = $"{folder}/peer{host.Number}/{Path.GetFileName(path)}.done";
            LimitedNetwork.Await("aria2 has the file everywhere", () => File.Exists(mark));
        }

        return Stopwatch.GetElapsedTime(start).TotalSeconds;
    }

    public void Dispose()
    {
        _peers.ForEach(peer => peer.Dispose());
        _tracker.Dispose();
    }

    private static byte[] Ascii(string text) => Encoding.ASCII.GetBytes(text);

    private void Start(LinkedHost host, string folder, params string[] flags) => _peers.Add(host.Start(
        [
            Program, "--no-conf", "--quiet", "--enable-dht=false", "--enable-dht6=false", "--bt-enable-lpd=false",
            "--disable-ipv6", "--seed-ratio=0", "--file-allocation=none", $"--listen-port={PeerPort}", .. flags,
            $"{folder}/torrent",
        ],
        $"{folder}/peer{host.Number}.log"));

    [SuppressMessage("Security", "CA5350", Justification = "BitTorrent uses SHA-1.")]
    private byte[] Describe(string path)
    {
        byte[] bytes = File.ReadAllBytes(path);
        byte[] hashes = [.. bytes.Chunk(PieceSize).SelectMany(piece => SHA1.HashData(piece))];
        (string url, string name) = ($"http://{_tracker.LocalEndpoint}/announce", Path.GetFileName(path));
        return
        [
            .. Ascii($"d8:announce{url.Length}:{url}4:infod6:lengthi{bytes.Length}e4:name{name.Length}:{name}"),
            .. Ascii($"12:piece lengthi{PieceSize}e6:pieces{hashes.Length}:"), .. hashes, .. "7:privatei1eee"u8,
        ];
    }

    private void Track()
    {
        try
        {
            while (true)
            {
                using TcpClient client = _tracker.AcceptTcpClient();
                Answer(client);
            }
        }
        catch (Exception exception) when (exception is SocketException or IOException or InvalidOperationException)
        {
            // The peers or the tracker have been stopped.
        }
    }

    private void Answer(TcpClient client)
    {
        using StreamReader request = new(client.GetStream());
        while (request.ReadLine() is { Length: > 0 })
        {
            // All requests are announcements for the one torrent.
        }

        IPAddress address = ((IPEndPoint)client.Client.RemoteEndPoint!).Address;
        _announced.Remove(address);
        byte[] port = [PeerPort >> 8, PeerPort & 0xff];
        byte[] peers = [.. _announced.SelectMany(peer => peer.GetAddressBytes().Concat(port))];
        _announced.Add(address);
        byte[] body = [.. Ascii($"d8:intervali60e5:peers{peers.Length}:"), .. peers, .. "e"u8];
        client.GetStream().Write([.. Ascii($"HTTP/1.0 200 OK\r\nContent-Length: {body.Length}\r\n\r\n"), .. body]);
    }
}
