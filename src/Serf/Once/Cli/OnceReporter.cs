using System;
using System.Diagnostics;
using System.Threading;
using Serf.Cli.Client;
using Serf.Linux.Interop;
using Serf.Once.Rpc;
using Serf.Primitives;

namespace Serf.Once.Cli;

/// <summary>
/// Tells the agent that the command of <c>serf once</c> is running, also after the agent's restart, and how
/// it has ended. No failure here changes the command's result.
/// </summary>
internal sealed class OnceReporter : IDisposable
{
    // Well below the time for which a restarted agent waits for its clients.
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(500);

    // The result of a command that ends while its agent restarts waits this long.
    private static readonly TimeSpan _restartTime = TimeSpan.FromSeconds(8);

    private readonly ManualResetEventSlim _ended = new();
    private readonly Func<RpcClient> _connect;
    private readonly OnceRunRequest _request;
    private readonly Thread _thread;

    private RpcClient? _client;

    /// <param name="client">The connection of the call. It now belongs to the reporter.</param>
    public OnceReporter(RpcClient client, Func<RpcClient> connect, OnceRequest call, string ticket)
    {
        (_client, _connect) = (client, connect);
        _request = new(call.Key, call.NameSize, call.Keep, ticket, OnceRunRequest.Running, "");

        // Programs that this process starts keep the connection open, even if it is killed.
        _ = Libc.DescriptorControl(client.Descriptor, Libc.DescriptorSetFlags, 0);

        _thread = new Thread(KeepReporting) { IsBackground = true };
        _thread.Start();
    }

    /// <returns>False if the agent has not been told.</returns>
    public bool End(string state, string detail)
    {
        _ended.Set();
        _thread.Join();

        // The first attempt may find that the agent has restarted.
        OnceRunRequest end = _request with { State = state, Detail = detail };
        bool isTold = TrySend(end) || TrySend(end);
        long start = Stopwatch.GetTimestamp();
        while (!isTold && Stopwatch.GetElapsedTime(start) < _restartTime)
        {
            Thread.Sleep(_interval);
            isTold = TrySend(end);
        }

        return isTold;
    }

    public void Dispose()
    {
        // The command may have left a daemon behind, which has the connection too.
        _client?.Interrupt();
        _client?.Dispose();
        _ended.Dispose();
    }

    private void KeepReporting()
    {
        while (!_ended.Wait(_interval))
        {
            _ = TrySend(_request);
        }
    }

    private bool TrySend(OnceRunRequest request)
    {
        try
        {
            (_client ??= _connect()).Call(RpcOnceCommands.OnceRun, request);
            return true;
        }
        catch (Exception exception) when (exception is SerfException or RpcClientException)
        {
            _client?.Dispose();
            _client = null;
            return false;
        }
    }
}
