using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Signing;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Cluster.Rpc;
using Serf.Deploys.Cli.Rollouts;
using Serf.Linux.Interop;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;

namespace Serf.Deploys.Cli.Run;

/// <summary>Signs and sends the events of one <c>serf run</c>, and stops them at a signal.</summary>
internal sealed class CommandSender : IDisposable
{
    // A main thread that has not reacted to a signal in this time is blocked by the reader of its output.
    private static readonly TimeSpan _reactionTime = TimeSpan.FromSeconds(2);

    // Ctrl-C also ends a proxy of ssh, and the connection may end before this process has seen the signal.
    private static readonly TimeSpan _signalTime = TimeSpan.FromMilliseconds(500);

    private readonly CliContext _context;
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
    private volatile bool _hasReacted;

    // Has the client's connection after a signal. A new one would need another login, and an agent that is stalled
    // completes no handshake, but later reads what it was sent.
    private RpcClient? _stopper;

    /// <param name="connect">Replaces a connection that a signal has ended. It may be called on another thread.</param>
    public CommandSender(CliContext context, RpcClient client, Func<RpcClient> connect, SignFlag sign)
    {
        (_context, _client, _connect, _sign) = (context, client, connect, sign);
        _interrupt = new Interrupt(OnSignal, onAnySignal: true);
    }

    /// <summary>A command is sent even if it has no room to exclude all failed members.</summary>
    public bool AllowsLateStarts { get; init; }

    public required NextCommands Next { get; init; }

    /// <summary>The commands that may still run somewhere.</summary>
    private List<SentCommand> Open => _sent.FindAll(static one => !one.IsOver);

