using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Fuzz.Engine;
using Xunit;

namespace Serf.Fuzz.Tests;

/// <summary>The fuzzer finds its planted bug, and only because of the coverage.</summary>
public sealed class CanaryTests : IDisposable
{
    private const int SeedCount = 8;
    private const long CountMax = 500_000;

    private readonly string _folder = Directory.CreateTempSubdirectory("serf-fuzz-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    [Trait("Category", "Long")]
    public void The_planted_fault_is_found_by_coverage_and_not_without()
    {
        Instrumenter.Write(_folder);
        string words = Path.Combine(_folder, Instrumenter.WordsFile);
        InstrumentedContext context = new(_folder);

        // The way to the bug depends on the code under test, so some seeds find it late.
        bool isFound = false;
        for (int seed = 1; seed <= SeedCount && !isFound; seed++)
        {
            isFound = (long)context.Call(typeof(Canary), nameof(Canary.Hunt), seed, CountMax, words)! >= 0;
            Assert.Equal(-1, Canary.Hunt(seed, CountMax, words));
        }

        Assert.True(isFound);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void Every_assembly_of_the_program_is_instrumented()
    {
        Instrumenter.Write(_folder);

        Assert.Equal(
            AssembliesIn(AppContext.BaseDirectory).Where(name => name != "Serf.Fuzz.Tests.dll"), AssembliesIn(_folder));
    }

    private static IEnumerable<string> AssembliesIn(string folder) => new DirectoryInfo(folder).GetFiles("*.dll")
        .Select(file => file.Name)
        .Where(name => name.StartsWith("Serf.", StringComparison.OrdinalIgnoreCase))
        .Order(StringComparer.Ordinal);
}
