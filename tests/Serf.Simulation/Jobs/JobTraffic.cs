using System;
using Serf.Cluster;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Simulation.Jobs;

/// <summary>
/// Logs the messages of the work queue, and checks that there are none at rest. It reads no encryption.
/// </summary>
internal sealed class JobTraffic(SimWorld world, JobRecorder record) : AgentObserver, IPacketSink
{
    // The last marks are confirmed within this time. For as long again nothing may be sent.
    private static readonly TimeSpan _restTime = TimeSpan.FromSeconds(6);

    private Instant _busyAt;
    private SimAgent _sender = null!;

    public bool HasRested => _busyAt + (_restTime * 2) <= world.Now;

    private bool IsAtRest => !world.Chaos.IsOn && _busyAt + _restTime <= world.Now;

    public void NoteWork() => _busyAt = world.Now;

    // A node may fetch a missed job long after all others have finished.
    public override void OnEvent(SimAgent agent, UserEvent userEvent, bool isMerging) => NoteWork();

    public override void OnPacketSent(SimAgent agent, ReadOnlySpan<byte> packet)
    {
        if (IsAtRest || world.Log is not null)
        {
            _sender = agent;
            new PacketReader([]).Read(packet, this);
        }
    }

    void IPacketSink.Accept(MessageType type, ReadOnlySpan<byte> body)
    {
        if (type == MessageType.User && JobMessage.Read((SerfMessageType)body[0], body[1..], out _) is { } message)
        {
            _sender.Note(message switch
            {
                LeaseRequest question => $"asks {question.Token:x} {question.Kind} {question.Count}: "
                    + string.Join(", ", question.Ids.Select(id => record.Find(id))),
                LeaseResponse answer =>
                    $"answers {answer.Token:x}: {string.Join(", ", answer.Jobs.Select(one => one.State))}",
                JobUpdates news => "tells " + string.Join(", ", news.Updates.Select(
                    one =>
                        $"{record.Find(one.Id)} {one.Completion?.OutcomeText} {one.State?.Turn} {one.State?.Phase}")),
                _ => $"sends {message.Type}",
            });
            bool isHello = message is JobHello or StreamedMessage { Inner: JobHello };
            _sender.Host.Require(IsAtRest && !isHello ? $"it sends {message.Type} at rest" : null);
        }
    }

    void IPacketSink.Reject(PacketError fault, int detail, ReadOnlySpan<byte> part) =>
        _sender.Host.Require($"it sends a packet with {fault}");
}
