using System;
using System.Collections.Generic;
using System.Threading;
using Serf.Cli.Client;
using Serf.Cli.Rollouts;
using Serf.Cli.Signing;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Linux.Interop;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Run;

/// <summary>Signs and sends the events of one <c>serf run</c>, and stops them at a signal.</summary>
internal sealed class CommandSender : IDisposable
{
    private readonly RpcClient _client;
    private readonly Func<RpcClient> _connect;
    private readonly SignFlag _sign;
    private readonly Interrupt _interrupt;

    // A signal must not come between the sending of a command and the recording of its ID.
    private readonly Lock _lock = new();
    private readonly List<SentCommand> _sent = [];
    private readonly List<(SentCommand Command, CommandStop Stop)> _stops = [];
    private int _awaitedCount;
    private string? _stopError;

    /// <param name="connect">Opens another connection. It may be called on another thread.</param>
    public CommandSender(RpcClient client, Func<RpcClient> connect, SignFlag sign)
    {
        (_client, _connect, _sign) = (client, connect, sign);
        _interrupt = new Interrupt(OnSignal, onAnySignal: true);
    }

    /// <summary>The commands that may still run somewhere.</summary>
    private List<SentCommand> Open => _sent.FindAll(static one => !one.IsOver);

    /// <param name="request">Its target has <see cref="EventTarget.Command"/>.</param>
    /// <param name="members">Those that the target selects.</param>
    /// <exception cref="CommandException">Nothing was sent.</exception>
    public SentCommand Send(EventRequest request, List<RpcMember> members)
    {
        EventTarget target = request.Target!;
        int room = EventBatches.EventRoom - _sign.Size - request.Name.Length - request.Payload!.Length
            - target.Bytes.Length;
        RemoteCommand options = target.Command! with { Excluded = KeysOfDown(members, room - ",x".Length) };
        lock (_lock)
        {
            try
            {
                EventRequest signed = _sign.Sign(request with { Target = target.With(options) });
                DateTime end = DateTime.UtcNow.AddSeconds(request.Lifetime);
                _sent.Add(new SentCommand(_client.Publish(signed), options, end));
                return _sent[^1];
            }
            catch (RpcClientException exception)
                when (exception.Message.Contains(" exceeds ", StringComparison.Ordinal))
            {
                throw new CommandException(
                    $"Error: the command is too long: it has {request.Payload.Length} bytes, and about "
                    + $"{Math.Max(request.Payload.Length + room, 0)} fit with these flags. Put it into a script, and "
                    + "send that along: serf run -file=script.sh -- sh script.sh");
            }
            catch (RpcClientException exception) when (exception.IsAway && !_client.IsInterrupted)
            {
                throw new RpcClientException(
                    exception.Message + "; the command may have been sent, see 'serf history'", isAway: true);
            }
        }
    }

    /// <summary>Prints which nodes confirm the stops that a signal has caused, unless that was done before.</summary>
    /// <param name="take">Receives the last report of each node.</param>
    public void AwaitStops(CliContext context, bool isJson, Action<string, EventReport> take)
    {
        lock (_lock)
        {
            foreach ((SentCommand command, CommandStop stop) in _stops[_awaitedCount..])
            {
                context.Error.Write($"Stopping {command.Id}; press Ctrl-C again to exit at once\n");
                try
                {
                    _ = stop.Await(context, isJson, command);
                    command.IsOver = true;
                }
                catch (RpcClientException exception)
                {
                    _stopError = exception.Message;
                }

                _awaitedCount++;
                foreach ((string node, EventReport report) in stop.Outcome.Reports)
                {
                    take(node, report);
                }
            }
        }
    }

    /// <summary>Reports what has become of the commands, if the wait for them was cut short.</summary>
    public void Conclude(CliContext context, bool isJson, bool isCutShort)
    {
        lock (_lock)
        {
            AwaitStops(context, isJson, static (_, _) => { });
            context.Error.Write(_stopError is null ? "" : $"Error stopping the command: {_stopError}\n");
            foreach (SentCommand command in isCutShort || _client.IsInterrupted ? Open : [])
            {
                context.Error.Write("The command may still be running. To follow it, or to stop it:\n"
                    + $"  serf history -id={command.Id} -follow\n  serf run -stop={command.Id}\n");
            }
        }
    }

    public void Dispose()
    {
        _interrupt.Dispose();
        _stops.ForEach(static one => one.Stop.Dispose());
    }

    // Failed members come first: one that has left has also ended its agent, which is enough.
    private static string KeysOfDown(List<RpcMember> members, int room)
    {
        List<RpcMember> down = members.FindAll(static member => member.Status == "failed");
        down.AddRange(members.FindAll(static member => member.Status == "left"));
        HashSet<string> taken = down.Count == 0
            ? []
            : [.. members.FindAll(ClusterSelection.IsAlive).ConvertAll(static one => RemoteCommand.KeyOf(one.Name))];
        List<string> keys = down.ConvertAll(static member => RemoteCommand.KeyOf(member.Name)).FindAll(taken.Add);
        return string.Concat(keys[..Math.Clamp(room / RemoteCommand.KeySize, 0, keys.Count)]);
    }

    // The main thread may be blocked by the reader of its output. A lost terminal is no wish to stop.
    private void OnSignal(int signal)
    {
        lock (_lock)
        {
            _client.Interrupt();
            foreach (SentCommand command in signal == Libc.SignalHangup ? [] : Open)
            {
                try
                {
                    _ = EventId.TryParse(command.Id, out EventId id);
                    _stops.Add((command, new CommandStop(_connect(), _sign, id)));
                }
                catch (Exception exception) when (exception is RpcClientException or CommandException)
                {
                    _stopError = exception.Message;
                }
            }
        }
    }
}
