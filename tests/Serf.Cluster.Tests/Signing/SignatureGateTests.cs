using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Security.Cryptography;
using Serf.Cluster.Handlers;
using Serf.Cluster.Persistence;
using Serf.Cluster.Signing;
using Serf.Cluster.Store;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Signing;

/// <summary>The rules around signatures. A keyed hash takes the place of Ed25519, which the black-box tests use.</summary>
public sealed class SignatureGateTests : ISignatureFile
{
    private const long Start = 1_800_000_000_000;
    private const long Minute = 60_000;
    private static readonly byte[] _anna = [.. Enumerable.Repeat((byte)1, 32)];
    private static readonly byte[] _bob = [.. Enumerable.Repeat((byte)2, 32)];

    private byte[] _file = [];
    private long _addedCount;
    private long _microseconds;
    private long _runTime;
    private SignatureGate _gate;

    public SignatureGateTests() => _gate = Open();

    public long SavedCount { get; private set; }

    [Fact]
    public void A_signature_takes_at_most_80_bytes_and_leaves_name_and_target_readable()
    {
        EventTarget target = new([Text("web1")], Tags.Empty);
        UserEvent userEvent = Event("deploy", target: target);

        Assert.Equal(78, userEvent.WireName.Length - target.AddTo(Text("deploy")).Length);
        Assert.Equal(("deploy", "web1"), (userEvent.Name.ToString(), userEvent.Target!.ToString()));
        Assert.Equal(target.AddTo(Text("deploy")), userEvent.MergeName);
    }

    [Fact]
    public void Each_changed_bit_of_name_signature_or_target_is_refused()
    {
        UserEvent signed = Event("deploy", target: new([Text("web1")], Tags.Empty));
        _gate.Signers = Of(("*", _anna));
        for (int bit = 0; bit < 8 * signed.WireName.Length; bit++)
        {
            byte[] name = signed.WireName.Span.ToArray();
            name[bit / 8] ^= (byte)(1 << (bit % 8));
            Assert.NotNull(_gate.Admit(new UserEvent(1, new ByteString(name), signed.Payload, false), Start)!.Rejection);
        }

        ByteString untargeted = signed.Signature!.AddTo(signed.Name);
        Assert.NotNull(_gate.Admit(new UserEvent(1, untargeted, signed.Payload, false), Start)!.Rejection);
        Assert.Null(_gate.Admit(signed, Start)!.Rejection);
    }

