using System;
using System.Collections.Generic;
using System.Diagnostics;
using Serf.Cli.Client;
using Serf.Cli.Files;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cli.Results;
using Serf.Cli.Rollouts;
using Serf.Cli.Run;
using Serf.Cli.Signing;
using Serf.Cluster;
using Serf.Cluster.Kept;
using Serf.Cluster.Results;
using Serf.Linux.Interop;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rollouts;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Kept;

/// <summary>Does the steps of a <see cref="KeptPlanner"/> through an agent, and prints how they have ended.</summary>
/// <remarks>The methods throw <see cref="CommandException"/> if the planner refuses or stops.</remarks>
internal sealed class KeptRollout : IProgressReporter
{
    // Enough for a service manager to restart an agent, and for that to fetch the tables of the others.
    private static readonly TimeSpan _returnTime = TimeSpan.FromSeconds(30);

    private readonly CliContext _context;
    private readonly RpcClient _client;
    private readonly SignFlag _sign;
    private readonly ByteString _cluster;

    /// <summary>Reads what the agent knows of the name.</summary>
    public KeptRollout(CliContext context, RpcClient client, SignFlag sign, ByteString name)
    {
        (_context, _client, _sign) = (context, client, sign);
        long start = Environment.TickCount64;
        Planner = new KeptPlanner(name, client.Kept(out _cluster).Find(one => one.Name == name), this)
        {
            Elapsed = () => GoDuration.ToText(TimeSpan.FromMilliseconds((Environment.TickCount64 - start) / 100 * 100)),
        };
    }

    public KeptPlanner Planner { get; }

    /// <inheritdoc cref="KeptPlanner.Status"/>
    public KeptStatus? Status => Planner.Status;

    /// <summary>Takes the lines that must follow the command's error; null to print them at once.</summary>
    public List<string>? LastLines { get; init; }

    /// <summary>The caller rolls back after a failure, so the user needs no command for that.</summary>
    public bool RollsBack { get; set; }

    /// <inheritdoc cref="KeptPlanner.GuardOf" path="/returns"/>
    public static Expectation? GuardOf(RolloutFlags flags, Flag<string> expect) =>
        KeptPlanner.GuardOf(flags.HasBatch, ExpectFlag.Parse(expect));

    /// <returns>The caller disposes of it; null if nothing is signed.</returns>
    public SigningKey? OpenKey() =>
        _sign.OpenIfNeeded(_context, _client, Planner.Name, isSigned: Status?.Record?.Signature is not null);

    /// <inheritdoc cref="VersionChoice.ToRepeat"/>
    public WantedVersion ToRepeat(string name, EventTarget target, SigningKey? key) =>
        Decide(() => ChoiceWith(key).ToRepeat(name, target));

    /// <inheritdoc cref="VersionChoice.ToRollBack"/>
    public WantedVersion? ToRollBack(string? name, SigningKey? key, NextCommands next) => Decide(() =>
    {
        try
        {
            return ChoiceWith(key).ToRollBack(name, _client.MembersOfCluster());
        }
        catch (RolloutRefusedException refusal) when (refusal.EarlierVersion is { } earlier)
        {
            string command = next.Rollback($"{ShellWord.Of(Planner.Name.ToString())} {ShellWord.Of(earlier)}");
            throw new RolloutRefusedException($"{refusal.Message}. To go back to {earlier}: {command}");
        }
    });

    /// <inheritdoc cref="KeptPlanner.ReportFailure"/>
    public void ReportFailure(string label) => DoSteps(Planner.ReportFailure(label, Facts()));

    /// <returns>The target of the batches.</returns>
    public EventTarget Plan(WantedVersion version)
    {
        DoSteps(Planner.Plan(version, Facts()));
        return Planner.Target;
    }

    /// <param name="upload">Null if the user has given no files.</param>
    public void Begin(FileUpload? upload) => DoSteps(Planner.Begin(), upload: upload);

    /// <inheritdoc cref="Run" path="/param"/>
    public void Delete(FollowRunsRequest follow) => DoSteps(Planner.Delete(Facts()), follow);

