using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Net.Sockets;
using System.Text;
using System.Threading.Tasks;
using Microsoft.Win32.SafeHandles;
using Serf.Cli;
using Serf.Cli.Signing;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Xunit;

namespace Serf.Tests.Cli.Signing;

/// <summary>Signing keys: their files, their other sources, and <c>keygen -sign</c>.</summary>
public sealed class SigningKeyTests : IDisposable
{
    private const string SshAgent = "/usr/bin/ssh-agent";

    // Two files of format version 1. Every later release must open them: never change them.
    // The plain one has the key of test 1 in RFC 8032, section 7.1.
    private const string PlainFile = "serf-signing-key 1 plain nWGxne/9WmC6hEr0kuwsxERJxWl7MmkZcDusAxyuf2DXWpgBgrEKt9VL/tPJZAc6DuFy89qmIyWvAhpo9wdRGg==\n";
    private const string EncryptedFile = "serf-signing-key 1 argon2id 3 65536 " + EncryptedData + "\n";
    private const string EncryptedData =
        "ijEmbOmwU1riJLO0MQP4xnfYmJxYFnjVcbKKC7NS5Q3J3vYEpmXF2o2kUfnlrvalTy56k5tyPZ7GDVWN4bOEckCFF5gaKvCOlVMJlh7eeUpUfvbiYrVjaQ==";

    private const string PlainPublicKey = "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a";
    private const string KeyBlob = "0000000b7373682d6564323535313900000020" + PlainPublicKey;
    private const string OneKeyReply = "00000040" + "0c00000001" + "00000033" + KeyBlob + "00000000";

    private readonly string _folder = Directory.CreateTempSubdirectory("serf-signing-").FullName;
    private readonly Dictionary<string, string> _environment = [];
    private readonly StringWriter _error = new();

    private string KeyPath => Path.Combine(_folder, "key");

