namespace Serf.Agent.Handlers;

/// <summary>How a <see cref="HandlerProcess"/> treats its program. Whoever starts it chooses them.</summary>
/// <param name="AwaitsPermission">
/// It runs only after <see cref="HandlerProcess.Permit"/>, and finds its standard input empty. Otherwise that has the
/// payload or the members.
/// </param>
/// <param name="IsReported">Slowness and failures go to the log, and the duration to a metric of its own.</param>
/// <param name="EndsSession">The timeout ends all processes of the session, and not only of the group.</param>
/// <param name="KeepsOutput">The output store writes the output to the disk.</param>
internal readonly record struct ProcessRules(bool AwaitsPermission, bool IsReported, bool EndsSession, bool KeepsOutput)
{
    public static ProcessRules OfHandlers =>
        new(AwaitsPermission: false, IsReported: true, EndsSession: false, KeepsOutput: false);
}
