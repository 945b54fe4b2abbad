using System;
using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Files;
using Serf.Cli.Formatting;
using Serf.Cli.Results;
using Serf.Cli.Signing;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Rpc;
using Serf.Deploys.Rollouts;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Events;

/// <summary>One run of <c>serf event</c>: the steps before the event is sent, which its extensions also use.</summary>
/// <param name="sharedClient">Takes the prefix of errors, and returns the command's one connection.</param>
internal sealed class EventCall(
    CliContext context, EventFlags options, EventExtension[] extensions, Func<string, RpcClient> sharedClient)
    : IDisposable
{
    private SigningKey? _keyAtHand;

    public CliContext Context => context;

    public EventFlags Options => options;

    /// <summary>The command line after the name of the command.</summary>
    public required string[] Words { get; init; }

    /// <summary>Opens a further connection, which the caller disposes of.</summary>
    public required Func<RpcClient> Connect { get; init; }

    /// <summary>Null before <see cref="OpenFiles"/>, and without <c>-file</c>.</summary>
    public FileUpload? Upload { get; private set; }

    public RpcClient Client() => sharedClient(options switch
    {
        { Repair.IsWanted: true } => "Error asking about failed events: ",
        { Retry.IsSet: true } => "Error retrying event: ",
        _ => "Error sending event: ",
    });

    public EventRequest Request()
    {
        EventRequest request = new(
            ByteString.FromText(options.Name),
            options.Payload is null ? null : ByteText.ToBytes(options.Payload),
            options.Coalesce.Value,
            (uint)Math.Min(Math.Ceiling(options.Expires.Value.TotalSeconds), uint.MaxValue))
        {
            Target = options.Target.Bytes.IsEmpty ? null : options.Target,
        };
        foreach (EventExtension extension in extensions)
        {
            request = extension.AddTo(request);
        }

        return request;
    }

    /// <summary>Compares the target with the members, finds a key, and uploads the files.</summary>
    public void Prepare()
    {
        if (options.Filters.HasLists || options.Files.IsSet)
        {
            _ = ResolveTarget();
        }
        else if (options.Target.Filters.Count > 0)
        {
            // Without the wait, an agent that has not joined refuses the event.
            if (options.Wait.IsSet || options.Waits)
            {
                AwaitJoin();
            }

            options.Filters.Review(context, Client().MembersOfCluster(), new TargetSelection(options.Target));
        }

        OpenKeyAtHand();
        OpenFiles();
        Upload?.Send(Client(), options.Target);
    }

    public void AwaitJoin() =>
        ClusterSelection.AwaitJoin(context, Client(), options.Timeout, ClientCommand.PollInterval);

    /// <summary>Reads the target again, with the members that tell a list of names from one name.</summary>
    /// <returns>All members.</returns>
    public List<RpcMember> ResolveTarget()
    {
        AwaitJoin();
        List<RpcMember> members = Client().MembersOfCluster();
        options.Target = options.Filters.Read(members);
        options.Filters.Review(context, members, new TargetSelection(options.Target));
        return members;
    }

    public void OpenKeyAtHand() => _keyAtHand = options.Retry.IsSet
        ? options.Sign.OpenAtHand(context, Client(), name: null, options.Target)
        : options.Sign.OpenAtHand(context, Client(), ByteString.FromText(options.Name), options.Target);

    /// <summary>Hashes the files, and adds them to the target.</summary>
    public void OpenFiles()
    {
        if (options.Files.IsSet)
        {
            RefuseFileAsName();
            Upload = new(options.Files.Value, context, Client());
            options.Target = options.Target.With(new EventFiles(Upload.Id));
        }
    }

    /// <summary>Waits until the agent knows who must run the handlers.</summary>
    /// <param name="output">Null without <c>-follow</c>.</param>
    /// <returns>The request for the results. Only that of a retry has its ID.</returns>
    public FollowRunsRequest BeginWait(out OutputPrinter? output)
    {
        AwaitJoin();

        // A time that the user has chosen is the whole wait.
        TimeSpan timeout = options.Timeout + (options.Wait.Value.Length == 0 ? options.StartsAfter : TimeSpan.Zero);
        bool isRetry = options.Retry.IsSet;
        FollowRunsRequest follow = new(
            options.Retry.Value, Follow: true, isRetry, timeout.Ticks * TimeSpan.NanosecondsPerTick,
            options.Follow.Value ? Limits.RunOutputSizeMax : ResultPrinter.OutputSizeMax,
            isRetry ? options.Sign.SignRetry(options.Retry.Value) : null);
        output = options.Follow.Value ? new(context, options.IsJson) : null;
        if (output is not null)
        {
            AgentCheck.Require(Client(), "-follow", Client().MembersOfCluster());
        }

        return follow;
    }

    public void Dispose()
    {
        Upload?.Dispose();
        _keyAtHand?.Dispose();
    }

    // In "-file=a b deploy", or after "-file *.conf", the second file has become the event's name.
    private void RefuseFileAsName()
    {
        string name = options.Name;
        if (options.HasSeparator || !Libc.TryStat(name, out FileStat stat) || !stat.IsRegular)
        {
            return;
        }

        ClusterSelection selection = new(context, Client(), options.Target);
        bool isPath = options.Payload is not null && name.AsSpan().ContainsAny('.', '/');
        if (isPath || !selection.Select(ByteString.FromText(name), isQuery: false).Exists(
            member => ClusterSelection.IsAlive(member) && selection.MayHaveHandler(member)))
        {
            throw new CommandException(VisibleText.Of(
                $"Error: the event's name, '{name}', is a file. To send that file too, write "
                + $"-file={ShellWord.Of(name)}. If it is the event's name, put -- before it"));
        }
    }
}
