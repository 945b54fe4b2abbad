using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Persistence;
using Serf.Cluster.Signing;
using Serf.Deploys;
using Serf.Deploys.Kept;
using Serf.Primitives;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Kept;

/// <summary>A name that users keep, and all that they have rolled out under it.</summary>
internal sealed class KeptSubject(string name, bool isDeploy)
{
    /// <summary>Stands for the handler of a deploy, whose command changes with each version.</summary>
    private const string Deploy = "deploy";

    public ByteString Name { get; } = ByteString.FromText(name);

    public bool IsDeploy => isDeploy;

    /// <summary>A deploy always is.</summary>
    public bool IsSigned { get => field || isDeploy; init; }

    public List<KeptRelease> Releases { get; } = [];

    /// <summary>The serials of the deletions that users have sent.</summary>
    public List<ulong> Deletions { get; } = [];

    /// <summary>The records and deletions that machines have confirmed.</summary>
    public List<(Machine Machine, ulong Serial)> Confirmations { get; } = [];

    /// <summary>What <c>serf kept</c> gets from an agent.</summary>
    public static List<KeptStatus> StatusesOn(SimAgent agent) => agent.Host.Serf.Deploys.KeptStatusesOf(agent.Members());

    public static bool HasTable(Machine machine) => !TableFileOf(machine).IsMissing;

    /// <returns>The serial of the last deletion by a user that has reached the agent; 0 for none.</returns>
    public ulong DeletionOn(SimAgent agent) =>
        Deletions.Find(serial => serial == agent.Host.Serf.Deploys.Kept.Table.Find(Name)?.Deletion?.Keep!.Serial);

    /// <summary>A step for the table in wire format. Its signature has expired before a new node sees it.</summary>
    /// <param name="node">The only node that is to run a record; empty for the record itself.</param>
    public ByteString WireNameOf(EventTarget step, byte[] payload, long wallTime, byte[] key, ByteString node = default)
    {
        ByteString signed = Name;
        if (IsSigned)
        {
            SignedContent content = new(SignedKind.Record, Name, step.Bytes, payload);
            signed = SimSigner.Sign(content, wallTime, TimeSpan.FromSeconds(1), key).AddTo(Name);
        }

        return new EventTarget(node.IsEmpty ? [] : [node], step.WireTags).AddTo(signed);
    }

    /// <returns>Null if no user has rolled that out.</returns>
    public KeptRelease? Find(ulong serial) => Releases.Find(one => one.Serial == serial);

    /// <summary>The programs that install a version on the machine, if it is selected.</summary>
    public List<string> InstallersOn(Machine machine) => isDeploy ? [Deploy] : machine.HandlersOf(name);

    public string InstallerOf(string handler) => isDeploy ? Deploy : handler;

    /// <summary>The processes that have installed versions, without the checks.</summary>
    public List<SimRun> RunsOf(Machine machine, string installer) => machine.Runs.FindAll(
        run => run.Event.Name == Name && !run.Invocation.IsCheck && InstallerOf(run.Handler) == installer);

    /// <returns>What the machine has on its disk; null for nothing.</returns>
    public KeptEntry? EntryOn(Machine machine)
    {
        KeptTable table = new();
        table.Load(TableFileOf(machine).Body);
        return table.Find(Name);
    }

    public ulong SerialOn(Machine machine) => EntryOn(machine)?.Serial ?? 0;

    /// <returns>Empty for none.</returns>
    public string TagOf(SimAgent agent) => agent.KeptTagOf(Name);

    /// <summary>The version to which <c>serf rollback</c> leads through this agent.</summary>
    /// <returns>Null if it changes nothing.</returns>
    public KeptRelease? UndoTargetOn(SimAgent agent) => Find(StatusOn(agent)?.UndoSerial ?? 0);

    /// <returns>Null if the agent does not know the name.</returns>
    public KeptStatus? StatusOn(SimAgent agent) => StatusesOn(agent).Find(one => one.Name == Name);

    public override string ToString() => name;

    private static FileContent TableFileOf(Machine machine) =>
        new StateFile(machine.StateFiles, KeptTable.FileName, KeptTable.Format).Read();
}
