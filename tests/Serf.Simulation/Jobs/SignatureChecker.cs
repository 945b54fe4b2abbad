using System;
using Serf.Cluster;
using Serf.Cluster.Signing;
using Serf.Simulation.Agents;
using static Serf.Simulation.Agents.Scenarios;

namespace Serf.Simulation.Jobs;

/// <summary>Checks <c>docs/protocol/signatures.md#guarantees</c> where all names but the open ones are protected.</summary>
internal sealed class SignatureChecker : AgentObserver
{
    public override void OnEvent(SimAgent agent, UserEvent userEvent, bool isMerging)
    {
        bool isShownAsSigned = userEvent.Admission?.Signer is not null;
        Require(isShownAsSigned && !IsGenuine(userEvent) ? $"{agent} shows the forged {userEvent.Id} as signed" : null);
    }

    public override void OnRunStarted(SimRun run)
    {
        if (IsOpen(run.Agent.Machine, run.Event.Name.ToString()))
        {
            return;
        }

        Require(IsGenuine(run.Event) ? null : $"{run.Agent} runs the unsigned or forged {run.Event.Id}");

        UsedSignatures saved = new(new SignatureDisk(run.Agent).Open(), file: null, run.Agent.WallTime);
        bool isSaved = saved.Find(run.Event.Signature!) is not null || saved.WasAcceptedAt(run.Event.Position);
        Require(isSaved ? null : $"{run.Agent} runs {run.Event.Id} before its signature is on the disk");
    }

    public static bool IsOpen(Machine machine, string name) => machine.OpenNames.Exists(
        entry => entry == name || (entry.EndsWith('*') && name.StartsWith(entry[..^1], StringComparison.Ordinal)));

    private static bool IsGenuine(UserEvent userEvent) => userEvent.Signature is { } signature
        && SimSigner.Verify(SimSigner.Key, signature.Message(userEvent.Content), signature.Proof);
}
