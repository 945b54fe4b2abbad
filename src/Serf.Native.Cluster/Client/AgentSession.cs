using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Serf.Cluster.Members;
using Serf.Jobs.Rpc;
using Serf.Native.Front;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Native.Client;

/// <summary>What the client knows and follows of its agent, for as long as its main connection lasts.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The token source has no timer, and calls may still use it")]
internal sealed class AgentSession
{
    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _ended = new();
    private readonly ClusterFeed _feed;
    private bool _isActive;
    private bool _isJoining;
    private volatile string? _joinError = "";

    public AgentSession(AgentConnection connection, ClusterFeed feed, EventPosition position)
    {
        (Connection, _feed) = (connection, feed);
        Members = new MemberFollower(connection, OnListed);
        Streams = new AgentStreams(connection, feed, position);
    }

    /// <summary>Carries the streams, and the commands that the agent answers at once.</summary>
    public AgentConnection Connection { get; }

    /// <summary>Holds tags. It is not the main connection, because a change of tags is a slow command.</summary>
    public AgentConnection? TagHolder { get; set; }

    public MemberFollower Members { get; }

    public AgentStreams Streams { get; }

    /// <summary>False for HashiCorp Serf, which closes the connection at a command that it does not know.</summary>
    public bool IsNative { get; private set; }

    /// <summary>The application has run without the agent before this session.</summary>
    public bool IsLate { get; init; }

    /// <summary>The first reply to <c>queues</c>, which tells what the agent can do; null until it is needed.</summary>
    public Task<QueueList>? QueueProbe { get; set; }

    /// <summary>Why the agent has not been in its cluster during this session; null once it has.</summary>
    public string? JoinError => _joinError;

    public ByteString Name { get; private set; }

    /// <summary>The agent's release, if it shows one.</summary>
    public ProgramRelease Release { get; private set; }

    public CancellationToken Ended => _ended.Token;

    /// <summary>Reads the kind of the agent, its name and its members.</summary>
    public async Task StartAsync()
    {
        RpcResponse reply = AgentErrors.Check(await Connection.Call(RpcCommands.Stats).ConfigureAwait(false));
        if (RpcCodec.ReadStats(reply.Body, out List<KeyValuePair<string, Tags>> sections) != ReadStatus.Ok
            || Section("agent")["name"u8] is not { IsEmpty: false } name)
        {
            throw AgentErrors.InvalidBody();
        }

        IsNative = Section("runtime")["version"u8].Span.StartsWith("dotnet"u8);
        Streams.InfersGaps = !IsNative;
        (Name, _feed.Name) = (name, name.ToString());
        await Members.StartAsync().ConfigureAwait(false);

        Tags Section(string key) => sections.Find(section => section.Key == key).Value ?? Tags.Empty;
    }

    /// <summary>From now on, the state of the feed is that of the agent.</summary>
    public void Activate()
    {
        lock (_lock)
        {
            _isActive = true;
            _feed.SetState(_isJoining ? ClusterState.Joining : ClusterState.Joined);
        }
    }

    /// <summary>Closes the connection and ends the calls. The feed hears nothing more from this session.</summary>
    public async Task CloseAsync()
    {
        Connection.Close();
        Task canceling;
        lock (_lock)
        {
            canceling = _ended.CancelAsync();
        }

        await Task.WhenAll(canceling, Connection.Closed).ConfigureAwait(false);
    }

    private static MemberState StateOf(string status) => status switch
    {
        "alive" => MemberState.Alive,
        "leaving" => MemberState.Leaving,
        "left" => MemberState.Left,
        _ => MemberState.Failed,
    };

    private void OnListed(IReadOnlyList<RpcMember> members, string notReadyReason)
    {
        lock (_lock)
        {
            if (_ended.IsCancellationRequested)
            {
                return;
            }

            _feed.SetMembers(members.Select(static member =>
                CallArguments.ToMember(member.Name, member.Address, StateOf(member.Status), member.Tags)));
            Release = ProgramRelease.Parse(members.FirstOrDefault(member => member.Name == Name).Release ?? "");
            _isJoining = notReadyReason.Length > 0;
            _joinError = _joinError is null || !_isJoining ? null : notReadyReason;
            if (_isActive)
            {
                Activate();
            }
        }
    }
}
