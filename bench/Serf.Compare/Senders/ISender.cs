using System;

namespace Serf.Compare.Senders;

/// <summary>A client that sends one job, and waits for the answer before it sends the next.</summary>
internal interface ISender : IDisposable
{
    /// <summary>The connection on which it waits now.</summary>
    int Descriptor { get; }

    /// <param name="job">The payload, which the sender may change behind the mark and the number.</param>
    /// <param name="awaitsResult">The wait ends when a worker has done the job, not when it is accepted.</param>
    void Send(Span<byte> job, bool awaitsResult);

    /// <summary>Takes the input of <see cref="Descriptor"/>.</summary>
    /// <returns>Whether the wait has ended.</returns>
    bool Read();
}
