using System;
using Serf.Cluster;
using Serf.Cluster.Delivery;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Runs;

/// <summary>
/// All rules by which a node starts a command at most once, and only now (<c>docs/protocol/run.md</c>), in the order
/// in which a command meets them. The callers own the state, because the first rules apply on the node's thread and
/// the last two on the handlers'.
/// </summary>
internal static class CommandAdmission
{
    /// <summary>Commands that run at the same time. A further one is refused, because it must not start late.</summary>
    public const int CountMax = 8;

    /// <summary>A command must not wait for room in the event store. The refusal stands when there is room.</summary>
    public static Admission WithoutRoom(string error) => new(null, FailureText.Unwritable(error));

    /// <summary>Decides about a command that has just arrived. Nothing else allows one to start.</summary>
    public static Admission OnArrival(
        SignatureGate gate, UserEvent command, CutOffDetector cutOff, ulong contactedAt, long wallTime, Instant now)
    {
        Admission found = UseSignature(gate, command, wallTime, contactedAt);
        if (command.Admission?.Rejection is { } earlier)
        {
            return found with { Rejection = earlier };
        }

        if (found.Rejection is null && cutOff.WasCutOff(command, now))
        {
            string sender = command.Sender.IsEmpty ? "a member" : command.Sender.ToString();
            return found with { Rejection = $"this node was cut off from {sender} after the command was signed" };
        }

        return found;
    }

    /// <summary>A valid signature is used up even if the command is refused: nobody expects it to start then.</summary>
    /// <param name="contactedAt">The event clock when this agent first met a member; 0 before that.</param>
    public static Admission UseSignature(SignatureGate gate, UserEvent command, long wallTime, ulong contactedAt = 0)
    {
        Admission found = gate.IdentifyCommand(command);
        if (found.Rejection is not null)
        {
            return found;
        }

        Signature signature = command.Signature!;
        if (gate.Used.Find(signature) is not null)
        {
            return found with { Rejection = SignatureGate.Replayed };
        }

        gate.Used.Add(signature, command.Name, command.Position, wallTime);
        string? error = TimeError(signature, gate.Used, wallTime);

        // The agent before this one may have refused it, and have had no room on the disk to record that.
        long runTime = gate.Used.RunTimeAt(wallTime);
        long limit = signature.ExpiresAt - signature.SignedAt;
        bool isNewAgent = runTime < limit;
        bool isOlder = command.Origin.SentAt != 0 && command.Origin.SentAt < gate.Used.StartAt(wallTime);
        bool isEarlier = command.LamportTime < contactedAt;

        // For an older agent one sign is too weak, because the sender's clock may be behind for good.
        if (error is null && (isNewAgent ? isEarlier || isOlder : isEarlier && isOlder))
        {
            error = FailureText.PerhapsSignedBeforeStart + ", because it was sent before the agent joined";
        }

        return found with
        {
            Rejection = error,
            Number = gate.Used.AddedCount,
            Validity = found.Validity with { From = Math.Min(found.Validity.From, signature.SignedAt - limit) },
            RunTimeMax = runTime + signature.ExpiresAt - wallTime,
        };
    }

    /// <summary>The check before the files are fetched.</summary>
    /// <param name="runningCount">The commands that have begun, and have not ended.</param>
    /// <returns>Null, or the reason for a refusal.</returns>
    public static string? RejectionAtBegin(UserEvent command, ByteString node, int runningCount) => command switch
    {
        { Admission: null } => SignatureGate.NoCommands,
        { Admission.Rejection: { } rejection } => rejection,

        // The signature of a record never expires, so only the node's own table may bring it.
        { Role: EventRole.DeployCatchUp, IsOwn: false } => "another member has sent the record of a deploy to run",
        _ when command.Command!.Excludes(node) => "this node was down when the command was signed",
        _ when runningCount >= CountMax => $"busy: {CountMax} commands are running",
        _ => null,
    };

    /// <summary>
    /// The check after each wait: for the files, for their copies, and for the disk to have event and signature.
    /// </summary>
    /// <param name="isStopped">A signer has stopped the command.</param>
    /// <param name="isEnding">The agent is shutting down, and nobody could enforce the timeout afterwards.</param>
    /// <returns>Null, or the failure of the command.</returns>
    public static string? FailureAtStart(
        SignatureGate gate, UserEvent command, bool isStopped, bool isEnding, long wallTime)
    {
        if (isStopped)
        {
            return FailureText.StoppedBeforeStart;
        }

        string? rejection = isEnding ? FailureText.ShuttingDown : gate.RejectionOfCommand(command, wallTime);
        return rejection is null ? null : FailureText.Refusal(rejection);
    }

    private static string? TimeError(Signature signature, UsedSignatures used, long wallTime)
    {
        long age = wallTime - signature.SignedAt;
        long limit = signature.ExpiresAt - signature.SignedAt;
        if (Math.Abs(age) > limit)
        {
            string time = GoDuration.ToText(TimeSpan.FromSeconds(Math.Abs(age) / 1000));
            return age > 0
                ? $"expired; by this node's clock it was signed {time} ago"
                : $"not valid yet; by this node's clock it was signed {time} from now";
        }

        if (signature.SignedAt < used.StartAt(wallTime))
        {
            return FailureText.SignedBeforeStart;
        }

        if (signature.SignedAt < used.FloorAt(wallTime))
        {
            return SignatureGate.FloorErrorOf(used);
        }

        return age < -1000 && used.RunTimeAt(wallTime) < limit
            ? FailureText.PerhapsSignedBeforeStart + ", because the signer's clock is ahead"
            : null;
    }
}
