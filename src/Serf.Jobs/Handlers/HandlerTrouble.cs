namespace Serf.Jobs.Handlers;

/// <summary>Why the program of a <c>one:</c> handler finishes no jobs. A worse one has a higher value.</summary>
internal enum HandlerTrouble : byte
{
    None = 0,

    /// <summary>A persistent program has had its first job for a while. That may also be a long job.</summary>
    Unanswered = 1,

    /// <summary>The program has crashed or failed to start several times, so its next start is delayed.</summary>
    Restarting = 2,
}

/// <summary>The words for <see cref="HandlerTrouble"/> over RPC and in JSON.</summary>
internal static class HandlerTroubles
{
    public static string Label(this HandlerTrouble trouble) => trouble switch
    {
        HandlerTrouble.Unanswered => "unanswered",
        HandlerTrouble.Restarting => "restarting",
        _ => "",
    };

    public static HandlerTrouble Parse(string label) => label switch
    {
        "unanswered" => HandlerTrouble.Unanswered,
        "restarting" => HandlerTrouble.Restarting,
        _ => HandlerTrouble.None,
    };
}
