using System;
using System.Collections.Generic;
using System.Globalization;
using System.Text;
using System.Threading;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cluster.Members;
using Serf.Linux.Processes;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Watch;

/// <summary><c>serf watch</c>: prints the members, and again after each change.</summary>
internal sealed class WatchCommand(FlagSet flags) : ClientCommand(flags)
{
    private readonly Flag<string> _format = flags.AddText("format", "text");
    private readonly Flag<string> _status = flags.AddText("status", "alive");
    private readonly Flag<TimeSpan> _settle = flags.AddDuration("settle");
    private readonly Flag<string> _keep = flags.AddText("keep", "100%");
    private readonly Flag<TimeSpan> _keepTime = flags.AddDuration("keep-time", TimeSpan.FromMinutes(1));
    private readonly Flag<TimeSpan> _timeout = flags.AddDuration("timeout", TimeSpan.FromSeconds(30));
    private readonly Flag<bool> _changes = flags.AddBool("changes");
    private readonly MemberFilterFlags _filter = new(flags);
    private bool _isFirst = true;

    public override string Help => $$"""
        Usage: serf watch [options] [-- COMMAND [ARGUMENT ...]]

          Prints the live members and watches for changes. In a terminal, prints one
          line per change. In a pipe or file, prints an empty line and the whole list
          after each change.

          With COMMAND, runs the command after each change instead and passes it the
          list on stdin. The command runs without a shell. If it fails, it is retried
          after one second, then at longer intervals. The command and its child
          processes are terminated after -timeout, or when the watch is stopped.

          The watch survives agent restarts. It does not report a list until the agent
          has joined its cluster.

        Options:

          -changes=true|false       Print one line per change instead of the whole list.
                                    Default: true for text output in a terminal.
          -format=text|json         Output format. Default: text.
          -keep=PERCENT             Keep the old list if more than this percentage of
                                    its members disappear at once, such as 50%.
                                    Default: 100% (never).
          -keep-time=TIME           How long -keep waits for the members to return.
                                    Default: 1m.
        {{MemberFilterFlags.Help}}
          -settle=TIME              Drop a member only after it has been gone this long,
                                    such as 5s. New members are added immediately.
                                    Default: 0.
          -status=EXPRESSION        Filter by status. Default: alive.
          -timeout=TIME             Time limit for each run of COMMAND; 0 for none.
                                    Default: 30s.
        {{ConnectionHelp}}

        Examples:

          Watch members come and go:

          $ serf watch -status=.*

          Regenerate a proxy's configuration whenever the web servers change, unless
          most of them disappear at once:

          $ serf watch -tag=role=web -settle=500ms -keep=50% -- ./write-proxy-config
        """;

    public override bool TakesProgram => true;

    protected override int Run(CliContext context)
    {
        bool isJson = IsJson(_format);
        MemberListDebouncer steady = ReadRules(context);
        MemberChanges? changes = WantsChanges(context, isJson) ? new MemberChanges() : null;
        List<RpcMember> known = [];
        List<string> nodes = [];
        bool isFirstList = true;
        string? lastHint = null;
        using ChildProgram? program = Flags.Arguments.IsEmpty ? null : new(Flags.Arguments, _timeout.Value);
        WatchPublisher publisher = new(list => Show(context, program, list), () => Environment.TickCount64);
        string? notReadyReason = null;
        MembersFilteredRequest request = _filter.Request(_status.Value) with { Release = true };
        using AgentPoll<List<RpcMember>> poll = new(
            () => Connect(context, "Error watching members: ", PollTimeout),
            client =>
            {
                bool isCutOff = steady.MayBeCutOff && steady.IsCutOff(client.Members());
                nodes = _filter.Nodes.Names(client);
                List<RpcMember> present = NodeFlag.Select(client.FilterMembers(request, out notReadyReason), nodes);
                if (changes is not null || (isFirstList && nodes.Count > 0))
                {
                    known = client.FilterMembers(new() { Release = true }, out _);
                }

                notReadyReason ??= isCutOff ? "it came back with no peers, keeping the old list" : null;
                return present;
            });
        while (true)
        {
            List<RpcMember>? members = poll.Poll();
            string? hint = members is null ? $"the agent is not responding, retrying: {poll.Error!.Message}"
                : notReadyReason is not null ? RpcErrors.OfNotReady(notReadyReason)
                : null;
            if (hint is not null && hint != lastHint)
            {
                Hint.Write(context, hint);
            }

            lastHint = hint;
            if (members is not null && hint is null)
            {
                if (isFirstList)
                {
                    ExplainList(context, request, nodes, changes is null ? null : members, known);
                }

                isFirstList = false;
                members = steady.Update(members, Environment.TickCount64);
                if (changes?.Update(members, known) is { } rows)
                {
                    Show(context, rows);
                }
                else
                {
                    publisher.Offer(MemberList.Format(members, isJson));
                }
            }
            else
            {
                steady.RecordGap();
            }

            publisher.Advance();
            Thread.Sleep(PollInterval);
        }
    }

