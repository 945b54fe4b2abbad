using System;
using System.Collections.Generic;
using System.Text;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Files;
using Serf.Cli.Parsing;
using Serf.Cli.Signing;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Deploys.Cli.Kept;
using Serf.Deploys.Cli.Rollouts;
using Serf.Deploys.Cli.Run;
using Serf.Deploys.Kept;
using Serf.Deploys.Rollouts;
using Serf.Formats.Json;
using Serf.Linux.Runtime;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Cli;

/// <summary><c>serf deploy</c>: rolls out a signed command in batches, and keeps it for later nodes.</summary>
internal sealed class DeployCommand(FlagSet flags) : KeptClientCommand(flags, "deploy")
{
    private const string DefaultBatch = "25%";

    // For the agent's join, and for the nodes to confirm the record.
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(5);

    private readonly Flag<bool> _autoRollback = flags.AddBool("auto-rollback");
    private readonly Flag<List<string>> _before = flags.AddList("before");
    private readonly Flag<List<string>> _files = flags.AddList("file");
    private readonly HealthFlags _health = new(flags, hasCheck: true) { HasOwnArguments = true };
    private readonly InputFlags _input = new(flags, canSend: false);
    private readonly Flag<bool> _overlap = flags.AddBool("overlap");
    private readonly Flag<bool> _spareCopies = flags.AddBool("spare-copies");
    private readonly TargetFlags _target = new(flags);
    private readonly Flag<TimeSpan> _timeout = flags.AddDuration("timeout", TimeSpan.FromHours(1));

    // It outlives a failure, so that nobody is asked for a passphrase twice.
    private SigningKey? _key;
    private bool _isKeyTried;

    public override string Help => $$"""
        Usage: serf deploy [options] NAME VERSION [-- COMMAND...]

          Runs a signed shell command on a few nodes at a time, and stops if it fails.
          If it succeeds, the cluster keeps it with its files, and each node that joins
          or returns runs it too, even years later. Nodes must list your key in
          "run_signers". Without COMMAND, it finishes a trial, or deploys a remembered
          version again with your signature.

        Options:

          -auto-rollback            If the deploy fails, restore the kept version. The
                                    exit code is still 1. Default: false.
          -batch=NUMBER             Run on at most this many nodes at a time: a number
                                    or a percentage. Default: 25%, and at least one.
          -before=COMMAND           Run this once, on one node with the files, before
                                    the first batch, as for a migration. New nodes and
                                    rollbacks do not run it. Default: none.
          -pause=TIME               Wait this long between batches, and then try their
                                    check once more. Default: 0s.
          -check=COMMAND            After the command, and in its directory, repeat this
                                    one until it succeeds. New nodes and rollbacks run
                                    it too. Default: none.
          -restart                  Wait until each node's agent has started anew.
                                    Restarts nothing. Default: false.
          -reboot                   Wait until each node has booted anew. Reboots
                                    nothing. Default: false.
          -check-timeout=TIME       A node fails unless it is back and has passed any
                                    check within this time. Default: 10m.
          -file=PATH                Put this file into the command's directory. May be
                                    repeated. Default: none.
          -n                        Leave stdin alone. A deploy gets no input, so a pipe
                                    or a file on stdin needs -n. Default: false.
          -node=NODE                Try the version only on this node, and keep nothing.
                                    With -force, run the kept version again there. May
                                    be repeated, or be a list with commas.
                                    Default: none.
          -overlap                  Do not wait for the deploys of other names, nor for
                                    "serf run -batch". Default: false.
          -spare-copies             Let nodes that are not selected hold copies of the
                                    files, which then outlast all selected nodes.
                                    Default: as last time, or false.
          -tag=KEY=EXPRESSION       Deploy only to nodes with a matching tag. Must match
                                    the whole value. May be repeated; all must match.
                                    Default: as last time, or all nodes.
          -timeout=TIME             Each node ends the command after this time.
                                    Default: 1h.
        {{VersionFlags.Help}}
        {{ConnectionHelp}}

        Examples:

          Deploy to the web servers, and to those that come later:
            $ serf deploy -tag=role=web -file=deploy.sh app v4 -- sh deploy.sh

          Try a version on one server:
            $ serf deploy -node=web2 -file=deploy.sh app v5 -- sh deploy.sh

          Repair a server that has lost the application:
            $ serf deploy -force -node=web2 app v4

          Take over the version of a colleague who is about to leave:
            $ serf deploy app v4
        """;

