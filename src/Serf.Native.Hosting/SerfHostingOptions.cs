using System;
using System.Collections.Generic;
using System.Linq;
using Microsoft.Extensions.Configuration;
using Serf.Hosts;
using Serf.Native.Node;

namespace Serf.Native;

/// <summary>Selects an embedded node or a running agent, and has the settings of both.</summary>
public sealed class SerfHostingOptions
{
    private bool _hasJoinKey;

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
            : throw new ArgumentOutOfRangeException(
                nameof(value), value, "WithdrawalDelay must be 0 to 1 day. " + NodeSettings.DurationFormat);
    } = TimeSpan.FromSeconds(4);

    /// <summary>
    /// Whether callers send the name of an <c>https</c> service as the host name, so that its certificate needs that
    /// name. Set it to false for certificates that name IP addresses.
    /// </summary>
    public bool UseServiceHostName { get; set; } = true;

    /// <summary>
    /// The settings of the embedded node. With an agent, only <see cref="SerfNodeOptions.JoinTimeout"/> and those for
    /// signatures apply. In a configuration section they stand next to <see cref="Agent"/>.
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

            throw new InvalidOperationException(TokenText.Hide(message) + ValidValues(message));
        }
    }

    /// <returns>Null, or which settings do not have the effect that they suggest.</returns>
    internal string? Warning()
    {
        if (string.IsNullOrEmpty(Agent))
        {
            return _hasJoinKey && Node.Join.Count == 0 ? "Join is empty, so this node has no address to join" : null;
        }

        string?[] ignored =
        [
            string.IsNullOrEmpty(Node.Name) ? null : nameof(Node.Name),
            Node.Tags.Count == 0 ? null : nameof(Node.Tags),
            Node.Join.Count == 0 ? null : nameof(Node.Join),
        ];
        return string.Join(", ", ignored.OfType<string>()) is { Length: > 0 } names
            ? $"Ignoring {names}, because Agent is set: configure the agent instead"
            : null;
    }

    // The binder's error names only the type.
    private static string ValidValues(string error)
    {
        return Names<TimeSpan>() ? " " + NodeSettings.DurationFormat
            : Names<MemberLifetime>() ? List<MemberLifetime>()
            : Names<NetworkProfile>() ? List<NetworkProfile>()
            : "";

        bool Names<T>() => error.Contains($"'{typeof(T)}'", StringComparison.Ordinal);

        static string List<T>()
            where T : struct, Enum => $" The valid values are {string.Join(", ", Enum.GetNames<T>())}.";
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
            _hasJoinKey |= key.Equals(nameof(Node.Join), StringComparison.OrdinalIgnoreCase);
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
