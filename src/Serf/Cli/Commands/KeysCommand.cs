using System.Collections.Generic;
using Serf.Agent;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Rpc;

namespace Serf.Cli.Commands;

/// <summary><c>serf keys</c>: changes or lists the encryption keys of the cluster, ordered by key and
/// node.</summary>
internal sealed class KeysCommand(FlagSet flags) : ClientCommand(flags)
{
    private readonly Flag<string> _install = flags.AddText("install");
    private readonly Flag<string> _use = flags.AddText("use");
    private readonly Flag<string> _remove = flags.AddText("remove");
    private readonly Flag<bool> _list = flags.AddBool("list");
    private readonly Flag<bool> _rotate = flags.AddBool("rotate");
    private readonly Flag<bool> _force = flags.AddBool("force");
    private readonly Flag<string> _format = flags.AddText("format", "text");

    public override string Help => $$"""
        Usage: serf keys [options]

          Changes or lists the gossip encryption keys on every member of the cluster
          at once. Each member has one primary key, with which it encrypts, and any
          number of secondary keys, with which it can only decrypt. Every action may
          be repeated without harm.

          To change the key of a running cluster, use -rotate: it installs a new key,
          uses it, and removes the old one, each step only after the one before
          succeeded on all members. Several keys are meant for that time only. A member
          without a keyring file, or with one that it cannot write, loses all changes
          when it restarts, and is locked out then: -rotate stops before that.

          The exit status is 0 only if every live member has answered and none has
          failed.

        Options:

          One of these five:

          -install=KEY              Add a key to decrypt with. Default: none.
          -use=KEY                  Make an installed key the primary one.
                                    Default: none.
          -remove=KEY               Remove a key that is not the primary one.
                                    Default: none.
          -list                     List the keys, each with the number of members that
                                    have it and the number of live members.
                                    Default: false.

          -rotate                   Give the cluster a new random key. While members
                                    are away, the old key stays in use: run it again
                                    when they are back. Default: false.

          A KEY is 16, 24 or 32 bytes in base64, as "serf keygen" prints it. It can
          also be read from a file, KEY being @PATH, or from standard input, KEY being
          a single dash: then the process list does not show it.

          -force                    With -rotate: finish although members are away or
                                    cannot save the key. This locks them out.
                                    Default: false.
          -format=text|json         How to print the result. Default: text.
        {{ConnectionHelp}}

        Examples:

          Rotate the key of a whole cluster:

          $ serf keys -rotate

          See whether every member has it:

          $ serf keys -list
        """;

    protected override int Run(CliContext context)
    {
        List<(Flag<string> Key, KeyOperation Operation)> changes =
            [(_install, KeyOperation.Install), (_use, KeyOperation.Use), (_remove, KeyOperation.Remove)];
        changes.RemoveAll(static change => change.Key.Value.Length == 0);
        int operationCount = changes.Count + (_list.Value ? 1 : 0) + (_rotate.Value ? 1 : 0);
        if (operationCount == 0)
        {
            throw Misuse("One of -install, -use, -remove, -list or -rotate must be given");
        }

        if (operationCount > 1)
        {
            throw new CommandException("Only one of -install, -use, -remove, or -list allowed");
        }

        bool isJson = IsJson(_format);
        Hint.IgnoredArguments(context, Flags.Arguments);
        if (_rotate.Value)
        {
            using RpcClient rotator = Connect(context, "");
            return Rotate(rotator, isJson, context);
        }

        KeyOperation operation = _list.Value ? KeyOperation.List : changes[0].Operation;
        Failure = "Error reading key: ";
        string key = _list.Value ? "" : SecretText.Resolve(changes[0].Key.Value, context.Input);
        using RpcClient client = Connect(context, "");
        if (operation == KeyOperation.Remove)
        {
            WarnOfRemoval(client, context);
        }

        return Execute(client, operation, key, isJson, context);
    }