    /// <summary>Sends the batches, and the record if they have succeeded.</summary>
    /// <param name="follow">The request for the confirmations, without the ID.</param>
    /// <returns>The exit code.</returns>
    public int Run(Rollout rollout, FollowRunsRequest follow, NextCommands next)
    {
        if (Planner.IsRepair)
        {
            return rollout.Run();
        }

        int status;
        try
        {
            string note = Planner.IsTrial ? "a trial, so the version is not kept" : "";
            status = rollout.Run(() => Keep(rollout, follow), note);
        }
        catch (RpcClientException exception) when (Planner.HasSucceeded)
        {
            Print($"Kept {Planner.Name} {KeptEntry.LabelOf(Planner.Version)}, and then: {exception.Message}");
            return 0;
        }
        catch (RpcClientException exception) when (exception.IsAway || _client.IsInterrupted)
        {
            ExplainLoss(rollout, Planner.Version, next);
            throw;
        }

        if (status != 0 && Planner.HasKept)
        {
            KeptAftermath.OfSick(Planner.Version, rollout.Planner, next).ForEach(Print);
            _ = ReportStranded(Planner.After, next);
            return status;
        }

        if (status != 0)
        {
            ExplainFailure(rollout, Planner.Version, next);
            return status;
        }

        if (Planner.IsTrial)
        {
            Print(new KeptAftermath(Planner.After ?? Status, next).OfTrial(Planner.Version, rollout.Succeeded));
            Print($"Took {Planner.Elapsed!()}.");
            return 0;
        }

        return ReportStranded(Planner.After, next);
    }

    /// <summary>Names the nodes that a rollback has left out.</summary>
    /// <returns>The exit code.</returns>
    public int ReportStranded(KeptStatus? status, NextCommands next)
    {
        if (new KeptAftermath(status, next).Stranded() is not { } text)
        {
            return 0;
        }

        _context.Error.Write($"Error: {text}\n");
        return 1;
    }

    void IProgressReporter.Progress(string text) => Print(text);

    void IProgressReporter.Hint(string text) => Hint.Write(_context, VisibleText.Of(text));

    private static T Decide<T>(Func<T> decide)
    {
        try
        {
            return decide();
        }
        catch (RolloutRefusedException refusal)
        {
            throw new CommandException("Error: " + VisibleText.Of(refusal.Message));
        }
    }

    private static bool IsSignedBy(UserEvent record, SigningKey key) => record.Signature is { } signature
        && Sodium.Verify(key.PublicKey, signature.Message(record.Content), signature.Proof);

    private VersionChoice ChoiceWith(SigningKey? key) =>
        new(Status!, key is null ? null : record => IsSignedBy(record, key), this)
        {
            ReadClaims = () => _client.Turns().Claims,
        };

