using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Persistence;
using Serf.Cluster.Signing;
using Serf.Deploys.Runs;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Simulation.Agents;
using Xunit;

namespace Serf.Deploys.Tests.Runs;

/// <summary>In virtual time. Each command has a timeout of an hour, and by default expires after a minute.</summary>
public sealed class MigrationQueueTests
{
    private const long Hour = TimeSpan.MillisecondsPerHour;

    private readonly Agent _agent = new();

    [Fact]
    public void The_migrations_of_a_name_run_one_at_a_time_and_in_order_also_after_a_failure()
    {
        _agent.Send("a");
        _agent.Send("b");
        _agent.Send("c");
        AssertRunning("a");

        // The last one is ready between the end of the first and the start of the second.
        _agent.Send("d");
        _agent.End("a", FailureText.Exit(1));
        AssertRunning("b");
        _agent.End("b");
        AssertRunning("c");
        _agent.End("c");
        AssertRunning("d");
    }

    [Fact]
    public void Other_names_and_plain_commands_do_not_wait()
    {
        _agent.Send("a");
        _agent.Send("b", name: "shop");
        _agent.Send("c", name: null);
        _agent.Send("d", name: null);

        AssertRunning("a", "b", "c", "d");
    }

    [Fact]
    public void With_overlap_a_migration_waits_for_none_but_others_wait_for_it()
    {
        BeginTwo();
        _agent.Send("c", overlaps: true);
        AssertRunning("a", "c");

        _agent.End("a");
        AssertRunning("c");
        _agent.End("c");
        AssertRunning("b");
    }

    [Fact]
    public void A_long_wait_does_not_shorten_the_timeout()
    {
        _agent.Expires = TimeSpan.FromDays(1);
        BeginTwo();
        _agent.Now += Hour - 1;
        _agent.End("a");
        AssertRunning("b");
        Assert.Equal(new HandlerOptions(TimeSpan.FromHours(1)), _agent.Running[0].RunningInvocation!.Options);

        _agent.Now += Hour / 2;
        AssertRunning("b");
        Assert.DoesNotContain("b", _agent.Results.Keys);
    }

    [Fact]
    public void A_migration_that_has_expired_before_its_wait_never_starts()
    {
        _agent.Send("a");
        AssertRunning("a");
        _agent.Send("b");
        _agent.Now += 61_000;

        AssertSecondNeverStarts("refused: the signature has expired");
    }

    [Theory]
    [InlineData(Hour / 60, Hour / 60)]
    [InlineData(2 * Hour, Hour)]
    public void The_wait_ends_at_the_expiry_or_the_timeout(long expires, long wait)
    {
        _agent.Expires = TimeSpan.FromMilliseconds(expires);
        BeginTwo();
        Assert.Equal(_agent.Now + wait, _agent.Scheduler.ActivateDue());
        _agent.Now += wait;

        AssertSecondNeverStarts("not started in time, because another -before of this name was running");
    }

    [Fact]
    public void A_migration_that_expires_while_its_machine_is_suspended_never_starts()
    {
        BeginTwo();
        _agent.SuspendedTime = Hour;
        _agent.End("a");

        AssertRunning();
        Assert.Equal("refused: the signature has expired", _agent.Results["b"]);
    }

    [Fact]
    public void A_stop_ends_the_wait()
    {
        _agent.Commands.Stop(BeginTwo(), "anna");

        AssertSecondNeverStarts(FailureText.StoppedBeforeStart);
    }

    [Fact]
    public void A_stopped_migration_keeps_its_turn_until_its_process_has_ended()
    {
        BeginTwo();
        _agent.Commands.Stop(_agent.Running[0].Event.Id, "anna");
        AssertRunning("a");

        _agent.End("a", Assert.Single(_agent.Stops));
        AssertRunning("b");
    }

    [Fact]
    public void A_stopping_agent_ends_the_wait()
    {
        BeginTwo();
        _agent.Commands.IsClosed = true;

        AssertSecondNeverStarts(FailureText.Refusal(FailureText.ShuttingDown));
    }

    [Fact]
    public void An_agent_that_stops_just_after_a_migration_starts_no_other()
    {
        BeginTwo();
        _agent.End("a");
        _agent.Commands.IsClosed = true;

        AssertRunning();
    }

    [Fact]
    public void A_key_that_is_removed_during_the_wait_starts_nothing()
    {
        BeginTwo();
        _agent.Scheduler.Gate!.Signers = new([]) { OfCommands = [new("bert", new(SimSigner.OtherKey))] };
        _agent.End("a");

        AssertRunning();
        Assert.Equal(FailureKind.Refused, FailureText.KindOf(_agent.Results["b"]));
    }

