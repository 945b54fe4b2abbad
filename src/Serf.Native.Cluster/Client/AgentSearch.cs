using System;
using System.Collections.Generic;
using System.Net.Sockets;
using System.Threading;
using System.Threading.Tasks;

namespace Serf.Native.Client;

/// <summary>Connects to the first of several addresses that has an agent, and keeps to that one.</summary>
internal sealed class AgentSearch(IReadOnlyList<AgentAddress> candidates)
{
    /// <summary>Stands for the sockets of <c>serf init</c>, and then the default port.</summary>
    public const string Local = "local";

    public const string DefaultPort = "127.0.0.1:7373";

    private const string ServiceSocket = "unix:///run/serf/serf.sock";

    private volatile IReadOnlyList<AgentAddress> _candidates = candidates;

    /// <inheritdoc cref="AgentAddress.Parse"/>
    public static AgentSearch Of(string? address) => new(address == Local
        ? LocalAddresses(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile))
        : [AgentAddress.Parse(address)]);

    /// <param name="home">Empty for none.</param>
    public static List<AgentAddress> LocalAddresses(string home)
    {
        List<AgentAddress> addresses = [];
        if (OperatingSystem.IsLinux())
        {
            addresses.Add(AgentAddress.Parse(ServiceSocket));
            try
            {
                addresses.AddRange(home.StartsWith('/') ? [AgentAddress.Parse($"unix://{home}/.serf/serf.sock")] : []);
            }
            catch (ArgumentException)
            {
                // The path is too long, so no agent has it either.
            }
        }

        return [.. addresses, AgentAddress.Parse(DefaultPort)];
    }

    /// <summary>The address of the agent, once it has been reached.</summary>
    public override string ToString() => string.Join(" or ", _candidates);

    /// <inheritdoc cref="AgentConnection.OpenAsync"/>
    public async Task<AgentConnection> ConnectAsync(string token, TimeSpan timeout, CancellationToken cancel)
    {
        List<ClusterException> failures = [];
        foreach (AgentAddress address in _candidates)
        {
            try
            {
                AgentConnection connection =
                    await AgentConnection.OpenAsync(address, token, timeout, cancel).ConfigureAwait(false);
                _candidates = [address];
                return connection;
            }
            catch (ClusterException failure) when (failure.InnerException is SocketException)
            {
                failures.Add(failure);
            }
        }

        throw AgentErrors.Unreachable(
            string.Join(". ", failures.ConvertAll(static failure => failure.Message)), failures[^1].InnerException);
    }
}
