using System;

namespace Serf.Cli.Client;

/// <summary>
/// Polls an agent. Polling works with any agent, even one that starts or restarts in the meantime. It also
/// sees a change sooner than the event stream does, because agents delay events by a second or more.
/// </summary>
/// <param name="ask">Sends the request over the current connection.</param>
internal sealed class AgentPoll<TResponse>(Func<RpcClient> connect, Func<RpcClient, TResponse> ask) : IDisposable
    where TResponse : class
{
    /// <summary>The connection of the last poll; null if that has failed.</summary>
    public RpcClient? Client { get; private set; }

    /// <summary>Why the last poll failed; null if it succeeded.</summary>
    public RpcClientException? Error { get; private set; }

    /// <returns>Null if the agent is unreachable. The next call reconnects.</returns>
    /// <exception cref="RpcClientException">The agent rejected the request.</exception>
    public TResponse? Poll()
    {
        try
        {
            Client ??= connect();
            Error = null;
            return ask(Client);
        }
        catch (RpcClientException exception) when (exception.IsAway)
        {
            Dispose();
            Error = exception;
            return null;
        }
    }

    /// <exception cref="RpcClientException">The agent is unreachable or rejected the request.</exception>
    public TResponse Need() => Poll() ?? throw Error!;

    public void Dispose()
    {
        Client?.Dispose();
        Client = null;
    }
}
