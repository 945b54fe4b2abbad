using System;
using System.IO;
using Serf.Agent.Addressing;
using Serf.Agent.Configuration;
using Serf.Agent.Invites;
using Serf.Primitives;

namespace Serf.Cli.Setup;

/// <summary>The first start of an agent with <c>join_token</c>: gets the keys as <c>serf join TOKEN</c> does.</summary>
internal static class TokenJoin
{
    // Containers start in any order, and nobody is there to repeat a command.
    private static readonly TimeSpan _timeout = TimeSpan.FromDays(365);

    /// <param name="notes">Receives a line if the inviter is not there yet, and for data that is set aside.</param>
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
        }
        catch (SerfException exception)
        {
            throw new SerfException("Error joining with the token: " + exception.Message);
        }
    }
}
