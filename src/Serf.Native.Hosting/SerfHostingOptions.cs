using System;
using System.Collections.Generic;
using Microsoft.Extensions.Configuration;

namespace Serf.Native;

/// <summary>Selects an embedded node or a running agent, and has the settings of both.</summary>
public sealed class SerfHostingOptions
{
    /// <summary>
    /// The RPC address of an agent: <c>host:port</c> or <c>unix:///path</c>. Without one, the application is a node.
    /// </summary>
    public string? Agent { get; set; }

    /// <summary>The agent's RPC token, if it has one.</summary>
    public string? Token { get; set; }

    /// <summary>
    /// The settings of the embedded node, which an agent does not use. In a configuration section they stand next to
    /// <see cref="Agent"/>.
    /// </summary>
    public SerfNodeOptions Node { get; } = new();

    /// <exception cref="InvalidOperationException">A key is unknown, or a value has the wrong type.</exception>
    internal void Read(IConfiguration section)
    {
        Agent = section[nameof(Agent)] ?? Agent;
        Token = section[nameof(Token)] ?? Token;
        Dictionary<string, string?> rest = new(StringComparer.OrdinalIgnoreCase);
        foreach ((string key, string? value) in section.AsEnumerable(makePathsRelative: true))
        {
            if (!string.IsNullOrEmpty(value) || key.StartsWith("Tags:", StringComparison.OrdinalIgnoreCase))
            {
                rest[key] = value;
            }
        }

        rest.Remove(nameof(Agent));
        rest.Remove(nameof(Token));

        // The binder would silently ignore a single value in place of a collection.
        if (rest.ContainsKey(nameof(Node.Tags)))
        {
            throw new InvalidOperationException("Serf: Tags must be a section, with keys such as Tags:role.");
        }

        rest.Remove(nameof(Node.Join), out string? join);
        IConfiguration settings = new ConfigurationBuilder().AddInMemoryCollection(rest).Build();
        settings.Bind(Node, static binder => binder.ErrorOnUnknownConfiguration = true);
        const StringSplitOptions Trim = StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries;
        Array.ForEach(join?.Split(',', Trim) ?? [], Node.Join.Add);
    }
}
