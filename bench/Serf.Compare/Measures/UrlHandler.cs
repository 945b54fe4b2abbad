using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Net.Sockets;
using System.Text;
using System.Threading;
using Serf.Compare.Agents;
using Serf.Compare.Links;
using Serf.Compare.Posix;
using Serf.Compare.Report;
using Serf.Compare.Senders;

namespace Serf.Compare.Measures;

/// <summary>
/// The requests a second that one Node.js application gets from a handler that is a URL, from a script with curl, and
/// from a client that does nothing but send them on one connection. The agent takes its events meanwhile.
/// </summary>
internal sealed class UrlHandler : Measure
{
    private const int Port = 18081;
    private const int WarmUpCount = 5000;
    private const int RequestCount = 20_000;
    private const int ScriptCount = 200;

    // A GET asks for the rate of as many requests as its path says. It gets 0 until they are there.
    private const string Application = """
        let count = 0, first, last;
        require('http').createServer((request, response) => request.resume().on('end', () => {
            if (request.method === 'POST') {
                last = performance.now();
                if (count++ === 0) first = last;
                return response.end();
            }
            if (count < Number(request.url.slice(1))) return response.end('0');
            response.end(String((count - 1) * 1000 / (last - first)));
            count = 0;
        })).listen(process.argv[1], '127.0.0.1');
        """;

    // What the agent adds to a request. The application needs time to parse that, whoever sends it.
    private const string Headers = "User-Agent: Serf.Native/3.0.0\r\nce-specversion: 1.0\r\nce-source: /serf\r\n"
        + "ce-id: 10000-4c098a6e33c65849\r\nce-type: serf.user\r\nce-subject: url\r\nce-time: 2026-12-20T08:26:34.722Z\r\n"
        + "Serf-Rpc-Addr: 127.20.0.1:17373\r\nSerf-Event: user\r\nSerf-Self-Name: n0\r\nSerf-Self-Role: \r\n"
        + "Serf-User-Event: url\r\nSerf-User-Ltime: 10000\r\nSerf-Sender: n0\r\nSerf-Payload-Size: 5\r\n"
        + "Serf-Event-Id: 10000-4c098a6e33c65849\r\nSerf-Event-Attempt: 1\r\nSerf-Event-Time: 2026-12-20T08:26:34.722Z\r\n"
        + "Content-Type: application/octet-stream\r\n";

    // The recipe of release 2.0.
    private const string Script = """
        answer=$(curl -sS -w '%{http_code}' --data-binary @- -H 'Content-Type: application/octet-stream' \
            -H "Idempotency-Key: $SERF_EVENT_ID" "$1") || exit
        body=${answer%???}
        status=${answer#"$body"}
        printf '%s\n' "$body"
        case $status in 2??) ;; *) exit 1 ;; esac
        """;

    private static readonly Figure _url = new("events a second for a URL", "1/s");
    private static readonly Figure _script = new("the same for a script with curl", "1/s") { IsContext = true };
    private static readonly Figure _plain = new("requests a second of a plain client", "1/s") { IsContext = true };
    private static readonly Figure _overScript = new("URL / script with curl", "", new Goal(GoalKind.AtLeast, 20));
    private static readonly Figure _overPlain = new("URL / plain client", "", new Goal(GoalKind.AtLeast, 0.7));
    private static readonly Figure _overSame = new("URL / plain client that sends the same headers", "") { IsContext = true };

    public override string Name => "url";

    public override bool NeedsNative => true;

    public override IReadOnlyList<Figure> Figures => [_overScript, _overPlain, _overSame, _url, _script, _plain];

    public override void Run(Binary binary, Round round)
    {
        string node = SearchPath.Find("node") ?? throw new InvalidOperationException("Node.js is not installed.");
        string script = Path.Combine(Node.OutputFolder, "call-app");
        string url = $"http://127.0.0.1:{Port}/purge";
        File.WriteAllText(script, Script);
        using ChildProcess application =
            ChildProcess.Start([node, "-e", Application, $"{Port}"], Path.Combine(Node.OutputFolder, "application.log"));
        using Node agent = new(binary, 0, $"-event-handler=user:url={url}", $"-event-handler=user:script=sh {script} {url}");
        agent.Open().Dispose();
        LimitedNetwork.Await("the application listens", IsListening);

        _ = RateOfPlainClient(WarmUpCount);
        _ = RateOfHandler(agent, "url", WarmUpCount);
        double plain = RateOfPlainClient(RequestCount);
        double same = RateOfPlainClient(RequestCount, Headers);
        double direct = RateOfHandler(agent, "url", RequestCount);
        double scripted = RateOfHandler(agent, "script", ScriptCount);
        round.Add(_url, direct);
        round.Add(_script, scripted);
        round.Add(_plain, plain);
        round.Add(_overScript, direct / scripted);
        round.Add(_overPlain, direct / plain);
        round.Add(_overSame, direct / same);
    }

    private static bool IsListening()
    {
        using Socket? socket = LoopbackSocket.TryConnect([127, 0, 0, 1], Port);
        return socket is not null;
    }

    private static double RateOfHandler(Node agent, string name, int count)
    {
        _ = LimitedNetwork.Run(
            "sh", "-c", $"seq {count} | \"$0\" event -rpc-addr=\"$1\" -stdin {name} >/dev/null", agent.Binary.Path, agent.Rpc);
        return AwaitRate(count);
    }

    private static double RateOfPlainClient(int count, string headers = "")
    {
        using Socket socket = Connect();
        for (int number = 10_000; number < 10_000 + count; number++)
        {
            _ = Ask(socket, $"POST /purge HTTP/1.1\r\nHost: app\r\n{headers}Idempotency-Key: {number}\r\nContent-Length: 5\r\n\r\n{number}");
        }

        return AwaitRate(count);
    }

    private static double AwaitRate(int count)
    {
        using Socket socket = Connect();
        double rate = 0;
        LimitedNetwork.Await($"the application has {count} requests", () =>
        {
            // Each question delays the requests.
            Thread.Sleep(200);
            rate = double.Parse(Ask(socket, $"GET /{count} HTTP/1.1\r\nHost: app\r\n\r\n"), CultureInfo.InvariantCulture);
            return rate > 0;
        });
        return rate;
    }

    private static Socket Connect() => LoopbackSocket.TryConnect([127, 0, 0, 1], Port)
        ?? throw new InvalidOperationException("The application has ended.");

    private static string Ask(Socket socket, string request)
    {
        _ = socket.Send(Encoding.ASCII.GetBytes(request));
        Span<byte> input = stackalloc byte[1024];
        for (int size = 0; ;)
        {
            size += socket.Receive(input[size..]) is > 0 and int more
                ? more
                : throw new InvalidOperationException("The application has closed the connection.");
            if (HttpAnswer.Parse(input[..size]) is { } answer)
            {
                return answer.Body;
            }
        }
    }
}
