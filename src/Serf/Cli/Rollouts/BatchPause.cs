using System;
using Serf.Cli.Client;
using Serf.Cli.Parsing;
using Serf.Primitives.Text;

namespace Serf.Cli.Rollouts;

/// <summary>The flag <c>-pause</c>.</summary>
internal sealed class BatchPause(FlagSet flags)
{
    private readonly Flag<TimeSpan> _pause = flags.AddDuration("pause", TimeSpan.Zero);

    /// <exception cref="CommandException">The flag is misused.</exception>
    public void Check(bool hasBatches)
    {
        if (_pause.IsSet && (!hasBatches || _pause.Value < TimeSpan.Zero))
        {
            throw new CommandException(
                hasBatches ? "-pause must not be negative." : "-pause needs -batch.", isUsage: true);
        }
    }

    /// <returns>False if there is no pause.</returns>
    /// <exception cref="RpcClientException">The user has interrupted it.</exception>
    public bool Wait(CliContext context, RpcClient client)
    {
        if (_pause.Value == TimeSpan.Zero)
        {
            return false;
        }

        context.Error.Write("Pausing for " + GoDuration.ToText(_pause.Value) + " before the next batch\n");
        client.Sleep(_pause.Value);
        return true;
    }
}
