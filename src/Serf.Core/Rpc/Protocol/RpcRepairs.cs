using System.Collections.Generic;
using Serf.Cluster.Results.Failed;
using Serf.Wire.Codec;

namespace Serf.Rpc.Protocol;

/// <summary>Body of <c>failed-events</c> and <c>repair</c>: a <see cref="RepairRequest"/> as it travels.</summary>
internal record struct RpcRepairRequest(byte[]? Request) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields) => Request = fields.Bytes(0, "Request"u8, Request);
}

/// <summary>Reply to <c>failed-events</c> and <c>repair</c>.</summary>
internal record struct RepairReply(IReadOnlyList<RpcRepairAnswer> Nodes) : IRecord
{
    public static RepairReply Of(List<RepairAnswer> answers) =>
        new(answers.ConvertAll(static answer => new RpcRepairAnswer(answer.ToBytes(), answer.Node)));

    public readonly List<RepairAnswer> ToAnswers() =>
    [
        .. (Nodes ?? []).Select(static one =>
            (RepairAnswer.Read(one.Answer) ?? new(RepairAnswer.Silent)) with { Node = one.Node ?? "" }),
    ];

    void IRecord.Visit<TFields>(ref TFields fields) => Nodes = fields.Records(0, "Nodes"u8, Nodes);
}

/// <summary>A <see cref="RepairAnswer"/> as it travels, and its node.</summary>
internal record struct RpcRepairAnswer(byte[]? Answer, string Node) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Answer = fields.Bytes(0, "Answer"u8, Answer);
        Node = fields.Text(1, "Node"u8, Node);
    }
}

/// <summary>A number of events on a node: the failed ones of a name, or those that wait for its handlers.</summary>
internal record struct RpcNodeCount(string Node, string Name, long Count) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Count = fields.Number(0, "Count"u8, Count);
        Name = fields.Text(1, "Name"u8, Name);
        Node = fields.Text(2, "Node"u8, Node);
    }
}
