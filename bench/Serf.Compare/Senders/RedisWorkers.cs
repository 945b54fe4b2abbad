using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Compare.Broker;
using Serf.Compare.Links;
using Serf.Compare.Posix;
using Serf.Compare.Rpc;

namespace Serf.Compare.Senders;

/// <summary>Workers that share a consumer group of a Valkey or Redis stream, and acknowledge each job.</summary>
internal sealed class RedisWorkers : IDisposable
{
    // Arguments: the named pipe, the server, and the most jobs of a read. A job can name a channel for its result.
    private const string Worker = """
        use IO::Socket::INET;
        use MIME::Base64;
        use Socket qw(IPPROTO_TCP TCP_NODELAY);
        my ($path, $address, $batch) = @ARGV;
        open(my $pipe, '>', $path) or die "$path: $!";
        my $server = IO::Socket::INET->new($address) or die "$address: $!";
        setsockopt($server, IPPROTO_TCP, TCP_NODELAY, 1);
        sub next_size { <$server> =~ /(\d+)/ or die; $1 }
        sub next_string { my $size = next_size(); read $server, my $text, $size + 2; substr($text, 0, $size) }
        my $pull = "XREADGROUP GROUP all w$$ COUNT $batch BLOCK 0 STREAMS job >\r\n";
        syswrite $server, $pull;
        while (<$server>) {
            next if /^:/;
            /^\*/ or die $_;
            <$server>;
            next_string();
            for (my $left = next_size(); $left--;) {
                <$server>;
                my $id = next_string();
                <$server>;
                next_string();
                my $job = next_string();
                syswrite $pipe, encode_base64(substr($job, 0, 60), "") . "\n";
                my $result = $job =~ /^.{8}(done\d{3})/s ? "PUBLISH $1 ok\r\n" : "";
                syswrite $server, "XACK job all $id\r\n$result" . ($left ? "" : $pull);
            }
        }
        """;

    private readonly List<ChildProcess> _workers;

    public RedisWorkers(RedisCluster cluster, int count)
    {
        PipePath = cluster.PathOf("starts");
        _ = LimitedNetwork.Run("mkfifo", PipePath);
        using RedisConnection connection = cluster.Open(0);
        _ = connection.Call("XGROUP CREATE job all 0 MKSTREAM");
        string[] words = ["perl", "-e", Worker, PipePath, RedisCluster.PrimaryAddress, $"{Loads.PrefetchCount}"];
        _workers = [.. Enumerable.Range(0, count).Select(_ => ChildProcess.Start(words, "/dev/null"))];
    }

    public string PipePath { get; }

    public void Dispose() => _workers.ForEach(worker => worker.Dispose());
}
