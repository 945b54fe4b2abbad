using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Lifecycle;

/// <summary><c>serf agent -check</c> finds each configuration that release 1.24 started with, and 2.0 does not.</summary>
public sealed class UpgradeCheckTests : BlackboxTest
{
    [Theory]
    [InlineData("-retry-join a b", "", "is not a flag")]
    [InlineData("-rejoin false", "", "is not a flag")]
    [InlineData("", "SERF_AGENT_COLOUR", "there is no such setting")]
    [InlineData("-event-store=off -event-handler=one:mail=cat", "", "needs an event store")]
    [InlineData("-event-store=off -event-handler=user:mail,retries:3=cat", "", "needs an event store")]
    [InlineData("-config-file=@settings", "", "UTF-16")]
    [InlineData("-tags-file=@settings", "", "UTF-16")]
    [InlineData("-keyring-file=@keyring", "", "UTF-16")]
    [InlineData("-rpc-auth-file=@token", "", "save the file as UTF-8")]
    public void The_check_fails_where_the_start_does(string flags, string variable, string reason)
    {
        File.WriteAllBytes(PathOf("settings"), Encoding.Unicode.GetBytes("{}"));
        File.WriteAllBytes(PathOf("keyring"), Encoding.Unicode.GetBytes($"[\"{Keys.First}\"]"));
        File.WriteAllBytes(PathOf("token"), Encoding.Unicode.GetBytes("open sesame"));
        Dictionary<string, string> variables = variable.Length > 0 ? new() { [variable] = "red" } : [];
        string address = NextAddress();
        string[] words =
        [
            $"-bind={address}", $"-rpc-addr={address}:{Agent.RpcPort}",
            .. flags.Split(' ', StringSplitOptions.RemoveEmptyEntries)
                .Select(word => word.Replace("@", Folder + "/", StringComparison.Ordinal)),
        ];

        foreach (string[] command in (string[][])[["agent", "-check"], ["agent"]])
        {
            Machine.Fail(CliResult.Of(Binaries.Ours, variables, [.. command, .. words], Machine.Patience), reason);
        }
    }
}
