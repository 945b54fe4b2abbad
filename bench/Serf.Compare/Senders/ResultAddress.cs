using System;
using System.Text;
using Serf.Compare.Rpc;

namespace Serf.Compare.Senders;

/// <summary>
/// Brokers have no results. So a job names a subject or channel of its sender, on which the worker publishes "ok".
/// </summary>
internal sealed class ResultAddress(int sender)
{
    public string Name { get; } = $"done{sender:D3}";

    public void WriteTo(Span<byte> job) => Encoding.ASCII.GetBytes(Name, job[(Parcel.NumberOffset + sizeof(int))..]);
}
