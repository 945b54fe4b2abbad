using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Serf.Agent.Telemetry;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Core.Tests.Rpc;
using Serf.Host;
using Serf.Hosts.History;
using Serf.Http;
using Serf.Http.Endpoints;
using Serf.Http.Metrics;
using Serf.Primitives;
using Serf.Rpc.Server;
using Serf.Wire.Messages;

namespace Serf.Tests.Http;

/// <summary>One connection of an HTTP port without sockets, connected to an agent that records its calls.</summary>
internal sealed class HttpFixture
{
    /// <summary>The read-only token, if the agent has a token.</summary>
    public const string ReadToken = "look";

    /// <summary>The port's own token, if the agent has no other.</summary>
    public const string OwnToken = "own";

    /// <param name="token">The setting <c>rpc_auth</c>.</param>
    public HttpFixture(
        string token = "", bool allowsControl = false, bool isLocal = true, bool isRpcOpen = true)
        : this((null, new RecentEvents()), token, allowsControl, isLocal, isRpcOpen)
    {
    }

    public HttpFixture(IPastEvents past)
        : this((null, past), "", allowsControl: false)
    {
    }

    /// <summary>Another connection to the same agent.</summary>
    public HttpFixture(HttpFixture other)
        : this((other.Feeds, other.Past), "", allowsControl: false)
    {
    }

    private HttpFixture(
        (EventFeeds? Feeds, IPastEvents Past) events, string token, bool allowsControl,
        bool isLocal = true, bool isRpcOpen = true)
    {
        ByteString node = ByteString.FromText("web1");
        Agent.AuthKey = ByteString.FromText(token);
        Past = events.Past;
        Feeds = events.Feeds ?? new EventFeeds(Past, node, Agent.Members);
        Feeds.Begin();
        MetricsPage metrics = new(Agent, node, Metrics, Runs);
        HttpGate gate = new(ByteString.FromText(token.Length > 0 ? token : OwnToken))
        {
            AllowsControl = allowsControl,
            ReadToken = token.Length > 0 ? ByteString.FromText(ReadToken) : default,
            IsLocked = token.Length > 0,
            IsRpcOpen = () => isRpcOpen,
        };
        Site = new HttpRouter(Agent, gate, new TokenGuard(), HttpRoutes.All(Agent, gate, Feeds, metrics, new SystemEntropy()));
        Session = new HttpSession(Site, Output, Now) { Caller = gate.CallerOf(isLocal) };
    }

    public FakeAgent Agent { get; } = new();

    public FakeOutput Output { get; } = new();

    public EventFeeds Feeds { get; }

    public IPastEvents Past { get; }

    public AgentMetrics Metrics { get; } = new();

    public RunTotals Runs { get; } = new();

    public HttpRouter Site { get; }

    public HttpSession Session { get; }

    public Instant Now { get; private set; }

    /// <summary>The node delivers a user event, 5 ms after the begin of 1970.</summary>
    public void Deliver(UserEvent userEvent) => Feeds.Publish(userEvent, Past.Add(userEvent, now: 5));

    /// <summary>Adds a member, or replaces the one of its name, and reports the change.</summary>
    public void Put(string name, MemberStatus status = MemberStatus.Alive, params string[] tags)
    {
        MemberInfo member = new(
            ByteString.FromText(name),
            NodeAddress.FromIPv4(0x7F000001, 7946),
            Tags.From([.. tags.Select(tag => tag.Split('=')).Select(
                pair => KeyValuePair.Create(ByteString.FromText(pair[0]), ByteString.FromText(pair[1])))]),
            status,
            new(1, 5, 2, 2, 5, 4))
        {
            IsExpected = status == MemberStatus.Failed,
        };
        Agent.MemberList.RemoveAll(old => old.Name == member.Name);
        Agent.MemberList.Add(member);
        Feeds.Publish(SerfEventKind.MemberUpdate, member);
    }

    /// <summary>Lets time go by, as the server does about once a second.</summary>
    public void Pass(TimeSpan time)
    {
        Now += time;
        Session.Advance(Now);
    }

    /// <summary>Sends bytes, and returns all that came back since the last call.</summary>
    /// <param name="request">With \n for the end of a line.</param>
    public string Send(string request)
    {
        Session.Receive(Encoding.Latin1.GetBytes(request.Replace("\n", "\r\n", StringComparison.Ordinal)), Now);
        return Take();
    }

    /// <summary>Sends a request without a body, and returns the status and the body of the answer.</summary>
    public (int Status, string Body) Get(string path, string headers = "", string method = "GET")
    {
        string answer = Send($"{method} {path} HTTP/1.1\nHost: localhost\n{headers}\n");
        int end = answer.IndexOf("\r\n\r\n", StringComparison.Ordinal);
        return (int.Parse(answer.AsSpan(9, 3)), answer[(end + 4)..]);
    }

    public string Take()
    {
        string text = Encoding.UTF8.GetString([.. Output.Units.SelectMany(unit => unit)]);
        Output.Units.Clear();
        return text;
    }
}
