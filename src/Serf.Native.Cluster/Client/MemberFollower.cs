using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Threading;
using System.Threading.Tasks;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;

namespace Serf.Native.Client;

/// <summary>
/// Follows the members of an agent on one connection. A member event only says that it is time for a new list,
/// because a coalesced event can be older than the last list. Lists are also read periodically: agents send no
/// event for a member that begins to leave, or that fails and returns within the coalescing time.
/// </summary>
/// <param name="onListed">Receives each list in order, and why the agent is not in its cluster; or empty.</param>
[SuppressMessage("Design", "CA1001", Justification = "The semaphores have no wait handles")]
internal sealed class MemberFollower(AgentConnection connection, Action<IReadOnlyList<RpcMember>, string> onListed)
{
    private const string Filters = "member-join,member-leave,member-failed,member-update,member-reap";

    private readonly SemaphoreSlim _turn = new(1);
    private readonly SemaphoreSlim _changed = new(0);
    private long _requestCount;
    private long _answeredRequest;

    public IReadOnlyList<RpcMember> Members { get; private set; } = [];

    // The period grows with the list, so that a client costs its agent at most 500 members a second.
    private TimeSpan Period => TimeSpan.FromMilliseconds(2000 + (2L * Members.Count));

    /// <summary>Subscribes to the changes, and then reads the first list.</summary>
    public async Task StartAsync()
    {
        StreamRequest request = new(ByteString.FromText(Filters), IsPassive: true, WantsGaps: true);
        AgentErrors.Check(await connection.Call(RpcCommands.Stream, request, OnChanged).ConfigureAwait(false));
        await RefreshAsync().ConfigureAwait(false);
    }

    /// <summary>Ends with an exception, when the connection has ended.</summary>
    public async Task FollowAsync(CancellationToken cancel)
    {
        while (true)
        {
            await _changed.WaitAsync(Period, cancel).ConfigureAwait(false);
            await RefreshAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Reads a list that is newer than this call. Concurrent calls share one.</summary>
    public async Task RefreshAsync()
    {
        long earlierCount = Volatile.Read(ref _requestCount);
        await _turn.WaitAsync().ConfigureAwait(false);
        try
        {
            if (_answeredRequest <= earlierCount)
            {
                long request = Interlocked.Increment(ref _requestCount);
                RpcResponse reply = await connection
                    .Call(RpcCommands.MembersFiltered, new(Tags.Empty, default, default, Release: true))
                    .ConfigureAwait(false);
                MembersReply list = AgentConnection.Read<MembersReply>(AgentErrors.Check(reply).Body);
                Members = list.Members ?? [];
                _answeredRequest = request;
                onListed(Members, list.NotReadyReason ?? "");
            }
        }
        finally
        {
            _turn.Release();
        }
    }

    private bool OnChanged(byte[] body)
    {
        if (_changed.CurrentCount == 0)
        {
            _changed.Release();
        }

        return true;
    }
}
