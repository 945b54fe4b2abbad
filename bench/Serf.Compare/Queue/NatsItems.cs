using System;
using System.Collections.Generic;
using System.Text;
using Serf.Compare.Agents;
using Serf.Compare.Posix;
using Serf.Compare.Rpc;

namespace Serf.Compare.Queue;

/// <summary>
/// Items that are published to a NATS server, and the processes that take them. These form a queue group, or share a
/// consumer of a JetStream work queue and acknowledge each item.
/// </summary>
internal sealed class NatsItems : ItemLoad
{
    /// <summary>As many open requests as <see cref="EventSender"/> has at most.</summary>
    private const int WindowCount = 512;

    // Arguments: the named pipe, the server, and how many items it pulls at a time; 0 in a queue group.
    private const string Worker = """
        use IO::Socket::INET;
        use Socket qw(IPPROTO_TCP TCP_NODELAY);
        my ($path, $address, $batch) = @ARGV;
        open(my $pipe, '>', $path) or die "$path: $!";
        my $server = IO::Socket::INET->new($address) or die "$address: $!";
        setsockopt($server, IPPROTO_TCP, TCP_NODELAY, 1);
        my $pull = "PUB \$JS.API.CONSUMER.MSG.NEXT.cmp.all _INBOX.$$ " . length($batch) . "\r\n$batch\r\n";
        syswrite $server, qq(CONNECT {"verbose":false}\r\n) . ($batch ? "SUB _INBOX.$$ 1\r\n$pull" : "SUB cmp all 1\r\n");
        my $count = 0;
        while (<$server>) {
            syswrite $server, "PONG\r\n" if /^PING/;
            my ($reply) = /^MSG \S+ \S+ (\S+)/ or next;
            syswrite $pipe, substr(<$server>, 0, -2) . "\n";
            syswrite $server, "PUB $reply 0\r\n\r\n" . (++$count % $batch ? "" : $pull) if $batch;
        }
        """;

    private const int PullCount = 64;

    private readonly NatsConnection _connection;
    private readonly List<ChildProcess> _workers = [];
    private readonly StringBuilder _output = new();
    private readonly bool _isStored;
    private int _openCount;

    /// <param name="isStored">With JetStream.</param>
    public NatsItems(NatsServer server, bool isStored, int workerCount, string pipePath)
        : base(pipePath)
    {
        _connection = server.Open();
        _isStored = isStored;
        if (isStored)
        {
            _connection.Send("SUB _INBOX.cmp 1\n");
            Call("STREAM.CREATE.cmp", """{"name":"cmp","subjects":["cmp"],"storage":"file","retention":"workqueue"}""");
            Call(
                "CONSUMER.DURABLE.CREATE.cmp.all",
                """{"stream_name":"cmp","config":{"durable_name":"all","ack_policy":"explicit"}}""");
        }

        for (int number = 0; number < workerCount; number++)
        {
            _workers.Add(ChildProcess.Start(
                ["perl", "-e", Worker, pipePath, NatsServer.Endpoint, $"{(isStored ? PullCount : 0)}"], "/dev/null"));
        }
    }

    protected override int Descriptor => _connection.Descriptor;

    protected override bool CanSend => _openCount < WindowCount;

    public override void Dispose()
    {
        _workers.ForEach(worker => worker.Dispose());
        _connection.Dispose();
        base.Dispose();
    }

    protected override void Add(int number)
    {
        Span<byte> parcel = stackalloc byte[Parcel.Size];
        Parcel.Write(parcel, ItemMark, (uint)number);
        _output.Append(_isStored ? "PUB cmp _INBOX.cmp " : "PUB cmp ").Append(TextSize).Append('\n')
            .Append(Convert.ToBase64String(parcel)).Append('\n');
        _openCount++;
    }

    protected override void Flush()
    {
        _connection.Send(_output.ToString());
        _output.Clear();

        // Only JetStream confirms messages.
        _openCount = _isStored ? _openCount : 0;
    }

    protected override void ReadReplies() => _connection.Read(answer =>
    {
        _openCount--;
        if (answer.IndexOf("\"error\""u8) >= 0)
        {
            throw new InvalidOperationException($"NATS: {Encoding.UTF8.GetString(answer)}");
        }
    });

    private void Call(string subject, string body)
    {
        _connection.Send($"PUB $JS.API.{subject} _INBOX.cmp {body.Length}\n{body}\n");
        for (_openCount++; _openCount > 0;)
        {
            ReadReplies();
        }
    }
}
