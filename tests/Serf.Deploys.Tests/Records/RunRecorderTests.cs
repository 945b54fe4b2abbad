using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Persistence;
using Serf.Deploys.Records;
using Serf.Deploys.Runs;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Deploys.Tests.Records;

public sealed class RunRecorderTests
{
    private static readonly ByteString _name = ByteString.FromText("site");

    // After a power failure, a handler's progress may be older than the record, so the handler gets the batch again.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_batch_that_an_earlier_agent_has_finished_gets_a_new_verdict_if_it_needs_no_program(bool isRecheck)
    {
        BatchPlan plan = new(1, new HealthWait("", NodeReturn.Restart, TimeSpan.FromMinutes(1)));
        EventTarget target = EventTarget.Of([], []).With(new KeepMark(KeepStep.Batch, 1))
            .With(new KeptDetails { FirstSerial = 1 }).ForBatch([ByteString.FromText("web1")], new(5, 9), plan);
        UserEvent batch = new(7, target.AddTo(_name), [1], coalesce: false);
        RecordTable earlier = new();
        earlier.Use(_name).Run = new() { Event = batch, State = isRecheck ? RecordState.Failed : RecordState.Ok };
        Agent agent = new();
        RunRecorder records = new DeployRules(new(agent, agent, queueDepthMax: 1), agent, agent, null).Records;
        StateFile file = new(new MemoryDirectory(), RecordTable.FileName, RecordTable.Format);
        _ = file.Read();
        Assert.Null(file.Replace(earlier.Encode()));
        records.Open(file, RecordTable.Decode(file.Read().Body), boot: "", agent);
        RunOutcome outcome = isRecheck ? RunOutcome.Success with { IsRecheck = true } : RunOutcome.Unchanged;

        records.End(batch, outcome, isOver: true, isLast: true);
        records.Advance();

        records.Verify();
        Assert.Equal([(batch.Id, "")], agent.Verdicts);
        Assert.Equal(RecordState.Ok, records.KeptRunOf(_name)?.State);
    }

    private sealed class Agent : IHandlerHost, IHandlerObserver, IRecordHost
    {
        public List<(EventId Id, string Failure)> Verdicts { get; } = [];

        public long Now => 0;

        public long WallTime => 0;

        public bool IsEnding => false;

        public void OnVerdict(UserEvent userEvent, HandlerResult verdict) =>
            Verdicts.Add((userEvent.Id, verdict.Failure));

        public void Post(Action work) => work();

        public void OnSaving(EventId id)
        {
        }

        public void OnSaved(EventId id)
        {
        }

        public void Report(LogLevel level, string text)
        {
        }

        public void Describe(UserEvent userEvent, Action<HandlerInvocation> found) => throw new NotSupportedException();

        public void Start(HandlerQueue queue, HandlerInvocation invocation) => throw new NotSupportedException();

        public void Ended(HandlerInvocation invocation, string command, in RunOutcome outcome, bool isOver) =>
            throw new NotSupportedException();

        public void Dropped(HandlerInvocation invocation, string command, string reason) =>
            throw new NotSupportedException();

        public string TimeText(long moment) => throw new NotSupportedException();

        public IOrphanedHandler? FindOrphan(int process, ulong start, bool isWorker) => null;

        public void Respond(QueryEvent query, byte[] output) => throw new NotSupportedException();

        public void Drained() => throw new NotSupportedException();
    }
}
