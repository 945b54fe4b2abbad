using System;
using System.Collections.Generic;
using System.IO;
using Serf.Agent.Configuration;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Agent.Configuration;

public sealed class AgentSecretsTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("serf-secrets-").FullName;
    private readonly Dictionary<string, string> _variables = [];

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("key", "key")]
    [InlineData("key\n", "key")]
    [InlineData("key\r\n\n", "key")]
    [InlineData(" k y \n", "k y")]
    public void A_secret_is_read_from_its_file_without_white_space_around_it(string content, string expected)
    {
        string path = Write("secret", content);

        AgentOptions options = Load("-encrypt-file", path, "-rpc-auth-file", path);

        Assert.Equal((expected, expected), (options.Get(Settings.EncryptKey), options.Get(Settings.RpcAuth)));
        Assert.Empty(options.Warnings);
    }

    [Fact]
    public void A_file_that_everybody_can_read_is_warned_of()
    {
        string path = Write("secret", "x");
        File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.OtherRead);
        File.SetUnixFileMode(_folder, File.GetUnixFileMode(_folder) | UnixFileMode.OtherExecute);

        Assert.Equal(
            [
                $"Warning: Every user on this machine can read the encryption key in '{path}'",
                $"Warning: Every user on this machine can read the RPC token in '{path}'",
            ],
            Load("-encrypt-file", path, "-rpc-auth-file", path).WarningLines);
    }

    [Fact]
    public void A_setting_comes_before_the_environment_and_a_keyring_too()
    {
        _variables["SERF_ENCRYPT_KEY"] = "from-key-variable";
        _variables["SERF_AGENT_RPC_AUTH"] = "from-token-variable";
        string file = Write("secret", "from-file");
        string config = Write("config", "{\"rpc_auth\":\"from-config\"}");

        Assert.Equal(
            ("from-key-variable", "from-token-variable"), (Load().Get(Settings.EncryptKey), Load().Get(Settings.RpcAuth)));
        Assert.Equal("from-flag", Load("-encrypt=from-flag").Get(Settings.EncryptKey));
        Assert.Equal("from-file", Load("-encrypt-file", file).Get(Settings.EncryptKey));
        Assert.Equal("", Load("-keyring-file=ring").Get(Settings.EncryptKey));
        Assert.Equal("from-config", Load("-config-file", config).Get(Settings.RpcAuth));
        Assert.Equal("from-file", Load("-rpc-auth-file", file).Get(Settings.RpcAuth));
    }

    [Fact]
    public void The_variables_of_the_commands_have_no_effect()
    {
        _variables["SERF_RPC_AUTH"] = "token";
        _variables["SERF_RPC_ADDR"] = "10.0.0.1:1";
        _variables["SERF_ENCRYPT_KEY"] = "";

        AgentOptions options = Load();

        Assert.Equal(("", "", "127.0.0.1:7373"), (options.Get(Settings.RpcAuth), options.Get(Settings.EncryptKey), options.Get(Settings.RpcAddress)));
    }

    [Fact]
    public void A_secret_that_is_given_twice_is_refused()
    {
        string file = Write("secret", "x");
        string config = Write("config", "{\"rpc_auth\":\"x\",\"rpc_auth_file\":\"" + file + "\"}");

        Assert.Equal(
            "Error: The encryption key is set both directly and as a file",
            RefusalOf("-encrypt=x", "-encrypt-file", file));
        Assert.Equal(
            "Error: The RPC token is set both directly and as a file", RefusalOf("-config-file", config));
    }

    [Fact]
    public void A_file_that_cannot_be_used_is_named()
    {
        string absent = Path.Combine(_folder, "absent");
        string empty = Write("empty", "\n");
        string large = Write("large", new string('x', 5000));

        Assert.Equal(
            $"Error reading the encryption key file: open {absent}: no such file or directory",
            RefusalOf("-encrypt-file", absent));
        Assert.Equal(
            $"Error reading the RPC token file: {empty}: empty", RefusalOf("-rpc-auth-file", empty));
        Assert.Equal(
            $"Error reading '{large}': larger than 4096 bytes", RefusalOf("-encrypt-file", large));
        Assert.Equal(
            $"Error reading the encryption key file: open {_folder}: is a directory",
            RefusalOf("-encrypt-file", _folder));
    }

    [Fact]
    public void The_read_only_token_needs_another_token_and_is_never_printed()
    {
        string reader = "-rpc-read-auth-file=" + Write("reader", "look\n");
        Assert.Equal("Error: A read-only token needs an RPC token too: set rpc_auth or rpc_auth_file", RefusalOf(reader));
        _variables["SERF_AGENT_RPC_AUTH"] = " look";
        Assert.Equal("Error: The read-only token must differ from the RPC token", RefusalOf(reader));

        _variables["SERF_AGENT_RPC_AUTH"] = "secret";
        _variables["SERF_AGENT_RPC_READ_AUTH"] = "peek";
        Assert.Equal(("look", "peek"), (Load(reader).Get(Settings.RpcReadAuth), Load().Get(Settings.RpcReadAuth)));
        Assert.DoesNotContain("peek", Load().Config.ToJson(), StringComparison.Ordinal);
    }

    private AgentOptions Load(params string[] arguments)
    {
        AgentMachine machine = new(() => "host1", _ => false) { Variable = name => _variables.GetValueOrDefault(name) };
        return AgentOptions.Load(Arguments.Of(arguments), machine);
    }

    private string RefusalOf(params string[] arguments) =>
        Assert.Throws<SerfException>(() => Load(arguments)).Message;

    private string Write(string name, string content)
    {
        string path = Path.Combine(_folder, name);
        File.WriteAllText(path, content);
        File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        return path;
    }
}
