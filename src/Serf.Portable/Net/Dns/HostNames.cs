using System.Net;

namespace Serf.Net.Dns;

/// <summary>Looks up names with the resolver of the system.</summary>
internal static class HostNames
{
    public static IPAddress[] Find(string host) => System.Net.Dns.GetHostAddresses(host);
}
