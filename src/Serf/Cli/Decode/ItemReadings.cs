using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Wire;

namespace Serf.Cli.Decode;

/// <summary>The messages of the work queue (<c>docs/protocol/queue.md#messages</c>).</summary>
internal static class ItemReadings
{
    private static readonly string[] _names =
        ["itemQuestion", "itemAnswer", "itemCall", "doneMarks", "doneReceipt"];

    private static readonly string[] _wishes = ["take", "claim", "keep"];
    private static readonly string[] _states = ["free", "yours", "taken", "done", "open"];

    /// <returns>The name of the message, and null or the reason why it cannot be read.</returns>
    public static (string? Name, string? Fault) Read(
        SerfMessageType type, ReadOnlySpan<byte> body, ReadingObject reading)
    {
        string name = _names[type - SerfMessageType.ItemQuestion];
        if (ItemMessage.Read(type, body, out ReadOnlySpan<byte> from) is not { } message)
        {
            return (name, MessageReadings.Reason(ReadStatus.Mismatch));
        }

        reading.Add(
            "fields", new ReadingObject(null, [new("Node", ByteString.Copy(from)), .. Fields(message)]));
        return (name, null);
    }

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
        _ => [new("Token", ((DoneReceipt)message).Token)],
    };

    private static ReadingObject ReadMark(ItemMark mark) => new(
        null,
        [
            new("Item", ByteString.FromText(mark.Id.ToString())),
            new("Outcome", ByteString.FromText(mark.OutcomeText)),
            new("NodeHash", (long)mark.Node),
            new("At", mark.At),
        ]);
}
