using System.Collections.Generic;
using Serf.Compare.Agents;
using Serf.Compare.Report;

namespace Serf.Compare.Measures;

/// <summary>A measurement that runs with one program and then with the other, round after round.</summary>
internal abstract class Measure
{
    /// <summary>The name for the command line.</summary>
    public abstract string Name { get; }

    public abstract IReadOnlyList<Figure> Figures { get; }

    /// <summary>HashiCorp Serf lacks what is measured, so it has no rounds.</summary>
    public virtual bool NeedsNative => false;

    public abstract void Run(Binary binary, Round round);
}
