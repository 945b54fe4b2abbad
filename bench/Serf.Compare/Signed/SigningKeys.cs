using System;
using System.IO;
using Serf.Compare.Agents;
using Serf.Compare.Links;
using Serf.Compare.Posix;

namespace Serf.Compare.Signed;

/// <summary>Two throwaway keys: one in a file, and one in an ssh agent of its own.</summary>
internal sealed class SigningKeys : IDisposable
{
    public const string FileSigner = "file";
    public const string AgentSigner = "agent";

    private readonly ProductionSetup _files = new();
    private readonly ChildProcess _agent;

    public SigningKeys(Binary binary)
    {
        _agent = ChildProcess.Start(["ssh-agent", "-D", "-a", AgentSocket], "/dev/null");
        try
        {
            string sshKey = _files.PathOf("id_ed25519");
            _ = LimitedNetwork.Run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "", "-f", sshKey);
            LimitedNetwork.Await("ssh-agent listens", () => File.Exists(AgentSocket));
            _ = LimitedNetwork.Run("env", $"SSH_AUTH_SOCK={AgentSocket}", "ssh-add", sshKey);
            _ = LimitedNetwork.Run(binary.Path, "keygen", $"-sign={KeyFile}");
            string ofFile = LimitedNetwork.Run(binary.Path, "keygen", $"-public={KeyFile}").Output.Trim();
            string ofAgent = File.ReadAllText($"{sshKey}.pub").Trim();
            File.WriteAllText(Settings, $$"""{ "signers": { "*": ["{{FileSigner}}:{{ofFile}}", "{{AgentSigner}}:{{ofAgent}}"] } }""");
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public string KeyFile => _files.PathOf("key");

    public string AgentSocket => _files.PathOf("ssh.sock");

    /// <summary>A configuration file with which every name needs one of the keys, as on the README's cluster.</summary>
    public string Settings => _files.PathOf("signers.json");

    public void Dispose()
    {
        _agent.Dispose();
        _files.Dispose();
    }
}
