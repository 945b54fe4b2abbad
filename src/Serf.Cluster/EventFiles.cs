using System;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// The files of an event (<c>docs/protocol/files.md#event</c>). They are named in its target, as a filter on a tag that
/// no node has. A signature therefore covers them, and a program that does not know files runs no handler.
/// </summary>
/// <param name="Id">The hash of their manifest.</param>
/// <param name="IsFetchOnly">Nodes fetch the files for their handlers, and do not run these.</param>
internal sealed record EventFiles(ByteString Id, bool IsFetchOnly = false)
{
    public const int IdSize = 32;

    public static ByteString TagName { get; } = ByteString.FromText("\0file");

    /// <summary>The one file is the payload of a job.</summary>
    public bool IsPayload { get; init; }

    public ByteString TagValue => ByteString.FromText((IsPayload ? "p" : IsFetchOnly ? "f" : "x")
        + Convert.ToBase64String(Id.Span).TrimEnd('=').Replace('+', '-').Replace('/', '_'));

    /// <summary>The files of the event that spreads them before the real one.</summary>
    public static EventFiles ToFetch(ByteString id) => new(id, IsFetchOnly: true);

    /// <returns>Null if the value is not valid.</returns>
    public static EventFiles? Parse(ByteString value)
    {
        string text = value.ToString();
        byte[] id = new byte[IdSize];
        return text is ['f' or 'p' or 'x', .. string encoded]
            && Convert.TryFromBase64String(encoded.Replace('-', '+').Replace('_', '/') + "=", id, out _)
            && new EventFiles(new(id), text[0] == 'f') { IsPayload = text[0] == 'p' } is { } files
            && files.TagValue == value
            ? files
            : null;
    }
}

/// <summary>The events whose payload is a file.</summary>
internal static class LargePayloads
{
    extension(UserEvent userEvent)
    {
        /// <summary>Its payload is in its files. Only a <c>one:</c> handler receives such an event.</summary>
        public bool HasLargePayload => userEvent.Files is { IsPayload: true };
    }
}
