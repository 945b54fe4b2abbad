using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Net.Sockets;
using Serf.Cli.Client;
using Serf.Cli.Platform;
using Serf.Linux.Portable;
using Serf.Net.Connections;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cli.Signing;

/// <summary>
/// A client of the ssh agent at <c>SSH_AUTH_SOCK</c> (draft-ietf-sshm-ssh-agent), with one connection for
/// each request. All failures are a <see cref="SerfException"/>.
/// </summary>
internal sealed class SshAgent(CliContext context)
{
    private const byte ListRequest = 11;
    private const byte ListReply = 12;
    private const byte SignRequest = 13;
    private const byte SignReply = 14;

    // The protocol gives no reason for a refusal.
    private const string SignRejectionCauses =
        "; a key from ssh-add -h signs only SSH logins, and one from ssh-add -c needs confirmation";

    // OpenSSH's limit.
    private const int ReplySizeMax = 256 * 1024;

    // Before it signs, an agent may ask its user for confirmation.
    private const int ListMilliseconds = 10_000;
    private const int SignMilliseconds = 60_000;

    // Null for the agent at SSH_AUTH_SOCK.
    private string? _socket;

    /// <summary>The socket that the ssh configuration names for the command's login; null for none.</summary>
    public static string? LoginSocket(CliContext context) => !OperatingSystem.IsWindows()
        && SigningKey.ExpandHome(context.IdentityAgent() ?? "", context) is ['/', ..] socket ? socket : null;

    /// <summary>Finds a public key among those of the agent, and of the agent that ssh logs in with.</summary>
    /// <param name="wanted">Null for an agent's only Ed25519 key, or the only one that suits.</param>
    /// <param name="choose">Returns those of several keys that suit the cluster's signers.</param>
    public byte[] Select(byte[]? wanted, Func<List<byte[]>, List<byte[]>>? choose)
    {
        List<Identity> all = ListCandidates(wanted, choose);
        List<Identity> suitable = all;
        if (all.Count > 1 && choose?.Invoke(all.ConvertAll(static one => one.Key)) is [_, ..] chosen)
        {
            suitable = all.FindAll(one => chosen.Contains(one.Key));
        }

        foreach (string? socket in all.ConvertAll(static one => one.Socket))
        {
            if (suitable.FindAll(one => one.Socket == socket) is [{ } only])
            {
                _socket = socket;
                return only.Key;
            }
        }

        throw new SerfException("the ssh agent has several Ed25519 keys; pass the .pub file of one:"
            + string.Concat(all.ConvertAll(static one => $"\n  {Convert.ToBase64String(one.Key)} {one.Comment}")));
    }

    // macOS always sets SSH_AUTH_SOCK to its own agent, also if a password manager has the keys.
    private List<Identity> ListCandidates(byte[]? wanted, Func<List<byte[]>, List<byte[]>>? choose)
    {
        List<Identity> usual;
        try
        {
            usual = ListKeys(socket: null, wanted);
        }
        catch (SerfException) when (LoginSocket(context) is { } only)
        {
            return ListKeys(only, wanted);
        }

        if (choose is null || !context.UsesSsh() || choose(usual.ConvertAll(static one => one.Key)).Count == 1)
        {
            return usual;
        }

        try
        {
            return LoginSocket(context) is { } login ? [.. usual, .. ListKeys(login, wanted)] : usual;
        }
        catch (SerfException)
        {
            // Other nodes may list a key of the usual agent.
            return usual;
        }
    }

    /// <returns>At least one key.</returns>
    private List<Identity> ListKeys(string? socket, byte[]? wanted)
    {
        ReadOnlySpan<byte> reply = Ask(socket, [ListRequest], ListReply, ListMilliseconds);
        List<Identity> found = [];
        for (uint left = ReadNumber(ref reply); left > 0; left--)
        {
            byte[]? key = SshKeyFile.KeyOf(ReadString(ref reply));
            ReadOnlySpan<byte> comment = ReadString(ref reply);
            if (key is not null && (wanted is null || key.AsSpan().SequenceEqual(wanted))
                && !found.Exists(other => key.AsSpan().SequenceEqual(other.Key)))
            {
                found.Add(new(socket, key, VisibleText.Of(ByteText.FromBytes(comment), hasLines: false)));
            }
        }

        if (found.Count == 0)
        {
            throw new SerfException(wanted is null
                ? "the ssh agent has no Ed25519 key; load one with ssh-add"
                : "the ssh agent does not have this key; load it with ssh-add");
        }

        return found;
    }

