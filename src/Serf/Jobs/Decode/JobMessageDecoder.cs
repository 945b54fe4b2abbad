using System;
using System.Collections.Generic;
using Serf.Cli.Decode;
using Serf.Cluster.History;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Jobs.Decode;

/// <summary>The messages of the work queue (<c>docs/protocol/queue.md#messages</c>).</summary>
internal static class JobMessageDecoder
{
    private static readonly string[] _requestKinds = ["take", "claim", "keep", "credit"];
    private static readonly string[] _states = ["free", "yours", "taken", "done", "open"];

    /// <returns>The name of the message, and null or the reason why it cannot be read.</returns>
    public static (string? Name, string? Error) Read(
        SerfMessageType type, ReadOnlySpan<byte> body, DecodedObject decoded)
    {
        string name = NameOf(type);
        if (JobMessage.Read(type, body, out ReadOnlySpan<byte> from) is not { } message)
        {
            return (name, MessageDecoder.Reason(ReadStatus.Mismatch));
        }

        decoded.Add(
            "fields", new DecodedObject(null, [new("Node", ByteString.Copy(from)), .. Fields(message)]));
        return (name, null);
    }

    private static string NameOf(SerfMessageType type) => type switch
    {
        SerfMessageType.LeaseRequest => "itemQuestion",
        SerfMessageType.LeaseResponse => "itemAnswer",
        SerfMessageType.JobNotification => "itemCall",
        SerfMessageType.JobCompletions => "doneMarks",
        SerfMessageType.UpdateAck => "doneReceipt",
        SerfMessageType.JobStreamed => "jobStreamed",
        SerfMessageType.JobHello => "jobHello",
        SerfMessageType.JobUpdates => "jobUpdates",
        SerfMessageType.JobRelay => "jobRelay",
        SerfMessageType.JobTableRequest => "jobRequest",
        _ => "jobPiece",
    };

    private static List<DecodedField> Fields(JobMessage message) => message switch
    {
        LeaseRequest request =>
        [
            new("Token", request.Token),
            new("Wish", ByteString.FromText(_requestKinds[(int)request.Kind])),
            new("Count", (long)request.Count),
            new("NameHash", (long)request.Name),
            new("Items", request.Ids.ConvertAll<object>(static id => ByteString.FromText(id.ToString()))),
        ],
        LeaseResponse response =>
        [
            new("Token", response.Token),
            new("Waiting", (long)response.WaitingCount),
            new("Items", response.Jobs.ConvertAll<object>(
                static item => ByteString.FromText(_states[(int)item.State]))),
            .. response.Chosen.Count == 0 ? [] : (DecodedField[])
                [new("Chosen", response.Chosen.ConvertAll<object>(static id => ByteString.FromText(id.ToString())))],
        ],
        JobNotification call => [new("NameHash", (long)call.Name), new("LTime", call.Time)],
        StreamedMessage streamed => Fields(streamed.Inner),
        JobHello hello =>
        [
            new("Session", hello.Session),
            new("Version", hello.Version),
            new("Traits", (long)hello.Traits),
            new("Sum", hello.Sum),
            new("Queues", hello.Queues.ConvertAll<object>(static worker => worker.Queue.Name)),
        ],
        JobUpdates update => [new("Token", update.Token), new("Updates", update.Updates.ConvertAll(ReadUpdate))],
        RelayRequest relay => [new("MemberSum", (long)relay.MemberSum), .. Fields(relay.Updates)],
        JobTableRequest request =>
        [
            new("Token", request.Token),
            new("Section", (long)request.Section),
            new("From", ByteString.FromText(request.From.ToString())),
            new("Sums", (long)request.Sums.Count),
        ],
        JobTableResponse piece => [new("Token", piece.Token), new("Size", (long)piece.Records.Length)],
        _ => [new("Token", ((UpdateAck)message).Token)],
    };

    private static DecodedObject ReadUpdate(JobUpdate update) => update.State is not { } state
        ? DescribeCompletion(update.Completion!.Value)
        : new(
            null,
            [
                new("Item", ByteString.FromText(update.Id.ToString())),
                new("Turn", (long)state.Turn),
                new("Phase", ByteString.FromText(JobPhases.Label(state.Phase))),
                new("NodeHash", (long)state.Node),
                new("Reason", state.Reason),
            ]);

    private static DecodedObject DescribeCompletion(JobCompletion completion) => new(
        null,
        [
            new("Item", ByteString.FromText(completion.Id.ToString())),
            new("Outcome", ByteString.FromText(completion.OutcomeText)),
            new("NodeHash", (long)completion.Node),
            new("At", completion.At),
        ]);
}
