namespace Serf.Compare.Senders;

/// <summary>What waiting senders send, and what they wait for.</summary>
internal sealed record Workload(string Name, int SenderCount, int JobSize, bool AwaitsResult);
