using Serf.Compare.Agents;
using Serf.Compare.Rpc;

namespace Serf.Compare.Queue;

/// <summary>Items that are sent to an agent, for the <c>one:</c> workers of its cluster.</summary>
internal sealed class AgentItems(Node sender, string pipePath) : ItemLoad(pipePath)
{
    /// <summary>The worker, in Perl. Its arguments are the named pipe, and the milliseconds of a job.</summary>
    public const string Worker = """
        open(my $pipe, '>', $ARGV[0]) or die "$ARGV[0]: $!";
        while (<STDIN>) {
            /"payload_base64":"([^"]*)"/ or die $_;
            syswrite $pipe, "$1\n";
            select(undef, undef, undef, $ARGV[1] / 1000) if $ARGV[1];
            syswrite STDOUT, "ok\n";
        }
        """;

    private readonly EventSender _sender = new(sender.Open());

    protected override int Descriptor => _sender.Descriptor;

    protected override bool CanSend => _sender.CanSend;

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
