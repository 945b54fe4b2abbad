using System;
using Xunit;

namespace Serf.Blackbox.Harness;

/// <summary>Needs a network and a process space of its own. Not run where they are not permitted.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class IsolatedTheoryAttribute : TheoryAttribute
{
    /// <param name="tools">Programs of the system that the test needs.</param>
    public IsolatedTheoryAttribute(params string[] tools) => Skip = Missing.Isolation(tools);
}
