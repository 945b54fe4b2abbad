using System;
using System.Buffers.Text;
using System.Collections.Generic;
using System.Text;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Deploys;
using Serf.Deploys.Records;
using Serf.Deploys.Rollouts;
using Serf.Deploys.Turns;
using Serf.Fuzz.Engine;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Fuzz.Targets;

/// <summary>
/// What rollouts read from others: a plan or details, as they travel and inside their base64, a node's answer with its
/// record or its claims, and <c>-resume</c>. Each reader gets each input, and what it accepts can be written and read
/// again.
/// </summary>
internal sealed class RolloutTarget : FuzzTarget
{
    private static readonly BatchPlan _plan = new(3, new HealthWait("true", NodeReturn.Reboot, TimeSpan.FromMinutes(1)));

    public static UserEvent Batch => new(
        7, new EventTarget([], Tags.Empty).ForBatch([], new(5, 9), _plan).AddTo(ByteString.FromText("deploy")), [1], false);

    public override IEnumerable<byte[]> Seeds()
    {
        RunMark mark = RunMark.Of(Batch);
        RunRecord record = new(mark, RecordState.Failed, "exit status 1") { Output = [1, 2], HasReturned = true };
        yield return _plan.TagValue.Span.ToArray();
        yield return Base64Url.DecodeFromUtf8(_plan.TagValue.Span[2..]);
        yield return Base64Url.DecodeFromUtf8(new KeptDetails { Label = "v1", Health = _plan.Health }.TagValue.Span[2..]);
        yield return new RecordAnswer(record) { Accepted = mark, Seen = mark, Boot = "b", KeptSerial = 4 }.ToResult().Output;
        yield return Encoding.ASCII.GetBytes(new ResumeState(5, 6, [new(0, 8)], [mark.Event]).ToString());

        TurnClaim claim = new(TurnKind.Deploy, Batch.Name, "v1", TurnStage.Waiting)
        {
            Target = EventTarget.Of([], [new(ByteString.FromText("role"), ByteString.FromText("web"))]),
            Signer = "anna",
            WaitsFor = "bob",
        };
        yield return claim.ToBytes();
        yield return new TurnAnswer([claim, claim with { IsOfServer = true }]) { FirstUntried = 3 }.ToResult().Output;
    }

    public override void Run(ReadOnlySpan<byte> input)
    {
        ReadPlan(ByteString.Copy(input));
        ReadPlan(ByteString.FromText("^|" + Base64Url.EncodeToString(input)));
        ReadClaims(input);

        HandlerResult result = new RecordAnswer(Last: null).ToResult() with { Output = input.ToArray() };
        if (RecordAnswer.In([result]) is { } answer)
        {
            RecordAnswer? again = RecordAnswer.In([answer.ToResult()]);
            FuzzException.Check(again is not null && again.Last?.Mark == answer.Last?.Mark, "an answer changes");
        }

        if (ResumeState.Parse(Encoding.Latin1.GetString(input)) is { } state)
        {
            FuzzException.Check(state.Batches.Count > 0, "a state has no batch");
            FuzzException.Check(ResumeState.Parse(state.ToString())?.ToString() == state.ToString(), "a state changes");
        }
    }

    private static void ReadClaims(ReadOnlySpan<byte> input)
    {
        if (TurnClaim.Read(input) is { } claim)
        {
            TurnClaim? again = TurnClaim.Read(claim.ToBytes());
            FuzzException.Check(again?.Description == claim.Description && again.Order == claim.Order, "a claim changes");
            FuzzException.Check(claim.ReturnTime <= HealthWait.TimeoutMax, "a claim has no end");
            _ = claim.Covers(ByteString.FromText("web1"), Tags.Empty);
        }

        if (TurnAnswer.In("web1", [new TurnAnswer([]).ToResult() with { Output = input.ToArray() }]) is { } answer)
        {
            HandlerResult result = answer.ToResult();
            FuzzException.Check(result.Output.Length <= Limits.RunOutputSizeMax, "the claims do not fit");
            FuzzException.Check(TurnAnswer.In("web1", [result])?.FirstUntried == answer.FirstUntried, "the claims change");
        }
    }

    private static void ReadPlan(ByteString value)
    {
        if (BatchPlan.Parse(value) is { } plan)
        {
            FuzzException.Check(plan.TagValue == value, "a plan has two forms");
            FuzzException.Check(plan.Health is not { } health || health.Timeout <= HealthWait.TimeoutMax, "a wait has no end");
        }

        if (KeptDetails.Parse(value) is { } details)
        {
            FuzzException.Check(details.TagValue == value, "details have two forms");
            FuzzException.Check(!details.Label.Contains(','), "a label does not fit into a tag");
        }
    }
}
