using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Server;
using Xunit;

namespace Serf.Core.Tests.Rpc;

public sealed class TokenGuardTests
{
    private readonly TokenGuard _guard = new();
    private int _guessCount;

    [Fact]
    public void A_few_wrong_tokens_cost_nothing_and_the_next_ones_wait()
    {
        for (int index = 1; index < TokenGuard.MissCountMax; index++)
        {
            Assert.False(_guard.Missed(Guess(), At(0)));
            Assert.Equal(At(0), _guard.Admission(At(0)));
        }

        Assert.True(_guard.Missed(Guess(), At(0)));
        Assert.Equal(At(1), _guard.Admission(At(0)));
        Assert.False(_guard.Missed(Guess(), At(0)));
    }

    [Fact]
    public void Somebody_who_errs_once_in_a_while_never_waits()
    {
        for (int second = 0; second < 10_000; second += 2)
        {
            Assert.Equal(At(second), _guard.Admission(At(second)));
            Assert.False(_guard.Missed(Guess(), At(second)));
        }
    }

    [Fact]
    public void Soon_after_the_last_guess_nobody_waits()
    {
        for (int index = 0; index < 100_000; index++)
        {
            _guard.Missed(Guess(), At(0));
        }

        Assert.Equal(At(1.5), _guard.Admission(At(0.5)));
        Assert.Equal(At(1), _guard.Admission(At(1)));
        Assert.True(_guard.Missed(Guess(), At(1)));
        for (int index = 1; index <= TokenGuard.MissCountMax; index++)
        {
            Assert.Equal(At(1_000_000), _guard.Admission(At(1_000_000)));
            Assert.Equal(index == TokenGuard.MissCountMax, _guard.Missed(Guess(), At(1_000_000)));
        }
    }

    [Fact]
    public void Clients_with_outdated_tokens_delay_nobody()
    {
        for (int index = 0; index < 10_000; index++)
        {
            Assert.False(_guard.Missed(index % 2 == 0 ? "old"u8 : "older"u8, At(0)));
        }

        Assert.Equal(At(0), _guard.Admission(At(0)));
    }

    private byte[] Guess() => ByteText.ToBytes($"guess{_guessCount++}");

    private static Instant At(double seconds) => new((long)(seconds * 1e9));
}
