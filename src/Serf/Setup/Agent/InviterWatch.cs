using System;
using System.Collections.Generic;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Agent.Lifecycle;
using Serf.Cluster;
using Serf.Cluster.Signing;
using Serf.Hosts;
using Serf.Linux.Interop;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Setup.Agent;

/// <summary>
/// Removes a key or an open name that <c>join_token</c> has inherited once the inviter no longer lists it
/// (<c>docs/protocol/invites.md#tokens-in-settings</c>). It adds none, because any member could forge what the inviter
/// announces. Node thread.
/// </summary>
/// <param name="sent">The content of the file at <paramref name="path"/>.</param>
internal sealed class InviterWatch(string path, AgentConfig sent, SerfNode node, ReloadRequests reloads, ILog log)
    : ILoopTimer
{
    // A change of a member's signers causes no event, and its table arrives later.
    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan _retryInterval = TimeSpan.FromMinutes(1);

    private bool _isUnsaved;

    public Instant NextDeadline { get; private set; }

    /// <returns>Null unless the node has inherited signers of names.</returns>
    public static InviterWatch? Of(AgentConfig config, SerfNode node, ReloadRequests reloads, ILog log)
    {
        string path = config.Get(Settings.KeyringFile) + TokenAdmission.SettingsSuffix;
        if (!config.Has(Settings.KeyringFile) || Libc.CheckAccess(path) != 0)
        {
            return null;
        }

        AgentConfig sent = ConfigFile.Load(path, new ConfigWarnings())[0];
        return sent.Has(Settings.Signers) && sent.Has(Settings.RetryJoin) ? new(path, sent, node, reloads, log) : null;
    }

    public void Advance(Instant now)
    {
        if (now < NextDeadline)
        {
            return;
        }

        NextDeadline = now + _interval;
        if (node.SignersAt(sent.Get(Settings.RetryJoin)[0]) is { } listed)
        {
            RemoveUnlisted(listed);
        }

        if (!_isUnsaved)
        {
            return;
        }

        if (AtomicFile.Error(path, AtomicFile.WriteOrErrno(path, ByteText.ToBytes(sent.ToFile()))) is { } error)
        {
            log.Write(LogLevel.Err, "agent: A right that the inviter has removed still counts here: " + error);
            NextDeadline = now + _retryInterval;
            return;
        }

        _isUnsaved = false;
        reloads.Add(static (_, _) => { }, now);
    }

    // The inviter announces only the first bytes of each key.
    private static bool IsListed(Signer signer, List<Signer> hints) =>
        hints.Exists(hint => signer.Key.Span.StartsWith(hint.Key.Span));

    private static bool IsProtectedBy(SortedDictionary<string, List<string>> entries, string wider, string name) =>
        Signers.Matches(wider, name) && entries.TryGetValue(wider, out List<string>? texts) && !Signers.IsOpen(texts);

    private void RemoveUnlisted(Signers listed)
    {
        SortedDictionary<string, List<string>> entries = sent.Get(Settings.Signers);
        List<string> names = [.. entries.Keys];
        foreach (string name in names)
        {
            // A name that the inviter has opened stays closed here.
            if (listed.Of(ByteString.FromText(name)) is not { } hints)
            {
                continue;
            }

            List<string> texts = entries[name];
            if (texts.Remove(Signers.Unsigned))
            {
                _isUnsaved = true;
                log.Write(LogLevel.Info, $"agent: The inviter now needs a signature for {GoText.Quote(name)}");

                // A wider entry has the signers. Without one, the empty list must stay, or the name would be open.
                if (texts.Count == 0 && names.Exists(wider => wider != name && IsProtectedBy(entries, wider, name)))
                {
                    entries.Remove(name);
                }
            }

            foreach (string text in texts.ToArray())
            {
                if (Signer.Parse(text, out _) is { } signer && !IsListed(signer, hints))
                {
                    texts.Remove(text);
                    RecordRemoval(signer, name);
                }
            }
        }
    }

    private void RecordRemoval(Signer signer, string name)
    {
        _isUnsaved = true;
        log.Write(LogLevel.Info, $"agent: The inviter has removed {signer.Name} as a signer of {GoText.Quote(name)}");

        // No member announces its run_signers. But with -root, each of them is also a signer of all names.
        if (name == Signers.Widest && sent.Has(Settings.RunSigners))
        {
            List<string> others = [.. sent.Get(Settings.RunSigners)];
            others.RemoveAll(text => Signer.Of(text).Key == signer.Key);
            sent.Remove(Settings.RunSigners);
            sent.Add(Settings.RunSigners, others);
        }
    }
}
