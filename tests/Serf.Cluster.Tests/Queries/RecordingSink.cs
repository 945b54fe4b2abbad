using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Queries;
using Serf.Primitives;
using Serf.Primitives.Text;
using Xunit;

namespace Serf.Cluster.Tests.Queries;

/// <summary>The responses to one query, in the order of their arrival.</summary>
internal sealed class RecordingSink : IQuerySink
{
    public List<string> Lines { get; } = [];

    public bool IsEnded { get; private set; }

    public IEnumerable<string> Acks => Lines.Where(line => line.StartsWith("ack ")).Select(line => line[4..]).Order();

    public IEnumerable<string> Answers => Lines.Where(line => line.Contains('=')).Order();

    public void Acked(ByteString name)
    {
        Assert.False(IsEnded);
        Lines.Add("ack " + name);
    }

    public void Answered(ByteString name, byte[]? payload)
    {
        Assert.False(IsEnded);
        Lines.Add(name + "=" + (payload is null ? "nil" : ByteText.FromBytes(payload)));
    }

    public void Ended()
    {
        Assert.False(IsEnded);
        IsEnded = true;
    }
}
