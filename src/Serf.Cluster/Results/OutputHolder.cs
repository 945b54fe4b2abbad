namespace Serf.Cluster.Results;

/// <summary>A process that keeps a run from ending: the run's shell has ended, and it has the output open.</summary>
/// <param name="Process">Its ID; 0 if the agent cannot see it, for example because it belongs to another user.</param>
/// <param name="Name">That of its program; empty if it is not known.</param>
internal sealed record OutputHolder(int Process, string Name)
{
    /// <summary>What a user is told.</summary>
    public string Text => "the shell has ended, but "
        + (Process == 0 ? "a process that it has started" : $"{Name} (process {Process})") + " keeps its output open";
}
