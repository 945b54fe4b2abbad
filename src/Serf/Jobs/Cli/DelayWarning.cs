using Serf.Cli;
using Serf.Cluster.Rpc;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Jobs.Cli;

/// <summary>Passes on the agent's warning about a new delayed job, once for a command.</summary>
internal sealed class DelayWarning
{
    private bool _hasWarned;

    public void Write(CliContext context, PublishReply reply)
    {
        if (!_hasWarned && !reply.IsRepeat && SendWarning.WithoutOnlyCopy(reply.Warning) is { } warning)
        {
            _hasWarned = true;
            context.Error.Write($"Warning: {VisibleText.Of(warning)}\n");
        }
    }
}
