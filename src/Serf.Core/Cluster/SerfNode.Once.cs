using System;
using System.Collections.Generic;
using Serf.Once;
using Serf.Primitives;

namespace Serf.Cluster;

// The calls of `serf once`.
internal sealed partial class SerfNode
{
    /// <summary>Asks the voters which call may start the command of a key.</summary>
    /// <returns>Null, or the reason why the call was refused. The client gets no result then.</returns>
    public EventRejection? BeginOnce(in OnceParameters parameters, OnceClient client, Instant now) =>
        _once.Begin(parameters, client, now);

    /// <summary>A client tells what has become of the command of a call that has won.</summary>
    /// <param name="detail">The exit status, or why it could not start.</param>
    /// <param name="isThere">False when the client is gone. Its command then counts as ended.</param>
    /// <returns>Null, or the reason for a refusal.</returns>
    public string? ReportOnceRun(
        in OnceParameters parameters, OnceTicket ticket, OnceRunState state, string detail, Func<bool> isThere,
        Instant now) =>
        _once.Report(parameters, ticket, state, detail, isThere, now);

    /// <summary>A job is due whose program the client lacks. It becomes overdue unless another node runs it.</summary>
    /// <returns>Null or the error.</returns>
    public string? ReportOnceDue(in OnceParameters parameters) => _once.ReportDue(parameters);

    /// <summary>Ends the alarms and metrics of a job on all members, until it is called again. Frees no key.</summary>
    public ForgetResult ForgetOnceJob(ByteString name, Instant now) => _once.Forget(name, now);

    /// <summary>Makes new voters from the live members, if no majority of the present ones answers.</summary>
    /// <param name="onCompleted">Receives null or the error, and the names of the voters.</param>
    public void BeginVoterReset(Action<string?, string> onCompleted, Instant now) => _once.BeginReset(onCompleted, now);

    /// <inheritdoc cref="OnceCoordinator.Stats"/>
    public IReadOnlyList<KeyValuePair<string, string>> OnceStats() => _once.Stats();

    /// <inheritdoc cref="OnceCoordinator.HasKeys"/>
    public bool HasOnceKeys() => _once.HasKeys;

    /// <inheritdoc cref="OnceCoordinator.VoterPair"/>
    public List<string> OnceVoterPair() => _once.VoterPair();
}
