using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cluster.Handlers;

/// <summary>
/// One filter word: <c>*</c>, a member event, <c>user</c>, <c>user:NAME</c>, <c>query</c>,
/// <c>query:NAME</c>. Handlers and RPC streams use it.
/// </summary>
/// <param name="Type">The word before the colon.</param>
/// <param name="Name">The text after the colon; empty for every name.</param>
internal sealed record EventFilter(string Type, ByteString Name)
{
    private const string Everything = "*";
    private const string User = "user";
    private const string Query = "query";
    private const string One = "one";

    /// <summary>Whether <see cref="Type"/> is one of the words.</summary>
    public bool IsValid => Type is Everything or User or Query || IsForMembers;

    public bool IsForEverything => Type == Everything;

    public bool IsForQueries => Type == Query;

    public bool IsForMembers =>
        Type is "member-join" or "member-leave" or "member-failed" or "member-update" or "member-reap";

    /// <summary>It can match user events or jobs.</summary>
    public bool IsForUserEvents => Type is Everything or User or One;

    /// <summary>The word is <c>one:NAME</c>, which only handlers have: one node runs each event.</summary>
    public bool IsForJobs => Type == One && !Name.IsEmpty;

    /// <summary>Null, or why the filter would not do what it seems to, as in <c>user:cache.*</c>.</summary>
    public string? Mistake => Name.Span is [.., (byte)'*']
        ? $"the name in '{this}' is no pattern. List each name" + (Type == One ? "" : $", or write '{Type}' for all")
        : null;

    /// <summary><c>TYPE</c>, or <c>TYPE:NAME</c>.</summary>
    public override string ToString() => Name.IsEmpty ? Type : Type + ":" + Name;

    /// <summary>
    /// Parses a comma-separated list. An empty string means <c>*</c>. Unknown words are accepted; see
    /// <see cref="IsValid"/>.
    /// </summary>
    public static IReadOnlyList<EventFilter> ParseList(ReadOnlySpan<byte> text)
    {
        if (text.IsEmpty)
        {
            return [new(Everything, default)];
        }

        List<EventFilter> filters = [];
        while (true)
        {
            int comma = text.IndexOf((byte)',');
            filters.Add(ParseWord(comma < 0 ? text : text[..comma]));
            if (comma < 0)
            {
                return filters;
            }

            text = text[(comma + 1)..];
        }
    }

    /// <summary>The filter matches the event, and the event is for this node.</summary>
    public bool Matches(SerfEvent serfEvent) =>
        serfEvent is not UserEvent { IsForThisNode: false } && Names(serfEvent);

    /// <summary>The filter matches the event, regardless of the event's target nodes.</summary>
    public bool Names(SerfEvent serfEvent) => serfEvent switch
    {
        UserEvent { IsForHandlers: false } => false,
        UserEvent { Marks.IsForOneNode: true } job => Type == One && Name == job.Name,
        _ when Type == Everything => true,
        UserEvent user => (Type == User || Type == One) && (Name.IsEmpty || Name == user.Name),
        QueryEvent query => Type == Query && (Name.IsEmpty || Name == query.Name),
        _ => Type == serfEvent.Kind.Label(),
    };

    // Only user events and queries have a name. Any other word with a colon is unknown.
    private static EventFilter ParseWord(ReadOnlySpan<byte> word)
    {
        if (word.StartsWith("user:"u8))
        {
            return new(User, ByteString.Copy(word["user:".Length..]));
        }

        if (word.StartsWith("one:"u8) && word.Length > "one:".Length)
        {
            return new(One, ByteString.Copy(word["one:".Length..]));
        }

        return word.StartsWith("query:"u8)
            ? new(Query, ByteString.Copy(word["query:".Length..]))
            : new(ByteText.FromBytes(word), default);
    }
}