    public byte[] Sign(byte[] publicKey, ReadOnlySpan<byte> message)
    {
        // The key, the data, and four bytes without flags.
        byte[] key = Counted([.. SshKeyFile.KeyPrefix, .. publicKey]);
        byte[] request = [SignRequest, .. key, .. Counted(message), 0, 0, 0, 0];
        ReadOnlySpan<byte> reply = Ask(_socket, request, SignReply, SignMilliseconds);
        ReadOnlySpan<byte> blob = ReadString(ref reply);

        // No need to check the type name: only an Ed25519 signature will verify.
        _ = ReadString(ref blob);
        ReadOnlySpan<byte> signature = ReadString(ref blob);
        return Sodium.Verify(publicKey, message, signature)
            ? signature.ToArray()
            : throw new SerfException("the ssh agent returned an invalid signature");
    }

    private static byte[] Counted(ReadOnlySpan<byte> bytes)
    {
        byte[] counted = new byte[sizeof(int) + bytes.Length];
        BinaryPrimitives.WriteInt32BigEndian(counted, bytes.Length);
        bytes.CopyTo(counted.AsSpan(sizeof(int)));
        return counted;
    }

    private static uint ReadNumber(ref ReadOnlySpan<byte> rest)
    {
        uint number = BinaryPrimitives.TryReadUInt32BigEndian(rest, out uint read) ? read : throw Malformed();
        rest = rest[sizeof(uint)..];
        return number;
    }

    private static ReadOnlySpan<byte> ReadString(scoped ref ReadOnlySpan<byte> rest)
    {
        uint size = ReadNumber(ref rest);
        ReadOnlySpan<byte> bytes = size <= rest.Length ? rest[..(int)size] : throw Malformed();
        rest = rest[bytes.Length..];
        return bytes;
    }

    private static byte[] Receive(IConnection connection, int size, long deadline)
    {
        byte[] bytes = new byte[size];
        for (int done = 0; done < size;)
        {
            long left = deadline - Environment.TickCount64;
            if (left <= 0 || !connection.Poll(TimeSpan.FromMilliseconds(left)))
            {
                throw new SocketException((int)SocketError.TimedOut);
            }

            int count = connection.Receive(bytes.AsSpan(done));
            done += count > 0 ? count : throw new SerfException("the ssh agent closed the connection");
        }

        return bytes;
    }

    private static SerfException Malformed() => new("the reply of the ssh agent is malformed");

    /// <returns>The reply without its type.</returns>
    private ReadOnlySpan<byte> Ask(string? socket, ReadOnlySpan<byte> request, byte replyType, int milliseconds)
    {
        try
        {
            using IConnection connection = socket is null
                ? SshAgentDialer.Connect(context)
                : new SocketConnection(AgentDialer.Connect("unix://" + socket));
            long deadline = Environment.TickCount64 + milliseconds;
            connection.Send(Counted(request));
            int size = BinaryPrimitives.ReadInt32BigEndian(Receive(connection, sizeof(int), deadline));
            byte[] reply =
                size is > 0 and <= ReplySizeMax ? Receive(connection, size, deadline) : throw Malformed();
            string causes = replyType == SignReply ? SignRejectionCauses : "";
            return reply[0] == replyType
                ? reply.AsSpan(1)
                : throw new SerfException("the ssh agent refused the request" + causes);
        }
        catch (RpcClientException exception)
        {
            throw new SerfException("no ssh agent: " + exception.Message);
        }
        catch (SocketException error)
        {
            throw new SerfException(
                error.SocketErrorCode is SocketError.TimedOut or SocketError.WouldBlock
                    ? $"the ssh agent did not respond within {milliseconds / 1000} seconds"
                    : "ssh agent: " + SocketText.Reason(error.SocketErrorCode));
        }
    }

    private sealed record Identity(string? Socket, byte[] Key, string Comment);
}
