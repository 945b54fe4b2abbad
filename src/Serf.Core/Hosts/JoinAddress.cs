using System;
using System.Collections.Generic;
using System.Globalization;
using Serf.Cluster;
using Serf.Primitives;

namespace Serf.Hosts;

/// <summary>Finds the addresses of a host.</summary>
/// <param name="isUnknown">The host does not exist, or has no address.</param>
/// <returns>Null, or <c>lookup NAME: no such host</c>.</returns>
internal delegate string? HostLookUp(string host, ushort port, out List<NodeAddress> addresses, out bool isUnknown);

/// <summary>Reads join addresses; see docs/protocol/membership.md#join-addresses.</summary>
internal static class JoinAddress
{
    private const int NameSizeMax = 254;

    /// <summary>Splits <c>[name/]host[:port]</c>. The node name is ignored.</summary>
    /// <param name="defaultPort">Used if the text has no port.</param>
    /// <returns>Null, or the text that the original prints after <c>failed to resolve TEXT: </c>.</returns>
    public static string? Split(string text, ushort defaultPort, out string host, out ushort port)
    {
        host = "";
        port = 0;
        int slash = text.IndexOf('/');
        if (slash == 0)
        {
            return "empty node name provided";
        }

        string whole = text[(slash + 1)..];
        if (!HasPort(whole))
        {
            string bare = whole.Trim('[', ']');
            string bracketed = bare.Contains(':') ? $"[{bare}]" : bare;
            whole = $"{bracketed}:{defaultPort}";
        }

        string? error = HostPort.Split(whole, out host, out string portText);
        return error is null ? ParsePort(portText, out port) : $"address {whole}: {error}";
    }

    /// <summary>Reads an IP address without brackets. The zone of an IPv6 address is dropped, because it
    /// means nothing to other hosts.</summary>
    public static bool TryParseLiteral(string host, ushort port, out NodeAddress address)
    {
        int zone = host.IndexOf('%');
        ReadOnlySpan<char> ip = zone > 0 && host.Contains(':') ? host.AsSpan(0, zone) : host;
        bool parsed = NodeAddress.TryParseIp(ip, port, out address);
        address = address.Canonical();
        return parsed;
    }

    public static bool IsLocalhost(string host) =>
        host.Equals("localhost", StringComparison.OrdinalIgnoreCase);

    /// <summary>Whether the text can be the name of a host.</summary>
    public static bool IsName(string host)
    {
        if (host.Length is 0 or > NameSizeMax)
        {
            return false;
        }

        foreach (char letter in host)
        {
            if (!char.IsAsciiLetterOrDigit(letter) && letter is not ('-' or '_' or '.'))
            {
                return false;
            }
        }

        // The C library also reads 1.2.3, 0x7f.1 and 010.0.0.1 as addresses. The original refuses them.
        string trimmed = host.EndsWith('.') ? host[..^1] : host;
        ReadOnlySpan<char> last = trimmed.AsSpan(trimmed.LastIndexOf('.') + 1);
        return !last.IsEmpty && !char.IsAsciiDigit(last[0]);
    }

    /// <summary>Whether <c>Resolve</c> needs no name server: every address is an IP address,
    /// <c>localhost</c> or malformed.</summary>
    public static bool CanAnswerAtOnce(IReadOnlyList<string> texts, ushort defaultPort)
    {
        foreach (string text in texts)
        {
            if (Split(text, defaultPort, out string host, out ushort port) is null
                && IsName(host) && !TryReadAddress(host, port, out _))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Turns addresses into targets, in their order. A name may have several.</summary>
    public static List<JoinTarget> Resolve(IReadOnlyList<string> texts, ushort defaultPort, HostLookUp lookUp)
    {
        List<JoinTarget> targets = [];
        foreach (string text in texts)
        {
            List<NodeAddress> addresses = [];
            bool isUnknown = false;
            if ((Split(text, defaultPort, out string host, out ushort port)
                ?? lookUp(host, port, out addresses, out isUnknown)) is { } error)
            {
                targets.Add(new JoinTarget(text, default, $"failed to resolve {text}: {error}")
                {
                    IsUnknown = isUnknown,
                });
            }

            addresses.ForEach(address => targets.Add(new JoinTarget(address.ToString(), address, null)));
        }

        return targets;
    }

    /// <summary>Reads an IP address or <c>localhost</c>.</summary>
    public static bool TryReadAddress(string host, ushort port, out NodeAddress address) =>
        TryParseLiteral(IsLocalhost(host) ? "127.0.0.1" : host, port, out address);

    private static bool HasPort(string text) => text.StartsWith('[')
        ? text.LastIndexOf(':') > text.LastIndexOf(']')
        : text.AsSpan().Count(':') == 1;

    // Unlike in the configuration, signs and service names are refused.
    private static string? ParsePort(string text, out ushort port)
    {
        port = 0;
        if (text.Length == 0 || text.AsSpan().ContainsAnyExceptInRange('0', '9'))
        {
            return $"strconv.ParseUint: parsing \"{text}\": invalid syntax";
        }

        bool fits = ushort.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out port);
        return fits ? null : $"strconv.ParseUint: parsing \"{text}\": value out of range";
    }
}
