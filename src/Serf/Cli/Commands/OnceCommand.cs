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

    // A key of -every is kept so much longer than its period, for nodes whose clocks are behind.
    private static readonly TimeSpan _clockMargin = TimeSpan.FromHours(1);

    private readonly Flag<TimeSpan> _every = flags.AddDuration("every");
    private readonly Flag<TimeSpan> _keep = flags.AddDuration("keep", TimeSpan.FromDays(7));
    private readonly Flag<long> _of = flags.AddInt("of");
    private readonly Flag<TimeSpan> _timeout = flags.AddDuration("timeout", TimeSpan.FromSeconds(15));

    public override string Help => $$"""
        Usage: serf once [options] KEY -- COMMAND [ARGUMENTS]

          Runs the command on one node only. Of all calls with the same key, at most
          one starts its command, also if the network is cut. A majority of the agents
          with an event store chooses it.

          The exit code is 0 if the command has run here and succeeded, 2 if it has
          failed, 3 if another call has the key, 4 if there was no majority, and 1
          after any other error, such as no agent.

        Options:

          -every=TIME               Makes the key a new one in each period of the clock.
                                    1m suits every crontab line. Default: none.
          -keep=TIME                How long the key stays taken after its last call.
                                    Default: 168h; with -every, the period and 1h.
          -of=NUMBER                The number of voters, if that is more than the agent
                                    knows. A node alone needs 1. Default: 2.
          -timeout=TIME             How long to wait for a majority. Default: 15s.
        {{ConnectionHelp}}

        Examples:

          Run a job on one of five machines, from the same crontab line on each:

          $ serf once -every=1m -of=5 backup -- /usr/local/bin/backup

          Migrate a database once for each release:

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
            return Fail(context, 1, $"Error: {words[0]} is not found or not executable");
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
            // Standard output belongs to the command.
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
            throw Misuse("A key, -- and a command must follow the options, in this order.");
        }

        TimeSpan period = _every.Value;
        string? mistake = ByteText.ToBytes(key).Length is 0 or > KeySizeMax
                ? $"A key has 1 to {KeySizeMax} bytes."
            : _every.IsSet && (period <= TimeSpan.Zero || period.Ticks % TimeSpan.TicksPerSecond != 0)
                ? "-every must be whole seconds, and 1s or more."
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
