using System;
using System.Collections.Concurrent;
using System.IO;
using System.Threading;
using System.Threading.Tasks;
using Serf.Native;

namespace Serf.Library.Tests.Hosting;

/// <summary>Records its events. It fails for <c>throw</c>, and waits for its release at <c>hold</c>.</summary>
internal sealed class Handler : IClusterEventHandler
{
    public ConcurrentQueue<string> Texts { get; } = [];

    public string? LastSender { get; private set; }

    public TaskCompletionSource Release { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public async ValueTask HandleAsync(ClusterEvent received, CancellationToken cancel)
    {
        string text = received.FilePath is { } path ? await File.ReadAllTextAsync(path, cancel) : received.Text;
        LastSender = received.Sender;
        Texts.Enqueue(received.IsGap ? "gap" : text);
        if (text == "throw")
        {
            throw new InvalidOperationException("bad configuration");
        }

        if (text == "hold")
        {
            await Release.Task.WaitAsync(cancel);
        }
    }
}
