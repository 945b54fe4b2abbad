using System;
using System.Collections.Generic;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Operations;
using Serf.Cluster.Signing;
using Serf.Deploys.Agent;
using Serf.Deploys.Kept;
using Serf.Host;
using Serf.Hosts;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Wire.Messages;

namespace Serf.Agent.State;

/// <summary>Changes of the tags at run time, and their file. On the node's thread.</summary>
internal sealed class AgentTags(AgentOptions options, SerfNode node, NodeLoop loop, ILog log) : IKeptHost
{
    private readonly string _file = options.Get(Settings.TagsFile);

    // Tags of the last configuration that was accepted. Not used with a tags file.
    private Tags _configured = AgentOptions.ToTags(options.Get(Settings.Tags));
    private TagChanges? _changes;
    private HeldTags _held = HeldTags.None;
    private KeptTagList _kept = new();
    private bool _runsNoCommands;

    /// <summary>The tags without kept versions and the parts that clients hold. Only these are saved.</summary>
    public Tags Own { get; private set; } = node.Tags;

    /// <summary>Adds or removes the <see cref="CommandsTag"/>. May be called before the node starts.</summary>
    public void FollowSigners(Signers signers, Instant now)
    {
        // A server that merely lacks signers must fail a deploy.
        bool runsNone = options.Get(Settings.JoinNoSigners) && signers.OfCommands.Count == 0;
        if (runsNone != _runsNoCommands || CommandsTag.IsIn(Own))
        {
            _runsNoCommands = runsNone;
            Apply(Own, _held, static (_, _, _) => { }, now);
        }
    }

    /// <param name="failed">Called if the tags are refused, or if their announcement times out.</param>
    /// <param name="applied">Called with null once this node has the tags, or with why it has not.</param>
    public void Reload(Tags configured, Instant now, Action<string> failed, Action<string?> applied)
    {
        string? rejection = null;
        Set(
            () => Reloaded(configured),
            now,
            (error, _, _) =>
            {
                if (error is not null)
                {
                    rejection = error;
                    failed(error);
                }
            },
            () => applied(rejection));
    }

    /// <param name="change">Returns the new tags. Called after all earlier changes.</param>
    /// <param name="decided">
    /// Called when the node has the tags, before others know them; or after <paramref name="onCompleted"/> has
    /// received a refusal.
    /// </param>
    public void Set(Func<Tags> change, Instant now, CallCompleted onCompleted, Action? decided = null)
    {
        if (_file.Length == 0 && options.ChangedTags is null)
        {
            Apply(change(), _held, onCompleted, now);
            decided?.Invoke();
            return;
        }

        _changes ??= new TagChanges(Fits, Save, change => loop.Mailbox.PostAtOnce(change));
        bool isSaved = false;
        _changes.Begin(
            () =>
            {
                Tags tags = change();
                isSaved = Fits(tags);
                return tags;
            },
            (tags, error, end) =>
            {
                // A client or a deploy has taken the room during the write, so the file must be restored.
                if (isSaved && RefusalOf(tags, _held) is { } refusal)
                {
                    _changes.Begin(() => Own, (_, failure, at) => Restored(refusal, failure, at), end);
                    return;
                }

                if (error is null)
                {
                    Apply(tags, _held, onCompleted, end);
                }
                else
                {
                    RefuseOrApply(tags, error, onCompleted, end);
                }

                decided?.Invoke();
            },
            now);

        void Restored(string refusal, string? error, Instant end)
        {
            onCompleted(error is null ? refusal : $"{refusal}. A restart may apply the change: {error}", 0, end);
            decided?.Invoke();
        }
    }

    void IKeptHost.SetTags(KeptTagList tags, Instant now)
    {
        _kept = tags;
        Tags others = _held.AddTo(Own);
        if (!tags.HasRoomBeside(others))
        {
            log.Write(
                LogLevel.Err,
                $"agent: No room for the tags of kept events: all tags may have {KeptEntry.TagsSizeMax} bytes");
        }

        if (!Marked(tags.AddTo(others)).IsSameAs(node.Tags))
        {
            Apply(Own, _held, static (_, _, _) => { }, now);
        }
    }