    [Theory]
    [InlineData("dep\0loy")]
    [InlineData("deploy\n")]
    [InlineData("deploy\nx")]
    public void A_name_that_a_shell_could_take_for_another_is_refused(string name)
    {
        Assert.NotNull(_gate.Admit(new UserEvent(1, Text(name), null, false), Start)!.Rejection);
        _gate.Signers = Of(("deploy", _bob), ("*", _anna));
        Assert.NotNull(_gate.Admit(Event(name), Start)!.Rejection);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_client_learns_that_an_admitted_event_is_no_longer_valid(bool isInMemory)
    {
        UserEvent userEvent = Event("deploy", position: 5);
        Admission? admission = _gate.Admit(userEvent, Start);
        userEvent.Admission = isInMemory ? admission : null;

        Assert.Null(_gate.Review(userEvent, Start)!.Rejection);
        Assert.Equal("the signature has expired", _gate.Review(userEvent, Start + (8 * 24 * 60 * Minute))!.Rejection);
        _gate.Signers = Of(("deploy", _bob));
        Assert.NotNull(_gate.Review(userEvent, Start)!.Rejection);
    }

    [Fact]
    public void A_retry_waits_for_the_disk_if_its_event_was_admitted_after_it()
    {
        Admission? retry = _gate.Admit(Event("deploy"), Start);
        _gate.Save();
        UserEvent userEvent = Event("deploy");
        userEvent.Admission = _gate.Admit(userEvent, Start);

        Assert.True(_gate.IsUnsaved(new(userEvent, default, Tags.Empty) { IsRepeat = true, Retry = retry }));
    }

    [Fact]
    public void A_client_that_reads_the_store_learns_of_an_expired_copy()
    {
        UserEvent copy = Event("deploy", position: 5);
        Assert.Equal("the signature has expired", _gate.Review(copy, Start + (8 * 24 * 60 * Minute))!.Rejection);
    }

    [Fact]
    public void The_signature_of_an_event_is_not_valid_for_a_query()
    {
        UserEvent userEvent = Event("deploy");
        QueryEvent query = new(1, 1, userEvent.Name, userEvent.Payload, default, default, 0, default) { Signature = userEvent.Signature };
        Assert.Equal("the signature is not valid", _gate.Admit(query, default, Start)!.Rejection);
    }

    [Theory]
    [InlineData("db-backup", "bob")]
    [InlineData("db-restore", "anna")]
    [InlineData("db-main-stop", "anna")]
    [InlineData("db", null)]
    public void A_name_has_the_signers_of_its_own_entry_or_of_the_longest_prefix(string name, string? signer) =>
        Assert.Equal(signer, Of(("db-*", _bob), ("db-main-*", _anna), ("db-restore", _anna)).Of(Text(name))?.Single().Name);

    [Theory]
    [InlineData(-9, true)]
    [InlineData(-11, false)]
    [InlineData((7 * 24 * 60) - 1, true)]
    [InlineData((7 * 24 * 60) + 1, false)]
    public void An_event_may_arrive_from_ten_minutes_before_its_time_until_its_limit(int minutes, bool isAdmitted) =>
        Assert.Equal(isAdmitted, _gate.Admit(Event("deploy"), Start + (minutes * Minute))!.Rejection is null);

    [Fact]
    public void Only_the_same_stored_event_is_admitted_again_after_a_restart()
    {
        UserEvent stored = Event("deploy", position: 5);
        UserEvent live = Event("deploy");
        Assert.All([stored, live], userEvent => Assert.Null(_gate.Admit(userEvent, Start)!.Rejection));

        _gate = Open();
        Assert.Null(_gate.Admit(Event("deploy"), Start)!.Rejection);
        _gate = Open();

        Assert.Null(_gate.Admit(stored, Start)!.Rejection);
        stored.Position = 6;
        Assert.All([stored, live], userEvent => Assert.Equal("the signature was used before", _gate.Admit(userEvent, Start)!.Rejection));
    }

    [Fact]
    public void A_signature_that_was_forgotten_for_lack_of_room_stays_refused()
    {
        _gate = Open(countMax: 8);
        UserEvent[] events = [.. Enumerable.Range(0, 50).Select(_ => Event("deploy"))];
        Assert.All(events, userEvent => Assert.Null(_gate.Admit(userEvent, Start)!.Rejection));
        Assert.InRange(_file.Length, 1, 10 * UsedSignatures.RecordSize);

        _gate = Open(countMax: 8);
        Assert.All(events, userEvent => Assert.NotNull(_gate.Admit(userEvent, Start)!.Rejection));
    }

    [Fact]
    public void A_run_waits_for_the_disk_and_is_checked_again_before_it_begins()
    {
        UserEvent userEvent = Event("deploy");
        userEvent.Admission = _gate.Admit(userEvent, Start);
        HandlerInvocation run = new(userEvent, default, Tags.Empty);
        Assert.True(_gate.IsUnsaved(run));
        _gate.Save();
        Assert.False(_gate.IsUnsaved(run));

        Assert.Null(_gate.RejectionOf(run, Start));
        Assert.Equal("the signature has expired", _gate.RejectionOf(run, Start + (8 * 24 * 60 * Minute)));
        _gate.Signers = Of(("deploy", _bob));
        Assert.Equal("the key of anna was removed", _gate.RejectionOf(run, Start));
    }

    [Theory]
    [InlineData(-60)]
    [InlineData(9 * 24 * 60)]
    public void A_stored_event_that_came_at_a_wrong_clock_may_run_when_the_clock_is_right(int minutesAhead)
    {
        long wrongTime = Start + (minutesAhead * Minute);
        UserEvent userEvent = Event("deploy", position: 5);
        HandlerInvocation run = new(userEvent, default, Tags.Empty);
        for (int life = 0; life < 2; life++)
        {
            _gate = Open(new FileContent(_file), wrongTime);
            userEvent.Admission = _gate.Admit(userEvent, wrongTime);

            Assert.True(userEvent.Admission is { IsInDoubt: true, Rejection: not null });
            Assert.NotNull(_gate.RejectionOf(run, wrongTime));
            Assert.Null(_gate.RejectionOf(run, Start));
        }

        userEvent.Position = 6;
        Assert.True(_gate.Admit(userEvent, wrongTime) is { IsInDoubt: false, Rejection: SignatureGate.Replayed });
    }

    [Fact]
    public void An_event_whose_signature_may_have_been_lost_does_not_wait_for_the_clock()
    {
        _gate = Open(FileContent.Lost, Start - (60 * Minute));

        Assert.True(_gate.Admit(Event("deploy", position: 5), Start - (60 * Minute)) is { IsInDoubt: false, Rejection: not null });
    }

    [Fact]
    public void Only_a_short_signature_is_forgotten_and_only_when_the_monotonic_clock_agrees_that_it_has_expired()
    {
        const long Month = 30 * 24 * 60 * Minute;
        UserEvent used = Event("deploy", limit: Signature.RequestLimit);
        UserEvent renewable = Event("deploy");
        Assert.Null(_gate.Admit(renewable, Start)!.Rejection);
        Assert.Null(_gate.Admit(used, Start)!.Rejection);
        _microseconds = Month * 1000;

        // The first signature of an agent rewrites the file.
        _gate = Open(new FileContent(_file), Start + Month);
        Assert.Null(_gate.Admit(Event("deploy"), Start + Month)!.Rejection);
        Assert.Equal(SignatureGate.Replayed, _gate.Admit(used, Start)!.Rejection);

        _gate = Open();
        _runTime = Month;
        Assert.Null(_gate.Admit(Event("deploy"), Start + Month)!.Rejection);
        Assert.Null(_gate.Used.Find(used.Signature!));
        Assert.NotNull(_gate.Used.Find(renewable.Signature!));
    }

    [Fact]
    public void A_verification_ahead_holds_only_for_its_event_and_its_keys()
    {
        (UserEvent first, UserEvent second) = (Event("deploy", position: 1), Event("deploy", position: 2));
        UserEvent replay = new(2, first.WireName, first.Payload, false) { Position = 3 };
        Array.ForEach([first, second, replay], _gate.VerifyAhead);
        Assert.Empty(_file);

        Assert.Null(_gate.AdmitArrival(new UserEvent(1, first.WireName, [9], false), Start)!.Signer);
        Assert.Null(_gate.AdmitArrival(first, Start)!.Rejection);
        Assert.Equal(SignatureGate.Replayed, _gate.AdmitArrival(replay, Start)!.Rejection);
        _gate.Signers = Of(("deploy", _bob));
        Assert.Null(_gate.AdmitArrival(second, Start)!.Signer);
    }

    [Fact]
    public void A_job_that_arrives_before_its_queue_is_no_replay_when_a_table_brings_it_again()
    {
        UserEvent signed = Event("deploy", position: 1);
        UserEvent live = new(1, signed.WireName, signed.Payload, false) { Position = 1, Origin = new() { Class = EventClass.Job } };
        _gate.LacksQueue = static _ => true;
        Assert.Null(_gate.AdmitArrival(live, Start)!.Rejection);

        Assert.Null(RejectionOfJob(time: 1));
        Assert.Equal(SignatureGate.Replayed, RejectionOfJob(time: 2));

        string? RejectionOfJob(ulong time) =>
            _gate.AdmitJob(new(time, signed.WireName, signed.Payload, false), retry: default, Start).Admission!.Rejection;
    }

    [Fact]
    public void A_start_records_the_signatures_that_a_crash_has_lost()
    {
        (UserEvent saved, UserEvent lost) = (Event("deploy", position: 1), Event("deploy", position: 3));
        UserEvent forged = new(2, lost.WireName, [9], false) { Position = 2 };
        UserEvent replay = new(4, saved.WireName, saved.Payload, false) { Position = 4 };
        Assert.Null(_gate.Admit(saved, Start)!.Rejection);

        _gate = Open();
        Array.ForEach([saved, forged, lost, replay], stored => _gate.Recover(stored, Start));

        Assert.Equal(3UL, Open().Used.Find(lost.Signature!));
        Assert.Null(Open().Admit(lost, Start)!.Rejection);
    }

    [Fact]
    public void All_jobs_keep_their_signatures()
    {
        _gate = Open(countMax: 16);
        UserEvent[] jobs = [.. Enumerable.Range(0, 50).Select(index => Event("deploy", position: (ulong)index))];
        _gate.KeepSignaturesOf(() => jobs);
        Assert.All(jobs, job => Assert.Null(_gate.Admit(job, Start)!.Rejection));

        _gate = Open(countMax: 16);
        Assert.All(jobs, job => Assert.Null(_gate.Admit(job, Start)!.Rejection));
        Array.ForEach(jobs, static job => job.Position += 100);
        Assert.All(jobs, job => Assert.NotNull(_gate.Admit(job, Start)!.Rejection));
    }

    [Fact]
    public void Stored_events_stay_accepted_at_a_bit_each_until_the_store_drops_them()
    {
        ulong first = 0;
        UserEvent[] events = AdmitBacklog(640, () => first);
        Assert.InRange(_file.Length, 1, (17 + 10) * UsedSignatures.RecordSize);
        SignatureGate restarted = Open(countMax: 16);
        Assert.All(events, stored => Assert.Null(restarted.Admit(stored, Start)!.Rejection));
        Assert.All(events, stored => Assert.NotNull(restarted.Admit(CopyOf(stored, 1000), Start)!.Rejection));

        // A waiting event has become a job, which outlives it.
        _gate.KeepSignaturesOf(() => [events[0]]);
        first = 640;
        Assert.All(new int[20], _ => Assert.Null(_gate.Admit(Event("deploy"), Start)!.Rejection));
        Assert.InRange(_file.Length, 1, 17 * UsedSignatures.RecordSize);
        Assert.Null(Open().Admit(events[0], Start)!.Rejection);
    }

    [Theory]
    [InlineData(10)]
    [InlineData(99)]
    public void A_replay_gains_nothing_from_a_position_that_a_damaged_store_uses_again(ulong end)
    {
        UserEvent[] events = AdmitBacklog(100, () => 0);
        Open(countMax: 16).Used.FollowStore(() => 0, end, Start);
        _gate = Open(countMax: 16);
        _gate.Used.FollowStore(() => 0, end + 1, Start);
        Assert.All(new int[40], _ => Assert.Null(_gate.Admit(Event("deploy"), Start)!.Rejection));

        Assert.NotNull(_gate.Admit(CopyOf(events[0], end), Start)!.Rejection);
        Assert.Null(_gate.Admit(events[end - 1], Start)!.Rejection);
    }

    [Fact]
    public void A_job_from_a_table_stays_accepted_for_other_handlers_while_its_event_is_stored()
    {
        UserEvent job = Event("deploy");
        Assert.Null(_gate.AdmitJob(job, retry: default, Start).Admission!.Rejection);
        Assert.Null(_gate.AdmitArrival(CopyOf(job, 500), Start)!.Rejection);

        AdmitBacklog(100, () => 0);

        Assert.Null(Open().Admit(CopyOf(job, 500), Start)!.Rejection);
    }

    [Fact]
    public void The_bits_of_release_1_23_are_read()
    {
        byte[] body = Convert.FromHexString(
            "0000000000000000" + "4000000000000000" + "0500000000000000" + "0000000000000000" + "FFFFFFFFFFFFFFFF");
        SignatureFormat format = new();
        UsedSignatures used = new(format.Unwrap(format.Wrap(body)), this, Start);

        Assert.Equal([64, 66], Enumerable.Range(0, 200).Where(position => used.WasAcceptedAt((ulong)position)));
    }

    [Fact]
    public void A_job_that_comes_after_a_flood_of_another_name_may_run_also_after_a_restart()
    {
        _gate = Open(countMax: 8);
        _gate.Signers = Of(("*", _anna));
        UserEvent job = Event("deploy");
        UserEvent[] flood = [.. Enumerable.Range(0, 50).Select(_ => Event("tick"))];
        Assert.All(flood, tick => Assert.Null(_gate.Admit(tick, Start)!.Rejection));
        Assert.Equal(SignatureGate.BelowFloor, _gate.Admit(flood[0], Start)!.Rejection);
        _gate.KeepSignaturesOf(() => [job]);
        _gate.OnJobFetched(job, Start);

        job.Admission = null;
        Assert.Null(Open(countMax: 8).AdmitJob(job, retry: default, Start).Admission!.Rejection);
    }

    [Fact]
    public void A_job_with_a_changed_time_does_not_bring_back_a_forgotten_signature()
    {
        _gate = Open(countMax: 8);
        UserEvent old = Event("deploy", position: 5);
        Flood();
        Signature changed = Signature.Read([.. Event("deploy").Signature!.Bytes[..^64], .. old.Signature!.Proof])!;
        _gate.KeepSignaturesOf(() => [new UserEvent(1, changed.AddTo(old.Name), null, false) { Position = 5 }]);
        Flood();

        Assert.Equal(SignatureGate.Replayed, _gate.Admit(old, Start)!.Rejection);

        void Flood() => Assert.All(new int[20], _ => Assert.Null(_gate.Admit(Event("deploy"), Start)!.Rejection));
    }

    [Theory]
    [InlineData(24, false, true)]
    [InlineData(2, false, false)]
    [InlineData(2, true, true)]
    public void A_job_is_renewable_with_a_default_limit_or_from_the_library(int hours, bool isMarked, bool isRenewable)
    {
        ByteString name = Event("deploy", limit: TimeSpan.FromHours(hours)).WireName;
        UserEvent job = new(1, isMarked ? new SenderMark(1).AddTo(name.Span) : name, null, false);

        Assert.Equal(isRenewable, SignatureLimit.IsRenewable(job));
    }

    [Fact]
    public void A_floor_that_two_fast_clocks_have_agreed_on_follows_the_correction()
    {
        const long Error = 120 * Minute;
        _gate = Open(FileContent.Lost, Start + Error);
        _runTime = 10 * Minute;
        _microseconds = (Error + _runTime) * 1000;
        Assert.Null(_gate.Admit(Event("deploy"), Start + Error + _runTime)!.Rejection);

        _microseconds = 0;
        Assert.NotNull(_gate.Admit(Event("deploy"), Start + _runTime)!.Rejection);
        _microseconds = _runTime * 1000;
        Assert.Null(_gate.Admit(Event("deploy"), Start + _runTime)!.Rejection);
    }

    [Fact]
    public void Without_a_disk_the_floor_is_the_start_by_the_corrected_clock()
    {
        UsedSignatures used = new(FileContent.Missing, null, Start + (120 * Minute), runTime: () => Minute);

        Assert.Equal(Start, used.FloorAt(Start + Minute));
    }

    [Fact]
    public void A_file_of_version_1_opens()
    {
        byte[] content = File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "Signatures/version1/signatures"));
        UsedSignatures used = new(new SignatureFormat().Unwrap(content), this, Start);

