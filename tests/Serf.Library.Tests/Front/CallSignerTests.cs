using System;
using System.Linq;
using System.Threading.Tasks;
using Serf.Cluster;
using Serf.Cluster.Signing;
using Serf.Native;
using Serf.Native.Front;
using Serf.Primitives;
using Xunit;

namespace Serf.Library.Tests.Front;

public sealed class CallSignerTests
{
    // The first key of RFC 8032.
    private const string Data = "nWGxne/9WmC6hEr0kuwsxERJxWl7MmkZcDusAxyuf2DXWpgBgrEKt9VL/tPJZAc6DuFy89qmIyWvAhpo9wdRGg==";
    private const string Key = "serf-signing-key 1 plain " + Data;

    private static readonly OutgoingEvent _job = new(ByteString.FromText("mail"), [1], Coalesce: false, Target: null);

    private readonly Clock _clock = new();

    [Fact]
    public void A_key_file_signs_as_the_rfc_shows() => Assert.Equal(
        "e5564300c360ac729086e2cc806e828a84877f1eb8e5d974d873e06522490155"
            + "5fb8821590a33bacc61e39701cf9b46bd25bf5f0595bbe24655141438e7a100b",
        Convert.ToHexStringLower(PrivateKey.Parse($"\uFEFF{Key}\r\n", "SigningKey").Sign([])));

    [Theory]
    [InlineData(Data, null, "SigningKey is not the content of a file")]
    [InlineData("serf-signing-key 1 plain mW" + "Gxne/9WmC6hEr0kuwsxERJxWl7MmkZcDusAxyuf2DXWpgBgrEKt9VL/tPJZAc6DuFy89qmIyWvAhpo9wdRGg==", null, "damaged")]
    [InlineData("serf-signing-key 1 argon2id 3 65536 " + Data, null, "has a passphrase")]
    [InlineData("serf-signing-key 2 plain " + Data, null, "newer library")]
    [InlineData(Key, "app.key", "not both")]
    [InlineData(null, Key, "a key instead of a path")]
    [InlineData(null, "/no/such/file", "SigningKeyFile cannot be read")]
    [InlineData(null, "/dev/zero", "The file of SigningKeyFile is not the content")]
    public async Task A_wrong_key_stops_the_start_and_is_not_quoted(string? key, string? file, string expected)
    {
        ArgumentException error = await Assert.ThrowsAsync<ArgumentException>(
            () => SerfCluster.StartAsync(new() { Bind = "127.0.0.1:0", SigningKey = key, SigningKeyFile = file }));

        Assert.Contains(expected, error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain(Data[10..30], error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void Equal_jobs_of_one_moment_get_different_signatures_also_from_two_instances()
    {
        CallSigner[] instances = [NewSigner(), NewSigner()];

        UserEvent[] jobs = [.. Enumerable.Range(0, 4).Select(number => Received(instances[number % 2].SignJob(_job, default)))];

        Assert.Equal(4, jobs.Select(static job => job.Signature!.Fingerprint).Distinct().Count());
        Assert.All(jobs, static job => Assert.Equal(("mail", null), (job.Name.ToString(), job.Target)));
    }

    [Fact]
    public void Signatures_follow_a_clock_that_is_set_back()
    {
        CallSigner signer = NewSigner();
        _ = signer.Sign(_job);
        _clock.Now -= TimeSpan.FromDays(1);

        Signature signature = Received(signer.Sign(_job)).Signature!;

        Assert.Equal(_clock.Now.ToUnixTimeMilliseconds(), signature.SignedAt);
        Assert.Equal(_clock.Now.AddHours(2).ToUnixTimeMilliseconds(), signature.ExpiresAt);
    }

    [Fact]
    public async Task A_test_cluster_signs_within_the_same_limits()
    {
        await using TestCluster test = new();
        ISerfCluster plain = await test.AddAsync("plain");
        test.SigningKey = Key;
        ISerfCluster signed = await test.AddAsync("signed");
        await using IAsyncDisposable worker = await plain.HandleJobsAsync("mail", static (_, _) => default);

        await plain.PublishAsync("e", new byte[9130]);
        await Assert.ThrowsAsync<ArgumentException>(() => signed.PublishAsync("e", new byte[9130]).AsTask());
        string[] ids = [await signed.SendJobAsync("mail", "same"), await signed.SendJobAsync("mail", "same")];

        Assert.NotEqual(ids[0], ids[1]);
        foreach (string id in ids)
        {
            Assert.Equal(JobStatus.Succeeded, (await signed.WaitForJobAsync(id)).Status);
        }
    }

    private static UserEvent Received(OutgoingEvent sent) => new(1, sent.Name, sent.Payload, coalesce: false);

    private CallSigner NewSigner() => new(Key, keyFile: null, TimeSpan.FromHours(2), _clock);

    private sealed class Clock : TimeProvider
    {
        public DateTimeOffset Now { get; set; } = DateTimeOffset.UtcNow;

        public override DateTimeOffset GetUtcNow() => Now;
    }
}
