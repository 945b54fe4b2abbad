using System;

namespace Serf.Blackbox.Compatibility.Differential;

/// <summary>The programs of a corner that are ours.</summary>
[Flags]
public enum Side
{
    None = 0,
    Cli = 1,
    Agent = 2,
    Either = Cli | Agent,
}
