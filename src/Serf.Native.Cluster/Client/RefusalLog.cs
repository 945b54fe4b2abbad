using System;
using System.Threading;
using Serf.Cluster;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Native.Client;

/// <summary>Logs that some nodes may refuse what was sent, at most once a minute. Any thread.</summary>
internal sealed class RefusalLog(ILog log)
{
    private long _loggedMinute = -1;

    public void Record(ByteString wireName, PublishReply reply)
    {
        long minute = Environment.TickCount64 / 60_000;
        if (reply.Warning is { } warning && Interlocked.Exchange(ref _loggedMinute, minute) != minute)
        {
            ByteString name = EventTarget.NameIn(Signature.TakeFrom(wireName, out _));
            log.Write(LogLevel.Warn, $"serf: {GoText.Quote(name.Span)} was sent, but {warning}");
        }
    }
}
