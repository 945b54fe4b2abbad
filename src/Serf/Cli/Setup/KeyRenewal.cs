using System;
using System.Collections.Generic;
using Serf.Agent.Addressing;
using Serf.Agent.Configuration;
using Serf.Agent.Invites;
using Serf.Agent.Keys;
using Serf.Hosts;
using Serf.Primitives;
using Serf.Wire.Crypto;

namespace Serf.Cli.Setup;

/// <summary>
/// What a token does on a node that is set up: nothing if its key works, and otherwise it fetches the cluster's keys
/// (<c>docs/protocol/invites.md#returning-nodes</c>).
/// </summary>
/// <param name="options">The settings that the node will have.</param>
internal sealed class KeyRenewal(NodePlace place, SetupFiles files, AgentOptions options, CliContext context)
{
    // Provisioning repeats the first token at every boot, also after its inviter has been retired.
    private static readonly TimeSpan _knownInviterTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Whether the keyring was replaced by another.</summary>
    public bool HasRenewed { get; private set; }

    /// <returns>Null if the file is lost.</returns>
    public static Keyring? KeyringOf(AgentOptions options) =>
        GossipKeys.Load([], options.Get(Settings.KeyringFile), new WarningLog()).ToKeyring();

    /// <returns>Null if the token was not needed, or could not be tried.</returns>
    /// <exception cref="SerfException">The node's key does not work there, and the token brings no other.</exception>
    public AdmissionResponse? Run(InviteToken token, TimeSpan timeout)
    {
        Keyring? keyring = KeyringOf(options);
        bool isKnown = keyring is not null
            && new List<string>(options.Get(Settings.RetryJoin)).Contains(token.Address);
        InviteClient client = new(
            token, isKnown && timeout > _knownInviterTimeout ? _knownInviterTimeout : timeout, context.Error);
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
        try
        {
            // An interrupted join may still lack the inviter's signers.
            return isCurrent && !files.IsWritten ? null : Renew(client, keyring);
        }
        catch (SerfException) when (isCurrent)
        {
            return null;
        }
        catch (SerfException exception)
        {
            throw new SerfException(
                $"the key in {place.KeyringPath} does not work at {token.Address}, and {exception.Message}");
        }
    }

    private static bool Overlap(AdmissionResponse admission, Keyring? keyring) =>
        keyring is not null && admission.Keys.Exists(key => keyring.Has(key.Span));

    private AdmissionResponse Renew(InviteClient client, Keyring? keyring)
    {
        AdmissionResponse admission = client.Ask(
            files.Begin(), ByteString.FromText(options.Get(Settings.NodeName)), SetupAddress.Of(options), isBack: true);

        // An inviter that does not tell its address also admits the nodes of other clusters.
        if (admission.Advertised.IsNone && !Overlap(admission, keyring))
        {
            throw new SerfException(
                "that node is too old to tell whether this one is of its cluster. Use a token from an upgraded "
                + "member, or run 'serf reset' and join with a new token");
        }

        HasRenewed = keyring is null || KeyringText.Of(keyring) != KeyringText.Of(admission.ToKeyring());
        files.WriteKeys(admission.ToKeyring());
        return admission;
    }

    private bool IsAcked(Keyring keyring, in NodeAddress inviter)
    {
        AgentNetwork network = SetupAddress.NetworkOf(options);
        using GossipProbe probe = new(keyring, options.Get(Settings.Label), network.Bind);
        return probe.IsAcked(inviter);
    }
}
