using System;
using System.IO;
using Xunit;

namespace Serf.Blackbox.Harness;

/// <summary>Needs a network and a process space of its own. Not run where they are not permitted.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class IsolatedTheoryAttribute : TheoryAttribute
{
    private static readonly Lazy<bool> _isPermitted = new(() => CliResult.Of(
        "sh", Path.Combine(Binaries.RepositoryRoot(), "build", "isolated.sh"), "printenv", "SERF_COMPARE_ISOLATED")
        .Output == "1\n");

    /// <param name="tools">Programs of the system that the test needs.</param>
    public IsolatedTheoryAttribute(params string[] tools)
    {
        Skip = Array.Find(Array.ConvertAll(tools, Missing.Tool), reason => reason is not null);
        if (!_isPermitted.Value)
        {
            Skip = "Namespaces for a network and processes are not permitted here.";
        }
    }
}
