using System;
using System.Linq;
using Serf.Primitives;
using Serf.Setup.Agent;
using Serf.Setup.Formats;
using Xunit;

namespace Serf.Tests.Setup;

public sealed class InviteFormatTests
{
    private const string Version1 =
        "736572662d696e76697465732d310a0477656231200101010101010101010101010101010101010101010101010101010101"
        + "010101200202020202020202020202020202020202020202020202020202020202020202e8070200012d2003030303030303"
        + "030303030303030303030303030303030303030303030303030477656232040a0000028a3e840701f9d93e78";

    private const string Version2 =
        "736572662d696e76697465732d320a0477656231200101010101010101010101010101010101010101010101010101010101"
        + "010101200202020202020202020202020202020202020202020202020202020202020202e80702000100cf7de2e6";

    private static readonly byte[] _first = [.. Enumerable.Repeat((byte)1, 32)];
    private static readonly byte[] _second = [.. Enumerable.Repeat((byte)2, 32)];
    private static readonly string _token = new InviteToken(_first, _second, "10.0.0.1:7946").Text;

    [Fact]
    public void A_token_survives_line_breaks()
    {
        InviteToken token = InviteToken.Parse($"\ufeff {_token[..40]}\r\n{_token[40..]}\n")!;

        Assert.Equal(_first, token.InviterKey);
        Assert.Equal(_second, token.Seed);
        Assert.Equal("10.0.0.1:7946", token.Address);
    }

    [Fact]
    public void A_token_that_is_cut_or_changed_is_refused()
    {
        for (int index = 0; index < _token.Length - 1; index++)
        {
            Assert.Null(InviteToken.Parse(_token[..(index + 1)]));
            Assert.Null(InviteToken.Parse(_token[..index] + (_token[index] == 'x' ? 'y' : 'x') + _token[(index + 1)..]));
        }
    }

    [Theory]
    [InlineData("serf1:AQoA", true)]
    [InlineData("serf1:7946", false)]
    [InlineData("serf1:7946,serf2:7946", false)]
    [InlineData("serf1", false)]
    public void A_host_named_serf1_is_no_token(string text, bool isToken) =>
        Assert.Equal(isToken, InviteToken.Resembles(text));

    [Theory]
    [InlineData("web1.example:7946", true)]
    [InlineData("[fd00::1]:7946", true)]
    [InlineData("unix:///run/other.sock", false)]
    [InlineData("\u001b[2J:7946", false)]
    [InlineData("[fe80::1%\n]:7946", false)]
    [InlineData("a,b:7946", false)]
    [InlineData(":7946", false)]
    public void An_inviter_can_name_only_a_host_and_a_port(string address, bool isValid)
    {
        AdmissionResponse response = new("") { Keys = [ByteString.Copy(_first)], Members = [ByteString.FromText(address)] };

        Assert.Equal(isValid, InviteToken.Parse(new InviteToken(_first, _second, address).Text) is not null);
        Assert.Equal(isValid, AdmissionResponse.Read(response.ToBytes(_first), _first) is not null);
    }

    [Fact]
    public void A_response_is_only_for_its_request()
    {
        byte[] content = new AdmissionResponse("") { Keys = [ByteString.Copy(_first)] }.ToBytes(_first.AsSpan(..24));

        Assert.NotNull(AdmissionResponse.Read(content, _first.AsSpan(..24)));
        Assert.Null(AdmissionResponse.Read(content, _second.AsSpan(..24)));
    }

    [Fact]
    public void A_response_without_the_fields_for_signers_differs_from_one_with_no_signers()
    {
        byte[] earlier = [1, 7, 0, 1, 32, .. _first, 0, 0, 0];

        Assert.Equal(-1, AdmissionResponse.Read(earlier, [7])!.SignerCount);
        Assert.Equal(0, AdmissionResponse.Read([.. earlier, 0, 0], [7])!.SignerCount);
        Assert.Null(AdmissionResponse.Read([.. earlier, 1], [7]));
        Assert.Equal([.. earlier, 0, 0], new AdmissionResponse("") { Keys = [ByteString.Copy(_first)], SignerCount = 0 }.ToBytes([7]));
    }

