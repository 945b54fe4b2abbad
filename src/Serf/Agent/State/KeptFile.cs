using System;
using System.IO;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Cluster;
using Serf.Cluster.Kept;
using Serf.Host;
using Serf.Linux.Interop;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Messages;

namespace Serf.Agent.State;

/// <summary>Keeps the table of kept events in the event store, and holds the tags that show their versions.</summary>
/// <param name="schedule">Does work soon, on a thread that may wait for the disk.</param>
internal sealed class KeptFile(string path, AgentTags tags, NodeLoop loop, Action<Action> schedule, ILog log)
    : IKeptHost
{
    /// <exception cref="SerfException">The file cannot be read, or is from a later release.</exception>
    public static void Open(
        AgentOptions options, SerfNode node, AgentTags tags, NodeLoop loop, Action<Action> schedule, ILog log)
    {
        string path = Path.Join(options.Get(Settings.EventStore), "kept");
        node.Kept.Open(
            RecordFile.Read(path, KeptTable.FileSizeMax), new KeptFile(path, tags, loop, schedule, log),
            MonotonicClock.Now);
    }

    void IKeptHost.Save(byte[] content, Action<string?, Instant> onCompleted) => schedule(() =>
    {
        int error = AtomicFile.WriteOrErrno(path, content);
        loop.Mailbox.PostAtOnce(now => onCompleted(error == 0 ? null : $"write {path}: {Errno.Text(error)}", now));
    });

    void IKeptHost.SetTags(Tags parts, Instant now)
    {
        bool fits = KeptEntry.Fits(Tags.From([.. tags.Own.Entries, .. parts.Entries]));
        if (!fits && parts.Count > 0)
        {
            log.Write(
                LogLevel.Err,
                $"agent: No room for the tags of kept events: all tags may have {KeptEntry.TagsSizeMax} bytes");
        }

        tags.Hold(this, fits ? parts : Tags.Empty, now, static (_, _, _) => { });
    }
}
