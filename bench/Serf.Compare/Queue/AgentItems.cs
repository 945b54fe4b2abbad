using System;
using System.IO;
using Serf.Compare.Agents;
using Serf.Compare.Rpc;

namespace Serf.Compare.Queue;

/// <summary>Items that are sent to an agent, for the <c>one:</c> workers of its cluster.</summary>
/// <param name="scrambles">See <see cref="EventSender.Scrambles"/>.</param>
internal sealed class AgentItems(Node sender, string pipePath, bool scrambles = false) : ItemLoad(pipePath)
{
    /// <summary>The name of the queue. Events of other loads are no jobs.</summary>
    public const string Queue = "job";

    /// <summary>The worker, in Perl. Its arguments are the named pipe, the milliseconds of a job, and 1 if it prefetches.</summary>
    public const string Worker = """
        open(my $pipe, '>', $ARGV[0]) or die "$ARGV[0]: $!";
        while (<STDIN>) {
            /"payload_base64":"([^"]{80})/ or die $_;
            syswrite $pipe, "$1\n";
            select(undef, undef, undef, $ARGV[1] / 1000) if $ARGV[1];
            syswrite STDOUT, $ARGV[2] && /"id":"([^"]*)"/ ? "$1 ok\n" : "ok\n";
        }
        """;

    private readonly EventSender _sender = new(sender.Open()) { Name = Queue, Scrambles = scrambles };

    public override bool IsConfirmed => _sender.OpenCount == 0;

    protected override int Descriptor => _sender.Descriptor;

    protected override bool CanSend => _sender.CanSend;

    /// <summary>Creates the named pipe, and the worker's script beside it.</summary>
    /// <param name="options">What follows the queue among the worker's filters, with its comma.</param>
    /// <returns>The flags for the agent of each number: all but the first have a worker.</returns>
    public static Func<int, string[]> Install(string pipePath, int jobMilliseconds = 0, string options = "")
    {
        _ = Command.Run(TimeSpan.FromSeconds(10), "mkfifo", pipePath);
        File.WriteAllText($"{pipePath}.pl", Worker);
        int prefetches = options.Contains("prefetch", StringComparison.Ordinal) ? 1 : 0;
        string worker = $"-event-worker=one:{Queue}{options}=perl {pipePath}.pl {pipePath} {jobMilliseconds} {prefetches}";
        return number => number == 0 ? [] : [worker];
    }

    public override int CountOpenJobs()
    {
        using RpcClient client = sender.Open();
        return client.OpenJobs();
    }

    public override void Dispose()
    {
        _sender.Dispose();
        base.Dispose();
    }

    protected override void Add(int number) => _sender.Add(ItemMark, number);

    protected override void Flush()
    {
        _sender.AddRefused(ItemMark);
        _sender.Flush();
    }

    protected override void ReadReplies() => _sender.Read();
}
