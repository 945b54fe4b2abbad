using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using System.Text.RegularExpressions;
using Serf.Agent.Telemetry;
using Serf.Cluster.Members;
using Serf.Core.Tests.Rpc;
using Serf.Fuzz.Engine;
using Serf.Hosts.History;
using Serf.Http;
using Serf.Http.Endpoints;
using Serf.Http.Metrics;
using Serf.Primitives;
using Serf.Rpc.Server;
using Serf.Wire.Messages;

namespace Serf.Fuzz.Targets;

/// <summary>
/// HTTP requests get the same answers and have the same effects in pieces of any size. The first byte sets the size,
/// and its highest bit says whether the agent requires a token.
/// </summary>
internal sealed partial class HttpTarget : FuzzTarget
{
    private static readonly string[] _requests =
    [
        "GET / HTTP/1.1\nHost: localhost\n\n",
        "HEAD /healthz HTTP/1.0\n\n",
        "GET /readyz HTTP/1.1\nHost: [::1]:7374\nConnection: close\n\n",
        "GET /metrics HTTP/1.1\nHost: localhost\nAuthorization: Bearer token\n\n",
        "GET /v1/members?tag=a=b&status=alive&name=%61.* HTTP/1.1\nHost: 127.0.0.1\nOrigin: http://127.0.0.1\n\n",
        "GET /v1/coordinates HTTP/1.1\nHost: localhost\n\nGET /v1/nothing HTTP/1.1\nHost: localhost\n\n",
        "GET /v1/events?type=user:a,run&members=true HTTP/1.1\nHost: localhost\nLast-Event-ID: 1-00000000000000ff\n\n",
        "GET /v1/events/1-00000000000000ff?wait=1s HTTP/1.1\nHost: localhost\n\n",
        "POST /v1/event/a%20b?coalesce=false&expires=1m HTTP/1.1\nHost: localhost\nExpect: 100-continue\nContent-Length: 2\n\nv1",
        "POST /v1/event/a HTTP/1.1\nHost: localhost\nTransfer-Encoding: chunked\n\n2\nv1\nA;x=y\n0123456789\n0\nSum: 1\n\n"
            + "GET /healthz?_=1 HTTP/1.1\nHost: localhost\n\n",
        "POST /v1/event/a?wait=1s HTTP/1.1\nHost: localhost\nTransfer-Encoding: chunked\nExpect: 100-continue\n\n01\na\n0\n\n",
        "POST /v1/event/a HTTP/1.1\nHost: localhost\nIdempotency-Key: \"k\"\nContent-Encoding: identity\n"
            + "traceparent: 00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01\n\n",
        "POST /v1/query/load?node=a&tag=b=c&timeout=1s&ack=true HTTP/1.1\nHost: localhost\nContent-Length: 0\n\n",
        "OPTIONS * HTTP/1.1\nHost: localhost\n\nGET http://a:1/v1/members/a HTTP/1.1\nHost: b\n\n",
        "GET /v1/members?near=a&version=0&wait=1s HTTP/1.1\nHost: localhost\n\nGET /v1/targets?port=9100 HTTP/1.0\n\n",
        "GET /v1/history?since=1h&name=b&node=a&follow=false HTTP/1.1\nHost: localhost\n\nGET /v1/info HTTP/1.0\n\n",
        "POST /v1/events/1-00000000000000ff/retry?wait=1s&counts=true HTTP/1.1\nHost: localhost\n\n",
        "POST /v1/members/a/force-leave?prune=true HTTP/1.1\nHost: localhost\n\nPOST /v1/leave HTTP/1.0\n\n",
        "POST /v1/tags?set=a=b&delete=c HTTP/1.1\nHost: localhost\n\nPOST /v1/join?address=b&replay=true HTTP/1.0\n\n",
        "GET /v1/handlers HTTP/1.1\nHost: localhost\n\nPOST /v1/handlers/skip?command=b HTTP/1.0\n\n",
        "GET /v1/queues/a/jobs?state=failed&limit=1 HTTP/1.1\nHost: localhost\n\nPOST /v1/drain HTTP/1.0\n\n",
        "POST /v1/jobs/1-00000000000000ff/retry HTTP/1.1\nHost: localhost\n\nGET /v1/events?per_name=2 HTTP/1.0\n\n",
        "GET /v1/keys HTTP/1.1\nHost: localhost\n\nPOST /v1/keys/rotate?force=true HTTP/1.0\n\n",
        "POST /v1/keys/use HTTP/1.1\nHost: localhost\nContent-Length: 24\n\nAAAAAAAAAAAAAAAAAAAAAA==",
    ];

