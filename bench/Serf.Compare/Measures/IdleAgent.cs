using System;
using System.Collections.Generic;
using System.Threading;
using Serf.Compare.Agents;
using Serf.Compare.Report;
using Serf.Compare.Rpc;

namespace Serf.Compare.Measures;

/// <summary>The memory of one agent after some seconds.</summary>
internal sealed class IdleAgent : Measure
{
    private static readonly Figure _resident = Figure.AtMost("resident memory: idle agent", "MiB", 0.45);
    private static readonly Figure _private = Figure.AtMost("private memory: idle agent", "MiB", 0.3);

    public override string Name => "idle";

    public override IReadOnlyList<Figure> Figures => [_resident, _private];

    public override void Run(Binary binary, Round round)
    {
        using Node node = new(binary, 0);
        using RpcClient client = node.Open();
        Thread.Sleep(TimeSpan.FromSeconds(5));
        Memory memory = Memory.Of(node.Process.Id);
        round.Add(_resident, memory.Resident / Memory.Mebibyte);
        round.Add(_private, memory.Private / Memory.Mebibyte);
    }
}
