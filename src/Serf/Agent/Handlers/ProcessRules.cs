namespace Serf.Agent.Handlers;

/// <summary>How a <see cref="HandlerProcess"/> treats its program. Whoever starts it chooses them.</summary>
/// <param name="GetsInput">Its standard input has the payload or the members. Otherwise it is empty.</param>
/// <param name="IsReported">Slowness and failures go to the log, and the duration to a metric of its own.</param>
/// <param name="EndsSession">The timeout ends all processes of the session, and not only of the group.</param>
/// <param name="KeepsOutput">The output store writes the output to the disk.</param>
internal readonly record struct ProcessRules(bool GetsInput, bool IsReported, bool EndsSession, bool KeepsOutput)
{
    public static ProcessRules OfHandlers =>
        new(GetsInput: true, IsReported: true, EndsSession: false, KeepsOutput: false);
}
