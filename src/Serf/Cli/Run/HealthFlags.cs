using System;
using System.Collections.Generic;
using Serf.Cli.Parsing;
using Serf.Primitives.Text;

namespace Serf.Cli.Run;

/// <summary>The flags with which a node keeps its place in the batch after its command.</summary>
internal sealed class HealthFlags(FlagSet flags)
{
    /// <summary>The help text for these flags.</summary>
    public const string Help = """
          -check=COMMAND            With -batch: after the command, repeat this one
                                    until it succeeds. It may pass before a restart
                                    that was only requested; to wait for that, add
                                    -restart or -reboot. Default: none.
          -restart                  With -batch: wait until each node's agent has
                                    started anew. Restarts nothing. Default: false.
          -reboot                   With -batch: wait until each node has booted anew.
                                    Reboots nothing. Default: false.
          -check-timeout=TIME       A node fails unless it is back and has passed the
                                    check within this time. Default: 10m.
        """;

    private readonly Flag<List<string>> _check = flags.AddList("check");
    private readonly Flag<bool> _restart = flags.AddBool("restart");
    private readonly Flag<bool> _reboot = flags.AddBool("reboot");
    private readonly Flag<TimeSpan> _timeout = flags.AddDuration("check-timeout", TimeSpan.FromMinutes(10));

    public bool IsWanted => _check.IsSet || AwaitsReturn;

    /// <summary>Empty for none.</summary>
    public string Check => _check.IsSet ? _check.Value[0] : "";

    /// <summary>The agent or the machine must start anew.</summary>
    public bool AwaitsReturn => _restart.Value || _reboot.Value;

    public bool AwaitsReboot => _reboot.Value;

    public TimeSpan Timeout => _timeout.Value;

    /// <summary>Such as <c>Waiting up to 10m0s for web1 to reboot and pass the check</c>.</summary>
    public string Describe(string verb, string nodes)
    {
        string back = AwaitsReboot ? "reboot" : AwaitsReturn ? "restart the agent" : "";
        string check = !_check.IsSet ? "" : AwaitsReturn ? " and pass the check" : "pass the check";
        return string.Concat([verb, " up to ", GoDuration.ToText(Timeout), " for ", nodes, " to ", back, check]);
    }

    /// <exception cref="CommandException">The flags conflict.</exception>
    public void Validate(bool hasBatches)
    {
        string? error = !IsWanted ? (_timeout.IsSet ? "-check-timeout needs -check, -restart or -reboot." : null)
            : !hasBatches ? "-check, -restart and -reboot need -batch. For all nodes at once, use -batch=100%."
            : _check.IsSet && Check.Trim().Length == 0 ? "-check needs a command. Is a variable empty?"
            : _check.Value.Count > 1 ? "-check may be given once. Join the commands with &&."
            : Check.StartsWith('-') ? "-check needs a command, such as -check='curl -fsS localhost:8080'."
            : !flags.HasSeparator && flags.Arguments.Contains("--") ? CommandWords.StrayText(flags)
            : Timeout <= TimeSpan.Zero ? "-check-timeout must be positive."
            : null;
        if (error is not null)
        {
            throw new CommandException(error, isUsage: true);
        }
    }
}
