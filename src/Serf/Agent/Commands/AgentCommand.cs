using System;
using System.Text;
using Serf.Agent.Configuration;
using Serf.Agent.Keys;
using Serf.Agent.Lifecycle;
using Serf.Agent.Logging;
using Serf.Cli;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Formats.Text;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Linux.Processes;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Setup.Agent;
using Serf.Setup.Node;

namespace Serf.Agent.Commands;

/// <summary><c>serf agent</c>: validates the configuration, or runs an agent until it exits.</summary>
internal sealed class AgentCommand() : Command(new AgentFlags().Set)
{
    private const int ExitFailure = 1;

    // The column where flag descriptions start. After a longer flag, the description starts on a new line.
    private const ulong DescriptorCountMin = 40;
    private const int HelpIndent = 27;

    private const string HelpBegin = """
        Usage: serf agent [options]

          Runs a cluster node. Flags override configuration files, unless their value is
          empty, 0 or false. For details and more settings, run "serf settings".

        Options:

          -config-file=PATH        JSON configuration file. May be repeated.
          -config-dir=PATH         Directory of *.json files. May be repeated.
          -check                   Validate and print the configuration, then exit.

        """;

    private const string HelpEnd = """

        Event handlers:

          COMMAND                  Runs in a shell for every event.
          TYPE=COMMAND             Runs for member-join, member-leave, member-failed,
                                   member-update, member-reap, user or query.
          user:NAME=COMMAND        Runs for user events with this name.
          one:NAME=COMMAND         Runs each event on only one node (a work queue).
          query:NAME=COMMAND       Runs for queries with this name.
          A,B=COMMAND              Runs for A and B. "*" matches every event.
          A,OPTION=COMMAND         no-repeat, timeout:TIME, retries:N, fatal:CODE,
                                   backoff:FIRST-MAX, concurrency:N or prefetch:N.
          A=http://HOST:PORT/PATH  Posts each event to this URL. With auth-file:PATH
                                   among the options, it sends that file's token.

          The type is in SERF_EVENT, the name in SERF_USER_EVENT or SERF_QUERY_NAME, and
          the members or payload on stdin. A query handler's output is its response.

        Examples:

          $ serf agent -bind=10.0.0.11 -event-handler='user:purge=/opt/purge.sh'
          $ serf agent -join=10.0.0.11 -tag role=web -event-handler='query:load=uptime'
        """;

    /// <summary>The flags are generated from the settings table.</summary>
    public override string Help
    {
        get
        {
            StringBuilder help = new(HelpBegin);
            foreach (string topic in Settings.Topics)
            {
                help.Append("\n  ").Append(topic).Append(":\n");
                foreach (Setting setting in Settings.All)
                {
                    if (setting.Topic == topic && setting.Flag.Length > 0)
                    {
                        string flag = $"  -{setting.Flag}";
                        help.Append(flag.PadRight(HelpIndent));
                        help.Append(flag.Length < HelpIndent ? "" : "\n".PadRight(HelpIndent + 1));
                        Paragraph.Append(help, setting.FlagHelp, HelpIndent);
                        help.Append('\n');
                    }
                }
            }

            return help.Append(HelpEnd).ToString();
        }
    }

    public override int Run(ReadOnlySpan<string> arguments, CliContext context)
    {
        // With fewer, the runtime would abort where it cannot open a descriptor of its own.
        if (Libc.DescriptorLimit() is < DescriptorCountMin and ulong limit)
        {
            context.Fail(
                $"==> The limit of open files is {limit}, and the agent needs at least {DescriptorCountMin}. "
                + "Raise it with ulimit -n, or with LimitNOFILE= in systemd\n");
            return ExitFailure;
        }

        Signals.Ignore();
        AgentLog log = new(new DescriptorStream(DescriptorStream.StandardOutput), LogLevel.Info);
        try
        {
            return Run(arguments, context, log);
        }
        catch (SerfException exception)
        {
            // The startup log and the hint go to stderr, so that stdout matches the original's. The hint is
            // the last line of that log, and is printed after the error that it explains.
            TimeSpan timeout = TimeSpan.FromMilliseconds(Limits.ConsoleFlushMillisecondsMax);
            LogHint(exception, log);
            log.Console.Flush(timeout);
            string held = log.Console.SpillLog();
            int hintStart = exception.Hint is null ? held.Length : held.TrimEnd('\n').LastIndexOf('\n') + 1;
            context.Error.Write(held[..hintStart]);
            log.Console.Error(exception.Message);
            log.Console.Flush(timeout);
            context.CopyToError(log.Console.Format(LogLevel.Err, exception.Message));
            context.Error.Write(held[hintStart..]);
            return ExitFailure;
        }
        finally
        {
            log.Console.Dispose();
        }
    }

    public static void LogHint(SerfException rejection, AgentLog log)
    {
        if (rejection.Hint is { } hint)
        {
            log.Write(LogLevel.Err, "agent: " + hint);
        }
    }

    private int Run(ReadOnlySpan<string> words, CliContext context, AgentLog log)
    {
        ZombieReaper? reaper = ZombieReaper.OfThisProcess();
        using Signals signals = new(isFirst: reaper is { IsFirst: true });
        AgentFlags flags = new();

        // No flag takes a token, and errors quote their arguments.
        TokenRefusal.Refuse(string.Join(' ', words), "command line");
        string? flagError = flags.Set.Parse(words);
        flags.Set.Secrets.ForEach(context.HideArgument);

        // The format also applies to errors in configuration files.
        log.Console.IsJson = LogFormats.IsJson(flags.LogFormat);
        if (flagError is not null)
        {
            return RejectFlag(flagError, log.Console.IsJson, context);
        }

        if (new StrayWords(flags.Set, [.. words]).OfArguments() is { } stray)
        {
            throw new SerfException("Error: " + VisibleText.Of(stray));
        }

        AgentArguments arguments = flags.Read();
        return arguments.IsCheck
            ? Check(arguments, context)
            : new AgentLifecycle(arguments, context, log, signals, reaper).Run();
    }

    private int RejectFlag(string flagError, bool isJson, CliContext context)
    {
        if (!isJson)
        {
            return FlagSet.Reject(flagError, Help, context);
        }

        foreach (string text in (string[])[Help, flagError])
        {
            context.Error.Write(
                text.Length == 0 ? "" : JsonLine.OfOutput(DateTime.Now, LogLevel.Err, text) + "\n");
        }

        return ExitFailure;
    }

    // Only the configuration goes to stdout.
    private static int Check(AgentArguments arguments, CliContext context)
    {
        AgentOptions options = AgentSetup.Check(arguments, AgentMachine.Local);
        AgentWarning[] warnings = [.. options.Warnings, .. UnusedSetup.Review(arguments, options.Config, context)];
        MissingKey.Refuse(options, AgentMachine.Local);
        foreach (AgentWarning warning in warnings)
        {
            context.Error.Write($"==> {warning.Line}\n");
        }

        context.Output.Write(options.Config.ToJson() + "\n");
        context.Output.Write(context.IsTerminal ? "==> The configuration is valid.\n" : "");
        return 0;
    }
}
