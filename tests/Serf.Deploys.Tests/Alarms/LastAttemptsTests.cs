using System;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Deploys.Alarms;
using Serf.Primitives;
using Xunit;

namespace Serf.Deploys.Tests.Alarms;

public sealed class LastAttemptsTests
{
    private readonly LastAttempts _attempts = new();

    [Fact]
    public void A_file_of_version_1_opens()
    {
        byte[] file = Convert.FromHexString("0103617070070902763204616e6e61026f6b49aa83e6");

        _attempts.Load(LastAttempts.Format.Unwrap(file).Body);

        Assert.Equal(RolloutVerdict.Ok, _attempts.VerdictOf(Attempt("app", serial: 7)));
        Assert.Equal("", _attempts.VerdictOf(Attempt("app", serial: 8)));
        Assert.Equal(file, LastAttempts.Format.Wrap(_attempts.Encode()));
    }

    [Fact]
    public void A_verdict_ends_an_attempt_from_before_a_restart()
    {
        UserEvent attempt = Attempt("app", serial: 7);
        _attempts.Add(attempt);
        LastAttempts restarted = new();
        restarted.Load(_attempts.Encode());
        RolloutVerdict verdict = new(RolloutVerdict.Stopped, 0, 1, 1, [], []);

        restarted.Close(
            new UserEvent(11, ClosingEvent.EventName, null, coalesce: false),
            new ClosingEvent(new(10, 1), attempt.Name, IsCommand: true, [], "", verdict) { Label = "v2" });

        Assert.Equal(RolloutVerdict.Stopped, restarted.VerdictOf(attempt));
    }

    [Fact]
    public void A_name_that_cannot_be_kept_takes_no_room_in_the_file()
    {
        _attempts.Add(Attempt(new string('a', 65), serial: 7));

        Assert.Empty(_attempts.Encode());
    }

    private static UserEvent Attempt(string name, ulong serial)
    {
        EventTarget target = EventTarget.Of([], []).With(new KeepMark(KeepStep.Attempt, serial))
            .With(new KeptDetails { Label = "v2" }).With(new RemoteCommand(60));
        return new(9, target.AddTo(ByteString.FromText(name)), "true"u8.ToArray(), coalesce: false);
    }
}
