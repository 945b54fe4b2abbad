using System;
using System.IO;
using System.Text;
using Serf.Cli;
using Serf.Primitives;
using Serf.Setup.Node;
using Xunit;

namespace Serf.Tests.Setup;

/// <summary>In these tests, stdin and each file that a value names as <c>~/NAME</c> have the same content.</summary>
public sealed class SignerArgumentTests : IDisposable
{
    private const string Key = "abEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE=";
    private const string Ssh = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEB";
    private const string Secret = "c2VjcmV0U2VjcmV0c2VjcmV0U2VjcmV0";

    private readonly string _folder = Directory.CreateTempSubdirectory("serf-signer-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData($"anna:{Key}", "", Key)]
    [InlineData($"anna:{Ssh} bob@laptop", "", $"{Ssh} bob@laptop")]
    [InlineData($"{Ssh} anna@laptop at 12:30", "", $"{Ssh} anna@laptop at 12:30")]
    [InlineData($"anna:{Ssh} a\u001bb", "", Ssh)]
    [InlineData("~/id_ed25519.pub", $"{Ssh} anna@laptop\r\n", $"{Ssh} anna@laptop")]
    [InlineData("anna:~/id_ed25519.pub", $"{Ssh} bob@laptop\n", $"{Ssh} bob@laptop")]
    [InlineData("~/anna.pub", $"{Key}\n", Key)]
    [InlineData("~/anna.pub", Ssh, Ssh)]
    [InlineData("~/key", $"anna:{Key}\n", Key)]
    [InlineData("-", $"{Ssh} anna@laptop\n", $"{Ssh} anna@laptop")]
    [InlineData("anna:-", $"{Key}\n", Key)]
    public void A_public_key_is_found_with_the_name_of_its_owner(string value, string content, string key) =>
        Assert.Equal("anna:" + key, Resolve(value, content));

    [Theory]
    [InlineData("~/id_ed25519", $"-----BEGIN OPENSSH PRIVATE KEY-----\n{Secret}\n", "this is a private key")]
    [InlineData("anna:~/key", $"serf-signing-key 1 plain {Secret}\n", "this is a private key")]
    [InlineData($"serf-signing-key 1 plain {Secret}", "", "this is a private key")]
    [InlineData("-", $"PuTTY-User-Key-File-3: ssh-ed25519\n{Secret}", "this is a private key")]
    [InlineData($"anna:{Secret}", "", "expected a public key or its file")]
    [InlineData("~/key", Secret, "is not valid")]
    [InlineData("anna:~/missing.pub", "", "missing.pub: no such file")]
    [InlineData("~/key", $"{Ssh} anna\n{Ssh} bob\n", "several lines")]
    [InlineData("~/key", $"ssh-rsa {Secret} anna@laptop", "unsupported type \"ssh-rsa\"")]
    [InlineData("~/key", $"restrict {Ssh} anna", "has options")]
    [InlineData("~/id_ed25519.pub", Ssh, "Put a name before it")]
    [InlineData(Key, "", "Put a name before it")]
    [InlineData($"a\u001bb:{Key}", "", "control characters")]
    public void Anything_else_is_refused_and_not_shown(string value, string content, string expected)
    {
        string message = Assert.Throws<SerfException>(() => Resolve(value, content)).Message;

        Assert.Contains(expected, message, StringComparison.Ordinal);
        Assert.DoesNotContain(Secret, message, StringComparison.Ordinal);
    }

    private string Resolve(string value, string content)
    {
        foreach (string name in (string[])["id_ed25519", "id_ed25519.pub", "anna.pub", "key"])
        {
            File.WriteAllText(Path.Combine(_folder, name), content);
        }

        using MemoryStream input = new(Encoding.UTF8.GetBytes(content));
        return SignerArgument.Resolve(value, new CliContext
        {
            Input = input, Output = TextWriter.Null, Error = TextWriter.Null, Environment = _ => _folder,
        });
    }
}
