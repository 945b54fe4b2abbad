using System.Collections.Generic;
using Serf.Cluster;
using Serf.Deploys.Runs;
using Serf.Deploys.Turns;
using Serf.Primitives;

namespace Serf.Deploys.Kept;

/// <summary>What this node installs at the moment, and what it had before.</summary>
internal sealed class Installations
{
    // The last state of each name outside of an installation. One that has restarted the agent has none.
    private readonly List<KeptState> _before = [];
    private List<KeptState> _open = [];

    /// <summary>The deploy whose command runs; the default for none.</summary>
    public EventId RunningDeploy =>
        _open.Find(static one => one is { Version.State: VersionState.Running, Installing.IsDeploy: true })
            ?.Installing!.Id ?? default;

    /// <summary>One for each name whose tag the node has given up. A first try or a retry has had none.</summary>
    public List<TurnClaim> Claims => _open
        .FindAll(one => one.Shown is null && Before(one.Asked.Name) is not { Shown: null })
        .ConvertAll(static one => ClaimOf(one.Installing!, TurnStage.Installing));

    public static TurnClaim ClaimOf(UserEvent version, TurnStage stage) => new(
        version.IsDeploy ? TurnKind.Deploy : TurnKind.KeptEvent, version.Name, KeptEntry.LabelOf(version), stage)
    {
        IsOfServer = true,
        Serial = version.Keep?.Serial ?? 0,
        ReturnTime = version.Details?.Health is { AwaitsReturn: true } health ? health.Timeout : default,
    };

    /// <summary>No run for the name has ended on this node.</summary>
    public bool IsNew(ByteString name) => Before(name) is { Version.State: VersionState.None };

    public void Take(List<KeptState> states)
    {
        _open = states.FindAll(static one => one.Installing is not null);
        _before.RemoveAll(before => !_open.Exists(one => one.Asked.Name == before.Asked.Name));
        _before.AddRange(states.FindAll(static one => one.Installing is null));
    }

    private KeptState? Before(ByteString name) => _before.Find(one => one.Asked.Name == name);
}
