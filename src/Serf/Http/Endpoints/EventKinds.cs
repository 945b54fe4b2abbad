using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Deploys;
using Serf.Formats.Json;
using Serf.Primitives;

namespace Serf.Http.Endpoints;

/// <summary>
/// What HTTP clients may send and get to see of commands and files (<c>docs/http.md</c>). A client that acts on
/// events must never take a command or a prefetch for one, so it gets them only on request.
/// </summary>
internal static class EventKinds
{
    /// <param name="wireName">Both the name and the target can carry the mark of a command.</param>
    /// <returns>Null if a client may send the event.</returns>
    public static HttpError? RefusalOf(ByteString wireName) =>
        new UserEvent(0, wireName, null, false) is { Command: null, IsDeploy: false }
            ? null
            : new HttpError(400, "a command cannot be sent over HTTP: use serf run");

    /// <summary>The type of the event's record.</summary>
    public static string TypeOf(UserEvent userEvent) => userEvent.Command is null ? "user" : HistoryEntry.CommandEvent;

    /// <summary>The name under which the last events are kept. Commands do not displace other events.</summary>
    public static ByteString KeyOf(UserEvent userEvent) =>
        userEvent.Command is null ? userEvent.Name : RemoteCommand.TagName;

    /// <summary>The client may not know what runs, so a line describes the event before its output.</summary>
    public static bool PrecedesOutput(UserEvent userEvent) => userEvent.Command is not null;

    /// <summary>An attempt runs nothing, and the record of a deploy has a command as its payload.</summary>
    public static bool Runs(UserEvent userEvent) =>
        userEvent is not ({ Keep.Step: KeepStep.Attempt } or { IsDeploy: true, IsKeptRecord: true });

    public static bool IsWanted(HistoryEntry run, bool wantsCommands) => wantsCommands || !run.IsCommand;

    public static bool IsWanted(
        UserEvent userEvent, IReadOnlyList<EventFilter> filters, bool wantsCommands, bool wantsFiles)
    {
        if (!Runs(userEvent))
        {
            return false;
        }

        if (userEvent.Command is not null)
        {
            return wantsCommands && (wantsFiles || userEvent.Files is not { IsFetchOnly: true });
        }

        for (int index = 0; index < filters.Count; index++)
        {
            if (filters[index].Names(userEvent))
            {
                return wantsFiles || userEvent.Files is null;
            }
        }

        return false;
    }

    public static void WriteContent(UserEvent userEvent, JsonWriter json)
    {
        if (userEvent.Command is null)
        {
            WorkerLine.WriteMessage(userEvent.Name, userEvent.LamportTime, userEvent.Payload, json);
        }
        else
        {
            json.Text("command"u8, userEvent.Payload ?? []);
        }

        if (userEvent.IsDeploy)
        {
            json.Text("deploy"u8, userEvent.Name.Span).Text("version"u8, userEvent.Details!.Label);
        }
    }

    public static void WriteRollout(UserEvent userEvent, JsonWriter json)
    {
        if (userEvent.Rollout != default)
        {
            json.Text("rollout"u8, userEvent.Rollout.ToString());
        }

        if (userEvent.Plan is { } plan)
        {
            json.Number("rollout_nodes"u8, plan.NodeCount);
        }

        if (userEvent.Plan?.Health is { Check.Length: > 0 } health)
        {
            json.Text("check"u8, health.Check);
        }

        if (userEvent.Keep is { Step: KeepStep.Record })
        {
            json.Key("catch_up"u8).Bool(true);
        }
        else if (userEvent.Details is { IsRollback: true })
        {
            json.Key("rollback"u8).Bool(true);
        }
    }

    public static void WriteFiles(UserEvent userEvent, JsonWriter json)
    {
        if (userEvent.Files is { } files)
        {
            json.Text("files"u8, files.IsFetchOnly ? "fetch" : "run");
        }
    }
}
