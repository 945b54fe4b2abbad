using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Deploys.Agent;

/// <summary>The comma-separated parts that connected clients add to the values of tags. Immutable.</summary>
internal sealed class HeldTags
{
    private readonly Holding[] _holdings;

    private HeldTags(Holding[] holdings) => _holdings = holdings;

    public static HeldTags None { get; } = new([]);

    public bool Has(object holder) => Array.Exists(_holdings, one => one.Holder == holder);

    /// <summary>Replaces the parts of one holder.</summary>
    public HeldTags With(object holder, Tags parts)
    {
        Holding[] others = Array.FindAll(_holdings, one => one.Holder != holder);
        return new(parts.Count == 0 ? others : [.. others, new Holding(holder, parts)]);
    }

    /// <summary>Appends each part that a value does not have yet.</summary>
    public Tags AddTo(Tags tags)
    {
        foreach (Holding holding in _holdings)
        {
            foreach ((ByteString key, ByteString parts) in holding.Parts.Entries)
            {
                foreach (string part in parts.ToString().Split(',', StringSplitOptions.RemoveEmptyEntries))
                {
                    string value = tags[key.Span].ToString();
                    if (!$",{value},".Contains($",{part},", StringComparison.Ordinal))
                    {
                        ByteString longer = ByteString.FromText(value.Length == 0 ? part : $"{value},{part}");
                        tags = Tags.From([.. tags.Entries, new KeyValuePair<ByteString, ByteString>(key, longer)]);
                    }
                }
            }
        }

        return tags;
    }

    private sealed class Holding(object holder, Tags parts)
    {
        public object Holder => holder;

        public Tags Parts => parts;
    }
}