    [Fact]
    public void The_advertised_address_and_the_mark_of_a_returning_node_follow_the_earlier_fields()
    {
        NodeAddress address = NodeAddress.FromIPv4(0x0A000001, 80);
        byte[] response = [1, 7, 0, 1, 32, .. _first, 0, 0, 0, 0, 0];
        byte[] request = [32, .. _first, 1, (byte)'a', 4, 10, 0, 0, 1, 80];

        AdmissionResponse read = AdmissionResponse.Read([.. response, 0, 4, 10, 0, 0, 1, 80], [7])!;

        Assert.Equal((address, false), (read.Advertised, read.IsEphemeral));
        Assert.Equal([.. response, 0, 4, 10, 0, 0, 1, 80], read.ToBytes([7]));
        Assert.True(AdmissionResponse.Read([.. response, 1], [7])!.Advertised.IsNone);
        Assert.False(AdmissionRequest.Read(request)!.IsBack);
        Assert.Equal([.. request, 1], AdmissionRequest.Read([.. request, 1])!.ToBytes());
    }

    [Fact]
    public void Only_valid_signers_are_taken_from_a_response_and_only_a_bounded_number()
    {
        string key = Convert.ToBase64String(_second);
        AdmissionResponse? Sent(int count, params string[] signers) => AdmissionResponse.Read(
            new AdmissionResponse("") { Keys = [ByteString.Copy(_first)], SignerCount = count, Signers = [.. signers] }.ToBytes([7]), [7]);

        AdmissionResponse response = Sent(3, $"anna:{key}\n", $"\u001b[2J:{key}", "bob:ssh-future AAAA")!;

        Assert.Equal((3, $"anna:{key}"), (response.SignerCount, Assert.Single(response.Signers)));
        Assert.Null(Sent(0, $"anna:{key}"));
        Assert.Null(Sent(257, [.. Enumerable.Repeat($"anna:{key}", 257)]));
    }

    [Fact]
    public void The_token_neither_opens_a_response_nor_makes_one()
    {
        (BoxKey inviter, BoxKey invite, BoxKey joiner) = (new(_first), new(_second), new(BoxKey.NewSeed()));
        byte[] response = inviter.Seal("keys"u8, joiner.Public)!;

        Assert.Equal("keys"u8.ToArray(), joiner.Open(response, inviter.Public));
        Assert.Null(invite.Open(response, inviter.Public));
        Assert.Null(joiner.Open(invite.Seal("keys"u8, joiner.Public), inviter.Public));
        Assert.Null(inviter.Seal("keys"u8, new byte[32]));
    }

    [Fact]
    public void An_ephemeral_invite_only_appends_to_the_response()
    {
        AdmissionResponse plain = new("") { Keys = [ByteString.Copy(_first)], SignerCount = 0 };
        byte[] ephemeral = (plain with { IsEphemeral = true }).ToBytes([7]);

        Assert.Equal([.. plain.ToBytes([7]), 1], ephemeral);
        Assert.True(AdmissionResponse.Read(ephemeral, [7])!.IsEphemeral);
        Assert.False(AdmissionResponse.Read(plain.ToBytes([7]), [7])!.IsEphemeral);
    }

    [Fact]
    public void A_file_of_version_2_has_ephemeral_invites()
    {
        byte[] file = Convert.FromHexString(Version2);
        Invite invite = Assert.Single(InviteFile.Decode("web1", file)!);

        Assert.Equal((true, false, 2), (invite.IsEphemeral, invite.IsCanceled, invite.Uses));
        Assert.Equal(file, InviteFile.Encode("web1", [invite]));
    }

    [Fact]
    public void A_file_of_version_1_opens_unless_it_is_damaged_or_of_another_node()
    {
        byte[] file = Convert.FromHexString(Version1);
        Invite invite = Assert.Single(InviteFile.Decode("web1", file)!);
        InviteUse use = Assert.Single(invite.Admitted);

        Assert.Equal(("01010101", 1000, 2, false), (invite.Id, invite.ExpiresAt, invite.Uses, invite.IsCanceled));
        Assert.Equal(("web2 10.0.0.2:7946", 900, true), ($"{use.Request.Name} {use.Request.Address}", use.At, use.HasJoined));
        Assert.Equal(file, InviteFile.Encode("web1", [invite]));
        Assert.Null(InviteFile.Decode("web3", file));
        file[^10] ^= 1;
        Assert.Null(InviteFile.Decode("web1", file));
    }
}
