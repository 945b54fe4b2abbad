using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Signing;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Jobs.Tests.WorkQueue;

public sealed class PackedEventTests
{
    // From RFC 8032.
    private const string PublicKey = "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a";

    private static readonly ByteString _name = ByteString.FromText("mail");

    [Fact]
    public void Each_job_keeps_its_own_event_whatever_has_come_before_it()
    {
        ByteString[] names =
        [
            _name, new SenderMark(1).AddTo(_name.Span), new SenderMark(2).AddTo(_name.Span), Signed(1), Signed(2),
            Targeted("a"), Targeted("b"),
        ];
        Signer signer = Signer.Of("ci:" + Convert.ToBase64String(Convert.FromHexString(PublicKey)));
        Random random = new(1);
        JobTable table = new(Limits.JobRoomMax);
        JobQueue queue = table.QueueOf(_name)!;
        for (ulong time = 1; time < 5000; time++)
        {
            UserEvent sent = new(time, names[random.Next(names.Length)], IsRare() ? null : [(byte)time], IsRare())
            {
                Sender = ByteString.FromText(IsRare() ? "a" : "b"),
                Origin = new EventOrigin(Sender: 7, (long)time, time - 1, Lifetime: IsRare() ? (uint)time : 0)
                {
                    FirstTime = IsRare() ? time + 1 : 0,
                    Class = IsRare() ? EventClass.Job : EventClass.Unknown,
                },
                AcceptedAt = IsRare() ? (long)time : 0,
                Position = time,
            };
            if (sent.Signature is { } signature && !IsRare())
            {
                sent.Admission = new Admission(IsRare() ? null : signer, IsRare() ? "no" : null, Validity.Of(signature), (long)time);
            }

            JobArrival arrival = new((long)time, IsRare() ? Instant.LongAgo : new Instant(5), new Instant(random.Next()));
            Job job = new(sent, queue, arrival);
            table.Link(job);

            Assert.Equal(arrival, job.Packed.Arrival);
            Assert.Equal(FactsOf(sent), FactsOf(job.Event));
            Assert.Equal(
                ($"{sent.Target}", sent.Signature is not null, sent.ExpiresAt), ($"{job.Target}", job.IsSigned, job.ExpiresAt));
            Assert.Equal(TimeSpan.FromSeconds(sent.Origin.Lifetime), job.Lifetime);
            Assert.Equal(Job.JobOverhead + sent.WireName.Length + (sent.Payload?.Length ?? 0), job.Size);
        }

        table.Verify();

        bool IsRare() => random.Next(8) == 0;
    }

    [Fact]
    public void A_waiting_job_is_one_small_entry_beside_its_payload()
    {
        JobTable table = new(Limits.JobRoomMax);
        JobQueue queue = table.QueueOf(_name)!;
        List<UserEvent> events =
            [.. Enumerable.Range(1, 10_000).Select(time => new UserEvent((ulong)time, Signed(time), [], coalesce: false))];

        long before = GC.GetAllocatedBytesForCurrentThread();
        events.ForEach(one => table.Link(new Job(one, queue, arrival: default)));
        long allocated = GC.GetAllocatedBytesForCurrentThread() - before;

        Assert.InRange(allocated / events.Count, 1, Signature.SizeInName + 120);
        Assert.Single(queue.Open.Select(job => job.Packed.Page.Template).Distinct());
    }

    private static object?[] FactsOf(UserEvent one) =>
    [
        one.Id, one.WireName, one.Name, one.Payload, one.Coalesce, one.Sender, one.Origin, one.AcceptedAt, one.Position,
        one.Admission, one.Signature?.Fingerprint, $"{one.Target}",
    ];

    private static ByteString Signed(int number) =>
        Signature.Read([.. Enumerable.Repeat((byte)number, Signature.Size)])!.AddTo(_name);

    private static ByteString Targeted(string node) => new EventTarget([ByteString.FromText(node)], Tags.Empty).AddTo(_name);
}