    private EventId BeginTwo()
    {
        _agent.Send("a");
        EventId second = _agent.Send("b");
        AssertRunning("a");
        return second;
    }

    private void AssertRunning(params string[] commands)
    {
        _agent.Settle();
        Assert.Equal(commands, _agent.Running.ConvertAll(static run => run.Command));
    }

    private void AssertSecondNeverStarts(string failure)
    {
        AssertRunning("a");
        Assert.Equal(failure, _agent.Results["b"]);

        _agent.End("a");
        AssertRunning();
        Assert.Equal(0, _agent.Commands.Count);
        Assert.Empty(_agent.Directories);
    }

    private sealed class Agent : IHandlerHost, IHandlerObserver, ICommandHost
    {
        private const long StartedAt = 1_800_000_000_000;

        private readonly Queue<Action> _posted = new();

        public Agent()
        {
            SignatureGate gate = new(SimSigner.Verify, new(new FileContent([]), null, StartedAt), null)
            {
                Signers = new([]) { OfCommands = [new("anna", new(SimSigner.Key))] },
            };
            Scheduler = new(this, this, queueDepthMax: 100, this) { Gate = gate };
            DeployRules rules = new(Scheduler, this, this, this);
            (Scheduler.Rules, Commands) = (rules, rules.Commands);
        }

        public CommandRunner Commands { get; }

        public HandlerScheduler Scheduler { get; }

        public List<CommandRun> Running { get; } = [];

        public List<string> Stops { get; } = [];

        public List<string> Directories { get; } = [];

        public Dictionary<string, string?> Results { get; } = [];

        public long Now { get; set; } = Hour;

        public long SuspendedTime { get; set; }

        public long WallTime => StartedAt + Now + SuspendedTime;

        public TimeSpan Expires { get; set; } = TimeSpan.FromMinutes(1);

        public bool IsEnding => false;

        /// <param name="name">That of the deploy; null for a plain command.</param>
        public EventId Send(string command, string? name = "app", bool overlaps = false)
        {
            EventTarget target = EventTarget
                .Of([], name is null ? [] : [BeforeFilter.Of(ByteString.FromText(name), overlaps)])
                .With(new RemoteCommand(TimeoutSeconds: 3600));
            byte[] payload = ByteText.ToBytes(command);
            SignedContent content = new(SignedKind.Event, RemoteCommand.EventName, target.Bytes, payload);
            Signature signature = SimSigner.Sign(content, WallTime, Expires, SimSigner.Key);
            UserEvent sent = new(1, target.AddTo(signature.AddTo(RemoteCommand.EventName)), payload, false);
            sent.Admission = CommandAdmission.UseSignature(Scheduler.Gate!, sent, WallTime);
            Commands.Begin(new(sent, ByteString.FromText("web1"), default!));
            return sent.Id;
        }

        public void End(string command, string? failure = null)
        {
            CommandRun run = Running.Find(one => one.Command == command)!;
            Running.Remove(run);
            run.Complete(run.RunningInvocation!, new RunOutcome(failure));
        }

        public void Settle()
        {
            while (_posted.TryDequeue(out Action? work))
            {
                work();
            }

            Scheduler.ActivateDue();
        }

        public void Post(Action work) => _posted.Enqueue(work);

        public void Start(CommandRun run, HandlerInvocation invocation) => Running.Add(run);

        public void Stop(CommandRun run, string failure) => Stops.Add(failure);

        public void MakeDirectory(EventId id, List<GrantedFile> files, Action<string, string?> onCompleted)
        {
            Directories.Add(id.ToString());
            onCompleted(id.ToString(), null);
        }

        public void RemoveDirectory(string path) => Directories.Remove(path);

        public void Ended(HandlerInvocation invocation, string command, in RunOutcome outcome, bool isOver) =>
            Results.Add(command, outcome.Failure);

        public void Dropped(HandlerInvocation invocation, string command, string reason) =>
            Results.Add(command, reason);

        public void Report(LogLevel level, string text)
        {
        }

        public void SyncDisks(Action<string?> onSynced) => throw new NotSupportedException();

        public void Start(HandlerQueue queue, HandlerInvocation invocation) => throw new NotSupportedException();

        public string TimeText(long moment) => throw new NotSupportedException();

        public IOrphanedHandler? FindOrphan(int process, ulong start, bool isWorker) => null;

        public void Respond(QueryEvent query, byte[] output) => throw new NotSupportedException();

        public void Drained() => throw new NotSupportedException();
    }
}