    private ClientFacts Facts() => new(
        _client.OwnName() ?? "", _cluster, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), (ulong)Random.Shared.Next());

    private void Keep(Rollout rollout, FollowRunsRequest follow)
    {
        try
        {
            DoSteps(Planner.Keep(rollout.Planner), follow);
        }
        catch (RpcClientException exception)
            when (exception.IsAway && !_client.IsInterrupted && Planner is { MayHaveKept: true, HasKept: false })
        {
            Print($"Lost the agent. Waiting up to {GoDuration.ToText(_returnTime)} for it to confirm the version");
            if (!rollout.AwaitAgent(_returnTime, () => _client.Kept().Exists(Planner.IsConfirmedBy)))
            {
                throw;
            }

            DoSteps(Planner.Finish(rollout.Planner));
        }
    }

    private void DoSteps(IEnumerable<RolloutStep> steps, FollowRunsRequest follow = default, FileUpload? upload = null)
    {
        StepSequence sequence = new(steps);
        while (Decide(sequence.Next) is { } step)
        {
            Do(step, follow, upload);
        }

        if (Planner.Stop is { } stop)
        {
            throw new CommandException(VisibleText.Of("Error: " + stop.Explanation));
        }
    }

    private void Do(RolloutStep step, FollowRunsRequest follow, FileUpload? upload)
    {
        switch (step)
        {
            case ListMembersStep list:
                list.Members = _client.MembersOfCluster();
                break;
            case ListKeptStep list:
                list.Statuses = _client.Kept();
                break;
            case ReadStep read:
                FollowRunsRequest asked = read.Waits ? follow : new() { OutputSize = Limits.RunOutputSizeMax };
                _client.ReadReports(asked with { Id = read.Id.ToString() }, (node, report) => read.Take(node, report));
                break;
            case PublishStep publish:
                Publish(publish);
                break;
            case UploadStep:
                upload!.Send(_client, Planner.Target);
                break;
            case SleepStep sleep:
                _client.Sleep(sleep.Time);
                break;
            default:
                throw new UnreachableException();
        }
    }

    private void Publish(PublishStep step)
    {
        EventRequest request = new(Planner.Name, step.Payload, Coalesce: false) { Target = step.Target };
        try
        {
            step.Id = EventBatches.IdIn(_sign.Publish(_client, request));
        }
        catch (RpcClientException exception)
            when (step.Target is { IsDeploy: true, Keep.Step: KeepStep.Attempt }
                && exception.Kind == RpcErrorKind.TooLarge)
        {
            throw new CommandException(
                $"Error: the command is too long ({exception.Message}). Put it into a script, and send that along: "
                + "serf deploy -file=script.sh NAME VERSION -- sh script.sh");
        }
    }

    private void ExplainFailure(Rollout rollout, UserEvent version, NextCommands next)
    {
        string label = KeptEntry.LabelOf(version);
        if (version.Details is { IsRollback: true } && rollout is { HasSentBatch: false, Failed: [_, ..] })
        {
            KeptAftermath.CausesOf(rollout.Planner, rollout.Failed).ForEach(Print);
            Print($"No node has changed. If no live node has the files of {label}, start one that has them, or deploy "
                + $"{label} again with its files");
            return;
        }

        if (rollout.Planner.Stop is { Reason: StopReason.BeforeFailed })
        {
            ExplainFailedBefore(rollout, version, next);
            return;
        }

        if (StatusAfter(rollout) is not { } status)
        {
            ExplainLoss(rollout, version, next);
            return;
        }

        List<string> broken = [.. rollout.Failed, .. rollout.Open];
        int soundCount = rollout.Succeeded.Count + rollout.Planner.UnbegunCount;
        if (status.Serial <= version.Keep!.Serial && broken.Count > 0 && soundCount > 0)
        {
            KeptAftermath.CausesOf(rollout.Planner, broken).ForEach(Print);
            Print($"To go on in spite of a broken node, add -expect={soundCount}");
        }

        KeptAftermath aftermath = new(status, next);
        Print(aftermath.FailureOf(version, rollout.Failed));
        if (!RollsBack)
        {
            aftermath.AdviceOn(version).ForEach(Print);
        }
    }

    private void ExplainFailedBefore(Rollout rollout, UserEvent version, NextCommands next)
    {
        Print("No node has changed. Mend the cause, and repeat the command, which runs -before again");
        if (StatusAfter(rollout) is not { } after || !VersionChoice.InheritsChanges(Status, after))
        {
            RollsBack = false;
            return;
        }

        Print($"But another rollout of {Planner.Name} has reached some nodes, and has not finished");
        if (!RollsBack)
        {
            new KeptAftermath(after, next).AdviceOn(version).ForEach(Print);
        }
    }

    /// <returns>Null if the agent cannot be asked.</returns>
    private KeptStatus? StatusAfter(Rollout rollout)
    {
        if (_client.IsInterrupted)
        {
            return null;
        }

        try
        {
            DoSteps(Planner.SurveyFailure(rollout.Planner));
            return Planner.After;
        }
        catch (RpcClientException)
        {
            return null;
        }
    }

    private void ExplainLoss(Rollout rollout, UserEvent version, NextCommands next)
    {
        if (!rollout.HasBegun)
        {
            return;
        }

        KeptAftermath aftermath = new(Status, next);
        List<string> lines = [aftermath.LastKnownOf(Planner, rollout), .. aftermath.AdviceOn(version)];
        lines.ForEach(LastLines is null ? Print : LastLines.Add);
    }

    private void Print(string text) => _context.Error.Write(VisibleText.Of(text) + "\n");
}
