using System;
using System.Net.Sockets;
using Serf.Blackbox.Harness;

namespace Serf.Blackbox.Handlers;

/// <summary>Starts the applications of handlers that are URLs, each at a loopback address of its own.</summary>
public abstract class UrlTest : BlackboxTest
{
    protected const int Port = 18081;

    // It records each request as PATH|KEY|AUTHORIZATION|BODY, and stays in /hold until the file "release" exists.
    protected const string Python = """
        import os, sys, time
        from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"
            timeout = 0.2
            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                with open(sys.argv[2], "a") as file:
                    print(self.path, self.headers["Idempotency-Key"], self.headers["Authorization"], body.decode(), sep="|", file=file)
                while self.path == "/hold" and not os.path.exists("release"):
                    time.sleep(0.05)
                answer = str(self.headers).encode() if self.path == "/broken" else b"got " + body
                self.send_response(500 if self.path == "/broken" else 200)
                self.send_header("Content-Length", len(answer))
                self.end_headers()
                self.wfile.write(answer)
        ThreadingHTTPServer((sys.argv[1], 18081), Handler).serve_forever()
        """;

    protected static string Field(string record, int index) => record.Split('|')[index];

    protected SerfProcess StartPython(string address, string records = "posts")
    {
        Require.Tool("python3");
        return StartServer(address, "python3", "-c", Python, address, records);
    }

    protected SerfProcess StartServer(string address, string program, params string[] arguments)
    {
        SerfProcess server = Keep(new SerfProcess(program, arguments, folder: Folder));
        Eventually.True($"{program} listens", Eventually.Patience, () => Listens(address), server.Describe);
        return server;
    }

    protected static void AwaitText(string text, Func<string> read) =>
        Eventually.True(text, Eventually.Patience, () => read().Contains(text, StringComparison.Ordinal), read, TimeSpan.FromMilliseconds(200));

    private static bool Listens(string address)
    {
        try
        {
            using TcpClient client = new(address, Port);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
