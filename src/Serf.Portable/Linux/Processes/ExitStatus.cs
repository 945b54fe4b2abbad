using Serf.Cluster.History;

namespace Serf.Linux.Processes;

/// <summary>How a process ended. For a signal, the runtime reports 128 and its number.</summary>
internal readonly record struct ExitStatus(int ExitCode)
{
    public override string ToString() => FailureText.Exit(ExitCode);
}
