using System;
using System.Collections.Generic;
using Microsoft.Extensions.Configuration;
using Serf.Hosts;

namespace Serf.Native;

/// <summary>Selects an embedded node or a running agent, and has the settings of both.</summary>
public sealed class SerfHostingOptions
{
    /// <summary>
    /// The <see cref="SerfClientOptions.Address"/> of an agent, such as <c>local</c> for the one of <c>serf init</c>.
    /// Without one, the application is a node.
    /// </summary>
    public string? Agent { get; set; }

    /// <summary>The agent's RPC token, if it has one.</summary>
    public string? Token { get; set; }

    /// <summary>
    /// How long a stopping application keeps serving after it has withdrawn its services. The default is 4 seconds,
    /// because a caller that uses an agent can take 3 seconds to learn of it.
    /// </summary>
    public TimeSpan WithdrawalDelay
    {
        get;
        set => field = value >= TimeSpan.Zero && value <= TimeSpan.FromDays(1)
            ? value
            : throw new ArgumentOutOfRangeException(nameof(value), value, "WithdrawalDelay must be 0 to 1 day.");
    } = TimeSpan.FromSeconds(4);

    /// <summary>
    /// Whether callers send the name of an <c>https</c> service as the host name, so that its certificate needs that
    /// name. Set it to false for certificates that name IP addresses.
    /// </summary>
    public bool UseServiceHostName { get; set; } = true;

    /// <summary>
    /// The settings of the embedded node. With an agent, only <see cref="SerfNodeOptions.JoinTimeout"/> applies. In a
    /// configuration section they stand next to <see cref="Agent"/>.
    /// </summary>
    public SerfNodeOptions Node { get; } = new();

    /// <exception cref="InvalidOperationException">A key is unknown, or a value has the wrong type.</exception>
    internal void Read(IConfiguration section)
    {
        try
        {
            Bind(section);
        }
        catch (InvalidOperationException exception)
        {
            // The binder and its inner exception quote the value, which may be a misplaced token or key.
            string message = exception.Message;
            foreach ((_, string? value) in section.AsEnumerable())
            {
                message = message.Replace($"value '{value}'", "value", StringComparison.Ordinal);
            }

            throw new InvalidOperationException(TokenText.Hide(message));
        }
    }

    private void Bind(IConfiguration section)
    {
        Agent = section[nameof(Agent)] ?? Agent;
        Token = section[nameof(Token)] ?? Token;
        WithdrawalDelay = section.GetValue(nameof(WithdrawalDelay), WithdrawalDelay);
        UseServiceHostName = section.GetValue(nameof(UseServiceHostName), UseServiceHostName);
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
        rest.Remove(nameof(WithdrawalDelay));
        rest.Remove(nameof(UseServiceHostName));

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