    /// <param name="shown">Null for a script, whose list may well be empty at first.</param>
    private static void ExplainList(
        CliContext context, MembersFilteredRequest request, List<string> nodes, List<RpcMember>? shown,
        List<RpcMember> known)
    {
        List<string> hints = shown is null
            ? MemberHints.OfNodes(nodes, known)
            : MemberHints.OfSelection(request, nodes, shown, () => known);
        hints.ForEach(text => Hint.Write(context, text));
    }

    private static void Show(CliContext context, List<ScreenRow> changes)
    {
        foreach (ScreenRow change in changes)
        {
            string time = DateTime.Now.ToString("HH:mm:ss", CultureInfo.InvariantCulture);
            Colour colour = ScreenText.HasColours(context) ? change.Colour : Colour.None;
            context.Output.Write($"{time} {ScreenText.Paint(change.Text, colour)}\n");
            context.Output.Flush();
        }
    }

    private bool WantsChanges(CliContext context, bool isJson)
    {
        bool isForPrograms = isJson || !Flags.Arguments.IsEmpty;
        return _changes.Value && isForPrograms
            ? throw Misuse("-changes cannot be used with a command or with JSON.")
            : _changes.IsSet ? _changes.Value
            : context.IsTerminal && !isForPrograms;
    }

    private MemberListDebouncer ReadRules(CliContext context)
    {
        if (!_keep.Value.EndsWith('%')
            || !int.TryParse(_keep.Value[..^1], NumberStyles.None, null, out int percent)
            || percent > 100)
        {
            throw Misuse("-keep must be a percentage from 0% to 100%, such as 50%.");
        }

        string? mistake = _settle.Value < TimeSpan.Zero ? "-settle must be 0 or more."
            : _keepTime.Value <= TimeSpan.Zero ? "-keep-time must be more than 0."
            : _keepTime.IsSet && !_keep.IsSet ? "-keep-time needs -keep."
            : _timeout.Value < TimeSpan.Zero ? "-timeout must be 0 or more."
            : _timeout.IsSet && Flags.Arguments.IsEmpty ? "-timeout needs a command."
            : null;
        return mistake is not null ? throw Misuse(mistake) : new MemberListDebouncer(
            (long)_settle.Value.TotalMilliseconds,
            percent,
            (long)_keepTime.Value.TotalMilliseconds,
            text => Hint.Write(context, text));
    }

    private bool Show(CliContext context, ChildProgram? program, string list)
    {
        if (program is null)
        {
            context.Output.Write(_isFirst ? list : "\n" + list);
            context.Output.Flush();
            _isFirst = false;
            return true;
        }

        string? error = program.Run(Encoding.UTF8.GetBytes(list));
        if (error is not null)
        {
            Hint.Write(context, $"{Flags.Arguments[0]}: {error}, retrying soon");
        }

        return error is null;
    }
}
