using System;
using System.Globalization;
using System.IO.Hashing;
using System.Text;
using Serf.Net.Dns;
using Serf.Primitives;

namespace Serf.Net.Mdns;

/// <summary>The DNS names, in wire form, and the data with which a node announces itself; see
/// docs/protocol/agent.md#mdns-records.</summary>
internal sealed class MdnsService
{
    // Characters of a long name that are kept. A hyphen and the checksum fill the label up to 63.
    private const int ShortenedSize = 54;

    private MdnsService(byte[] service, byte[] instance, byte[] host, byte[] text)
    {
        Service = service;
        Instance = instance;
        Host = host;
        Text = text;
    }

    /// <summary>The name that lists all services of a network (RFC 6763, section 9).</summary>
    public static ReadOnlySpan<byte> Enumeration => "\x09_services\x07_dns-sd\x04_udp\x05local\0"u8;

    /// <summary><c>_serf_CLUSTER._tcp.local.</c></summary>
    public byte[] Service { get; }

    /// <summary><c>NODENAME._serf_CLUSTER._tcp.local.</c></summary>
    public byte[] Instance { get; }

    /// <summary><c>HOSTNAME.</c></summary>
    public byte[] Host { get; }

    /// <summary>The data of the TXT record: one string after its size.</summary>
    public byte[] Text { get; }

    /// <summary>The advertised address.</summary>
    public required NodeAddress Address { get; set; }

    /// <param name="nodeName">Dots in it separate labels, as in the original.</param>
    /// <param name="hostName">Dots in it separate labels, too.</param>
    /// <returns>Null if the name of the cluster does not fit into a DNS name.</returns>
    public static MdnsService? CreateOrNull(
        string cluster, string nodeName, string hostName, in NodeAddress address)
    {
        string type = $"_serf_{cluster}._tcp.local";
        byte[]? service = NameOrNull(type);
        byte[]? shortest = NameOrNull(Shortened(nodeName) + "." + type);
        if (service is null || shortest is null)
        {
            return null;
        }

        byte[] text = Encoding.UTF8.GetBytes($"Serf '{cluster}' cluster");
        return new MdnsService(
            service,
            NameOrNull(nodeName + "." + type) ?? shortest,
            NameOrNull(hostName) ?? NameOrNull(Shortened(hostName))!,
            [(byte)text.Length, .. text])
        {
            Address = address.Canonical(),
        };
    }

    private static byte[]? NameOrNull(string name)
    {
        Span<byte> wire = stackalloc byte[DnsName.SizeMax];
        int size = DnsName.Write(wire, Encoding.UTF8.GetBytes(name));
        return size == 0 ? null : wire[..size].ToArray();
    }

    // The original cannot announce a node with a long name. The checksum keeps two long names with the same
    // beginning apart: a peer would mistake them for one node.
    private static string Shortened(string name)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(name);
        StringBuilder label = new();
        foreach (byte letter in bytes.AsSpan(0, Math.Min(ShortenedSize, bytes.Length)))
        {
            label.Append(char.IsAsciiLetterOrDigit((char)letter) ? (char)letter : '-');
        }

        return label.Append(CultureInfo.InvariantCulture, $"-{Crc32.HashToUInt32(bytes):x8}").ToString();
    }
}
