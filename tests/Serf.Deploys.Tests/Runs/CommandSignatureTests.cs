using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Marks;
using Serf.Cluster.Persistence;
using Serf.Cluster.Signing;
using Serf.Deploys.Runs;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Commands;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Deploys.Tests.Runs;

/// <summary>The rules of <see cref="CommandAdmission"/> for the commands of <c>serf run</c>.</summary>
public sealed class CommandSignatureTests : ISignatureFile
{
    private const long Start = 1_800_000_000_000;
    private const long SignedAt = Start + 3_600_000;
    private const string Replayed = "the signature was used before";

    private static readonly SentCommand _command = new(1, 0, 0) { SignedAt = SignedAt, LifetimeSeconds = 60, Nodes = [1], Excluded = [2] };
    private static readonly List<Signer> _anna = [new("anna", new(SimSigner.Key))];

    private byte[] _file = [];
    private long _addedCount;
    private SignatureGate _gate;

    public CommandSignatureTests() => _gate = Open(Start);

    public long SavedCount { get; private set; }

    [Theory]
    [InlineData(-60_001, "not valid yet; by this node's clock it was signed 1m0s from now")]
    [InlineData(-60_000, null)]
    [InlineData(60_000, null)]
    [InlineData(94_000, "expired; by this node's clock it was signed 1m34s ago")]
    public void A_command_is_admitted_only_near_the_time_of_its_signing(long age, string? rejection) =>
        Assert.Equal(rejection, CommandAdmission.UseSignature(_gate, Event(), SignedAt + age).Rejection);

    [Theory]
    [InlineData(0)]
    [InlineData(-100_000)]
    public void A_signature_serves_once_even_if_its_command_was_refused(long firstAge)
    {
        _ = CommandAdmission.UseSignature(_gate, Event(), SignedAt + firstAge);
        Assert.Equal(Replayed, CommandAdmission.UseSignature(_gate, Event(), SignedAt).Rejection);

        // The same stored event, and a clock that was set back.
        _gate = Open(Start);
        Assert.Equal(Replayed, CommandAdmission.UseSignature(_gate, Event(), SignedAt).Rejection);
    }

    [Fact]
    public void An_agent_refuses_what_was_signed_before_its_start() =>
        Assert.Equal("it was signed before this agent started", CommandAdmission.UseSignature(Open(SignedAt + 1), Event(), SignedAt + 2).Rejection);

    [Theory]
    [InlineData(7_200_000, 2000, null)]
    [InlineData(7_200_000, 500, "it was signed before this agent started")]
    [InlineData(-7_200_000, 500, "it was signed before this agent started")]
    public void The_start_does_not_depend_on_the_clock_at_that_time(long clockError, long runTime, string? rejection)
    {
        SignatureGate gate = Open(SignedAt + 1000 - runTime + clockError, () => runTime);

        Assert.Equal(rejection, CommandAdmission.UseSignature(gate, Event(), SignedAt + 1000).Rejection);
    }

    [Fact]
    public void A_clock_that_is_set_back_gives_a_waiting_command_no_more_time()
    {
        long runTime = SignedAt - Start;
        SignatureGate gate = Open(Start, () => runTime);
        UserEvent command = Event();
        command.Admission = CommandAdmission.UseSignature(gate, command, SignedAt);

        runTime += 60_000;
        Assert.Null(gate.RejectionOfCommand(command, SignedAt));
        runTime++;
        Assert.Equal("the signature has expired", gate.RejectionOfCommand(command, SignedAt));
    }

    [Fact]
    public void A_new_agent_refuses_what_is_signed_ahead_of_its_clock() => Assert.StartsWith(
        "it may have been signed before", CommandAdmission.UseSignature(Open(SignedAt - 45_000), Event(), SignedAt - 44_000).Rejection, StringComparison.Ordinal);

    [Fact]
    public void A_new_agent_refuses_what_was_sent_before_it_joined_whatever_the_signers_clock_says()
    {
        ulong time = Event().LamportTime;
        string? Rejection(long openedAt, ulong contactedAt)
        {
            _file = [];
            return CommandAdmission.UseSignature(Open(openedAt), Event(), SignedAt, contactedAt).Rejection;
        }

        Assert.EndsWith("before the agent joined", Rejection(SignedAt - 500, time + 1), StringComparison.Ordinal);
        Assert.Null(Rejection(SignedAt - 500, time));
        Assert.Null(Rejection(Start, time + 1));
    }

    [Fact]
    public void A_new_agent_refuses_what_is_older_by_the_senders_clock()
    {
        string? Rejection(long sentAt, long openedAt = SignedAt - 500, ulong contactedAt = 0)
        {
            _file = [];
            UserEvent signed = Event();
            UserEvent sent = new(signed.LamportTime, signed.WireName, signed.Payload, signed.Coalesce)
            {
                Origin = signed.Origin with { SentAt = sentAt },
            };
            return CommandAdmission.UseSignature(Open(openedAt), sent, SignedAt, contactedAt).Rejection;
        }

        Assert.EndsWith("before the agent joined", Rejection(SignedAt - 600), StringComparison.Ordinal);
        Assert.Null(Rejection(SignedAt - 400));
        Assert.Null(Rejection(Start - 1, Start));
        Assert.NotNull(Rejection(Start - 1, Start, Event().LamportTime + 1));
    }