    // A few bytes can ask for a large regular expression, and a page is much longer than its request.
    public override long AllocationBase => 32 << 20;

    public override long AllocationPerByte => 256 * 1024;

    public override int SmokeCount => 300;

    public override IEnumerable<byte[]> Seeds() => _requests.SelectMany(request => (byte[][])
    [
        [5, .. Encoding.ASCII.GetBytes(request.Replace("\n", "\r\n", StringComparison.Ordinal))],
        [0x82, .. Encoding.ASCII.GetBytes(request.Replace("\n", "\r\n", StringComparison.Ordinal))],
    ]);

    public override void Run(ReadOnlySpan<byte> input)
    {
        if (input.IsEmpty)
        {
            return;
        }

        bool isGuarded = input[0] >= 0x80;
        string atOnce = Answer(input[1..], input.Length, isGuarded);
        string inPieces = Answer(input[1..], 1 + (input[0] & 0x7F), isGuarded);
        FuzzException.Check(atOnce == inPieces, $"at once:\n{atOnce}\nin pieces:\n{inPieces}");
    }

    private static string Answer(ReadOnlySpan<byte> requests, int pieceSize, bool isGuarded)
    {
        ByteString node = ByteString.FromText("a");
        FakeAgent agent = new();
        EventFeeds feeds = new(new RecentEvents(), node, agent.Members);
        MetricsPage metrics = new(agent, node, new AgentMetrics(), new RunTotals());
        agent.MemberList.Add(new(node, NodeAddress.FromIPv4(1, 2), Tags.Empty, MemberStatus.Alive, default));
        HttpGate gate = new(ByteString.FromText("token")) { AllowsControl = true };
        HttpRouter site = new(agent, gate, new TokenGuard(), HttpRoutes.All(agent, gate, feeds, metrics, new NoEntropy()));
        FakeOutput output = new();
        HttpSession session = new(site, output, default)
        {
            Caller = isGuarded ? HttpCaller.Local : HttpCaller.TokenHolder,
        };
        for (int start = 0; start < requests.Length && session.WantsInput; start += pieceSize)
        {
            session.Receive(requests.Slice(start, Math.Min(pieceSize, requests.Length - start)), default);
            while (session.NextDeadline == default(Instant))
            {
                session.Advance(default);
                session.Receive([], default);
            }
        }

        session.Closed();
        FuzzException.Check(!session.WantsInput, "a session that has ended wants more");
        string answers = Encoding.Latin1.GetString([.. output.Units.SelectMany(unit => unit)]);
        return Varying().Replace(answers, "") + string.Join('\n', agent.Calls) + output.IsClosed
            + Convert.ToHexString(agent.LastEvent.Payload ?? []);
    }

    // The time, measurements, and the word that a client waits for only if its body is late.
    [GeneratedRegex(@"Date: .*\r\n|Content-Length: .*\r\n|HTTP/1\.1 100 Continue\r\n\r\n|(?m)^process_.*\n")]
    private static partial Regex Varying();

    private sealed class NoEntropy : IEntropy
    {
        public void Fill(Span<byte> bytes) => bytes.Clear();
    }
}
