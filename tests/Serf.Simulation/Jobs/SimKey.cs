using Serf.Cluster;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;

namespace Serf.Simulation.Jobs;

/// <summary>
/// The key of a job, and the check of its requests, which all go to one machine: the job gets one ID, and is not taken
/// for another job. <see cref="JobChecker"/> then holds that it runs. Methods return null, or what is wrong.
/// </summary>
internal sealed class SimKey(ByteString text)
{
    private int _requestCount;
    private bool _wasEarly;
    private EventId? _answered;
    private EventId? _stored;

    public ByteString Text { get; } = text;

    /// <summary>Tells the job's events from those of other keys with its payload.</summary>
    public bool IsIn(UserEvent userEvent)
    {
        // A large payload travels as a file, so the name and the payload of the event differ from those of the request.
        ByteString keyed = KeyMark.AddTo(SenderMark.RemoveFrom(userEvent.WireName.Span), Text.Span, userEvent.Payload);
        return keyed == userEvent.WireName;
    }

    /// <param name="isEarly">The agent has met no member, so the job may still get another Lamport time.</param>
    public void NoteRequest(bool isEarly)
    {
        _requestCount++;
        _wasEarly |= isEarly;
    }

    public string? NoteAnswer(SimJob job, EventReceipt receipt)
    {
        EventId? first = _answered;
        _answered ??= receipt.Id;
        if (receipt.IsRepeat && _requestCount == 1)
        {
            return $"{job} is dropped as a repeat of {receipt.Id}";
        }

        if (first is not null && !receipt.IsRepeat)
        {
            return $"{job} was accepted as {first}, and is sent again as {receipt.Id}";
        }

        if (first is not null && first != receipt.Id && !_wasEarly)
        {
            return $"{job} was accepted as {first}, and its repeat gets the ID {receipt.Id}";
        }

        return null;
    }

    /// <summary>A repeat is refused, because the job with this ID is said to have failed.</summary>
    public static string? ExamineFailure(SimJob job, EventId id)
    {
        if (!job.Ids.Contains(id))
        {
            return $"{job} is refused for the failure of {id}";
        }

        return job.Grants.Count == 0 ? $"{job} is refused as failed, and no worker has had it" : null;
    }

    /// <summary>A node delivers the job's event. This also finds a second one whose answer no client has seen.</summary>
    public string? NoteEvent(SimJob job, UserEvent userEvent)
    {
        if (_wasEarly || userEvent.Origin.FirstTime > 0)
        {
            return null;
        }

        _stored ??= userEvent.Id;
        return _stored == userEvent.Id ? null : $"{job} has the IDs {_stored} and {userEvent.Id}";
    }
}
