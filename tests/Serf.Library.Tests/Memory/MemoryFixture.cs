using System;
using System.Collections.Generic;
using System.Threading.Tasks;
using Serf.Library.Tests.Contract;
using Serf.Native;

namespace Serf.Library.Tests.Memory;

public sealed class MemoryContractTests() : ClusterContract(new MemoryFixture());

/// <summary>Each member is a node of a <see cref="TestCluster"/>.</summary>
internal sealed class MemoryFixture : ClusterFixture
{
    private readonly TestCluster _test = new(seed: 1);
    private Task _step = Task.CompletedTask;

    public override Capabilities Capabilities => Capabilities.All;

    public override Task<ISerfCluster> AddAsync(string name, IReadOnlyDictionary<string, string> tags, bool votes) =>
        _test.AddAsync(name, tags);

    public override Task KillAsync(string name)
    {
        _test.Kill(name);
        return Task.CompletedTask;
    }

    public override async ValueTask DisposeAsync() => await _test.DisposeAsync().AsTask().WaitAsync(TimeSpan.FromMinutes(1));

    // A running handler holds up the clock, but must not hold up the test.
    protected override Task StepAsync()
    {
        _step = _step.IsCompleted ? _test.AdvanceAsync(TimeSpan.FromMilliseconds(100)) : _step;
        return Task.Delay(1);
    }
}
