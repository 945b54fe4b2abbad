using System;

namespace Serf.Cli;

/// <summary>
/// Polls an agent. Polling works with any agent, even one that starts or restarts in the meantime. It also
/// sees a change sooner than the event stream does, because agents delay events by a second or more.
/// </summary>
/// <param name="ask">Sends the request over the current connection.</param>
internal sealed class AgentPoll<TAnswer>(Func<RpcClient> connect, Func<RpcClient, TAnswer> ask) : IDisposable
    where TAnswer : class
{
    private RpcClient? _client;

    /// <summary>Why the last poll failed; null if it succeeded.</summary>
    public string? Fault { get; private set; }

    /// <returns>Null if the agent is unreachable. The next call reconnects.</returns>
    /// <exception cref="RpcClientException">The agent rejected the request.</exception>
    public TAnswer? Look()
    {
        try
        {
            _client ??= connect();
            Fault = null;
            return ask(_client);
        }
        catch (RpcClientException refusal) when (refusal.IsAway)
        {
            Dispose();
            Fault = refusal.Message;
            return null;
        }
    }

    /// <exception cref="RpcClientException">The agent is unreachable or rejected the request.</exception>
    public TAnswer Need() => Look() ?? throw new RpcClientException(Fault!);

    public void Dispose()
    {
        _client?.Dispose();
        _client = null;
    }
}