    public override bool TakesProgram => true;

    private bool HasCommand => Flags.Arguments.Length > 2;

    protected override int Run(CliContext context)
    {
        CheckArguments();
        CheckFlags();
        _input.Check(context, Words);
        try
        {
            return Deploy(context);
        }
        catch (Exception exception)
            when (exception is CommandException { IsUsage: false } or RpcClientException { IsAway: false })
        {
            ReportFailure(context);
            throw;
        }
        finally
        {
            _key?.Dispose();
        }
    }

    // A script may roll back next, and must not undo the deploy before this one.
    private void ReportFailure(CliContext context)
    {
        bool lacksKey = _isKeyTried && _key is null;
        if (VersionFlags.IsDryRun.Value || Words.Contains("-dry-run") || lacksKey)
        {
            return;
        }

        try
        {
            VersionFlags.Sign.IsRequired = true;
            RpcClient client = SharedClient(context, Failure);
            KeptRollout kept = ReadKept(context, client, ByteString.FromText(Flags.Arguments[0]));
            if (kept.Planner.NeedsFailureReport)
            {
                _key ??= kept.OpenKey();
                bool hasLabel = KeptDetails.IsLabel(ByteText.ToBytes(Flags.Arguments[1]));
                kept.ReportFailure(hasLabel ? Flags.Arguments[1] : "?");
            }
        }
        catch (Exception exception) when (exception is CommandException or RpcClientException)
        {
            // The first error is the one that the user must see.
        }
    }

    private int Deploy(CliContext context)
    {
        VersionFlags.Sign.IsRequired = true;
        RpcClient client = Join(context, "Error deploying: ", _patience);
        ByteString name = ByteString.FromText(Flags.Arguments[0]);
        KeptRollout kept = ReadKept(context, client, name);
        ChooseView(context, kept);
        kept.RollsBack = _autoRollback.Value;
        List<RpcMember> members = client.MembersOfCluster();
        EventTarget target =
            kept.Planner.WithKeptFilters(_target.Read(members), HasCommand ? null : Flags.Arguments[1]);
        TargetFlags.RefuseDropped(target, members);
        if (!HasCommand)
        {
            VersionFlags.Sign.IsRequired = FindKept(kept).IsDeploy;
        }

        _isKeyTried = true;
        _key = VersionFlags.IsDryRun.Value ? null : kept.OpenKey();
        using FileUpload? upload =
            _files.IsSet ? new(_files.Value, context, client, isDeploy: true) : null;
        VersionRollout rollout = NewRollout(context, client, _patience);
        rollout.Overlaps = _overlap.Value || IsStartedByCommand(context);
        WantedVersion version =
            HasCommand ? NewVersion(context, target, upload) : kept.ToRepeat(Flags.Arguments[1], target, _key);
        version = WithSpareCopies(version, kept.Status);
        bool hasVerdict = false;
        string? restored = null;
        int status = 1;
        try
        {
            status = rollout.Run(kept, version with { Before = string.Concat(_before.Value) }, upload);
            hasVerdict = !client.IsInterrupted;
            if (status != 0 && kept.RollsBack && hasVerdict)
            {
                restored = Undo(ReadKept(context, client, name), rollout);
            }

            if (hasVerdict)
            {
                Verdicts.Print();
            }

            return status;
        }
        finally
        {
            if (_autoRollback.Value && !hasVerdict && rollout.Serial != 0)
            {
                context.Error.Write("No rollback: the deploy has not run to its end\n");
            }

            if (_autoRollback.Value && status != 0 && rollout is { IsJson: true, Serial: not 0 })
            {
                context.Output.Write(JsonOf(restored));
            }
        }
    }

    /// <param name="restored">The version to which all nodes are back; null for none.</param>
    private static string JsonOf(string? restored)
    {
        using JsonWriter json = new();
        json.BeginObject().Key("rolled_back"u8).Bool(restored is not null);
        if (restored is not null)
        {
            json.Text("version"u8, restored);
        }

        return Encoding.UTF8.GetString(json.EndObject().Written) + "\n";
    }

    // It would wait for the rollout that waits for it.
    private static bool IsStartedByCommand(CliContext context)
    {
        if (IsOfCommand(context.Environment))
        {
            return true;
        }

        if (context.Environment("SERF_SELF_NAME") is not null)
        {
            return false;
        }

        // sudo drops the variables, and /proc hides those of another user's processes.
        return Callers.VariablesFromAgent() is { } variables ? IsOfCommand(variables) : Callers.IncludeAgent();
    }

