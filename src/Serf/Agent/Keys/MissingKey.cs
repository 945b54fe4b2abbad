using System;
using Serf.Agent.Addressing;
using Serf.Agent.Configuration;
using Serf.Formats.Text;
using Serf.Hosts;
using Serf.Primitives;

namespace Serf.Agent.Keys;

/// <summary>Refuses an agent that would be unencrypted by mistake (<c>docs/security.md#without-a-key</c>).</summary>
internal static class MissingKey
{
    /// <exception cref="SerfException">The agent has no key, and was probably meant to have one.</exception>
    public static void Refuse(AgentOptions options, AgentMachine machine)
    {
        if (options.Config.HasKey)
        {
            return;
        }

        // The command or the secret that should have filled it has failed.
        string[] variables = [AgentSecrets.KeyVariable, .. Array.ConvertAll(AgentSecrets.Keys, ConfigVariables.NameOf)];
        if (Array.Find(variables, IsEmpty) is { } empty)
        {
            throw new SerfException($"Error: {empty} is set but empty. Set it, or remove it to run without encryption");
        }

        if (options.SkippedKey is { } place)
        {
            throw new SerfException(
                $"Error: The key {place}. Correct that, or remove the key to run without encryption");
        }

        if (!AgentNetwork.IsNamedIn(options.Config) && machine.DefaultAddress() is { } own && Interfaces.IsPublic(own))
        {
            throw new SerfException(
                "Error: The address of this host is public, so anybody could join without a key. Run 'serf init', or "
                + $"set a key. To run without encryption all the same, add -bind={BindText(own)}");
        }

        bool IsEmpty(string name) => machine.Variable(name) is { } text && VariableText.Unwrap(text).Length == 0;
    }

    private static string BindText(in NodeAddress address) =>
        address.IsIPv4 ? address.IpText() : $"[{address.IpText()}]";
}
