using System;
using System.Globalization;

namespace Serf.Hosts;

/// <summary>Splits and checks <c>host:port</c>, with the error texts of the original.</summary>
internal static class HostPort
{
    public const string MissingPort = "missing port in address";
    private const string TooManyColons = "too many colons in address";

    /// <summary>Splits at the last colon. An IPv6 host needs brackets, which are removed.</summary>
    /// <returns>Null, or the reason without the address.</returns>
    public static string? Split(string text, out string host, out string port)
    {
        host = "";
        port = "";
        int colon = text.LastIndexOf(':');
        if (colon < 0)
        {
            return MissingPort;
        }

        int hostStart = 0;
        int hostEnd = colon;
        int restStart = 0;
        if (text[0] == '[')
        {
            int bracket = text.IndexOf(']');
            if (bracket < 0)
            {
                return "missing ']' in address";
            }

            if (bracket + 1 != colon)
            {
                return text.AsSpan(bracket + 1).StartsWith(":") ? TooManyColons : MissingPort;
            }

            hostStart = 1;
            hostEnd = bracket;
            restStart = colon;
        }
        else if (text.AsSpan(0, colon).Contains(':'))
        {
            return TooManyColons;
        }

        host = text[hostStart..hostEnd];
        port = text[(colon + 1)..];
        return text.AsSpan(hostStart).Contains('[') ? "unexpected '[' in address"
            : text.AsSpan(restStart).Contains(']') ? "unexpected ']' in address"
            : null;
    }

    /// <summary>Splits <c>host:port</c>, and reads the port as <see cref="ParsePort"/>.</summary>
    /// <returns>Null, or the whole error text.</returns>
    public static string? Read(string text, out string host, out ushort port)
    {
        port = 0;
        return Split(text, out host, out string portText) is { } error
            ? $"address {text}: {error}"
            : ParsePort(portText, out port);
    }

    /// <summary>Reads a number or the name of a well-known service. An empty string means 0.</summary>
    /// <returns>Null, or the whole error text.</returns>
    public static string? ParsePort(string text, out ushort port)
    {
        port = 0;
        if (text.Length == 0)
        {
            return null;
        }

        bool negative = text[0] == '-';
        ReadOnlySpan<char> digits = text.AsSpan(text[0] is '-' or '+' ? 1 : 0);
        if (digits.IsEmpty || digits.ContainsAnyExceptInRange('0', '9'))
        {
            port = ServicePort(text);
            return port != 0 ? null : $"lookup tcp/{text}: unknown port";
        }

        bool fits = ushort.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out port);
        return fits && (!negative || port == 0) ? null : $"address {text}: invalid port";
    }

    // The original knows these names without /etc/services.
    private static ushort ServicePort(string name) => name.ToLowerInvariant() switch
    {
        "domain" => 53,
        "ftp" => 21,
        "ftps" => 990,
        "gopher" => 70,
        "http" => 80,
        "https" => 443,
        "imap2" => 143,
        "imap3" => 220,
        "imaps" => 993,
        "pop3" => 110,
        "pop3s" => 995,
        "smtp" => 25,
        "ssh" => 22,
        "submissions" => 465,
        "telnet" => 23,
        _ => 0,
    };
}