    private int Rotate(RpcClient client, bool isJson, CliContext context)
    {
        string? fault = client.RotateKeys(_force.Value, out List<string> lines);
        if (isJson)
        {
            context.Output.Write(ReportJson.Rotation(new JsonBytes(isIndented: true), lines, fault) + "\n");
            return fault is null ? 0 : 1;
        }

        foreach (string line in lines)
        {
            context.Output.Write($"==> {VisibleText.Of(line)}\n");
        }

        context.Output.Write(fault is null ? "" : $"Error rotating keys: {VisibleText.Of(fault)}\n");
        return fault is null ? 0 : 1;
    }

    // A member that is away may have this key only.
    private static void WarnOfRemoval(RpcClient client, CliContext context)
    {
        List<RpcMember> away = (MemberHints.TryMembers(client) ?? [])
            .FindAll(static member => member.Status == "failed");
        if (away.Count > 0)
        {
            string names = string.Join(
                ", ", away.ConvertAll(static member => $"'{VisibleText.Of(member.Name.ToString())}'"));
            Hint.Write(context, $"these members are away and may need the key: {names}");
        }
    }

    private static int Execute(
        RpcClient client, KeyOperation operation, string key, bool isJson, CliContext context)
    {
        context.Output.Write(isJson ? "" : $"==> {Texts(operation).Begin}...\n");
        KeyReport report = new();
        string? error;
        try
        {
            error = client.ChangeKeys(operation, key, out report);
        }
        catch (RpcClientException refusal)
        {
            error = refusal.Message;
        }

        context.Output.Write(isJson ? Json(operation, report, error) : Text(operation, report, error));
        if (!isJson && error is null && operation != KeyOperation.List && report.Messages.Count > 0)
        {
            string warnings = Warnings(report).TrimEnd('\n');
            Hint.Write(context, "members have changed their keys with a warning:" + warnings);
        }

        return error is null ? 0 : 1;
    }

    private static string Text(KeyOperation operation, KeyReport report, string? error)
    {
        (_, string success, string failure) = Texts(operation);
        List<string[]> rows = [];
        if (error is not null)
        {
            foreach ((ByteString node, ByteString message) in report.Messages)
            {
                rows.Add(["failed:", node.ToString(), message.ToString()]);
            }

            string nodes = rows.Count == 0 ? "" : Output.Columns(rows) + "\n";
            return nodes + "\n" + failure + ": " + VisibleText.Of(error, hasLines: true) + "\n";
        }

        if (operation != KeyOperation.List)
        {
            return "==> " + success + "\n";
        }

        foreach ((string listed, int count) in report.Keys)
        {
            rows.Add([listed, $"[{count}/{report.NodeCount}]"]);
        }

        return "==> " + success + "\n\n" + Output.Columns(rows) + "\n" + Warnings(report);
    }

    // Messages of nodes that have succeeded, for example that their list of keys was cut off.
    private static string Warnings(KeyReport report)
    {
        string text = "";
        foreach ((ByteString node, ByteString message) in report.Messages)
        {
            text += $"\n{VisibleText.Of(node.ToString())}: {VisibleText.Of(message.ToString())}\n";
        }

        return text;
    }

    // The original has no JSON here.
    private static string Json(KeyOperation operation, KeyReport report, string? error) =>
        ReportJson.Keys(new JsonBytes(isIndented: true), report, operation == KeyOperation.List, error)
        + "\n";

    private static (string Begin, string Success, string Failure) Texts(KeyOperation operation) =>
        operation switch
        {
            KeyOperation.Install => (
                "Installing key on all members", "Successfully installed key!", "Error installing key"),
            KeyOperation.Use => (
                "Changing primary key on all members", "Successfully changed primary key!",
                "Error changing primary key"),
            KeyOperation.Remove => (
                "Removing key on all members", "Successfully removed key!", "Error removing key"),
            _ => (
                "Asking all members for installed keys", "Keys gathered, listing cluster keys...",
                "Failed to gather member keys"),
        };
}