    /// <summary>Replaces the parts that a client adds to the values of the tags.</summary>
    public void Hold(object holder, Tags parts, Instant now, CallCompleted onCompleted)
    {
        // Repeated parts could fit after merging, and would still be kept.
        if ((LocalTags.Error(parts, node.Options) ?? TokenText.RefusalOf(parts)) is { } error)
        {
            onCompleted(error, 0, now);
            return;
        }

        Apply(Own, _held.With(holder, parts), onCompleted, now);
    }

    /// <summary>Removes a client's parts soon. A connection can end within a call of the node.</summary>
    public void Release(object holder)
    {
        if (_held.Has(holder))
        {
            loop.Mailbox.PostAtOnce(now => Apply(Own, _held.With(holder, Tags.Empty), static (_, _, _) => { }, now));
        }
    }

    /// <summary>The agent stops. Without a file, the next start has only the configured tags.</summary>
    public void WarnOfUnsaved()
    {
        if (_file.Length == 0 && options.ChangedTags is null && ChangedKeys(_configured, Own) is { Count: > 0 } changed)
        {
            string names = string.Join(", ", changed.ConvertAll(static key => GoText.Quote(key.Span)));
            log.Write(LogLevel.Warn, "agent: No tags_file is set, so the changes to these tags are lost: " + names);
        }
    }

    /// <summary>The tags that were added, changed or deleted.</summary>
    internal static List<ByteString> ChangedKeys(Tags configured, Tags current)
    {
        (Dictionary<ByteString, ByteString> before, Dictionary<ByteString, ByteString> after) =
            (Map(configured), Map(current));
        List<ByteString> changed = [];
        KeyValuePair<ByteString, ByteString>[] all = [.. current.Entries, .. configured.Entries];
        foreach ((ByteString key, _) in all)
        {
            if (!AreSame(before, after, key) && !changed.Contains(key))
            {
                changed.Add(key);
            }
        }

        return changed;
    }

    // On the disk's thread. The next change, which may be a reload, waits for it.
    private string? Save(Tags tags) =>
        options.ChangedTags is { } file ? file.Save(_configured, tags) : new TagsFile(_file).Save(tags);

    // A server with a full disk is one that people want to drain. A tags file refuses the change, as the original does.
    private void RefuseOrApply(Tags tags, string error, CallCompleted onCompleted, Instant now)
    {
        log.Write(LogLevel.Err, "agent: " + error);
        if (options.ChangedTags is null)
        {
            onCompleted(error, 0, now);
            return;
        }

        string unsaved = "The tags are changed, but a restart would undo that. " + error;
        Apply(tags, _held, (other, count, end) => onCompleted(other ?? unsaved, count, end), now);
    }

    private void Apply(Tags own, HeldTags held, CallCompleted onCompleted, Instant now)
    {
        if (RefusalOf(own, held) is { } refusal)
        {
            onCompleted(refusal, 0, now);
            return;
        }

        (Own, _held) = (own, held);
        Tags tags = Marked(_kept.AddTo(held.AddTo(own)));
        if (!_runsNoCommands && CommandsTag.IsIn(own))
        {
            log.Write(LogLevel.Warn, "agent: Ignoring the tag serf.commands, which only join_no_signers sets");
        }

        if (_runsNoCommands && !CommandsTag.IsIn(tags))
        {
            log.Write(LogLevel.Warn, "agent: No room for the tag serf.commands, so commands and deploys fail here");
        }

        node.BeginSetTags(tags, onCompleted, now);
    }

    private Tags Marked(Tags tags)
    {
        // With a copy of the tag, a server would miss the deploy that removes a person.
        if (!_runsNoCommands)
        {
            return CommandsTag.RemoveFrom(tags);
        }

        // The tag never takes the room of others.
        return CommandsTag.AddTo(tags) is { } marked && KeptEntry.Fits(marked) ? marked : tags;
    }

    private string? RefusalOf(Tags own, HeldTags held)
    {
        Tags others = held.AddTo(own);
        if (node.RefusalOfTags(_kept.AddTo(others)) is { } error)
        {
            return error;
        }

        // A node that lacks room already must be able to remove tags.
        if (!_kept.HasRoomBeside(others) && SizeOf(others) > SizeOf(_held.AddTo(Own)))
        {
            return $"Encoded length of tags exceeds limit of {KeptEntry.TagsSizeMax} bytes for a node with kept.* tags";
        }

        return null;

        static int SizeOf(Tags tags) => TagsCodec.Encode(tags, SerfOptions.ProtocolVersionMax).Length;
    }

