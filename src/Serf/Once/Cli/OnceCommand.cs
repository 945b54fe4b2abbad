using System;
using System.Globalization;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cluster.History;
using Serf.Linux.Interop;
using Serf.Linux.Processes;
using Serf.Once.Rpc;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Once.Cli;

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

    // A day of -daily begins this long before its time: when summer time ends, the clock goes back that far.
    private static readonly TimeSpan _dayMargin = TimeSpan.FromHours(1);

    private readonly Flag<string> _daily = flags.AddText("daily");
    private readonly Flag<TimeSpan> _every = flags.AddDuration("every");
    private readonly Flag<bool> _forget = flags.AddBool("forget");
    private readonly Flag<TimeSpan> _keep = flags.AddDuration("keep", TimeSpan.FromDays(7));
    private readonly Flag<long> _of = flags.AddInt("of");
    private readonly Flag<bool> _overlap = flags.AddBool("overlap");
    private readonly Flag<bool> _reset = flags.AddBool("reset-voters");
    private readonly Flag<TimeSpan> _timeout = flags.AddDuration("timeout", TimeSpan.FromSeconds(15));

    public static CommandEntry Entry =>
        new("once", "Run a command on only one node of the cluster", static flags => new OnceCommand(flags));

    public override string Help => $$"""
        Usage: serf once [options] KEY -- COMMAND [ARGUMENTS]

          Runs a command on only one node. If several nodes call "serf once" with the
          same key, at most one runs the command, even during a network partition. Up to
          five agents that have an event store choose the node by majority vote.

          The exit code is 0 if the command ran here and succeeded, 2 if it ran here and
          failed, 3 if another call took the key or an earlier period is still running,
          4 if there was no majority, and 1 for any other error, such as an unreachable
          agent. In a systemd unit, set SuccessExitStatus=3.

        Options:

          -daily=HH:MM              Allow one run per day, for a job that is due at this
                                    local time and may start up to 23 hours late.
                                    Default: none.
          -every=TIME               Allow one run per period of this length, in UTC. All
                                    calls for a run must fall into the same period.
                                    Default: none.
          -forget                   End the alarms and alerts of the job KEY on all
                                    nodes, after you have removed it from cron. Takes no
                                    COMMAND, and frees no key. Default: false.
          -keep=TIME                How long the key stays taken after the last call.
                                    Default: 7d; with -every, the period plus 1h.
          -of=NUMBER                Wait until the cluster has had a majority of this
                                    many voters, or five. Default: the number of the
                                    agent's join addresses.
          -overlap                  Start even while the command of an earlier period is
                                    still running. Default: false.
          -reset-voters             Make new voters from the live members, when most
                                    voters are gone for good. A command that only they
                                    voted for can then run again. Takes no KEY.
                                    Default: false.
          -timeout=TIME             How long to wait for a majority. Default: 15s.
        {{ConnectionHelp}}

        Examples:

          Run a nightly job on one of the machines that share the same crontab line:

          $ serf once -daily=02:30 backup -- /usr/local/bin/backup

          Repeat it by hand after a failure. Its success ends the alarm:

          $ serf once -keep=1s backup -- /usr/local/bin/backup

          Announce a release from only one of the servers that try:

          $ serf once announce-v12 -- ./announce.sh v12
        """;

    /// <summary>The key with the local date on which the job was due last.</summary>
    /// <param name="due">The time of day.</param>
    /// <param name="now">With the offset of the local zone.</param>
    internal static string KeyOfDay(string key, TimeSpan due, DateTimeOffset now) =>
        key + "@" + (now.DateTime - due + _dayMargin).ToString("s", CultureInfo.InvariantCulture)[..10];

    /// <summary>The key with the start of the period, in UTC.</summary>
    internal static string KeyAt(string key, TimeSpan period, DateTimeOffset now)
    {
        long seconds = now.ToUnixTimeSeconds();
        DateTime start = DateTime.UnixEpoch.AddSeconds(seconds - (seconds % (long)period.TotalSeconds));
        return key + "@" + start.ToString("s", CultureInfo.InvariantCulture) + "Z";
    }

    protected override string FirstArgument => "the name";

    protected override int Run(CliContext context)
    {
        if (_forget.Value)
        {
            return Forget(context);
        }

        if (_reset.Value)
        {
            return ResetVoters(context);
        }

        OnceRequest request = ReadRequest();
        ReadOnlySpan<string> words = Flags.Arguments[2..];

        // The agent takes the end of the connection for the end of the command, which therefore inherits it.
        if (UsesSsh(context))
        {
            return Fail(context, 1, "Error: serf once does not work through ssh://. Run it on a member");
        }

        // A machine without the program must not take the key from those that have it.
        if (ForegroundProgram.Check(words[0], context.Environment("PATH"), out string file) is { } notReadyReason)
        {
            ReportDue(context, request);
            return Fail(context, 1, $"Error: {words[0]} {notReadyReason}");
        }

        RpcClient? client = null;
        OnceReply reply;
        try
        {
            TimeSpan timeout = TimeSpan.FromSeconds(
                Math.Clamp(_timeout.Value.TotalSeconds, 0, Limits.OnceWaitSecondsMax));
            client = Connect(context, "Error: ", timeout + PollTimeout);
            reply = client.Once(request);
        }
        catch (Exception exception) when (exception is SerfException or RpcClientException)
        {
            // stdout belongs to the command.
            client?.Dispose();
            int status = Fail(context, 1, Failure + exception.Message);
            WriteNextStep(context, NextStepOf(context, exception));
            return status;
        }

        if (reply.Outcome == OnceReply.Won)
        {
            using OnceReporter reporter =
                new(client, () => Connect(context, "Error: ", PollTimeout), request, reply.Ticket ?? "");
            return RunCommand(context, words, file, reporter);
        }

        client.Dispose();
        return reply.Outcome switch
        {
            // Cron sends a mail for any output.
            OnceReply.Taken when !context.IsTerminal => Taken,
            OnceReply.Taken => Fail(
                context, Taken, $"{request.Key} is taken by {reply.Detail}\nTo run it again: {RepeatCommand(request)}"),
            OnceReply.Busy => Fail(context, Taken, $"{request.Key} is skipped: {reply.Detail}"),
            _ => Fail(context, NoMajority, $"Error: no majority for {request.Key}: {reply.Detail}"),
        };
    }

    private static int RunCommand(
        CliContext context, ReadOnlySpan<string> words, string file, OnceReporter reporter)
    {
        string? error = ForegroundProgram.Run(words, file, out bool hasStarted);
        bool isTold = reporter.End(
            hasStarted ? OnceRunRequest.Ended : OnceRunRequest.NotStarted, error ?? "exit status 0");
        if (!isTold && hasStarted)
        {
            context.Error.Write("Warning: the agent does not respond, so the history and alerts lack this result\n");
        }

        if (error is null)
        {
            return 0;
        }

        if (!hasStarted)
        {
            return Fail(context, 1, $"Error: {words[0]} cannot start: {error}{(isTold ? "" : "; its key is taken")}");
        }

        string end = FailureText.IsControlC(error) ? "was stopped" : "has failed";
        return Fail(context, CommandFailed, $"Error: {words[0]} {end}: {error}");
    }

    private static int Fail(CliContext context, int exitCode, string text)
    {
        context.Error.Write(VisibleText.Of(text, hasLines: true) + "\n");
        return exitCode;
    }

    private static DateTimeOffset Local(DateTimeOffset time) =>
        time.ToOffset(Libc.LocalOffset(time.ToUnixTimeSeconds()));

    private static TimeSpan? TimeOfDay(string text) =>
        text.Split(':') is [string hours, { Length: 2 } minutes]
        && byte.TryParse(hours, NumberStyles.None, null, out byte hour) && hour < 24
        && byte.TryParse(minutes, NumberStyles.None, null, out byte minute) && minute < 60
            ? new TimeSpan(hour, minute, 0)
            : null;

    // Without this, no alert would know of a job whose program is missing on all nodes.
    private void ReportDue(CliContext context, OnceRequest call)
    {
        if (call.Period == TimeSpan.Zero)
        {
            return;
        }

        try
        {
            using RpcClient client = Connect(context, "Error: ", PollTimeout);
            client.Call(
                RpcOnceCommands.OnceRun,
                new OnceRunRequest(call.Key, call.NameSize, call.Keep, "", OnceRunRequest.Due, "")
                {
                    Period = call.Period,
                });
        }
        catch (Exception exception) when (exception is SerfException or RpcClientException)
        {
            // The missing program is the error that the user must see.
        }
    }

    // The taken key will not do even with a short -keep, because each call with it starts that time again.
    private string RepeatCommand(OnceRequest taken)
    {
        DateOnly today = DateOnly.FromDateTime(Local(DateTimeOffset.UtcNow).DateTime);
        string key = OnceEnd.KeyOfTry($"{taken.Key}", today, (uint)Guid.NewGuid().GetHashCode());
        string[] of = _of.IsSet ? [$"-of={_of.Value}"] : [];
        string[] words = ["serf", "once", .. ConnectionWords, .. of, key, .. Flags.Arguments[1..]];
        return string.Join(' ', Array.ConvertAll(words, ShellWord.Of));
    }

    private int Forget(CliContext context)
    {
        if (_reset.Value)
        {
            throw Misuse("-forget cannot be used with -reset-voters.");
        }

        if (Flags.Arguments is not [string name])
        {
            throw Misuse("-forget takes the name of one job, and no command.");
        }

        using RpcClient client = Connect(context, "Error forgetting the job: ");
        OnceForgetReply reply = client.ForgetOnceJob(new(ByteString.FromText(name)));
        if (reply.WasKnown)
        {
            context.Output.Write($"Job {VisibleText.Of(name)} is forgotten, until it is called again\n");
        }
        else
        {
            context.Error.Write($"Warning: this agent knows no job '{VisibleText.Of(name)}', so check the name. "
                + "Members that know it will forget it\n");
        }

        return 0;
    }

    private int ResetVoters(CliContext context)
    {
        if (Flags.Arguments.Length > 0)
        {
            throw Misuse("-reset-voters takes no key and no command.");
        }

        using RpcClient client = Connect(context, "Error resetting the voters: ");
        context.Output.Write($"The voters are now {VisibleText.Of(client.ResetVoters())}\n");
        return 0;
    }

    private OnceRequest ReadRequest()
    {
        if (Flags.Arguments is not [string name, "--", _, ..])
        {
            throw Misuse("Expected KEY -- COMMAND after the options.");
        }

        // A repeat by hand must not overlap the job's other runs.
        bool isTry = OnceEnd.IsTry(name) && !_daily.IsSet && !_every.IsSet;
        int nameSize = ByteText.ToBytes(isTry ? OnceEnd.NameOf(name) : name).Length;
        TimeSpan period = _daily.IsSet ? TimeSpan.FromDays(1) : _every.Value;
        string? mistake = nameSize is 0 or > KeySizeMax ? $"The key must be 1 to {KeySizeMax} bytes long."
            : _daily.IsSet && _every.IsSet ? "-daily cannot be used with -every."
            : _daily.IsSet && TimeOfDay(_daily.Value) is null ? "-daily must be a time of day, such as 02:30."
            : _every.IsSet && (period <= TimeSpan.Zero || period.Ticks % TimeSpan.TicksPerSecond != 0)
                ? "-every must be a whole number of seconds, at least 1s."
            : _keep.IsSet && _keep.Value < period
                ? $"-keep must not be less than {(_daily.IsSet ? "24h" : "-every")}."
            : _of.IsSet && _of.Value is < 1 or > Limits.OnceVoterCountMax
                ? $"-of must be 1 to {Limits.OnceVoterCountMax}."
            : null;
        if (mistake is not null)
        {
            throw Misuse(mistake);
        }

        DateTimeOffset now = DateTimeOffset.UtcNow;
        string key = _every.IsSet ? KeyAt(name, period, now)
            : _daily.IsSet && TimeOfDay(_daily.Value) is { } due
                ? KeyOfDay(name, due, Local(now))
            : name;
        TimeSpan keep = _every.IsSet && !_keep.IsSet ? period + _clockMargin : _keep.Value;
        return new OnceRequest(ByteString.FromText(key), (int)_of.Value, keep, _timeout.Value)
        {
            ReportsRun = true,
            NameSize = key == name && !isTry ? 0 : nameSize,
            AllowsOverlap = _overlap.Value,
            Period = period,
        };
    }
}
