using System;
using System.Globalization;
using Serf.Posix;
using Serf.Primitives;
using Serf.Rpc;

namespace Serf.Cli.Commands;

/// <summary><c>serf once</c>: runs a command if no other call with its key has.</summary>
internal sealed class OnceCommand(FlagSet flags) : ClientCommand(flags)
{
    private const int CommandFailed = 2;
    private const int Taken = 3;
    private const int NoMajority = 4;

    // The rest of Limits.OnceKeySizeMax is for the time of -every.
    private const int KeySizeMax = 128;

    // With -every, a key is kept this much longer than its period, for nodes whose clocks are behind.
    private static readonly TimeSpan _clockMargin = TimeSpan.FromHours(1);

    private readonly Flag<TimeSpan> _every = flags.AddDuration("every");
    private readonly Flag<TimeSpan> _keep = flags.AddDuration("keep", TimeSpan.FromDays(7));
    private readonly Flag<long> _of = flags.AddInt("of");
    private readonly Flag<TimeSpan> _timeout = flags.AddDuration("timeout", TimeSpan.FromSeconds(15));

    public override string Help => $$"""
        Usage: serf once [options] KEY -- COMMAND [ARGUMENTS]

          Runs a command on only one node. If several nodes call "serf once" with the
          same key, at most one runs the command, even during a network partition. The
          agents that have an event store choose the node by majority vote.

          The exit code is 0 if the command ran here and succeeded, 2 if it ran here and
          failed, 3 if another call took the key, 4 if there was no majority, and 1 for
          any other error, such as an unreachable agent.

        Options:

          -every=TIME               Allow one run per period of this length. Use 1m for
                                    any crontab line. Default: none.
          -keep=TIME                How long the key stays taken after the last call.
                                    Default: 168h; with -every, the period plus 1h.
          -of=NUMBER                Number of voters, in case the agent knows of fewer.
                                    Use 1 for a single node. Default: 2.
          -timeout=TIME             How long to wait for a majority. Default: 15s.
        {{ConnectionHelp}}

        Examples:

          Run a cron job on one of five machines that share the same crontab line:

          $ serf once -every=1m -of=5 backup -- /usr/local/bin/backup

          Migrate a database once per release:

          $ serf once migrate-v12 -- ./migrate.sh v12
        """;

    /// <summary>The key with the start of the period, in UTC.</summary>
    internal static string KeyAt(string key, TimeSpan period, DateTimeOffset now)
    {
        long seconds = now.ToUnixTimeSeconds();
        DateTime start = DateTime.UnixEpoch.AddSeconds(seconds - (seconds % (long)period.TotalSeconds));
        return key + "@" + start.ToString("s", CultureInfo.InvariantCulture) + "Z";
    }

    protected override int Run(CliContext context)
    {
        OnceRequest request = ReadRequest();
        ReadOnlySpan<string> words = Flags.Arguments[2..];

        // A machine without the program must not take the key from those that have it.
        if (!ForegroundProgram.Exists(words[0], context.Environment("PATH")))
        {
            return Fail(context, 1, $"Error: {words[0]} was not found or is not executable");
        }

        OnceReply reply;
        try
        {
            TimeSpan patience = TimeSpan.FromSeconds(
                Math.Clamp(_timeout.Value.TotalSeconds, 0, Limits.OnceWaitSecondsMax));
            using RpcClient client = Connect(context, "Error: ", patience + PollTimeout);
            reply = client.Once(request);
        }
        catch (Exception refusal) when (refusal is SerfException or RpcClientException)
        {
            // stdout belongs to the command.
            return Fail(context, 1, Failure + refusal.Message);
        }

        return reply.Outcome switch
        {
            RpcNames.Won => ForegroundProgram.Run(words) is { } fault
                ? Fail(context, CommandFailed, $"Error: {words[0]} has failed: {fault}")
                : 0,

            // Cron sends a mail for any output.
            RpcNames.Taken => context.IsTerminal
                ? Fail(context, Taken, $"{request.Key} is taken by {reply.Detail}")
                : Taken,
            _ => Fail(context, NoMajority, $"Error: no majority for {request.Key}: {reply.Detail}"),
        };
    }

    private static int Fail(CliContext context, int exitCode, string text)
    {
        context.Error.Write(VisibleText.Of(text, hasLines: true) + "\n");
        return exitCode;
    }

    private OnceRequest ReadRequest()
    {
        if (Flags.Arguments is not [string key, "--", _, ..])
        {
            throw Misuse("Expected KEY -- COMMAND after the options.");
        }

        TimeSpan period = _every.Value;
        string? mistake = ByteText.ToBytes(key).Length is 0 or > KeySizeMax
                ? $"The key must be 1 to {KeySizeMax} bytes long."
            : _every.IsSet && (period <= TimeSpan.Zero || period.Ticks % TimeSpan.TicksPerSecond != 0)
                ? "-every must be a whole number of seconds, at least 1s."
            : _every.IsSet && _keep.IsSet && _keep.Value < period ? "-keep must not be less than -every."
            : _of.IsSet && _of.Value is < 1 or > Limits.OnceVoterCountMax
                ? $"-of must be 1 to {Limits.OnceVoterCountMax}."
            : null;
        return mistake is not null ? throw Misuse(mistake) : new OnceRequest(
            ByteString.FromText(_every.IsSet ? KeyAt(key, period, DateTimeOffset.UtcNow) : key),
            (int)_of.Value,
            _every.IsSet && !_keep.IsSet ? period + _clockMargin : _keep.Value,
            _timeout.Value);
    }
}
