using System;
using System.Collections.Generic;
using System.IO;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Compatibility;

/// <summary>
/// Clients in other languages call every command and open every stream that they support. The expected output was
/// recorded with the original, except for texts in which its versions differ.
/// </summary>
public sealed partial class ForeignClientTests : BlackboxTest
{
    private const string Token = "secret";
    private const string Key = "T9jncgl9mbLus+baTTa7q7nPSUrXwDi2dhbtqir37s0=";

    private static readonly string _clients = Path.Combine(AppContext.BaseDirectory, "Clients");
    private static readonly Lazy<string?> _nodeObstacle = new(InstallPackages);

    [Fact]
    public void A_Python_client_can_use_every_command()
    {
        Require.Tool("python3");
        Agent agent = StartServed();

        AssertPrints("drive.txt", "python3", "drive.py", agent.Address, $"{Agent.RpcPort}", Token);
        Assert.Equal(0, agent.Process.WaitForExit());
    }

    [Fact]
    public void A_Python_client_can_use_every_command_over_a_socket_file()
    {
        Require.Tool("python3");
        Agent agent = StartServed($"-rpc-addr=unix://{PathOf("serf.sock")}");

        AssertPrints("drive.txt", "python3", "drive.py", PathOf("serf.sock"), "0", Token);
        Assert.Equal(0, agent.Process.WaitForExit());
    }

    [Fact]
    public void The_npm_package_node_serf_works()
    {
        Assert.SkipWhen(_nodeObstacle.Value is not null, _nodeObstacle.Value ?? "");
        Agent agent = StartServed();

        AssertPrints("node-serf.txt", "node", "node-serf.js", agent.Address, $"{Agent.RpcPort}", Token);
        Assert.Equal(0, agent.Process.WaitForExit());
    }

    [Fact]
    public void The_npm_package_serf_rpc_works()
    {
        Assert.SkipWhen(_nodeObstacle.Value is not null, _nodeObstacle.Value ?? "");
        Agent agent = StartServed();

        AssertPrints("serf-rpc.txt", "node", "serf-rpc.js", agent.Address, $"{Agent.RpcPort}", Token);
        Assert.Equal(0, agent.Process.WaitForExit());
    }

    /// <summary>The original does not say that the next start undoes a change of the keys.</summary>
    [GeneratedRegex(@"""?n1""?: ?['""]No keyring file is set: [^'""]*['""]")]
    private static partial Regex Warning();

    private Agent StartServed(params string[] flags)
    {
        string config = Write("config.json", $$"""{ "rpc_auth": "{{Token}}" }""");
        return Start("n1", ["-tag", "role=web", $"-encrypt={Key}", $"-config-file={config}", SmallEvents(), .. flags]);
    }

    private void AssertPrints(string expected, string interpreter, string script, params string[] arguments)
    {
        SerfProcess client = Keep(new SerfProcess(
            interpreter,
            [Path.Combine(_clients, script), .. arguments],
            new Dictionary<string, string> { ["PYTHONDONTWRITEBYTECODE"] = "1" }));

        int exitCode = client.WaitForExit(TimeSpan.FromSeconds(90));

        Assert.True(exitCode == 0, client.Describe());
        Assert.Equal(
            File.ReadAllText(Path.Combine(_clients, expected)), Warning().Replace(client.Output, ""));
    }

    /// <returns>Null, or why the packages of Clients/package.json cannot be installed.</returns>
    private static string? InstallPackages()
    {
        if (!Missing.Runs("node", "--version") || !Missing.Runs("npm", "--version"))
        {
            return "Node.js and npm are not installed.";
        }

        // An interrupted installation leaves directories too, but not this file.
        string packages = Path.Combine(_clients, "node_modules");
        string mark = Path.Combine(packages, ".whole");
        if (File.Exists(mark))
        {
            return null;
        }

        if (Directory.Exists(packages))
        {
            Directory.Delete(packages, recursive: true);
        }

        if (!Missing.Runs(
            "npm", "install", "--ignore-scripts", "--no-audit", "--no-fund", "--no-package-lock", "--fetch-retries=1",
            "--prefix", _clients))
        {
            return "npm could not install the packages of Clients/package.json.";
        }

        File.WriteAllText(mark, string.Empty);
        return null;
    }
}
