using System;
using Serf.Cluster.Files;
using Serf.Primitives.Text;

namespace Serf.Cluster.Handlers;

/// <summary>A command line for the shell, and its run in progress: a handler, or one command.</summary>
internal abstract class Script
{
    protected Script(string command)
    {
        Command = command;
        byte[] bytes = ByteText.ToBytes(command);
        CommandBytes = GC.AllocateArray<byte>(bytes.Length + 1, pinned: true);
        bytes.CopyTo(CommandBytes, 0);
    }

    public string Command { get; }

    /// <summary>The command for the C library, on the pinned heap, with a zero byte at the end.</summary>
    public byte[] CommandBytes { get; }

    /// <summary>How much a run counts against the limit of processes.</summary>
    public abstract int ProcessCount { get; }

    /// <summary>The directory with the files of a handler's run in progress; null if it has no copies.</summary>
    public string? Copies { get; set; }

    /// <summary>The run in progress.</summary>
    public HandlerInvocation? RunningInvocation { get; set; }

    /// <summary>The event of the run in progress.</summary>
    public SerfEvent? Running => RunningInvocation?.Event;

    /// <summary>The files of the run in progress; null for none.</summary>
    public FileClaim? Claim { get; set; }

    /// <summary>Who has begun the run in progress.</summary>
    public IRunOwner? Owner { get; set; }

    /// <summary>The run has ended.</summary>
    public void Complete(HandlerInvocation invocation, RunOutcome outcome) =>
        Owner!.Complete(this, invocation, outcome);
}

/// <summary>Learns of the end of the runs that it has begun.</summary>
internal interface IRunOwner
{
    void Complete(Script script, HandlerInvocation invocation, RunOutcome outcome);
}
