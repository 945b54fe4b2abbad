using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Once;

/// <summary>The start of a run, or the order to forget a job.</summary>
/// <param name="Key">That of the run, or the name of the job.</param>
/// <param name="Id">The number of the run's call, or a random one for the order.</param>
/// <param name="At">In milliseconds since 1970, by this node's clock.</param>
internal sealed record OnceMark(string Key, ulong Id, long At)
{
    public string Name => OnceEnd.NameOf(Key);

    public static OnceMark Read(ref VarintReader fields) =>
        new(ByteText.FromBytes(fields.Text()), fields.Number(), (long)fields.Number(long.MaxValue / 2));

    public void Write(ByteBuffer output)
    {
        Varint.WriteText(ByteText.ToBytes(Key), output);
        Varint.Write(Id, output);
        Varint.Write((ulong)At, output);
    }
}
