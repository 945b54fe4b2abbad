using Serf.Cluster.Rpc;

namespace Serf.Cli.Formatting;

/// <summary>Tells the user, once for a command, that the agent has the only copy of what was sent.</summary>
internal sealed class OnlyCopyNotice
{
    private bool _isWritten;

    /// <param name="warning">From the agent's reply; null for none.</param>
    public void Write(CliContext context, string? warning)
    {
        if (!_isWritten && SendWarning.TellsOfOnlyCopy(warning))
        {
            _isWritten = true;
            context.Error.Write($"Warning: {SendWarning.OnlyCopy}. Keep the agent's data until it does again\n");
        }
    }
}
