using System;
using System.Collections.Generic;
using System.Globalization;
using System.Net;

namespace Serf.Native;

/// <summary>The tags that advertise services, such as <c>service.orders=http:8080,https:8443</c>.</summary>
internal static class ServiceTags
{
    private const string Prefix = "service.";

    /// <summary>Service names are host names in URLs, so their case does not matter.</summary>
    public static string KeyOf(string service) => Prefix + service.ToLowerInvariant();

    public static string ValueOf(string scheme, int port) =>
        string.Create(CultureInfo.InvariantCulture, $"{scheme.ToLowerInvariant()}:{port}");

    /// <summary>The URLs of all alive members, by key. Peers write the tags, so malformed ones are skipped.</summary>
    public static Dictionary<string, HashSet<Uri>> Read(MemberList members)
    {
        Dictionary<string, HashSet<Uri>> services = new(StringComparer.OrdinalIgnoreCase);
        foreach (Member member in members)
        {
            foreach ((string key, string value) in member.Tags)
            {
                if (member.State != MemberState.Alive || !key.StartsWith(Prefix, StringComparison.Ordinal))
                {
                    continue;
                }

                foreach (string part in value.Split(',', StringSplitOptions.TrimEntries))
                {
                    if (UrlOf(member.Address.Address, part) is Uri url && !services.TryAdd(key, [url]))
                    {
                        services[key].Add(url);
                    }
                }
            }
        }

        return services;
    }

    private static Uri? UrlOf(IPAddress address, string part) =>
        part.Split(':') is [string scheme, string number]
        && Uri.CheckSchemeName(scheme)
        && ushort.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out ushort port)
        && port != 0
        && Uri.TryCreate($"{scheme}://{new IPEndPoint(address, port)}", UriKind.Absolute, out Uri? url)
            ? url
            : null;
}
