using System;
using System.IO;
using Serf.Agent.Addressing;
using Serf.Agent.Configuration;
using Serf.Primitives;
using Serf.Setup.Agent;

namespace Serf.Setup.Node;

/// <summary>The first start of an agent with <c>join_token</c>: gets the keys as <c>serf join TOKEN</c> does.</summary>
internal static class TokenJoin
{
    // Containers start in any order, and nobody is there to repeat a command.
    private static readonly TimeSpan _timeout = TimeSpan.FromDays(365);

    /// <param name="notes">Receives a line if the inviter is not there yet, and for whatever is left out.</param>
    /// <exception cref="SerfException">The node is not admitted.</exception>
    public static void Run(TokenAdmission admission, AgentOptions options, AgentNetwork network, TextWriter notes)
    {
        try
        {
            InviteClient client = new(admission.Token, _timeout, notes);
            ByteString name = ByteString.FromText(options.Get(Settings.NodeName));
            using PortCheck port = new(network.Bind);
            NodeAddress own = network.Advertised(port.Bound).Canonical();
            AdmissionResponse response = port.Admit(client, admission.Begin(), name, own);
            StoredData data = new(options.Config, admission.KeyringPath) { EarlierMembers = admission.EarlierMembers };
            data.Enter(response, client.Inviter, notes);
            admission.Save(response, options.Config);
            if (!options.Config.Has(Settings.Signers) && WarningOf(response.NameSigners) is { } warning)
            {
                notes.Write($"Warning: {warning}. Set signers here\n");
            }
        }
        catch (SerfException exception)
        {
            throw new SerfException("Error joining with the token: " + exception.Message);
        }
    }

    private static string? WarningOf(InheritedSigners? signers) => signers switch
    {
        null => "the inviting node has an earlier release, which does not tell which names need a signature",
        { IsOmitted: true } => $"the signers of the inviting node take more than {InheritedSigners.SizeMax / 1024} "
            + "KiB, so this node refuses all events",
        _ => null,
    };
}