    private static bool IsOfCommand(Func<string, string?> variables) =>
        variables("SERF_DEPLOY_NAME") is { Length: > 0 }
        || variables("SERF_USER_EVENT") == RemoteCommand.EventName.ToString();

    private WantedVersion WithSpareCopies(WantedVersion version, KeptStatus? status)
    {
        if (_spareCopies.IsSet && version.Target.Command is null)
        {
            throw Misuse("-spare-copies cannot be used for a kept event.");
        }

        // The files may be secrets, so a new name has no copies.
        bool isKnown = status is { History.Count: > 0 };
        bool asBefore = isKnown && status!.HasSpareCopies && version.Details.HasSpareCopies;
        bool hasCopies = _spareCopies.IsSet ? _spareCopies.Value : asBefore;
        return version with { Details = version.Details with { HasSpareCopies = hasCopies } };
    }

    private KeptStatus FindKept(KeptRollout kept) => kept.Status is { Record: not null } status
        ? status
        : throw Misuse(VisibleText.Of($"'{Flags.Arguments[0]}' is not kept yet, so a command must follow, after --."));

    private WantedVersion NewVersion(CliContext context, EventTarget target, FileUpload? upload)
    {
        target = target.With(new RemoteCommand((int)Math.Ceiling(_timeout.Value.TotalSeconds)));
        if (upload is not null)
        {
            target = target.With(new EventFiles(upload.Id));
        }

        byte[] command = ByteText.ToBytes(CommandWords.Join(Flags.Arguments[3..], context));
        return new(command, target, new() { Label = Flags.Arguments[1], Health = _health.Wait, Batch = DefaultBatch });
    }

    /// <param name="kept">Was read after the failure.</param>
    /// <returns>The version to which all nodes are back; null for none.</returns>
    private string? Undo(KeptRollout kept, VersionRollout rollout)
    {
        Verdicts.LogFailure();
        if (VersionChoice.AfterFailure(kept.Status, rollout.Serial, kept) is not { } version)
        {
            return null;
        }

        // The nodes that the deploy has not reached stay as they are.
        VersionFlags.IsForced.Value = false;
        kept.IsAutomatic = true;
        Verdicts.BeginRollback();
        _ = rollout.RollBack(kept, version, _key);
        return kept.Planner.HasSucceeded ? version : null;
    }

    private void CheckArguments()
    {
        ReadOnlySpan<string> arguments = Flags.Arguments;
        foreach (string word in arguments[..Math.Min(arguments.Length, 3)])
        {
            if (word is ['-', _, ..] and not "--")
            {
                throw Misuse(VisibleText.Of($"{word.Split('=')[0]} follows the name. Put flags before it."));
            }
        }

        if (arguments is [] or [_] or ["--" or "", ..] or [_, "--", ..])
        {
            throw Misuse("A name and a version must be specified. Is a variable empty?");
        }

        if (HasCommand && (arguments[2] != "--" || string.Concat(arguments[3..]).Trim().Length == 0))
        {
            throw Misuse("After the name and the version, write -- and the command.");
        }

        if (HasCommand && !KeptDetails.IsLabel(ByteText.ToBytes(arguments[1])))
        {
            throw Misuse(
                $"A version has 1 to {KeptDetails.LabelSizeMax} visible ASCII characters, and no space or comma.");
        }
    }

    private void CheckFlags()
    {
        _ = IsJson(VersionFlags.Format);
        VersionFlags.Check();
        _health.Validate(hasBatches: true);
        if (_timeout.Value <= TimeSpan.Zero || _timeout.Value > HealthWait.TimeoutMax)
        {
            throw Misuse("-timeout must be positive, and at most 365d.");
        }

        if (!HasCommand && (_files.IsSet || _health.Wait is not null || _timeout.IsSet))
        {
            throw Misuse("-file, -check, -restart, -reboot and -timeout need a command, after --.");
        }

        if (_before.Value.Count > 1)
        {
            throw Misuse("-before may be given only once. Join the commands with &&.");
        }

        if (_before.Value.Exists(string.IsNullOrWhiteSpace))
        {
            throw Misuse("-before needs a command. Is a variable empty?");
        }

        if (_target.Read().Nodes.Count > 0 && VersionFlags.IsForced.Value && _autoRollback.Value)
        {
            throw Misuse("-node with -force cannot be used with -auto-rollback.");
        }
    }
}
