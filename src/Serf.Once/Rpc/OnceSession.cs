using System;
using Serf.Cluster.Rpc;
using Serf.Primitives;

namespace Serf.Once.Rpc;

/// <summary>The commands of <c>serf once</c>. Later commands do not wait for the votes.</summary>
/// <param name="once">Null if the agent does not vote.</param>
internal sealed class OnceSession(RpcConnection connection, OnceCoordinator? once) : IRpcCommands
{
    private const string NoVotes = "this agent does not vote";

    private static readonly RpcTable<OnceSession> _table = new()
    {
        { RpcOnceCommands.Once, static (session, request) => session.Call(request) },
        { RpcOnceCommands.OnceRun, static (session, request) => session.ReportRun(request) },
        { RpcOnceCommands.OnceForget, static (session, request) => session.Forget(request) },
        { RpcOnceCommands.ResetVoters, static session => session.ResetVoters() },
    };

    public RpcTable Table => _table;

    private Instant Now => connection.Host.Clock;

    private bool IsClientThere() => !connection.IsClosed;

    private void Call(OnceRequest request)
    {
        ulong sequence = connection.Sequence;
        OnceClient client = new(IsClientThere, result => End(sequence, result));
        if ((once is null ? NoVotes : once.Begin(request.Parameters, client, Now)?.Text) is { } error)
        {
            connection.Reply(error, new OnceReply("", ""));
        }
    }

    private void End(ulong sequence, OnceResult result)
    {
        // The command of the call inherits the connection, and may have fewer rights than its caller.
        if (result.Ticket is not null)
        {
            connection.AllowOnly(RpcOnceCommands.OnceRun, "this connection belongs to the command of a once call");
        }

        string outcome = result.Outcome switch
        {
            OnceOutcome.Won => OnceReply.Won,
            OnceOutcome.Taken => OnceReply.Taken,
            OnceOutcome.Busy => OnceReply.Busy,
            _ => OnceReply.NoMajority,
        };
        connection.Send(null, sequence, new OnceReply(outcome, result.Detail, OnceReply.TextOf(result.Ticket)));
    }

    private void ReportRun(OnceRunRequest request) => connection.Reply(Report(request));

    /// <returns>Null or the error.</returns>
    private string? Report(OnceRunRequest request)
    {
        OnceParameters parameters = new(request.Key, 0, request.Keep, TimeSpan.FromSeconds(1))
        {
            NameSize = request.NameSize,
            Period = request.Period,
        };
        if (request.State == OnceRunRequest.Due)
        {
            return once is null ? NoVotes : once.ReportDue(parameters);
        }

        OnceRunState? update = request.State switch
        {
            OnceRunRequest.Running => OnceRunState.Running,
            OnceRunRequest.Ended => OnceRunState.Ended,
            OnceRunRequest.NotStarted => OnceRunState.Released,
            _ => null,
        };
        if (update is not { } state)
        {
            return "invalid state";
        }

        if (OnceReply.Parse(request.Ticket ?? "") is not { } ticket)
        {
            return "invalid ticket";
        }

        return once is null
            ? NoVotes
            : once.Report(parameters, ticket, state, request.Detail ?? "", IsClientThere, Now);
    }

    private void Forget(OnceForgetRequest request)
    {
        ForgetResult result = once?.Forget(request.Name, Now) ?? ForgetResult.Refused(NoVotes);
        connection.Reply(result.Error, new OnceForgetReply(result.WasKnown));
    }

    private void ResetVoters()
    {
        if (once is null)
        {
            connection.Reply(NoVotes, new VotersReply(""));
            return;
        }

        ulong sequence = connection.Sequence;
        once.BeginReset(
            (error, voters) =>
            {
                if (error is null)
                {
                    connection.Host.Audit("reset-voters", "", "now " + voters);
                }

                connection.Send(error, sequence, new VotersReply(voters));
            },
            Now);
    }
}
