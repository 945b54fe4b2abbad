using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Http;
using System.Net.Sockets;
using System.Threading;

namespace Serf.Blackbox.Harness;

/// <summary>The HTTP port of an agent, as an application uses it.</summary>
public sealed class HttpPort : IDisposable
{
    public const int Port = 17374;

    private readonly HttpClient _client;
    private readonly List<string> _records = [];

    /// <param name="address">An IP address, or the path of a socket file.</param>
    /// <param name="token">May be empty.</param>
    public HttpPort(string address, string token = "")
    {
        bool isFile = address.StartsWith('/');
        _client = new HttpClient(new SocketsHttpHandler
        {
            ConnectCallback = async (context, cancellation) =>
            {
                Socket socket = isFile
                    ? new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified)
                    : new(SocketType.Stream, ProtocolType.Tcp);
                await socket.ConnectAsync(
                    isFile ? new UnixDomainSocketEndPoint(address) : new IPEndPoint(IPAddress.Parse(address), Port),
                    cancellation).ConfigureAwait(false);
                return new NetworkStream(socket, ownsSocket: true);
            },
        })
        {
            BaseAddress = new Uri($"http://{(isFile ? "localhost" : address)}:{Port}"),
            Timeout = Timeout.InfiniteTimeSpan,
        };
        if (token.Length > 0)
        {
            _client.DefaultRequestHeaders.Authorization = new("Bearer", token);
        }
    }

    /// <summary>The JSON objects of the event stream so far.</summary>
    public string[] Records
    {
        get
        {
            lock (_records)
            {
                return [.. _records];
            }
        }
    }

    public static string Flag(string address) => $"-http-addr={address}:{Port}";

    public (int Status, string Body) Get(string path) => Ask(new HttpRequestMessage(HttpMethod.Get, path));

    public (int Status, string Body) Post(string path, string body) =>
        Ask(new HttpRequestMessage(HttpMethod.Post, path) { Content = new StringContent(body) });

    public (int Status, string Body) Post(string path, string body, string key) => Ask(
        new HttpRequestMessage(HttpMethod.Post, path) { Content = new StringContent(body), Headers = { { "Idempotency-Key", key } } });

    /// <summary>Reads an event stream in the background, once.</summary>
    public HttpPort Follow(string path, string lastEvent = "")
    {
        HttpRequestMessage request = new(HttpMethod.Get, path);
        if (lastEvent.Length > 0)
        {
            request.Headers.Add("Last-Event-ID", lastEvent);
        }

        HttpResponseMessage answer = _client.Send(request, HttpCompletionOption.ResponseHeadersRead);
        answer.EnsureSuccessStatusCode();
        StreamReader reader = new(answer.Content.ReadAsStream());
        new Thread(() => Read(reader)) { IsBackground = true }.Start();
        return this;
    }

    /// <summary>Waits for a record that contains the text.</summary>
    public string Await(string text)
    {
        Eventually.True(
            $"a record with {text}",
            TimeSpan.FromSeconds(30),
            () => Records.Any(record => record.Contains(text, StringComparison.Ordinal)),
            () => string.Join('\n', Records));
        return Records.First(record => record.Contains(text, StringComparison.Ordinal));
    }

    public void Dispose() => _client.Dispose();

    private void Read(StreamReader reader)
    {
        const string Beginning = "data: ";
        try
        {
            while (reader.ReadLine() is { } line)
            {
                lock (_records)
                {
                    _records.AddRange(line.StartsWith(Beginning, StringComparison.Ordinal) ? [line[Beginning.Length..]] : []);
                }
            }
        }
        catch (IOException)
        {
            // The agent or the test has ended.
        }
        catch (OperationCanceledException)
        {
            // As above.
        }
    }

    private (int Status, string Body) Ask(HttpRequestMessage request)
    {
        using HttpResponseMessage answer = _client.Send(request);
        using StreamReader reader = new(answer.Content.ReadAsStream());
        return ((int)answer.StatusCode, reader.ReadToEnd());
    }
}
