using Serf.Cluster;
using Serf.Cluster.Delivery;
using Serf.Cluster.Marks;
using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Deploys.Runs;

/// <summary>Decides about commands, the steps of kept names and the ends of rollouts, on the node's thread.</summary>
internal sealed class DeployDelivery(NodeContext node, EventDispatcher dispatcher, UserEventState eventState)
    : IDeliveryRules
{
    public UnrecordedRefusals Refusals { get; } = new(node);

    /// <summary>Tells a client who has signed any event, and whether it could run. It records nothing.</summary>
    /// <returns>Null if the event needs no signature.</returns>
    public static Admission? Review(SignatureGate gate, UserEvent userEvent, long wallTime) => userEvent switch
    {
        { IsClosing: true } => userEvent.Admission ?? gate.IdentifyClosing(userEvent),
        { IsDeploy: true, IsKeptRecord: true } => userEvent.Admission ?? gate.Admit(userEvent, wallTime),
        { Command: null } => gate.Review(userEvent, wallTime),
        _ => userEvent.Admission ?? gate.IdentifyCommand(userEvent),
    };

    public Admission? AdmitArrival(SignatureGate gate, UserEvent userEvent, Instant now) => userEvent switch
    {
        { IsClosing: true } => gate.IdentifyClosing(userEvent),
        { IsDeploy: true, IsKeptRecord: true } => gate.Admit(userEvent, node.Effects.WallTime),
        { IsKeptRecord: true } when gate.Signers.IsEmpty => userEvent.Admission,
        { IsKeptRecord: true } => gate.AdmitArrival(userEvent, node.Effects.WallTime),
        { Role: EventRole.DeployCatchUp } => userEvent.Admission ?? gate.IdentifyCommand(userEvent),
        _ => CommandAdmission.OnArrival(
            gate, userEvent, dispatcher.CutOff, eventState.ContactedAt, node.Effects.WallTime, now),
    };

    // A command is not started because the store has it.
    public Admission? AdmitStored(SignatureGate gate, UserEvent userEvent) => userEvent switch
    {
        { IsClosing: true } => null,
        { IsKeptRecord: true } => gate.Admit(userEvent, node.Effects.WallTime),
        _ => gate.IdentifyCommand(userEvent),
    };

    public DeliveryKind? DeliveryOf(UserEvent userEvent) => userEvent switch
    {
        { Command: null } => null,
        { Admission: null } => DeliveryKind.Refused,
        { Files.IsFetchOnly: true } => DeliveryKind.Prefetch,
        _ => DeliveryKind.Command,
    };

    // A command must not wait, so its sender is told at once.
    public void OnUnwritten(UserEvent userEvent, string error)
    {
        if (userEvent is { Command: not null, Admission: null })
        {
            dispatcher.Decide(userEvent, CommandAdmission.WithoutRoom(error));
            Refusals.Add(userEvent, node.Swim.Now);
        }
    }
}
