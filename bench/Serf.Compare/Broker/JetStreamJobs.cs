using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Compare.Links;
using Serf.Compare.Posix;
using Serf.Compare.Queue;

namespace Serf.Compare.Broker;

/// <summary>Jobs in a work-queue stream, and the workers that share its pull consumer and acknowledge each job.</summary>
internal sealed class JetStreamJobs : ItemLoad
{
    // A worker has two pulls open, so that it has jobs during a round trip. Together they are its prefetch.
    private const int PullSize = Loads.PrefetchCount / 2;

    // Arguments: the named pipe, the server, and the size of a pull. A job can name a subject for its result.
    private const string Worker = """
        use IO::Socket::INET;
        use MIME::Base64;
        use Socket qw(IPPROTO_TCP TCP_NODELAY);
        my ($path, $address, $batch) = @ARGV;
        open(my $pipe, '>', $path) or die "$path: $!";
        my $server = IO::Socket::INET->new($address) or die "$address: $!";
        setsockopt($server, IPPROTO_TCP, TCP_NODELAY, 1);
        my $pull = "PUB \$JS.API.CONSUMER.MSG.NEXT.job.all _INBOX.$$ " . length($batch) . "\r\n$batch\r\n";
        syswrite $server, qq(CONNECT {"verbose":false}\r\nSUB _INBOX.$$ 1\r\n$pull$pull);
        my $count = 0;
        while (<$server>) {
            syswrite $server, "PONG\r\n" if /^PING/;
            my ($reply, $size) = /^MSG \S+ \S+ (\S+) (\d+)/ or next;
            read $server, my $job, $size + 2;
            syswrite $pipe, encode_base64(substr($job, 0, 60), "") . "\n";
            my $result = $job =~ /^.{8}(done\d{3})/s ? "PUB $1 2\r\nok\r\n" : "";
            syswrite $server, "PUB $reply 0\r\n\r\n$result" . (++$count % $batch ? "" : $pull);
        }
        """;

    private readonly JetStreamCluster _cluster;
    private readonly JetStreamPublisher _publisher;
    private readonly List<ChildProcess> _workers = [];

    public JetStreamJobs(JetStreamCluster cluster, int workerCount)
        : base(MakePipe(cluster))
    {
        _cluster = cluster;
        _publisher = cluster.CreateStream("job", "workqueue");
        _ = cluster.Call("CONSUMER.DURABLE.CREATE.job.all", """
            {"stream_name":"job","config":{"durable_name":"all","ack_policy":"explicit","max_ack_pending":-1}}
            """);
        try
        {
            _workers.AddRange(Enumerable.Range(0, workerCount).Select(number => ChildProcess.Start(
                ["perl", "-e", Worker, PipeOf(cluster), $"{JetStreamCluster.EndpointOf(number)}", $"{PullSize}"],
                "/dev/null")));
            LimitedNetwork.Await("all workers pull", () => CounterOf("num_waiting") == 2 * workerCount);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public override bool IsConfirmed => _publisher.OpenCount == 0;

    protected override int Descriptor => _publisher.Descriptor;

    protected override bool CanSend => _publisher.CanSend;

    public static string PipeOf(JetStreamCluster cluster) => cluster.PathOf("starts");

    public override int CountOpenJobs() => CounterOf("num_ack_pending");

    public override void Dispose()
    {
        _workers.ForEach(worker => worker.Dispose());
        _publisher.Dispose();
        base.Dispose();
    }

    protected override void Add(int number) => _publisher.Add(ItemMark, number);

    protected override void Flush() => _publisher.Flush();

    protected override void ReadReplies() => _publisher.Read();

    private static string MakePipe(JetStreamCluster cluster)
    {
        _ = LimitedNetwork.Run("mkfifo", PipeOf(cluster));
        return PipeOf(cluster);
    }

    private int CounterOf(string name) => (int?)_cluster.Call("CONSUMER.INFO.job.all", "")[name]
        ?? throw new InvalidOperationException($"JetStream's consumer has no {name}.");
}