        Assert.Equal((1000L, 7UL), (used.FloorAt(Start), used.Find(Signature.Read([.. Enumerable.Repeat((byte)1, Signature.Size)])!)));
    }

    [Fact]
    public void No_flipped_bit_lets_a_signature_be_used_again_even_after_another_restart()
    {
        // The signer's clock is ahead.
        _microseconds = 9 * Minute * 1000;
        UserEvent used = Event("deploy");
        Assert.Null(_gate.Admit(used, Start)!.Rejection);
        SignatureFormat format = new();
        byte[] whole = format.Wrap(_file);

        for (int bit = 0; bit < 8 * whole.Length; bit++)
        {
            byte[] flipped = [.. whole];
            flipped[bit / 8] ^= (byte)(1 << (bit % 8));
            _file = [];
            _ = new UsedSignatures(format.Unwrap(flipped), this, Start);

            Assert.NotNull(Open().Admit(used, Start)!.Rejection);
        }

        _microseconds = 10 * Minute * 1000;
        _gate = Open();
        _runTime = 10 * Minute;
        Assert.Null(_gate.Admit(Event("deploy"), Start + _runTime)!.Rejection);
    }

    [Theory]
    [InlineData(24 * 60, true)]
    [InlineData(24 * 60, false)]
    [InlineData(-24 * 60, true)]
    [InlineData(-24 * 60, false)]
    public void The_refusal_after_damage_lasts_ten_minutes_whatever_the_clock_said(int minutesAhead, bool restarts)
    {
        UserEvent lost = Event("deploy");
        long wrongTime = Start + (minutesAhead * Minute);
        _gate = Open(FileContent.Lost, wrongTime);

        // A node records a command also if it refuses it.
        _gate.Used.Add(Event("deploy").Signature!, lost.Name, EventStore.NoPosition, wrongTime);
        if (restarts)
        {
            _gate = Open();
        }

        Assert.Equal(SignatureGate.Recovering, _gate.Admit(lost, Start)!.Rejection);

        _runTime = 10 * Minute;
        _microseconds = 10 * Minute * 1000;
        Assert.NotNull(_gate.Admit(lost, Start + _runTime)!.Rejection);
        Assert.Null(_gate.Admit(Event("deploy"), Start + _runTime)!.Rejection);

        // That signature has confirmed the clock, so a restart costs no further wait.
        _gate = Open(new FileContent(_file), Start + _runTime);
        Assert.Null(_gate.Admit(Event("deploy"), Start + (10 * Minute))!.Rejection);
        Assert.Equal(SignatureGate.BelowFloor, _gate.Admit(lost, Start + (10 * Minute))!.Rejection);
    }

    [Fact]
    public void A_stored_floor_that_is_a_day_ahead_refuses_for_ten_minutes()
    {
        _file = BitConverter.GetBytes(Start + (24 * 60 * Minute));
        _gate = Open();
        Assert.Equal(SignatureGate.Recovering, _gate.Admit(Event("deploy"), Start)!.Rejection);

        _runTime = 10 * Minute;
        _microseconds = 10 * Minute * 1000;
        Assert.Null(_gate.Admit(Event("deploy"), Start + _runTime)!.Rejection);
    }

    [Theory]
    [InlineData("anna:AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE=", true)]
    [InlineData("anna:ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEB anna@host", true)]
    [InlineData("AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE=", false)]
    [InlineData("anna:ssh-ed25519\t AAAAC3NzaC1lZDI1NTE5AAAAIAEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEB\tanna", true)]
    [InlineData("anna:restrict ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEB", false)]
    [InlineData("anna: ", false)]
    [InlineData("anna:AQEB", false)]
    public void A_signer_has_a_name_and_a_plain_or_an_OpenSSH_key(string text, bool isValid) =>
        Assert.Equal(isValid ? new Signer("anna", new ByteString(_anna)) : null, Signer.Parse(text, out _));

    [Theory]
    [InlineData("Zo\u00eb:KEY", "")]
    [InlineData("Anna Smith:KEY", "")]
    [InlineData("KEY", "expected \"NAME:KEY\"")]
    [InlineData("anna :KEY", "the name \"anna \" has surrounding whitespace or control characters")]
    [InlineData("an\u202ena:KEY", "the name \"an\\u202ena\" has surrounding whitespace or control characters")]
    [InlineData("KEYKEY:KEY", "the name before the colon is longer than 64 bytes")]
    [InlineData("bob:ssh-rsa KEY bob@desk", "the key of bob has the unsupported type \"ssh-rsa\"")]
    [InlineData("bob:sk-ssh-ed25519@openssh.com KEY", "the key of bob has the unsupported type \"sk-ssh-ed25519@openssh.com\"")]
    [InlineData("bob:restrict ssh-ed25519 KEY", "the key of bob has options before its type")]
    [InlineData("bob:KEYKEY", "the key of bob is not valid")]
    public void A_wrong_signer_is_explained_without_its_key(string text, string expected)
    {
        string key = Convert.ToBase64String(_anna);
        Signer? signer = Signer.Parse(text.Replace("KEY", key, StringComparison.Ordinal), out string fault);

        Assert.Equal((expected.Length == 0, expected), (signer is not null, fault.Split(": ")[0]));
        Assert.DoesNotContain(key, fault, StringComparison.Ordinal);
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

    private static ByteString Text(string text) => ByteString.FromText(text);

    private static Signers Of(params (string Name, byte[] Key)[] entries) => new(entries.Select(entry =>
        KeyValuePair.Create(entry.Name, (List<string>)[$"{(entry.Key == _anna ? "anna" : "bob")}:{Convert.ToBase64String(entry.Key)}"])));

    private static UserEvent CopyOf(UserEvent signed, ulong position) =>
        new(signed.LamportTime, signed.WireName, signed.Payload, false) { Position = position };

    private UserEvent[] AdmitBacklog(int count, Func<ulong> first)
    {
        _gate = Open(countMax: 16);
        _gate.Used.FollowStore(first, end: 1000, Start);
        UserEvent[] events = [.. Enumerable.Range(0, count).Select(index => Event("deploy", position: (ulong)index))];
        Assert.All(events, stored => Assert.Null(_gate.Admit(stored, Start)!.Rejection));
        return events;
    }

    private SignatureGate Open(int countMax = 1000) => Open(new FileContent(_file), Start, countMax);

    private SignatureGate Open(FileContent content, long wallTime, int countMax = 1000)
    {
        _runTime = 0;
        return new(
            (key, message, proof) => proof.SequenceEqual(HMACSHA512.HashData(key, message)),
            new UsedSignatures(content, this, wallTime, countMax, () => _runTime),
            this)
        {
            Signers = Of(("deploy", _anna)),
        };
    }

    private UserEvent Event(
        string name, EventTarget? target = null, ulong position = EventStore.NoPosition, TimeSpan? limit = null)
    {
        SignedContent content = new(SignedKind.Event, Text(name), target?.Bytes ?? default, [1, 2]);
        ByteString signed = Signature.Make(
            content, (Start * 1000) + (_microseconds += 1000), limit ?? TimeSpan.FromDays(7), _anna,
            message => HMACSHA512.HashData(_anna, message)).AddTo(content.Name);
        return new UserEvent(1, target?.AddTo(signed) ?? signed, content.Payload, false) { Position = position };
    }
}
