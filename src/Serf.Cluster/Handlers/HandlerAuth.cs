namespace Serf.Cluster.Handlers;

/// <summary>The option <c>auth-file</c> of a handler that is a URL.</summary>
internal sealed record HandlerAuth(string Path)
{
    /// <summary>The value of <c>Authorization</c>, once the agent has read the file. It is a secret.</summary>
    public string Header { get; init; } = "";

    public override string ToString() => Path;
}