    /// <param name="request">Its target has a <see cref="RemoteCommand"/>.</param>
    /// <param name="members">Those that the target selects.</param>
    /// <exception cref="CommandException">Nothing was sent.</exception>
    public SentCommand Send(EventRequest request, List<RpcMember> members)
    {
        EventTarget target = request.Target!;
        int room = EventBatches.EventRoom - _sign.Size - request.Name.Length - request.Payload!.Length
            - target.Bytes.Length + (target.Details?.Size ?? 0);

        int roomBesideNames = room + target.NodesSize;
        RemoteCommand options = target.Command! with
        {
            Excluded = KeysOfDown([.. Pruned(target), .. members], roomBesideNames),
        };
        lock (_lock)
        {
            try
            {
                EventRequest signed = _sign.Sign(request with { Target = target.With(options) });
                DateTime end = DateTime.UtcNow.AddSeconds(request.Lifetime);
                _sent.Add(new SentCommand(_client.Publish(signed), target.With(options), end));
                return _sent[^1];
            }
            catch (RpcClientException exception) when (exception.Kind == RpcErrorKind.TooLarge)
            {
                throw new CommandException(roomBesideNames >= 0 && target.Nodes.Count > 0
                    ? $"Error: the names of {target.Nodes.Count} nodes do not fit into one event ({exception.Message})"
                        + ". Select the nodes with -tag"
                    : $"Error: the command is too long: it has {request.Payload.Length} bytes, and about "
                        + $"{Math.Max(request.Payload.Length + roomBesideNames, 0)} fit with these flags. Put it into "
                        + "a script, and send that along: "
                        + (target.IsDeploy ? "serf deploy -file=script.sh NAME VERSION" : "serf run -file=script.sh")
                        + " -- sh script.sh");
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
    public void AwaitStops(bool isJson, Action<string, EventReport> take)
    {
        _hasReacted = _client.IsInterrupted;
        lock (_lock)
        {
            PrintStops(isJson);
            foreach ((_, CommandStop stop) in _stops)
            {
                foreach ((string node, EventReport report) in stop.Outcome.Reports)
                {
                    take(node, report);
                }
            }
        }
    }

    /// <summary>Reports what has become of the commands, if the wait for them was cut short.</summary>
    public void Conclude(bool isJson, bool isCutShort)
    {
        if (isCutShort && _client.Ssh is not null && _sent.Count > 0)
        {
            _ = SpinWait.SpinUntil(() => _client.IsInterrupted, _signalTime);
        }

        lock (_lock)
        {
            _hasReacted = true;
            PrintStops(isJson);
            PrintOpen(isCutShort);
        }
    }

    public void Dispose()
    {
        _interrupt.Dispose();
        lock (_lock)
        {
            // A signal that is still under way must not use the connection.
            _sent.Clear();
            _stopper?.Dispose();
        }
    }

    // A pruned node may be cut off, and come back. No result would name it.
    private List<RpcMember> Pruned(EventTarget target) => _client
        .FilterMembers(new(Tags.Empty, ByteString.FromText("left"), default, Pruned: true), out _)
        .FindAll(member => target.Nodes.Count == 0 || target.Names(member.Name));

    // Failed members come first: one that has left or stopped has usually ended its agent, which is enough.
    // Those that have vanished come next, and must not keep the command from being sent.
    private string KeysOfDown(List<RpcMember> members, int room)
    {
        List<RpcMember> down = members.FindAll(static member => member.Status == "failed" && member.IsExpected);
        int countMax = Math.Max(room - ",x".Length, 0) / RemoteCommand.KeySize;
        if (down.Count > countMax && room >= 0)
        {
            string names = VisibleText.Of(NameList.Of(down[countMax..].ConvertAll(static member => member.Name)));
            string risk = $"the command has no room to exclude all failed members, so {names} could start it late";
            Hint.Write(_context, AllowsLateStarts ? risk : throw new CommandException(
                $"Error: {risk}. Shorten it with -file, use -batch, or accept that by setting -expires"));
        }

        down.AddRange(members.FindAll(static member => member.Status == "failed" && !member.IsExpected));
        down.AddRange(members.FindAll(static member => member.Status == "left"));
        HashSet<string> taken = down.Count == 0
            ? []
            : [.. members.FindAll(ClusterSelection.IsAlive).ConvertAll(static one => RemoteCommand.KeyOf(one.Name))];
        List<string> keys = down.ConvertAll(static member => RemoteCommand.KeyOf(member.Name)).FindAll(taken.Add);
        return string.Concat(keys[..Math.Min(countMax, keys.Count)]);
    }

    private void PrintStops(bool isJson)
    {
        for (; _awaitedCount < _stops.Count; _awaitedCount++)
        {
            SentCommand command = _stops[_awaitedCount].Command;
            _context.Error.Write($"Stopping {command.Subject}; press Ctrl-C again to exit at once\n");
            try
            {
                AwaitStop(_awaitedCount, isJson);
                command.IsOver = true;
            }
            catch (Exception exception) when (exception is RpcClientException or CommandException)
            {
                _stopError = exception.Message;
            }
        }
    }

    private void AwaitStop(int index, bool isJson)
    {
        (SentCommand command, CommandStop stop) = _stops[index];
        try
        {
            _ = stop.Await(_context, isJson, command, Next);
        }
        catch (RpcClientException exception) when (exception.IsAway && _client.Ssh is not null)
        {
            // The signal has ended the proxy of the login, unless that keeps it blocked.
            RpcClient fresh = _connect();
            _stopper!.Dispose();
            _stopper = fresh;
            ReportStreams streams = new(fresh);
            for (int later = index; later < _stops.Count; later++)
            {
                _stops[later] = NewStop(streams, _stops[later].Command);
            }

            _ = _stops[index].Stop.Await(_context, isJson, command, Next);
        }
    }

    private (SentCommand, CommandStop) NewStop(ReportStreams streams, SentCommand command)
    {
        _ = EventId.TryParse(command.Id, out EventId id);
        return (command, new CommandStop(streams, _sign, id, isOwn: true));
    }

    private void PrintOpen(bool isCutShort)
    {
        _context.Error.Write(_stopError is null ? "" : $"Error stopping the command: {_stopError}\n");
        foreach (SentCommand command in isCutShort || _client.IsInterrupted ? Open : [])
        {
            _context.Error.Write(command.OpenHint(Next));
        }
    }

    // A lost terminal is no wish to stop.
    private void OnSignal(int signal)
    {
        lock (_lock)
        {
            if (signal == Libc.SignalHangup || Open.Count == 0)
            {
                _client.Interrupt();
            }
            else
            {
                BeginStops();
            }
        }

        Thread.Sleep(_reactionTime);
        lock (_lock)
        {
            if (!_hasReacted)
            {
                ConcludeBlocked(signal);
            }
        }
    }

    private void BeginStops()
    {
        _stopper = _client.HandOver();
        ReportStreams streams = new(_stopper);

        // The newest command is the likeliest to run.
        foreach (SentCommand command in Enumerable.Reverse(Open))
        {
            try
            {
                _stops.Add(NewStop(streams, command));
            }
            catch (Exception exception) when (exception is RpcClientException or CommandException)
            {
                _stopError = exception.Message;
            }
        }
    }

    // Does the work of a blocked main thread. After Ctrl-C, a pager may still want the rest of the output.
    private void ConcludeBlocked(int signal)
    {
        PrintStops(isJson: false);
        if (signal != Libc.SignalInterrupt)
        {
            PrintOpen(isCutShort: true);
            Libc.EndProcess(1);
        }
    }
}