    [Fact]
    public void The_signers_of_names_cannot_run_commands()
    {
        _gate.Signers = new([new("*", ["anna:" + Convert.ToBase64String(SimSigner.Key)])]);
        Assert.Equal(SignatureGate.NoCommands, CommandAdmission.UseSignature(_gate, Event(), SignedAt).Rejection);

        _gate.Signers = new([new("run", ["anna:" + Convert.ToBase64String(SimSigner.Key)])]) { OfCommands = [new("bob", new(new byte[32]))] };
        Assert.Equal("the key is not in run_signers", CommandAdmission.UseSignature(_gate, Event(), SignedAt).Rejection);
    }

    [Fact]
    public void No_changed_command_is_admitted_or_uses_up_the_signature()
    {
        for (int bit = 0; bit < 8 * _command.WireName.Length; bit++)
        {
            byte[] name = _command.WireName.Span.ToArray();
            name[bit / 8] ^= (byte)(1 << (bit % 8));
            UserEvent changed = Event(new ByteString(name));
            Assert.True(changed.Command is null || CommandAdmission.UseSignature(_gate, changed, SignedAt).Rejection is not null, $"bit {bit}");
        }

        Assert.Equal("the signature is not valid", CommandAdmission.UseSignature(_gate, new UserEvent(1, _command.WireName, [9], false), SignedAt).Rejection);
        Assert.Equal("it is not signed", CommandAdmission.UseSignature(_gate, Event(_command.Target.AddTo(RemoteCommand.EventName)), SignedAt).Rejection);
        Assert.Null(CommandAdmission.UseSignature(_gate, Event(), SignedAt).Rejection);
    }

    [Fact]
    public void The_last_check_needs_the_disk_the_time_and_the_key()
    {
        HandlerInvocation run = new(Event(), default, Tags.Empty);
        run.Event.Admission = CommandAdmission.UseSignature(_gate, (UserEvent)run.Event, SignedAt);

        Assert.True(_gate.IsUnsaved(run));
        Assert.Null(_gate.Save());
        Assert.False(_gate.IsUnsaved(run));
        Assert.Null(_gate.RejectionOfCommand((UserEvent)run.Event, SignedAt + 60_000));
        Assert.Equal("the signature has expired", _gate.RejectionOfCommand((UserEvent)run.Event, SignedAt + 60_001));
        _gate.Signers = Signers.None;
        Assert.Equal("the key of anna was removed", _gate.RejectionOfCommand((UserEvent)run.Event, SignedAt));
    }

    [Fact]
    public void A_look_at_a_command_names_its_signer_and_does_not_use_it_up()
    {
        Assert.Equal("anna", DeployDelivery.Review(_gate, Event(), SignedAt + 1_000_000)!.Signer!.Name);
        Assert.Null(CommandAdmission.UseSignature(_gate, Event(), SignedAt).Rejection);
    }

    [Fact]
    public void After_damage_a_command_that_may_have_run_is_refused()
    {
        SignatureGate gate = new(SimSigner.Verify, new(FileContent.Lost, this, SignedAt - 120_000), this) { Signers = _gate.Signers };

        Assert.Equal(SignatureGate.Recovering, CommandAdmission.UseSignature(gate, Event(), SignedAt).Rejection);
    }

    [Fact]
    public void A_stop_needs_its_own_signature_for_that_command()
    {
        EventId id = Event().Id;
        Signature stop = _command.Sign(SignatureGate.StopOf(id), SimSigner.Key);

        Assert.All([stop, stop], signature => Assert.Equal("anna", _gate.AdmitStop(id, signature).Signer!.Name));
        Assert.Null(_gate.AdmitStop(id with { Hash = id.Hash + 1 }, stop).Signer);
        Assert.All(
            [Event().Signature!, _command.Sign(SignatureGate.RetryOf(id), SimSigner.Key), _command.Sign(SignatureGate.StopOf(id), SimSigner.OtherKey)],
            signature => Assert.Null(_gate.AdmitStop(id, signature).Signer));
    }

    long ISignatureFile.Add(ReadOnlySpan<byte> bytes, bool replaces)
    {
        _file = replaces ? [.. bytes] : [.. _file, .. bytes];
        return ++_addedCount;
    }

    string? ISignatureFile.Save()
    {
        SavedCount = _addedCount;
        return null;
    }

    private static UserEvent Event(ByteString? wireName = null) => new(1, wireName ?? _command.WireName, _command.Payload, false) { Position = 5 };

    private SignatureGate Open(long wallTime, Func<long>? runTime = null) =>
        new(SimSigner.Verify, new(new FileContent(_file), this, wallTime, runTime: runTime), this) { Signers = new([]) { OfCommands = _anna } };
}