    public void Dispose()
    {
        _error.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public void A_plain_file_of_version_1_signs_as_RFC_8032_says()
    {
        using SigningKey key = Open(Write(PlainFile));

        Assert.Equal(PlainPublicKey, Convert.ToHexStringLower(key.PublicKey));
        Assert.Equal(
            "e5564300c360ac729086e2cc806e828a84877f1eb8e5d974d873e06522490155"
            + "5fb8821590a33bacc61e39701cf9b46bd25bf5f0595bbe24655141438e7a100b",
            Convert.ToHexStringLower(key.Sign([])));
        Assert.True(Sodium.Verify(key.PublicKey, "deploy"u8, key.Sign("deploy"u8)));
        Assert.Equal("", _error.ToString());
    }

    [Fact]
    [Trait("Category", "Long")]
    public void An_encrypted_file_of_version_1_opens_with_its_passphrase_only()
    {
        _environment["SERF_SIGN_PASSPHRASE"] = "correct horse \u00fc";
        using SigningKey key = Open(Write(EncryptedFile));
        Assert.Equal("imEqatAM4dw08dqN+ClM2Ocu+H7QZYXQbsYFHgizais=", Convert.ToBase64String(key.PublicKey));

        _environment["SERF_SIGN_PASSPHRASE"] = "correct horse u";
        Assert.Equal("wrong passphrase, or the file is damaged", Refusal(KeyPath));
    }

    // Earlier releases encrypted with the passphrase as it was given.
    [Theory]
    [InlineData("sesame", "\ufeffsesame\r")]
    [InlineData("sesame\r", "sesame")]
    [InlineData("\ufeffsesame", "sesame")]
    [InlineData("\ufeffsesame\r", "sesame")]
    [InlineData("sesame\r\n", "sesame\r\n")]
    [InlineData("\r", "\r")]
    [Trait("Category", "Long")]
    public void A_key_opens_with_or_without_the_marks_of_a_Windows_file(string stored, string given)
    {
        byte[] privateKey = Convert.FromBase64String(PlainFile.Split(' ')[3]);
        _environment["SERF_SIGN_PASSPHRASE"] = given;

        using SigningKey key = Open(Write(SigningKeyFile.Format(privateKey, Encoding.UTF8.GetBytes(stored))));

        Assert.Equal(PlainPublicKey, Convert.ToHexStringLower(key.PublicKey));
    }

    [Fact]
    public void A_new_key_has_the_passphrase_without_the_marks_of_a_Windows_file()
    {
        _environment["SERF_SIGN_PASSPHRASE"] = "\r";
        Assert.Equal(1, Keygen("-passphrase", "-sign", KeyPath).Status);
        _environment["SERF_SIGN_PASSPHRASE"] = "\ufeffsesame\r";
        string made = Keygen("-passphrase", "-sign", KeyPath).Output;

        byte[] key = SigningKeyFile.Parse(File.ReadAllText(KeyPath).Trim(), () => ["sesame"u8.ToArray()]);

        Assert.Equal(made, Convert.ToBase64String(key[Sodium.SeedSize..]) + "\n");
    }

    [Theory]
    [InlineData("", "it is empty")]
    [InlineData("imEqatAM4dw08dqN+ClM2Ocu+H7QZYXQbsYFHgizais=\n", "not a signing key")]
    [InlineData("serf-signing-key", "the file is damaged")]
    [InlineData("serf-signing-key 2 plain AAAA", "the file has an unknown format version")]
    [InlineData("serf-signing-key 1 plain AAAA", "the file is damaged")]
    [InlineData("serf-signing-key 1 argon2id 0 65536 " + EncryptedData, "a cost parameter")]
    [InlineData("serf-signing-key 1 argon2id 17 65536 " + EncryptedData, "a cost parameter")]
    [InlineData("serf-signing-key 1 argon2id 3 7 " + EncryptedData, "a cost parameter")]
    [InlineData("serf-signing-key 1 argon2id 3 1048577 " + EncryptedData, "a cost parameter")]
    [InlineData("serf-signing-key 1 argon2id 3 99999999999 " + EncryptedData, "a cost parameter")]
    [InlineData("-----BEGIN OPENSSH PRIVATE KEY-----\nAAAA\n", "this is an OpenSSH private key; load it with ssh-add")]
    [InlineData("ssh-rsa AAAAB3NzaC1yc2E anna", "only OpenSSH keys of the type ssh-ed25519")]
    [InlineData("ssh-ed25519 AAAAC3Nz anna", "the OpenSSH public key is damaged")]
    public void A_bad_file_is_refused_with_a_reason(string text, string reason) =>
        Assert.StartsWith(reason, Refusal(Write(text)), StringComparison.Ordinal);

    [Fact]
    public void No_changed_or_cut_file_passes_as_a_key()
    {
        // The last digit of the base64 has spare bits.
        for (int index = 0; index < PlainFile.IndexOf('=', StringComparison.Ordinal) - 1; index++)
        {
            Refusal(Write(PlainFile[..index]));
            Refusal(Write(PlainFile[..index] + (PlainFile[index] == 'B' ? 'C' : 'B') + PlainFile[(index + 1)..]));
        }
    }

    [Theory]
    [InlineData("/dev/zero", "larger than 16384 bytes")]
    [InlineData("/", "is a directory")]
    [InlineData("", "no such file or directory")]
    [InlineData("fd:999999", "bad file descriptor")]
    [InlineData("fd:-1", "expected the number of a file descriptor, as in fd:3")]
    [InlineData("ssh-agent", "no ssh agent: SSH_AUTH_SOCK is not set")]
    public void A_bad_source_is_refused_with_a_reason(string source, string reason) =>
        Assert.Equal(reason, Refusal(source));

    [Theory]
    [InlineData(0b110_100_000)]
    [InlineData(0b110_000_100)]
    public void A_file_that_others_can_read_works_with_a_warning(uint mode)
    {
        Assert.Equal(0, Libc.SetMode(Write(PlainFile), mode));

        Open(KeyPath).Dispose();

        Assert.StartsWith("Warning: other users can read", _error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_descriptor_is_read_and_stays_open()
    {
        using SafeFileHandle file = File.OpenHandle(Write(PlainFile.Replace("\n", "\r\n", StringComparison.Ordinal)));

        using SigningKey key = Open($"fd:{file.DangerousGetHandle()}");

        Assert.Equal(PlainPublicKey, Convert.ToHexStringLower(key.PublicKey));
        Assert.Equal(PlainFile.Length + 1, RandomAccess.GetLength(file));
    }

    [Theory]
    [InlineData("-passphrase=false", "plain")]
    [InlineData("-passphrase", "argon2id")]
    public void Keygen_makes_a_private_file_and_never_overwrites_it(string flag, string kind)
    {
        _environment["SERF_SIGN_PASSPHRASE"] = "secret";

        CliRun made = Keygen(flag, "-sign", KeyPath);

        Assert.Matches("^[A-Za-z0-9+/]{43}=\n$", made.Output);
        Assert.True(Libc.TryStat(KeyPath, out FileStat facts));
        Assert.Equal(0b110_000_000u, facts.Permissions);
        Assert.Equal(kind, File.ReadAllText(KeyPath).Split(' ')[2]);
        Assert.Equal(new(1, "", $"Error creating signing key '{KeyPath}': file exists\n"), Keygen("--sign=" + KeyPath));
        Assert.Equal(made, Keygen("-public=" + KeyPath));
    }

    [Theory]
    [InlineData("-sign")]
    [InlineData("-sign=")]
    [InlineData("-passphrase")]
    [InlineData("-sign", "-passphrase")]
    [InlineData("-sign=a", "-public=b")]
    [InlineData("-sign=a", "-pasphrase")]
    [InlineData("a", "-sign=b")]
    public void Keygen_prints_no_key_after_a_mistake(params string[] arguments) =>
        Assert.Equal((1, ""), Keygen(arguments).Result);

    [Theory]
    [InlineData("", "the ssh agent closed the connection")]
    [InlineData("0000000105", "the ssh agent refused the request")]
    [InlineData("00000000", "the reply of the ssh agent is malformed")]
    [InlineData("7fffffff", "the reply of the ssh agent is malformed")]
    [InlineData("000000050cffffffff", "the reply of the ssh agent is malformed")]
    [InlineData("000000090c00000001ffffffff", "the reply of the ssh agent is malformed")]
    public async Task A_bad_reply_of_the_ssh_agent_is_refused(string reply, string reason)
    {
        Task agent = Serve(reply);

        Assert.Equal(reason, Refusal("ssh-agent"));
        await agent;
    }

    [Fact]
    public async Task A_wrong_signature_of_the_ssh_agent_is_not_used()
    {
        Task agent = Serve(OneKeyReply, "000000510e0000004c" + "00000000" + "00000040" + new string('1', 136));
        using SigningKey key = Open("ssh-agent");

        Assert.Equal(
            "Error signing: the ssh agent returned an invalid signature",
            Assert.Throws<CommandException>(() => key.Sign("deploy"u8)).Message);
        await agent;
    }

    [Fact]
    public async Task A_refusal_to_sign_names_the_likely_causes()
    {
        Task agent = Serve(OneKeyReply, "0000000105");
        using SigningKey key = Open("ssh-agent");

        Assert.Contains("ssh-add -h", Assert.Throws<CommandException>(() => key.Sign("deploy"u8)).Message, StringComparison.Ordinal);
        await agent;
    }

    [Fact]
    public void A_tilde_stands_for_the_home_directory()
    {
        _environment["HOME"] = _folder;

        CliRun made = Keygen("-sign=~/key");

        Assert.True(File.Exists(KeyPath));
        Assert.Equal(made.Result, Keygen("-public=~/key").Result);
    }

    [Fact]
    public void The_agent_of_OpenSSH_makes_plain_signatures()
    {
        Assert.SkipUnless(File.Exists(SshAgent), "ssh-agent is not installed.");
        // This agent is the test's own. It lives until its command has read the end of the input.
        string socket = _environment["SSH_AUTH_SOCK"] = Path.Combine(_folder, "agent");
        const string Script = "ssh-keygen -q -N '' -t ed25519 -f key && ssh-add -q key && echo ready && cat";
        using Process agent = Process.Start(new ProcessStartInfo(SshAgent, ["-a", socket, "sh", "-c", Script])
        {
            WorkingDirectory = _folder,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        })!;
        using StreamWriter input = agent.StandardInput;
        Assert.Equal("ready", agent.StandardOutput.ReadLine());

        using SigningKey key = Open(KeyPath + ".pub");

        Assert.True(Sodium.Verify(key.PublicKey, "deploy"u8, key.Sign("deploy"u8)));
        Assert.Equal("", _error.ToString());
    }

    private Task Serve(params string[] replies)
    {
        Socket listener = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(new UnixDomainSocketEndPoint(_environment["SSH_AUTH_SOCK"] = Path.Combine(_folder, "agent")));
        listener.Listen();
        return Task.Factory.StartNew(
            () =>
            {
                using Socket owned = listener;
                foreach (string reply in replies)
                {
                    using Socket client = owned.Accept();
                    client.Receive(new byte[1024]);
                    client.Send(Convert.FromHexString(reply));
                }
            },
            default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    private CliRun Keygen(params string[] arguments) => CliRun.Of(null, _environment, "", ["keygen", .. arguments]);

    private string Write(string text)
    {
        File.WriteAllText(KeyPath, text);
        Assert.Equal(0, Libc.SetMode(KeyPath, 0b110_000_000));
        return KeyPath;
    }

    private SigningKey Open(string source) => SigningKey.Open(
        source, new() { Output = TextWriter.Null, Error = _error, Environment = _environment.GetValueOrDefault });

    private string Refusal(string source) =>
        Assert.Throws<CommandException>(() => Open(source)).Message.Split("': ", 2)[1];
}
