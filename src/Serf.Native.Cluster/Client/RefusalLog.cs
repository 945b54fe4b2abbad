using System;
using System.Threading;
using Serf.Cluster;
using Serf.Cluster.Rpc;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Native.Client;

/// <summary>Logs the agent's warning about what was sent, at most once a minute. Any thread.</summary>
internal sealed class RefusalLog(ILog log)
{
    private long _loggedMinute = -1;
    private long _onlyCopyMinute = -1;

    public void Record(ByteString wireName, PublishReply reply)
    {
        long minute = Environment.TickCount64 / 60_000;

        // A warning of one kind must not hide the other.
        ref long logged = ref SendWarning.TellsOfOnlyCopy(reply.Warning) ? ref _onlyCopyMinute : ref _loggedMinute;
        if (reply.Warning is { } warning && Interlocked.Exchange(ref logged, minute) != minute)
        {
            ByteString name = EventTarget.NameIn(Signature.TakeFrom(wireName, out _));
            string outcome = reply.IsRepeat ? "was not sent again:" : "was sent, but";
            log.Write(LogLevel.Warn, $"serf: {GoText.Quote(name.Span)} {outcome} {warning}");
        }
    }
}
