using System;
using System.Collections.Generic;
using System.Diagnostics;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Files;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cli.Results;
using Serf.Cli.Signing;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Results;
using Serf.Cluster.Rpc;
using Serf.Deploys.Cli.Rollouts;
using Serf.Deploys.Cli.Run;
using Serf.Deploys.Kept;
using Serf.Deploys.Rollouts;
using Serf.Deploys.Rollouts.Verdicts;
using Serf.Linux.Portable;
using Serf.Linux.Runtime;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Deploys.Cli.Kept;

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
    private readonly long _start = Environment.TickCount64;

    // Null before the batches.
    private Rollout? _rollout;

    /// <summary>Reads what the agent knows of the name.</summary>
    public KeptRollout(CliContext context, RpcClient client, SignFlag sign, ByteString name)
    {
        (_context, _client, _sign) = (context, client, sign);
        Planner = new KeptPlanner(name, client.Kept(out _cluster).Find(one => one.Name == name), this);
    }

    public KeptPlanner Planner { get; }

    /// <inheritdoc cref="KeptPlanner.Status"/>
    public KeptStatus? Status => Planner.Status;

    /// <summary>Takes the verdict; null to print it at once.</summary>
    public VerdictPrinter? Verdicts { get; init; }

    /// <summary>The caller is to roll back after a failure. One that needs no rollback resets this.</summary>
    public bool RollsBack { get; set; }

    /// <inheritdoc cref="RolloutOptions.IsAutomatic"/>
    public bool IsAutomatic { get; set; }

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
        RolloutEnd end = RolloutEnd.Stopped;
        string refusal = "";
        _rollout = rollout;
        rollout.IsAutomatic = IsAutomatic;
        rollout.RepeatsKept = Planner.RepeatsKept;
        rollout.KeepEarly = () => KeepEarly(rollout);
        _context.Screen?.Begin(Planner.Version, Heading(), isFirst: Status is null);
        try
        {
            string note = Planner.IsTrial ? ClosingEvent.TrialNote : "";
            int status = rollout.Run(() => Keep(rollout, follow), note);
            if (Planner.HasKept)
            {
                return new KeptAftermath(Planner.After, next).Stranded() is null ? status : 1;
            }

            end = EndWithoutRecord(rollout, status);
            return status;
        }
        catch (RpcClientException exception) when (Planner.HasSucceeded)
        {
            Print($"Warning: after the version was kept: {exception.Message}");
            return 0;
        }
        catch (Exception exception) when (exception is CommandException or RpcClientException)
        {
            refusal = RefusalIn(exception);
            throw;
        }
        finally
        {
            Conclude(end, rollout, next, refusal);
        }
    }

    /// <returns>Empty after a signal or the loss of the agent, which a repeat need not meet again.</returns>
    public string RefusalIn(Exception exception) =>
        _client.IsInterrupted || exception is RpcClientException { IsAway: true } ? "" : exception.Message;

    /// <summary>Gives the verdict.</summary>
    /// <param name="end">Holds unless a record was sent.</param>
    /// <param name="rollout">Null if it has not come to the batches.</param>
    /// <param name="refusal">See <see cref="RolloutFacts.Refusal"/>.</param>
    public void Conclude(RolloutEnd end, Rollout? rollout, NextCommands next, string refusal = "")
    {
        _context.Screen?.Wait("");
        VerdictPrinter printer = Verdicts ?? new(_context);
        RolloutFacts facts = RolloutFacts.Of(end, Planner, rollout is { HasBegun: true } ? rollout.Planner : null) with
        {
            Explanation = rollout?.Explanation,
            Refusal = refusal,
            Elapsed = GoDuration.ToText(TimeSpan.FromMilliseconds((Environment.TickCount64 - _start) / 100 * 100)),
        };
        int? width = _context.Screen is null ? null : Terminal.Size.Columns;
        printer.Take(new(facts, next, width) { WithOutput = FailureCause.WithOutput });
        if (Verdicts is null)
        {
            printer.Print();
        }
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

    void IProgressReporter.Detail(string text) => _context.Log(VisibleText.Of(text) + "\n");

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

    private void KeepEarly(Rollout rollout)
    {
        try
        {
            Publish(Planner.EarlyRecord(rollout.Planner));
            DoSteps(Planner.ConfirmEarlyRecord());
        }
        catch (RpcClientException exception) when (!exception.IsAway && !_client.IsInterrupted)
        {
            Print($"Warning: the version is not kept yet: {exception.Message}");
        }
    }

    private void Keep(Rollout rollout, FollowRunsRequest follow)
    {
        _context.Screen?.Wait("Waiting for the servers to confirm the version");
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
            case ServiceCheckStep check:
                _rollout!.Ask(check);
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
            step.Id = EventBatches.IdIn(_sign.Publish(_client, request).Id);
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

    private string Heading()
    {
        string label = KeptEntry.LabelOf(Planner.Version);
        if (Planner.Target.Details is { IsRollback: true })
        {
            return $"Rolling {Planner.Name} back to {label}";
        }

        string heading = $"{(Planner.IsTrial ? "Trying" : "Deploying")} {Planner.Name} {label}";
        if (Planner.RepeatsKept)
        {
            return heading + " again";
        }

        return Status?.Versions is [{ } kept, ..] ? $"{heading} in place of {kept.Label}" : heading;
    }

    private RolloutEnd EndWithoutRecord(Rollout rollout, int status)
    {
        if (status == 0 && Planner.IsTrial)
        {
            return RolloutEnd.TrialPassed;
        }

        Survey(rollout);
        StopReason? stop = rollout.Planner.Stop?.Reason;
        if (stop == StopReason.BeforeFailed)
        {
            RollsBack &= Planner.After is { } after && VersionChoice.InheritsChanges(Status, after);
        }

        if (RollsBack && rollout.Planner.HasLostTie)
        {
            Print("No rollback: somebody has begun another rollout at the same time");
            RollsBack = false;
        }

        if (status == 0)
        {
            return RolloutEnd.Repaired;
        }

        return stop is StopReason.Abandoned or StopReason.AgentLost ? RolloutEnd.Stopped : RolloutEnd.Failed;
    }

    private void Survey(Rollout rollout)
    {
        if (_client.IsInterrupted)
        {
            return;
        }

        try
        {
            DoSteps(Planner.SurveyFailure(rollout.Planner, RollsBack));
        }
        catch (RpcClientException)
        {
            // The verdict then says what was last known.
        }
    }

    private void Print(string text) => _context.Error.Write(VisibleText.Of(text) + "\n");
}
