using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Rollouts;
using Serf.Cli.Signing;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Run;

/// <summary>
/// Runs the commands that only look at a node (<c>docs/protocol/run.md#checks</c>). They print nothing, and end by
/// themselves, so a signal does not stop them.
/// </summary>
/// <param name="lifetime">That of the signatures, in seconds.</param>
internal sealed class CheckSender(RpcClient client, SignFlag sign, HealthFlags flags, uint lifetime)
{
    private const int TrySeconds = 30;
    private const string BootIdPath = "/proc/sys/kernel/random/boot_id";

    // Prints the boot ID, the agent's process ID, and the start of that process, because a container repeats the ID.
    private const string Identify =
        "read s </proc/$PPID/stat;set -- ${s##*)};echo;echo \"$(cat " + BootIdPath + ")/$PPID/${20}\"";

    // Sent as a last check. Its place in the history is what counts, because the node may be away.
    private const string Timeout = "false # timed out";

    private static readonly RemoteCommand _options = new(TrySeconds);

    /// <summary>The longest wait for one try, with the time to kill it.</summary>
    public static TimeSpan TryTime => TimeSpan.FromSeconds(TrySeconds + 5);

    /// <summary>The wait for a node that does not answer, if it can be asked again.</summary>
    public static TimeSpan SilenceTime => TimeSpan.FromSeconds(5);

    /// <summary>The bytes of the longest command.</summary>
    public int PayloadSize =>
        Math.Max(ByteText.ToBytes(flags.Check).Length, flags.AwaitsReturn ? Identify.Length : Timeout.Length);

    public static bool AsksIdentity(byte[]? command) => ByteText.FromBytes(command) == Identify;

    /// <summary>Whether the command is that of <see cref="RecordTimeout"/>.</summary>
    public static bool IsTimeout(byte[]? command) => ByteText.FromBytes(command) == Timeout;

    /// <summary>Refuses a rollout that could not be checked, before it changes anything.</summary>
    /// <exception cref="CommandException">The check is too long.</exception>
    public void RequireRoom()
    {
        int room = EventBatches.EventRoom - sign.Size - RemoteCommand.EventName.Length
            - TargetOf([], isCheck: true).Bytes.Length;
        if (flags.IsWanted && PayloadSize > room)
        {
            throw new CommandException(
                $"Error: -check is too long: about {room} bytes fit. Put it into a script on the nodes");
        }
    }

    /// <exception cref="CommandException">The client would go down with one of the selected nodes.</exception>
    public void RequireOtherMachines(EventTarget selected)
    {
        if (flags.AwaitsReboot)
        {
            EventTarget target = EventTarget.Of([.. selected.Nodes], selected.Filters).With(_options);
            RequireOtherMachines(Run(Identify, target, SilenceTime, SilenceTime));
        }
    }

    /// <inheritdoc cref="RequireOtherMachines(EventTarget)"/>
    /// <param name="reports">From <see cref="AskIdentity"/>.</param>
    public void RequireOtherMachines(Dictionary<string, EventReport> reports)
    {
        string own = flags.AwaitsReboot ? OwnBootId() : "";
        List<string> here =
            reports.Keys.Where(node => own.Length > 0 && IdentityIn(reports[node]) == own).ToList();
        if (here.Count > 0)
        {
            here.Sort(StringComparer.Ordinal);
            throw new CommandException(VisibleText.Of(
                "Error: -reboot would end this client, which runs on the same machine as " + NameList.Of(here)
                + ". Run it elsewhere with -rpc-addr=ssh://HOST, or select other nodes"));
        }
    }

    /// <returns>A report of each node, for <see cref="IdentityIn"/>.</returns>
    public Dictionary<string, EventReport> AskIdentity(List<string> nodes, TimeSpan limit, TimeSpan silence) =>
        Run(Identify, TargetOf(nodes), limit, silence);

    /// <returns>What differs after the restart or the reboot; null if the node has not told it.</returns>
    public string? IdentityIn(EventReport report) =>
        report is { IsSuccess: true, Results: [.., { } last] }
        && ByteText.FromBytes(last.Output).TrimEnd('\n').Split('\n')[^1] is { } line
        && line.Split('/') is [{ } boot, _, _]
            ? !flags.AwaitsReboot ? line : boot.Length > 0 ? boot : null
            : null;

    /// <summary>Runs the user's check once. The nodes end it when the client stops waiting.</summary>
    public Dictionary<string, EventReport> Check(List<string> nodes, TimeSpan limit) =>
        Run(flags.Check, TargetOf(nodes, isCheck: true, Math.Ceiling(limit.TotalSeconds)), limit, SilenceTime);

    /// <summary>Tells later rollouts that these nodes have failed, although their command has succeeded.</summary>
    public void RecordTimeout(CliContext context, List<string> nodes)
    {
        try
        {
            _ = Send(Timeout, TargetOf(nodes, isCheck: true));
        }
        catch (RpcClientException exception) when (!exception.IsAway)
        {
            Hint.Write(context, "the next rollout will not know of this failure: " + exception.Message);
        }
    }

    /// <returns>The last report of each node on a command.</returns>
    public Dictionary<string, EventReport> Read(string id, TimeSpan limit, TimeSpan silence)
    {
        Dictionary<string, EventReport> reports = [];
        FollowRunsRequest request = new(
            id, Follow: true, Retry: false, limit.Ticks * TimeSpan.NanosecondsPerTick, Limits.RunBurstOutputSizeMax)
        {
            UnknownTimeout = silence.Ticks * TimeSpan.NanosecondsPerTick,
        };
        client.ReadReports(request, (node, report) => reports[node] = report);
        return reports;
    }

    // Without the tag filters of the rollout, because the command may have changed the tags.
    private static EventTarget TargetOf(List<string> nodes, bool isCheck = false, double seconds = TrySeconds) =>
        EventTarget.Of(nodes.ConvertAll(ByteString.FromText), isCheck ? [RolloutMark.CheckFilter] : [])
            .With(new RemoteCommand((int)Math.Min(seconds, TrySeconds)));

    private static string OwnBootId()
    {
        try
        {
            return File.ReadAllText(BootIdPath).Trim();
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }

    private Dictionary<string, EventReport> Run(string text, EventTarget target, TimeSpan limit, TimeSpan silence) =>
        Read(Send(text, target), limit, silence);

    private string Send(string command, EventTarget target)
    {
        EventRequest request =
            new(RemoteCommand.EventName, ByteText.ToBytes(command), Coalesce: false, lifetime) { Target = target };
        return client.Publish(sign.Sign(request));
    }
}
