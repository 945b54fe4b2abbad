using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Wire;

namespace Serf.Cli.Decode;

/// <summary>The messages of the work queue (<c>docs/protocol/queue.md#messages</c>).</summary>
internal static class ItemReadings
{
    private static readonly string[] _wishes = ["take", "claim", "keep"];
    private static readonly string[] _states = ["free", "yours", "taken", "done", "open"];

    /// <returns>The name of the message, and null or the reason why it cannot be read.</returns>
    public static (string? Name, string? Fault) Read(
        SerfMessageType type, ReadOnlySpan<byte> body, ReadingObject reading)
    {
        string name = NameOf(type);
        if (ItemMessage.Read(type, body, out ReadOnlySpan<byte> from) is not { } message)
        {
            return (name, MessageReadings.Reason(ReadStatus.Mismatch));
        }

        reading.Add(
            "fields", new ReadingObject(null, [new("Node", ByteString.Copy(from)), .. Fields(message)]));
        return (name, null);
    }

    private static string NameOf(SerfMessageType type) => type switch
    {
        SerfMessageType.ItemQuestion => "itemQuestion",
        SerfMessageType.ItemAnswer => "itemAnswer",
        SerfMessageType.ItemCall => "itemCall",
        SerfMessageType.DoneMarks => "doneMarks",
        SerfMessageType.DoneReceipt => "doneReceipt",
        SerfMessageType.JobStreamed => "jobStreamed",
        SerfMessageType.JobHello => "jobHello",
        SerfMessageType.JobUpdates => "jobUpdates",
        SerfMessageType.JobRequest => "jobRequest",
        _ => "jobPiece",
    };

    private static List<Reading> Fields(ItemMessage message) => message switch
    {
        ItemQuestion question =>
        [
            new("Token", question.Token),
            new("Wish", ByteString.FromText(_wishes[(int)question.Wish])),
            new("Count", (long)question.Count),
            new("NameHash", (long)question.Name),
            new("Items", question.Ids.ConvertAll<object>(static id => ByteString.FromText(id.ToString()))),
        ],
        ItemAnswer answer =>
        [
            new("Token", answer.Token),
            new("Waiting", (long)answer.WaitingCount),
            new("Items", answer.Items.ConvertAll<object>(
                static item => ByteString.FromText(_states[(int)item.State]))),
        ],
        ItemCall call => [new("NameHash", (long)call.Name), new("LTime", call.Time)],
        DoneMarks done => [new("Token", done.Token), new("Marks", done.Marks.ConvertAll(ReadMark))],
        StreamedMessage streamed => Fields(streamed.Inner),
        JobHello hello =>
        [
            new("Session", hello.Session),
            new("Version", hello.Version),
            new("Traits", (long)hello.Traits),
            new("Sum", hello.Sum),
            new("Queues", hello.Queues.ConvertAll<object>(static worker => worker.Queue.Name)),
        ],
        JobUpdates news => [new("Token", news.Token), new("Updates", news.Updates.ConvertAll(ReadUpdate))],
        JobRequest request =>
        [
            new("Token", request.Token),
            new("Section", (long)request.Section),
            new("From", ByteString.FromText(request.From.ToString())),
            new("Sums", (long)request.Sums.Count),
        ],
        JobPiece piece => [new("Token", piece.Token), new("Size", (long)piece.Records.Length)],
        _ => [new("Token", ((DoneReceipt)message).Token)],
    };

    private static ReadingObject ReadUpdate(JobUpdate update) => update.State is not { } state
        ? ReadMark(update.Mark!.Value)
        : new(
            null,
            [
                new("Item", ByteString.FromText(update.Id.ToString())),
                new("Turn", (long)state.Turn),
                new("Phase", ByteString.FromText(JobPhases.Label(state.Phase))),
                new("NodeHash", (long)state.Node),
                new("Reason", state.Reason),
            ]);

    private static ReadingObject ReadMark(ItemMark mark) => new(
        null,
        [
            new("Item", ByteString.FromText(mark.Id.ToString())),
            new("Outcome", ByteString.FromText(mark.OutcomeText)),
            new("NodeHash", (long)mark.Node),
            new("At", mark.At),
        ]);
}
