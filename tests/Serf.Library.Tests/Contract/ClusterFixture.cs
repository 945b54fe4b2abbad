using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Threading.Tasks;
using Serf.Native;
using Xunit;

namespace Serf.Library.Tests.Contract;

/// <summary>What some implementations can do and others cannot. The contract tests both sides of each.</summary>
[Flags]
public enum Capabilities
{
    None = 0,

    /// <summary>Events name their sender.</summary>
    EventSender = 1,

    /// <summary>A member without a handler says so. Otherwise it is missing.</summary>
    NoHandlerReports = 2,

    /// <summary>A member says that its handler has failed or its answer is too long. Otherwise it is missing.</summary>
    FailureReports = 4,

    /// <summary>An event can be for selected members.</summary>
    EventTargets = 8,

    /// <summary><see cref="ISerfCluster.TryClaimAsync"/> works.</summary>
    Claims = 16,

    /// <summary>Disposal makes the member leave. Otherwise it stays alive.</summary>
    LeavesOnDisposal = 32,

    All = EventSender | NoHandlerReports | FailureReports | EventTargets | Claims | LeavesOnDisposal,
}

/// <summary>One cluster of one implementation, for one test. All waiting goes through it, as time may be virtual.</summary>
public abstract class ClusterFixture : IAsyncDisposable
{
    public abstract Capabilities Capabilities { get; }

    /// <summary>A node of the library always leaves room for its release.</summary>
    public virtual int TagsSizeMax => 507;

    public virtual int EventSizeMax => 9216;

    /// <summary>Starts a member that joins the earlier ones. The fixture disposes it.</summary>
    /// <param name="votes">The member keeps votes, if the implementation has claims.</param>
    public abstract Task<ISerfCluster> AddAsync(string name, IReadOnlyDictionary<string, string> tags, bool votes);

    /// <summary>Ends a member without a leave.</summary>
    public abstract Task KillAsync(string name);

    public abstract ValueTask DisposeAsync();

    /// <summary>Lets time pass until the condition holds. Fails after a minute of real time.</summary>
    public async Task UntilAsync(Func<bool> condition, string what)
    {
        for (Stopwatch watch = Stopwatch.StartNew(); !condition(); await StepAsync())
        {
            Assert.True(watch.Elapsed < TimeSpan.FromMinutes(1), "Waited in vain for " + what);
        }
    }

    /// <summary>A join ends with EOF if the other side has timed out first.</summary>
    public static bool MayRepeatJoin(string error, int attempt) => attempt < 10
        && (error.Contains("i/o timeout", StringComparison.Ordinal)
            || error.Contains(": EOF", StringComparison.Ordinal));

    /// <inheritdoc cref="MayRepeatJoin(string, int)"/>
    public static bool MayRepeatJoin(ClusterException exception, int attempt) =>
        MayRepeatJoin(exception.Message, attempt);

    /// <summary>Repeats a join, because code that is still being compiled can miss the local profile's one second.</summary>
    public async Task<int> JoinAsync(ISerfCluster member, params string[] addresses)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return await RunAsync(member.JoinAsync(addresses));
            }
            catch (ClusterException exception) when (MayRepeatJoin(exception, attempt))
            {
                continue;
            }
        }
    }

    public async Task RunAsync(Task call)
    {
        await UntilAsync(() => call.IsCompleted, "the end of a call");
        await call;
    }

    public async Task<T> RunAsync<T>(Task<T> call)
    {
        await RunAsync((Task)call);
        return await call;
    }

    public Task RunAsync(ValueTask call) => RunAsync(call.AsTask());

    public Task<T> RunAsync<T>(ValueTask<T> call) => RunAsync(call.AsTask());

    /// <summary>Lets a little of the cluster's time pass, and lets the thread pool run.</summary>
    protected virtual Task StepAsync() => Task.Delay(10);
}
