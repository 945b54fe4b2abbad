using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Jobs.Rpc;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;
using Xunit;

namespace Serf.Core.Tests.Rpc;

/// <summary>How the agent finds out that a client with jobs is silent.</summary>
public sealed class RpcWorkTests
{
    private readonly FakeOutput _output = new();
    private readonly Clients _clients = new();
    private readonly RpcSession _session;

    public RpcWorkTests()
    {
        _session = new(new FakeAgent { JobClients = _clients }, _output, new TokenGuard());
        Send("handshake", static body => body.Record(new HandshakeRequest(1)));
        Send(
            "work",
            static body => body.Record(new WorkRequest { Name = ByteString.FromText("q"), Handler = "", Confirms = true }));
        Begin(1);
        Confirm(1);
        _output.TakeAll();
    }

    [Fact]
    public void A_client_that_answers_its_pings_is_never_silent()
    {
        for (int ping = 0; ping < 3; ping++)
        {
            _clients.Client!.Check(1);
            Assert.Contains("'Type':'ping'", _output.TakeAll(), StringComparison.Ordinal);
            Confirm(1);
        }

        Assert.Equal(["confirm 1"], _clients.Calls);
    }

    [Fact]
    public void A_silent_client_keeps_only_the_jobs_that_it_has_begun()
    {
        _clients.Client!.Check(1);
        Begin(2);
        _clients.Client.Check(1);
        _output.TakeAll();
        _clients.Client.Check(1);
        Confirm(1);
        Confirm(2);

        Assert.Equal("{'Error':'','Seq':1}; {'Error':'no such run is open','Seq':1}", _output.TakeAll());
        Assert.Equal(["confirm 1", "silent True", "finish 2, attempt False", "silent False"], _clients.Calls);
    }

    private void Begin(int run) =>
        _clients.Client!.Begin(run, new(new UserEvent(1, ByteString.FromText("q"), null, false), default, default!), []);

    private void Confirm(int run) => Send("confirm-job", body => body.Record(new ConfirmJobRequest(run)));

    private void Send(string command, Action<RpcBuffer> body)
    {
        using RpcBuffer request = new();
        request.Record(new RequestHeader(ByteString.FromText(command), 1));
        body(request);
        _session.Receive(request.Written, default);
    }

    private sealed class Clients : IJobClients
    {
        public JobClient? Client { get; private set; }

        public List<string> Calls { get; } = [];

        public string? Add(JobClient client, EventFilter queue, string name, HandlerOptions options)
        {
            Client = client;
            return null;
        }

        public void Confirm(int run) => Calls.Add($"confirm {run}");

        public void Finish(int run, RunOutcome? outcome, TimeSpan[] passed) =>
            Calls.Add($"finish {run}, attempt {outcome?.IsAttempt}");

        public void SetSilent(JobClient client, bool isSilent) => Calls.Add($"silent {isSilent}");

        public void Stop(JobClient client) => Calls.Add("stop");

        public void Remove(JobClient client) => Calls.Add("remove");
    }
}
