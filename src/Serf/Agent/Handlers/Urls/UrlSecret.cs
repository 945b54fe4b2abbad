using System;
using System.Collections.Generic;
using Serf.Agent.Configuration;
using Serf.Cluster.Handlers;
using Serf.Formats.Text;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Agent.Handlers.Urls;

/// <summary>The secret of the option <c>auth-file</c>.</summary>
internal static class UrlSecret
{
    /// <summary>The rule, with the header that its file stands for.</summary>
    /// <exception cref="SerfException">The file cannot be used.</exception>
    public static HandlerRule Load(HandlerRule rule, List<AgentWarning> warnings)
    {
        if (rule.Options.Auth is not { } auth)
        {
            return rule;
        }

        List<AgentWarning> found = [];
        string secret = AgentSecrets.Read("handler's secret", auth.Path, found);
        warnings.AddRange(found.FindAll(warning => !warnings.Contains(warning)));
        if (secret.AsSpan().ContainsAnyExceptInRange(' ', '~'))
        {
            throw new SerfException($"Error: The handler's secret in '{auth.Path}' must be one line of ASCII");
        }

        // A token has no spaces, so anything else begins with its own scheme.
        string header = secret.Contains(' ', StringComparison.Ordinal) ? secret : "Bearer " + secret;
        return rule with { Options = rule.Options with { Auth = auth with { Header = header } } };
    }

    /// <summary>Error pages often quote the headers of their request, and the body goes to the history.</summary>
    public static byte[] Hide(HandlerAuth? auth, ReadOnlySpan<byte> body)
    {
        if (auth is null)
        {
            return body.ToArray();
        }

        string secret = auth.Header[auth.Header.IndexOf(' ', StringComparison.Ordinal)..].Trim();
        return ByteText.ToBytes(ByteText.FromBytes(body).Replace(secret, "***", StringComparison.Ordinal));
    }
}
