using System;
using Serf.Cli;
using Serf.Cli.Parsing;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Jobs.Cli;

/// <summary>The flag <c>-delay</c>, which makes a job start later.</summary>
internal sealed class DelayFlag(FlagSet flags)
{
    public const string Help = """
          -delay=TIME               Start the job no earlier than this, such as 10m or
                                    3d; at most 100d. NAME must be a queue. -expires
                                    counts from then. Default: no delay.
        """;

    private readonly Flag<TimeSpan> _delay = flags.AddDuration("delay");
    private bool _hasWarned;

    public bool IsSet => _delay.IsSet;

    /// <summary>Zero for none.</summary>
    public TimeSpan Value => _delay.Value;

    public bool HasDelay => Value > TimeSpan.Zero;

    /// <summary>The time of the job that was sent, in milliseconds since 1970; 0 if the agent has named none.</summary>
    public long DueAt { get; private set; }

    /// <summary>Passes on the agent's warning about a delayed job, once for a command.</summary>
    /// <remarks><see cref="KeyFlag"/> tells of a repeat.</remarks>
    public void Record(CliContext context, PublishReply reply)
    {
        DueAt = reply.DueAt;
        if (!_hasWarned && !reply.IsRepeat && SendWarning.WithoutOnlyCopy(reply.Warning) is { } warning)
        {
            _hasWarned = true;
            context.Error.Write($"Warning: {VisibleText.Of(warning)}\n");
        }
    }
}
