using System.Collections.Generic;
using System.IO;
using Serf.Compare.Agents;
using Serf.Compare.Report;

namespace Serf.Compare.Measures;

internal sealed class FileSize : Measure
{
    private static readonly Figure _size = new("binary", "MB");

    public override string Name => "size";

    public override IReadOnlyList<Figure> Figures => [_size];

    public override void Run(Binary binary, Round round) => round.Add(_size, new FileInfo(binary.Path).Length / 1e6);
}
