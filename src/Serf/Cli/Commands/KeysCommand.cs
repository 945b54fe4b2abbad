using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cluster.Keys;
using Serf.Cluster.Members;
using Serf.Formats.Json;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Commands;

/// <summary><c>serf keys</c>: changes or lists the encryption keys of the cluster, ordered by key and
/// node.</summary>
internal sealed class KeysCommand(FlagSet flags) : ClientCommand(flags)
{
    private readonly Flag<string> _install = flags.AddSecret("install");
    private readonly Flag<string> _use = flags.AddSecret("use");
    private readonly Flag<string> _remove = flags.AddSecret("remove");
    private readonly Flag<bool> _list = flags.AddBool("list");
    private readonly Flag<bool> _rotate = flags.AddBool("rotate");
    private readonly Flag<bool> _force = flags.AddBool("force");
    private readonly Flag<List<string>> _allow = flags.AddList("allow");
    private readonly Flag<string> _format = flags.AddText("format", "text");

    public override string Help => $$"""
        Usage: serf keys [options]

          Lists or changes the gossip encryption keys on every member of the cluster.
          Each member encrypts with its primary key and can also decrypt with any of its
          secondary keys. Every action is safe to repeat.

          To replace the key of a running cluster, use -rotate. It installs a new key,
          makes it primary, and removes the old key. Each step starts only after the
          previous step succeeded on all members. Keep multiple keys only during a
          rotation.

          A member without a writable keyring file loses key changes when it restarts,
          which would lock it out. -rotate stops if a member reports this problem.

          The exit code is 0 only if every live member responded without an error.

        Options:

          Specify exactly one of these five:

          -install=KEY              Add a key for decryption. Default: none.
          -use=KEY                  Make an installed key the primary key.
                                    Default: none.
          -remove=KEY               Remove a secondary key. Default: none.
          -list                     List the keys and how many live members have each
                                    one. Default: false.
          -rotate                   Switch the cluster to a new random key. If members
                                    are down, the old key stays in use; run the command
                                    again when they are back. Default: false.

          KEY is 16, 24 or 32 bytes in base64, as printed by "serf keygen". To keep it
          out of the shell's history, pass @PATH to read it from a file, or a single
          dash to read it from stdin.

          -force                    Finish -rotate even if members are down or cannot
                                    save the key. This locks those members out.
                                    Default: false.
          -allow=NODE               Let -rotate give the new key to this member,
                                    although it was forced to leave in the last 24
                                    hours. May be repeated, or be a list with commas.
                                    Default: none.
          -format=text|json         Output format. Default: text.
        {{ConnectionHelp}}

        Examples:

          Rotate the cluster's key:

          $ serf keys -rotate

          Check that every member has the new key:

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

        if (_allow.IsSet && !_rotate.Value)
        {
            throw Misuse("-allow needs -rotate.");
        }

        if (_force.Value && !_rotate.Value)
        {
            throw Misuse("-force needs -rotate.");
        }

        bool isJson = IsJson(_format);
        if (_rotate.Value)
        {
            using RpcClient rotator = Connect(context, "");
            return Rotate(rotator, isJson, context);
        }

        KeyOperation operation = _list.Value ? KeyOperation.List : changes[0].Operation;
        Failure = "Error reading key: ";
        string key = _list.Value ? "" : SecretText.Resolve(changes[0].Key.Value, context);
        using RpcClient client = Connect(context, "");
        if (operation == KeyOperation.Remove)
        {
            WarnOfRemoval(client, context);
        }

        return Execute(client, operation, key, isJson, context);
    }

    private int Rotate(RpcClient client, bool isJson, CliContext context)
    {
        List<string> allowed = TargetFlags.ReadNames(_allow.Value, client);
        RotateKeysRequest request = new(_force.Value, allowed.ConvertAll(ByteString.FromText));
        string? error = client.RotateKeys(request, out List<string> lines);
        if (isJson)
        {
            context.Output.Write(ReportJson.Rotation(new JsonWriter(isIndented: true), lines, error) + "\n");
        }
        else
        {
            lines.ForEach(line => context.Output.Write($"==> {VisibleText.Of(line)}\n"));
            context.Fail(error is null ? "" : $"Error rotating keys: {VisibleText.Of(error)}\n");
        }

        if (error is not null && !_force.Value)
        {
            const string Remedy = "use -force; a node that returns is then locked out until it gets the new key";
            MissingHints.Write(context, client, static member => member.IsExpected, Remedy);
        }

        return error is null ? 0 : 1;
    }

    // A member that is down may have no other key.
    private static void WarnOfRemoval(RpcClient client, CliContext context)
    {
        List<RpcMember> away = (MemberHints.MembersOrNull(client) ?? []).FindAll(static member => member.IsExpected);
        if (away.Count > 0)
        {
            string names = string.Join(
                ", ", away.ConvertAll(static member => $"'{VisibleText.Of(member.Name.ToString())}'"));
            Hint.Write(context, $"these members are down and may still need the key: {names}");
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
        catch (RpcClientException exception)
        {
            error = exception.Message;
            if (exception.IsAway && operation != KeyOperation.List)
            {
                Hint.Write(
                    context, "the agent did not report the result, but the keys may have changed; repeat the command");
            }
        }

        string result = isJson ? Json(operation, report, error) : Text(operation, report, error);
        context.Output.Write(result);
        context.CopyToError(isJson || error is null ? "" : result);
        if (!isJson && error is null && operation != KeyOperation.List && report.Messages.Count > 0)
        {
            string warnings = Warnings(report).TrimEnd('\n');
            Hint.Write(context, "the keys were changed, but some members reported a warning:" + warnings);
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

            string nodes = rows.Count == 0 ? "" : OutputFormat.Columns(rows) + "\n";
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

        return "==> " + success + "\n\n" + OutputFormat.Columns(rows) + "\n" + Warnings(report);
    }

    // Warnings from nodes that succeeded, for example that their key list was truncated.
    private static string Warnings(KeyReport report)
    {
        string text = "";
        foreach ((ByteString node, ByteString message) in report.Messages)
        {
            text += $"\n{VisibleText.Of(node.ToString())}: {VisibleText.Of(message.ToString())}\n";
        }

        return text;
    }

    // HashiCorp Serf has no JSON here.
    private static string Json(KeyOperation operation, KeyReport report, string? error) =>
        ReportJson.Keys(new JsonWriter(isIndented: true), report, operation == KeyOperation.List, error)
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
