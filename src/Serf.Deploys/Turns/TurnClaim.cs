using System;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Wire.Messages;

namespace Serf.Deploys.Turns;

/// <summary>What a claim is for.</summary>
internal enum TurnKind : byte
{
    Deploy,
    KeptEvent,

    /// <summary>A rollout of <c>serf run</c>.</summary>
    Command,
}

/// <summary>How far the owner of a claim has come.</summary>
internal enum TurnStage : byte
{
    Waiting,

    /// <summary>It has its turn, or takes a last look before that.</summary>
    Active,

    /// <summary>A server has given up its tag, for a batch or to catch up.</summary>
    Installing,
}

/// <summary>
/// Says that a client or a server takes servers out of service, or wants to (<c>docs/protocol/turns.md</c>).
/// </summary>
/// <param name="Label">The version, or the start of the command.</param>
internal sealed record TurnClaim(TurnKind Kind, ByteString Name, string Label, TurnStage Stage)
{
    /// <summary>The place of a client that has not looked at the others yet, or never waits.</summary>
    public const ulong LastPlace = uint.MaxValue;

    private const ulong ServerFlag = 1;
    private const ulong RollbackFlag = 2;

    /// <summary>A claim stands for this long after the last sign of its owner.</summary>
    public static TimeSpan Lease => TimeSpan.FromSeconds(10);

    public static TimeSpan RenewalInterval => TimeSpan.FromSeconds(2);

    /// <summary>The server, or the node of the client's agent. The reader of an answer sets it.</summary>
    public string Node { get; init; } = "";

    public bool IsOfServer { get; init; }

    /// <summary>See <see cref="BeforeMark"/>.</summary>
    public bool IsBefore => IsOfServer && Kind == TurnKind.Command;

    public bool IsRollback { get; init; }

    /// <summary>Orders clients: a place above all that this one has seen, and its random number.</summary>
    public EventId Order { get; init; }

    /// <summary>That of the kept rollout; 0 for a command.</summary>
    public ulong Serial { get; init; }

    /// <summary>A client's nodes and filters; null for all nodes.</summary>
    public EventTarget? Target { get; init; }

    /// <summary>The name under which the client's agent lists its key; empty if it does not.</summary>
    public string Signer { get; init; } = "";

    /// <summary>How long a server may be away for the restart or reboot that its version expects.</summary>
    public TimeSpan ReturnTime { get; init; }

    /// <summary>For what its owner waits, in words; empty for nothing.</summary>
    public string WaitsFor { get; init; } = "";

    /// <summary>Such as <c>the deploy of app v2 by anna through web1</c>.</summary>
    public string Title
    {
        get
        {
            if (IsBefore)
            {
                return $"the -before of {Name} on {Node}, which is the command {Label}";
            }

            if (IsOfServer)
            {
                return $"the installation of {Name} {Label} on {Node}";
            }

            string subject = this switch
            {
                { Kind: TurnKind.Command } => $"the command '{Label}'",
                { IsRollback: true } => $"the rollback of {Name} to {Label}",
                { Kind: TurnKind.Deploy } => $"the deploy of {Name} {Label}",
                _ => $"the rollout of {Name} {Label}",
            };
            return Signer.Length > 0 ? $"{subject} by {Signer} through {Node}" : $"{subject} through {Node}";
        }
    }

    /// <summary>A line for people.</summary>
    public string Description => this switch
    {
        { WaitsFor: not "" } => $"Waiting: {Title}, for {WaitsFor}",
        { Stage: TurnStage.Waiting } => $"Waiting: {Title}",
        _ => $"Running: {Title}",
    };

    /// <returns>Null if the bytes are damaged. Further fields are skipped.</returns>
    public static TurnClaim? Read(ReadOnlySpan<byte> source)
    {
        VarintReader fields = new(source);
        ulong flags = fields.Number();
        TurnClaim claim = new(
            (TurnKind)fields.Number((ulong)TurnKind.Command), ByteString.Copy(fields.Text()),
            ByteText.FromBytes(fields.Text()), (TurnStage)fields.Number((ulong)TurnStage.Installing))
        {
            IsOfServer = (flags & ServerFlag) != 0,
            IsRollback = (flags & RollbackFlag) != 0,
            Order = new(fields.Number(LastPlace), fields.Number()),
            Serial = fields.Number(),
            Target = TargetIn(fields.Text()),
            Signer = ByteText.FromBytes(fields.Text()),
            ReturnTime = TimeSpan.FromSeconds((long)fields.Number((ulong)HealthWait.TimeoutMax.TotalSeconds)),
            WaitsFor = ByteText.FromBytes(fields.Text()),
        };
        return fields.IsDamaged ? null : claim;
    }

    public byte[] ToBytes()
    {
        using ByteBuffer output = new();
        Varint.Write((IsOfServer ? ServerFlag : 0) | (IsRollback ? RollbackFlag : 0), output);
        Varint.Write((ulong)Kind, output);
        Varint.WriteText(Name.Span, output);
        Varint.WriteText(ByteText.ToBytes(Label), output);
        Varint.Write((ulong)Stage, output);
        Varint.Write(Order.Time, output);
        Varint.Write(Order.Hash, output);
        Varint.Write(Serial, output);
        Varint.WriteText((Target?.Bytes ?? default).Span, output);
        Varint.WriteText(ByteText.ToBytes(Signer), output);
        Varint.Write((ulong)ReturnTime.TotalSeconds, output);
        Varint.WriteText(ByteText.ToBytes(WaitsFor), output);
        return output.Written.ToArray();
    }

    /// <summary>Whether its owner may take this member out of service.</summary>
    public bool Covers(ByteString member, Tags tags) =>
        IsOfServer ? member.ToString() == Node : Target?.Selects(member, tags) != false;

    public bool IsFor(ByteString keptName) => Kind != TurnKind.Command && Name == keptName;

    public bool HasNameOf(TurnClaim other) => Kind == other.Kind && Name == other.Name;

    private static EventTarget? TargetIn(ReadOnlySpan<byte> bytes) =>
        bytes.StartsWith(EventTarget.Separator) ? EventTarget.In(ByteString.Copy(bytes)) : null;
}
