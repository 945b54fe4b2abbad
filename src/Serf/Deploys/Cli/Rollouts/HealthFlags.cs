using System;
using System.Collections.Generic;
using Serf.Cli;
using Serf.Cli.Parsing;
using Serf.Cluster.Marks;
using Serf.Deploys.Cli.Run;
using Serf.Primitives.Text;

namespace Serf.Deploys.Cli.Rollouts;

/// <summary>The flags with which a node keeps its place in the batch after its run.</summary>
/// <param name="hasCheck">False for events, whose signers may not run commands.</param>
internal sealed class HealthFlags(FlagSet flags, bool hasCheck)
{
    /// <summary>The help text for these flags, without <c>-check</c>.</summary>
    public const string ReturnHelp = """
          -restart                  With -batch: wait until each node's agent has
                                    started anew. Restarts nothing. Default: false.
          -reboot                   With -batch: wait until each node has booted anew.
                                    Reboots nothing. Default: false.
          -check-timeout=TIME       A node fails unless it is back and has passed any
                                    check within this time. Default: 10m.
        """;

    /// <summary>The help text for these flags.</summary>
    public const string Help = """
          -check=COMMAND            With -batch: after the command, repeat this one
                                    until it succeeds. It may pass before a restart
                                    that was only requested; to wait for that, add
                                    -restart or -reboot. Default: none.
        """ + "\n" + ReturnHelp;

    private readonly Flag<List<string>> _check = hasCheck ? flags.AddList("check") : new() { Value = [] };
    private readonly Flag<bool> _restart = flags.AddBool("restart");
    private readonly Flag<bool> _reboot = flags.AddBool("reboot");
    private readonly Flag<TimeSpan> _timeout = flags.AddDuration("check-timeout", TimeSpan.FromMinutes(10));

    /// <summary>The command has arguments of its own before <c>--</c>.</summary>
    public bool HasOwnArguments { get; init; }

    /// <summary>Null without these flags.</summary>
    public HealthWait? Wait => _check.IsSet || Return != NodeReturn.None ? new(Check, Return, _timeout.Value) : null;

    private string Check => _check.IsSet ? _check.Value[0] : "";

    private NodeReturn Return => (_reboot.Value, _restart.Value) switch
    {
        (true, _) => NodeReturn.Reboot,
        (_, true) => NodeReturn.Restart,
        _ => NodeReturn.None,
    };

    /// <exception cref="CommandException">The flags conflict.</exception>
    public void Validate(bool hasBatches)
    {
        if (Mistake(hasBatches) is { } error)
        {
            throw new CommandException(error, isUsage: true);
        }
    }

    private string? Mistake(bool hasBatches)
    {
        string check = hasCheck ? "-check, " : "";
        if (Wait is null)
        {
            return _timeout.IsSet ? $"-check-timeout needs {check}-restart or -reboot." : null;
        }

        if (!hasBatches)
        {
            return $"{check}-restart and -reboot need -batch. For all nodes at once, use -batch=100%.";
        }

        if (_check.IsSet && MistakeInCheck() is { } mistake)
        {
            return mistake;
        }

        if (hasCheck && !HasOwnArguments && !flags.HasSeparator && flags.Arguments.Contains("--"))
        {
            return CommandWords.StrayText(flags);
        }

        if (_timeout.Value <= TimeSpan.Zero || _timeout.Value > HealthWait.TimeoutMax)
        {
            return "-check-timeout must be positive, and at most 365d.";
        }

        return null;
    }

    private string? MistakeInCheck()
    {
        if (Check.Trim().Length == 0)
        {
            return "-check needs a command. Is a variable empty?";
        }

        if (_check.Value.Count > 1)
        {
            return "-check may be given once. Join the commands with &&.";
        }

        if (Check.StartsWith('-'))
        {
            return "-check needs a command, such as -check='curl -fsS localhost:8080'.";
        }

        if (ByteText.ToBytes(Check).Length > HealthWait.CheckSizeMax)
        {
            return $"-check is too long: {HealthWait.CheckSizeMax} bytes fit. Put it into a script on the nodes.";
        }

        return null;
    }
}
