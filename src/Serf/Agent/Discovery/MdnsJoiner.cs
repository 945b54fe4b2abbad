using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.Discovery;

/// <summary>
/// Joins the addresses that multicast DNS finds, several at a time. On the node thread.
/// </summary>
/// <remarks>
/// Each address is joined once. A failed join is retried at later polls, with backoff. The original tries
/// once, and also joins itself and members that it knows already.
/// </remarks>
internal sealed class MdnsJoiner(MdnsJoiner.IHost host, NodeAddress own)
{
    /// <summary>
    /// Addresses found by multicast DNS that one join contacts. One address of a cluster is enough, and a
    /// later poll finds the other addresses again.
    /// </summary>
    public const int BatchCountMax = 64;

    /// <summary>
    /// Addresses for which the agent remembers that it has joined them, or when to try again.
    /// </summary>
    private const int PeerCountMax = 4096;

    // The pause after a failed join doubles up to 32 polls, so that a foreign node does not fill the log.
    private const int RetryShiftMax = 5;

    // The answers to one poll arrive close together, and share one join.
    private static readonly TimeSpan _quietTime = TimeSpan.FromMilliseconds(100);

    private readonly List<NodeAddress> _batch = [];
    private readonly List<NodeAddress> _joining = [];
    private readonly Dictionary<NodeAddress, Peer> _peers = [];
    private Instant _quietEnd = Instant.Never;
    private int _pollCount;

    /// <summary>The agent that joins.</summary>
    internal interface IHost
    {
        ILog Log { get; }

        /// <summary>Whether the node is running and not leaving.</summary>
        bool MayJoin { get; }

        /// <summary>The addresses of members that are alive.</summary>
        List<NodeAddress> Members();

        /// <param name="onCompleted">Called at the end, perhaps before this returns.</param>
        void BeginJoin(IReadOnlyList<string> addresses, CallCompleted onCompleted);
    }

    public Instant NextDeadline => _joining.Count > 0 ? Instant.Never : _quietEnd;

    public void BeginPoll() => _pollCount++;

    /// <summary>Accepts an address that a poll has found, possibly a duplicate.</summary>
    public void Found(in NodeAddress address, Instant now)
    {
        if (address == own || _batch.Count >= BatchCountMax
            || _batch.Contains(address) || _joining.Contains(address)
            || (_peers.TryGetValue(address, out Peer peer) && peer.NextPoll > _pollCount))
        {
            return;
        }

        _batch.Add(address);
        _quietEnd = now + _quietTime;
    }

    public void Advance(Instant now)
    {
        if (NextDeadline > now)
        {
            return;
        }

        _quietEnd = Instant.Never;
        if (!host.MayJoin)
        {
            _batch.Clear();
            return;
        }

        Dismiss(_batch);
        if (_batch.Count == 0)
        {
            return;
        }

        _joining.AddRange(_batch);
        _batch.Clear();
        host.BeginJoin(_joining.ConvertAll(static address => address.ToString()), Ended);
    }

    /// <param name="error">The error if no address answered.</param>
    /// <param name="count">Number of addresses that answered.</param>
    private void Ended(string? error, int count, Instant now)
    {
        if (error is null && count >= _joining.Count)
        {
            _joining.ForEach(Handled);
        }
        else
        {
            // Nodes that answered are members. The remaining addresses are retried later.
            Dismiss(_joining);
            _joining.ForEach(Failed);
        }

        _joining.Clear();
        if (count > 0)
        {
            host.Log.Write(LogLevel.Info, $"agent.mdns: Joined {count} hosts");
        }

        if (error is not null && host.MayJoin)
        {
            host.Log.WriteLines(LogLevel.Err, "agent.mdns: Failed to join: " + error);
        }
    }

    // Removes the addresses of members, which need no join.
    private void Dismiss(List<NodeAddress> addresses)
    {
        List<NodeAddress> members = host.Members();
        addresses.FindAll(members.Contains).ForEach(Handled);
        addresses.RemoveAll(members.Contains);
    }

    private void Handled(NodeAddress address) => Remember(address, new Peer(0, int.MaxValue));

    private void Failed(NodeAddress address)
    {
        int failureCount = _peers.GetValueOrDefault(address).FailureCount;
        int pause = 1 << Math.Min(failureCount, RetryShiftMax);
        Remember(address, new Peer(failureCount + 1, _pollCount + pause));
    }

    private void Remember(NodeAddress address, Peer peer)
    {
        if (_peers.Count >= PeerCountMax)
        {
            // Somebody floods the network with addresses. Joining a real node twice does no harm.
            _peers.Clear();
        }

        _peers[address] = peer;
    }

    /// <param name="FailureCount">Number of failed joins.</param>
    /// <param name="NextPoll">Number of the first poll that may join the address again.</param>
    private readonly record struct Peer(int FailureCount, int NextPoll);
}
