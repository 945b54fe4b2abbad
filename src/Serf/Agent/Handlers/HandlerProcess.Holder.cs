using System;
using Serf.Agent.Handlers.Output;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Linux.Processes;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.Handlers;

// A script that starts a service with "app >log &" has left stderr open, so its run does not end. Without a word about
// that, its user waits for the timeout.
internal sealed partial class HandlerProcess
{
    // A child such as tee may need a moment after the shell's end.
    private const int HolderPauseMilliseconds = 3000;

    private OutputHolder? _holder;

    /// <summary>Receives the holders of runs for user events; null for none.</summary>
    public OutputHolders? Holders { get; init; }

    /// <summary>When to next call <see cref="WatchHolder"/>; <see cref="long.MaxValue"/> for none.</summary>
    public long HolderAtMilliseconds { get; private set; } = long.MaxValue;

    /// <summary>Finds the process that has the output open after the shell's end, and the next if that ends.</summary>
    public void WatchHolder(long nowMilliseconds)
    {
        if ((_process != 0 && !_hasEnded) || _outputDescriptor < 0 || IsPastLimit || _holder is { Process: 0 })
        {
            HolderAtMilliseconds = long.MaxValue;
            return;
        }

        bool isDue = nowMilliseconds >= HolderAtMilliseconds;
        if (isDue || HolderAtMilliseconds == long.MaxValue)
        {
            HolderAtMilliseconds = nowMilliseconds + HolderPauseMilliseconds;
        }

        if (!isDue || (_holder is not null && ProcessTable.StartOf(_holder.Process) != 0))
        {
            return;
        }

        TimeSpan age = TimeSpan.FromMilliseconds(nowMilliseconds - _startedMilliseconds);
        int process = ProcessTable.FindWriter(_outputDescriptor, age);
        OutputHolder holder = new(process, ProcessTable.NameOf(process));
        if (_holder is null)
        {
            observer.Report(LogLevel.Warn, $"agent: Script '{Script.Command}': {holder.Text}");
        }

        SetHolder(holder);
    }

    private void SetHolder(OutputHolder? holder)
    {
        if (holder != _holder && _invocation?.Event is UserEvent userEvent)
        {
            Holders?.Set(this, userEvent.Id, holder);
        }

        _holder = holder;
    }

    private void ForgetHolder()
    {
        SetHolder(null);
        HolderAtMilliseconds = long.MaxValue;
    }
}
