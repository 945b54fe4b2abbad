using Serf.Cluster.Rpc;

namespace Serf.Jobs.Rpc;

/// <summary>How a change of <see cref="QueueOperations"/> has ended.</summary>
/// <param name="Refusal">Null, or why all or a part of it was not done.</param>
internal sealed record QueueResult(Refusal? Refusal, QueueChange Change)
{
    /// <summary>Nothing has changed.</summary>
    public bool IsRefused => Refusal is not null && Change.Count == 0;

    /// <summary>Null after a full success. Otherwise the refusal and what is unconfirmed, as one message.</summary>
    public string? Error => Change.Unconfirmed.Length == 0
        ? Refusal?.Text
        : $"{Refusal?.Text}{(Refusal is null ? "" : "; ")}the change is made but not confirmed: {Change.Unconfirmed}";
}
