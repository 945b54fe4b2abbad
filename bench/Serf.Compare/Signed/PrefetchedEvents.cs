using System.Collections.Generic;
using System.Linq;
using Serf.Compare.Agents;
using Serf.Compare.Broker;
using Serf.Compare.Links;
using Serf.Compare.Measures;
using Serf.Compare.Report;

namespace Serf.Compare.Signed;

/// <summary>
/// Events of an open and of a signed name through four persistent handlers with <c>prefetch</c>, beside the earlier
/// release.
/// </summary>
internal sealed class PrefetchedEvents(EarlierRelease release) : Measure
{
    private const string Subject = "handled events with `prefetch:32`";

    private static readonly BurstFigures _open = BurstFigures.OfAgents($"{Subject}, unsigned");
    private static readonly BurstFigures _signed = BurstFigures.OfAgents($"{Subject}, signed with a key file");
    private static readonly BurstFigures _released = BurstFigures.OfRelease($"{Subject}, unsigned");

    public override string Name => "broker-speed-handlers";

    public override bool NeedsNative => true;

    public override IReadOnlyList<Figure> Figures =>
        [BrokerFigures.HandledCost, .. _open.All, .. _signed.All, .. _released.All];

    public override void Run(Binary binary, Round round)
    {
        Burst ours = MeasureOpen(binary);
        _ = _open.Add(round, ours);
        if (release.Find(round) is { } earlier)
        {
            Burst released = MeasureOpen(earlier);
            _ = _released.Add(round, released);
            round.Add(BrokerFigures.HandledCost, ours.Costs.Sum() / released.Costs.Sum());
        }

        _ = _signed.Add(round, MeasureSigned(binary));
    }

    private static Burst MeasureOpen(Binary binary)
    {
        using HandledBursts bursts = new(binary, isQueue: false, flags: [], prefetches: true);
        return bursts.Sustained(signer: "", (node, lines) => Pipe(node, lines));
    }

    private static Burst MeasureSigned(Binary binary)
    {
        using SigningKeys keys = new(binary);
        using HandledBursts bursts = new(binary, isQueue: false, [$"-config-file={keys.Settings}"], prefetches: true);
        return bursts.Sustained(SigningKeys.FileSigner, (node, lines) => Pipe(node, lines, $"-sign={keys.KeyFile}"));
    }

    private static void Pipe(Node node, string lines, params string[] flags) =>
        LimitedNetwork.Run(ShellEvents.CommandFor(lines, node, HandledBursts.EventName, flags));
}