    private Tags Reloaded(Tags configured)
    {
        if (_file.Length == 0)
        {
            Tags tags = Merge(_configured, Own, configured);

            // The node refuses tags that are too long. The next reload then compares with the previous tags.
            _configured = Fits(tags) ? configured : _configured;
            return tags;
        }

        // Tags that clients have set stay in the file. The original removes them.
        return Own;
    }

    private bool Fits(Tags tags) => RefusalOf(tags, _held) is null;

    /// <summary>
    /// Merges the tags of a new configuration with changes that clients have made at run time. If the
    /// configuration of a tag has changed, the new configuration wins; otherwise the client's change stays.
    /// </summary>
    /// <param name="before">Tags of the last configuration.</param>
    /// <param name="current">Tags of the node.</param>
    /// <param name="after">Tags of the new configuration.</param>
    internal static Tags Merge(Tags before, Tags current, Tags after)
    {
        Dictionary<ByteString, ByteString> old = Map(before);
        Dictionary<ByteString, ByteString> changed = Map(current);
        Dictionary<ByteString, ByteString> configured = Map(after);
        return Tags.From(
        [
            .. Array.FindAll(after.Entries.ToArray(), tag => IsConfigured(tag.Key)),
            .. Array.FindAll(current.Entries.ToArray(), tag => !IsConfigured(tag.Key)),
        ]);

        bool IsConfigured(ByteString key) => !AreSame(old, configured, key) || AreSame(old, changed, key);
    }

    private static Dictionary<ByteString, ByteString> Map(Tags tags) =>
        new(tags.Entries.ToArray(), ByteString.Comparer);

    // An empty value differs from a missing tag.
    private static bool AreSame(
        Dictionary<ByteString, ByteString> left, Dictionary<ByteString, ByteString> right, ByteString key) =>
        left.TryGetValue(key, out ByteString leftValue) == right.TryGetValue(key, out ByteString rightValue)
            && leftValue == rightValue;
}

/// <summary>
/// Saves changed tags in a file before the node applies them, one change at a time. Another thread waits for
/// the disk; everything else is on the node thread.
/// </summary>
/// <param name="fits">Whether the node accepts the tags. Rejected tags are not saved.</param>
/// <param name="save">Writes the file on the other thread. Returns null, or the error.</param>
/// <param name="post">Runs an action on the node thread.</param>
internal sealed class TagChanges(
    Func<Tags, bool> fits, Func<Tags, string?> save, Action<Action<Instant>> post)
{
    /// <summary>Changes of the tags that wait for their file: many more than an operator makes.</summary>
    public const int TagChangeCountMax = 64;

    private readonly DiskWorker _disk = new("tags");
    private readonly Queue<Change> _waiting = new();

    /// <summary>Called when the tags have been saved, or with an error.</summary>
    public delegate void Done(Tags tags, string? error, Instant now);

    /// <param name="change">Returns the new tags. Called after all earlier changes.</param>
    /// <param name="done">Called immediately if nothing is to be saved.</param>
    public void Begin(Func<Tags> change, Done done, Instant now)
    {
        if (_waiting.Count == TagChangeCountMax)
        {
            done(Tags.Empty, "too many changes of the tags wait for the disk", now);
            return;
        }

        _waiting.Enqueue(new Change(change, done));
        if (_waiting.Count == 1)
        {
            SaveNext(now);
        }
    }

    private void SaveNext(Instant now)
    {
        while (_waiting.TryPeek(out Change? next))
        {
            Tags tags = next.Make();
            if (fits(tags))
            {
                _disk.Run(() => Save(tags));
                return;
            }

            // If these tags were saved, the next start would fail. The node reports the error.
            next.Done(tags, null, now);
            _waiting.Dequeue();
        }
    }

    private void Save(Tags tags)
    {
        string? error = save(tags);
        post(now =>
        {
            _waiting.Peek().Done(tags, error, now);
            _waiting.Dequeue();
            SaveNext(now);
        });
    }

    private sealed record Change(Func<Tags> Make, Done Done);
}
