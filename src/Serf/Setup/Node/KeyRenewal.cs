using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Agent.Addressing;
using Serf.Agent.Configuration;
using Serf.Agent.Keys;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Parsing;
using Serf.Formats.Text;
using Serf.Hosts;
using Serf.Primitives;
using Serf.Setup.Agent;
using Serf.Setup.Formats;
using Serf.Wire.Crypto;

namespace Serf.Setup.Node;

/// <summary>
/// What a token does on a node that is set up: nothing if its key works, and otherwise it fetches the cluster's keys
/// (<c>docs/protocol/invites.md#returning-nodes</c>).
/// </summary>
/// <param name="options">The settings that the node will have.</param>
internal sealed class KeyRenewal(SetupFiles files, AgentOptions options, CliContext context)
{
    // Provisioning repeats the first token at every boot, also after its inviter has been retired.
    private static readonly TimeSpan _knownInviterTimeout = TimeSpan.FromSeconds(3);

    private readonly StoredData _data = files.DataOf(options);

    /// <summary>Whether the keyring was replaced by another.</summary>
    public bool HasRenewed { get; private set; }

    /// <returns>Null if the file is lost.</returns>
    public static Keyring? KeyringOf(AgentOptions options) =>
        GossipKeys.Load([], options.Get(Settings.KeyringFile), new WarningLog()).ToKeyring();

    /// <returns>Null if the token was not needed, or could not be tried.</returns>
    /// <exception cref="SerfException">The node's key does not work there, and the token brings no other.</exception>
    public AdmissionResponse? Run(InviteToken token, Flag<TimeSpan> timeout)
    {
        Keyring? keyring = KeyringOf(options);
        bool isKnown = keyring is not null
            && options.Get(Settings.RetryJoin).Contains(token.Address);
        InviteClient client =
            new(token, isKnown && !timeout.IsSet ? _knownInviterTimeout : timeout.Value, context.Error);
        try
        {
            _ = client.Reach();
        }
        catch (SerfException) when (isKnown)
        {
            context.Error.Write($"Warning: {token.Address} does not respond, so this node keeps its key untested\n");
            return null;
        }

        bool isCurrent = keyring is not null && IsAcked(keyring, client.Inviter);

        // An interrupted join may still lack the inviter's signers.
        if (isCurrent && !files.IsWritten)
        {
            return null;
        }

        AdmissionResponse admission;
        try
        {
            admission = Ask(client);
        }
        catch (SerfException) when (isCurrent)
        {
            return null;
        }
        catch (SerfException exception)
        {
            throw new SerfException(
                $"the key in {files.KeyringPath} does not work at {token.Address}, and {exception.Message}");
        }

        if (!isCurrent)
        {
            ThrowIfForeign(admission, keyring, client.Inviter);
        }

        Keyring offered = admission.ToKeyring();
        if (keyring is null || KeyringText.Of(keyring) != KeyringText.Of(offered))
        {
            if (!isCurrent)
            {
                ThrowIfStale(offered, keyring, token.Address);
            }

            Replace(offered, token.Address);
        }

        _data.Adopt(admission.ClusterId);
        return admission;
    }

    private static bool Overlap(AdmissionResponse admission, Keyring? keyring) =>
        keyring is not null && admission.Keys.Exists(key => keyring.Has(key.Span));

    private AdmissionResponse Ask(InviteClient client)
    {
        ByteString name = ByteString.FromText(options.Get(Settings.NodeName));
        return client.Ask(files.Begin(), name, SetupAddress.Of(options), isBack: true, _data.ClusterId);
    }

    // The inviter has found this node's name or ID. Without IDs, two clusters may merely use the same names.
    private void ThrowIfForeign(AdmissionResponse admission, Keyring? keyring, NodeAddress inviter)
    {
        if (!Overlap(admission, keyring) && !_data.Fits(admission with { KnowsName = true }, inviter))
        {
            throw new SerfException("this node knows no member of that cluster, so its data may be from another one. "
                + "Use a token from a member that it has known. To move it there instead, run 'serf reset' and join "
                + "with a new token. Nothing was changed");
        }
    }

    // That two nodes cannot talk does not tell which of them has missed a rotation.
    private void ThrowIfStale(Keyring offered, Keyring? keyring, string inviter)
    {
        if (RemovedKeys.Has(files.KeyringPath, offered.KeyAt(0)))
        {
            throw new SerfException("the token brings a key that this node has had and removed, so the inviting node "
                + inviter + " is the one with the stale key. To renew that, run 'serf invite' here and 'serf join' "
                + "there. Nothing was changed");
        }

        List<NodeAddress> peers = keyring is null ? [] : Peers();
        if (peers.Count == 0)
        {
            return;
        }

        using GossipProbe probe = new(keyring!, options.Get(Settings.Label), SetupAddress.NetworkOf(options).Bind);
        if (probe.IsAcked(peers))
        {
            throw new SerfException("the key of this node works with other members, and nothing tells whether they or "
                + inviter + " have missed a rotation. Find that out before you replace a key: see \"Recover a node "
                + "that has an old key\" in the manual's security page. Nothing was changed");
        }
    }

    // The live members, or for a stopped agent those that it would rejoin.
    private List<NodeAddress> Peers()
    {
        using RpcClient? agent = LocalAgent.TryConnect(files.Existing, options);
        if (agent is not null)
        {
            string? name = agent.OwnName();
            return LocalAgent.LiveMembers(agent).FindAll(one => one.Name.ToString() != name)
                .ConvertAll(static one => one.Address);
        }

        return _data.Peers();
    }

    private void Replace(Keyring offered, string inviter)
    {
        if (RemovedKeys.Record(files.KeyringPath, KeyringText.Of(offered)) is { } warning)
        {
            context.Error.Write("Warning: " + warning + "\n");
        }

        files.WriteKeys(offered);
        HasRenewed = true;
        context.Output.Write("Replaced the keys in " + files.KeyringPath + " with those of " + inviter + ".\n");
    }

    private bool IsAcked(Keyring keyring, in NodeAddress inviter)
    {
        AgentNetwork network = SetupAddress.NetworkOf(options);
        using GossipProbe probe = new(keyring, options.Get(Settings.Label), network.Bind);
        return probe.IsAcked(inviter);
    }
}
