using System;
using Serf.Cli;
using Serf.Cli.Parsing;
using Serf.Formats.Json;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Jobs.Cli;

/// <summary>The flag <c>-key</c>, which makes it safe to send a job again.</summary>
internal sealed class KeyFlag(FlagSet flags)
{
    public const string Help = """
          -key=KEY                  Do not send the job if one with this queue, key and
                                    payload is open, or among the last 100,000. Use the
                                    ID and the result of that job. A cancel frees the
                                    key. Default: none.
        """;

    private readonly Flag<string> _key = flags.AddText("key");

    public bool IsSet => _key.IsSet;

    /// <summary>Empty without the flag.</summary>
    public ByteString Value => ByteString.FromText(_key.Value);

    /// <summary>The agent has sent nothing, because it has the job already.</summary>
    public bool IsRepeat { get; private set; }

    /// <summary>Tells the user of a repeat on stderr, since stdout may have only an ID or the results.</summary>
    public void Record(CliContext context, PublishReply reply)
    {
        IsRepeat = reply.IsRepeat;
        if (IsRepeat)
        {
            string time = reply.DueAt == 0 ? "" : $", whose time is {Timestamps.Text(reply.DueAt)}";
            context.Error.Write($"Not sent again: this is a repeat of job {VisibleText.Of(reply.Id)}{time}\n");
        }

        // The warnings of a new delayed job are printed with its time.
        string? warning = SendWarning.WithoutOnlyCopy(reply.Warning);
        bool isNewQueue = warning?.StartsWith(SendWarning.NewQueue, StringComparison.Ordinal) == true;
        if (warning is not null && (IsRepeat || (isNewQueue && reply.DueAt == 0)))
        {
            context.Error.Write($"Warning: {VisibleText.Of(warning)}\n");
        }
    }
}
