using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Text;
using System.Threading;
using Serf.Agent.Handlers;
using Serf.Agent.Store;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Repair;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Tests.Agent.Handlers;

/// <summary>A runner whose handlers get their events out of an event store.</summary>
public abstract class StoredHandlerFixture : IDisposable
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(60);

    /// <summary>For runners that are started from now on.</summary>
    private protected TimeSpan InterruptedPause { get; set; } = TimeSpan.FromMilliseconds(20);

    private protected string Folder { get; } = Directory.CreateTempSubdirectory("serf-handlers-").FullName;
    private protected RecordingObserver Observer { get; } = new();
    private readonly StoreDirectory _files;
    private protected EventStore Store { get; }
    private readonly Lock _gate = new();
    private protected HandlerRunner Runner { get; private set; }

    protected StoredHandlerFixture()
    {
        _files = new StoreDirectory(Places);
        Store = StoreLoader.Open(_files, new StoreOptions { Node = Node }, Observer);
        Observer.Reading = (queue, position) => ThreadPool.QueueUserWorkItem(_ => Read(queue, position));
        Runner = NewRunner();
    }

    private protected static ByteString Node { get; } = ByteString.FromText("n1");

    private protected string Log => Path.Combine(Folder, "log");

    private protected string Places => Path.Combine(Folder, "events");

    public void Dispose()
    {
        Runner.Dispose();
        _files.Dispose();
        HandlerFolder.Delete(Folder);
        GC.SuppressFinalize(this);
    }

    private protected static string Quote(string path) => $"'{path}'";

    private protected HandlerRunner NewRunner()
    {
        HandlerRunner runner = new(Observer) { Loop = { Table = { InterruptedDelay = InterruptedPause }, SilentMilliseconds = 100 } };
        runner.UseStore(new CheckpointDirectory(Places, Store.End, Observer));
        return runner;
    }

    /// <summary>A command that notes a word, the payload and the attempt.</summary>
    private protected string Record(string word, string reader = "cat")
    {
        string text = reader == "cat"
            ? "$(cat) $SERF_EVENT_ATTEMPT"
            : """$(echo "$line" | sed 's/.*"payload":"\([0-9]*\)".*"attempt":\([0-9]*\).*/\1 \2/')""";
        return $"echo \"{word} {text}\" >> {Quote(Log)}";
    }

    private protected string Write(string name, string script)
    {
        string path = Path.Combine(Folder, name);
        File.WriteAllText(path, script + "\n");
        return path;
    }

    private protected void Configure(params string[] handlers) => Configure(handlers, []);

    private protected void Configure(string[] handlers, params string[] workers) => Runner.Configure(
    [
        .. handlers.SelectMany(text => HandlerRule.Parse(text)),
        .. workers.SelectMany(text => HandlerRule.Parse(text, isWorker: true)),
    ]);

    /// <summary>Restarts when no handler runs: otherwise the run would be repeated.</summary>
    private protected void Restart(params string[] handlers)
    {
        Until(() => Runner.Ask().All(one => !one.IsRunning && one.Waiting == 0), "no handler is busy");
        Restart(handlers, []);
    }

    private protected void Restart(string[] handlers, params string[] workers)
    {
        Leave();
        Configure(handlers, workers);

        // Tests look at the files of the handlers, so their thread must have opened or renamed them.
        _ = Runner.Ask();
    }

    /// <summary>The agent ends, and another one starts. Handlers in progress continue.</summary>
    private protected void Leave()
    {
        Runner.Close();
        Runner.Dispose();
        Runner = NewRunner();
    }

    private protected void Send(int count)
    {
        for (int number = 0; number < count; number++)
        {
            byte[] payload = Encoding.ASCII.GetBytes($"{Store.End}");
            Send(ByteString.FromText("item"), payload);
        }
    }

    private protected void Send(ByteString wireName, byte[] payload)
    {
        UserEvent sent = new(Store.End + 1, wireName, payload, coalesce: false);
        sent.CheckTarget(Node, Tags.Empty);
        lock (_gate)
        {
            Assert.Null(Store.Append([sent], 1));
        }

        Runner.Invoke(HandlerFixture.Invocation(sent));
    }

    private void Read(StoredEventQueue queue, ulong position)
    {
        List<UserEvent> found = [];
        lock (_gate)
        {
            Store.Read(ref position, found);
        }

        found.ForEach(one => one.CheckTarget(Node, Tags.Empty));
        Runner.Do(scheduler => scheduler.Fill(queue, found.ConvertAll(one => HandlerFixture.Invocation(one)), position, 0));
    }

    private protected string[] Lines() => File.Exists(Log) ? File.ReadAllLines(Log) : [];

    private protected void Await(int count) => Until(() => Lines().Length >= count, $"{count} lines");

    private protected void AwaitFile(string path) => Until(() => File.Exists(path), path);

    private protected void Until(Func<bool> condition, string what)
    {
        Stopwatch watch = Stopwatch.StartNew();
        while (!condition())
        {
            Assert.True(
                watch.Elapsed < _patience,
                $"Waited in vain for {what}:\n{string.Join('\n', Lines())}\n{string.Join('\n', Observer.Lines.TakeLast(20))}");
            Thread.Sleep(5);
        }
    }
}
