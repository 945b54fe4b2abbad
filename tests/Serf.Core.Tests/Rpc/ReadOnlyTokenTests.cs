using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Rpc;
using Serf.Deploys.Rpc;
using Serf.Jobs.Rpc;
using Serf.Once.Rpc;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;
using Serf.Wire.Codec;
using Xunit;

namespace Serf.Core.Tests.Rpc;

/// <summary>The read-only token on the RPC port (<c>docs/security.md#read-only-token</c>).</summary>
public sealed class ReadOnlyTokenTests
{
    private const string Denied = "{'Error':'Permission denied: the token is read-only','Seq':1}";

    // Every other command must be refused, including those that are added later.
    private static readonly string[] _permitted =
    [
        "handshake", "auth", "members", "members-filtered", "stream", "stop", "stats", "get-coordinate", "handlers", "dashboard",
        "runs", "history", "ready", "queues", "jobs", "kept", "alarms", "failed-events",
    ];

    private static readonly Dictionary<string, RpcCommand> _commands =
        new[] { typeof(RpcCommands), typeof(RpcJobCommands), typeof(RpcDeployCommands), typeof(RpcOnceCommands) }
        .SelectMany(list => list.GetFields())
        .Select(field => (RpcCommand)field.GetValue(null)!).ToDictionary(command => command.Name.ToString());

    private readonly FakeAgent _agent =
        new() { AuthKey = ByteString.FromText("secret"), ReadAuthKey = ByteString.FromText("look") };

    private readonly FakeOutput _output = new();
    private readonly RpcSession _session;

    public ReadOnlyTokenTests()
    {
        _session = new(_agent, _output, new TokenGuard());
        Send(RpcCommands.Handshake, new(1));
        Assert.Equal("{'Error':'','Seq':1}", Authenticate("look\n").Split("; ")[^1]);
    }

    public static TheoryData<string> Commands => [.. _commands.Keys];

    [Theory]
    [MemberData(nameof(Commands))]
    public void Only_the_listed_commands_reach_the_agent(string name)
    {
        RpcCommand command = _commands[name];
        string answer = SendEmpty(command);

        if (_permitted.Contains(name))
        {
            Assert.DoesNotContain("read-only", answer, StringComparison.Ordinal);
            Assert.NotEqual("", answer);
        }
        else
        {
            Assert.Equal(Denied + (command.Response == RpcResponseForm.Body ? " | {}" : ""), answer);
            Assert.Empty(_agent.Calls);
            Assert.Equal(
                $"Warn agent.ipc: Refused '{name}' from 127.0.0.1:5000: the token is read-only", Assert.Single(_agent.Lines));
        }

        Assert.Equal("{'Error':'','Seq':1} | {'Members':[]}", SendEmpty(RpcCommands.Members));
    }

    [Theory]
    [MemberData(nameof(Commands))]
    public void The_other_token_permits_every_command(string name)
    {
        Authenticate("secret");
        Assert.DoesNotContain("read-only", SendEmpty(_commands[name]), StringComparison.Ordinal);
    }

    [Fact]
    public void Results_can_be_read_but_not_retried()
    {
        FollowRunsRequest request = new(new EventId(1, 2).ToString(), true, Retry: true, 0, 0);
        Send(RpcCommands.Runs, request);
        Assert.Equal(Denied, _output.TakeAll());
        Assert.Empty(_agent.Calls);

        Send(RpcCommands.Runs, request with { Retry = false });
        Assert.Equal("{'Error':'','Seq':1}", _output.TakeAll());
        Assert.Single(_agent.Calls);
    }

    [Fact]
    public void A_query_is_streamed_but_nobody_expects_an_answer()
    {
        Send(RpcCommands.Stream, new(ByteString.FromText("query")));
        QueryEvent query = new(1, 1, ByteString.FromText("load"), null, default, default, 0, Instant.Never);

        Assert.False(_session.Deliver(query, default));
        Assert.Contains("'Event':'query'", _output.TakeAll(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_reader_that_guesses_the_other_token_is_delayed()
    {
        for (int index = 0; index < TokenGuard.MissCountMax; index++)
        {
            Assert.Equal("{'Error':'Invalid authentication token','Seq':1}", Authenticate($"guess{index}"));
        }

        Assert.Equal("", Authenticate("secret"));
    }

    [Fact]
    public void An_empty_token_is_not_the_read_only_token_of_an_agent_without_one() => Assert.Equal(
        ClientAccess.None, TokenGuard.AccessOf([], ByteString.FromText("secret"), default));

    private string Authenticate(string token)
    {
        Send(RpcCommands.Auth, new(ByteString.FromText(token)));
        return _output.TakeAll();
    }

    private string SendEmpty(RpcCommand command)
    {
        using RpcBuffer request = new();
        request.Record(new RequestHeader(command.Name, 1));
        _session.Receive(request.Written, default);
        _session.Receive(command.HasBody ? [0x80] : [], default);
        return _output.TakeAll();
    }

    private void Send<TRequest>(RpcCommand<TRequest> command, TRequest body)
        where TRequest : struct, IRecord
    {
        using RpcBuffer request = new();
        request.Record(new RequestHeader(command.Name, 1));
        request.Record(body);
        _session.Receive(request.Written, default);
    }
}
