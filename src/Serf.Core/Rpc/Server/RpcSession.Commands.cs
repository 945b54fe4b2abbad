using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Health;
using Serf.Cluster.Keys;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Protocol;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Rpc.Server;

/// <summary>The commands (<c>docs/protocol/rpc.md#commands</c>).</summary>
internal sealed partial class RpcSession
{
    private static readonly CommandTable _commands = new()
    {
        { RpcCommands.Handshake, static (session, request) => session.Handshake(request.Version) },
        { RpcCommands.Auth, static (session, request) => session.Authenticate(request.Token) },
        { RpcCommands.Event, static (session, request) => session.SendEvent(request) },
        {
            RpcCommands.ForceLeave,
            static (session, request) =>
                session._agent.ForceLeave(session.Begin(), request.Node.Span, request.Prune)
        },
        {
            RpcCommands.Join,
            static (session, request) => session._agent.Join(
                session.Begin((error, count) => session.Reply(error, new JoinReply(count))),
                request.Existing,
                request.Replay)
        },
        {
            RpcCommands.Members,
            static session => session.Reply("", new MembersReply(new RpcMembers(session._agent.Members())))
        },
        { RpcCommands.MembersFiltered, static (session, request) => session.FilterMembers(request) },
        { RpcCommands.Tags, static (session, request) => session.ChangeTags(request) },
        { RpcCommands.Stream, static (session, request) => session.OpenStream(request) },
        { RpcCommands.Monitor, static (session, request) => session.OpenMonitor(request.Level) },
        { RpcCommands.Stop, static (session, request) => session.Stop(request.Sequence) },
        { RpcCommands.Leave, static session => session.Leave() },
        { RpcCommands.Reload, static session => session.Reload() },
        {
            RpcCommands.Ready,
            static session =>
                session.Reply(session._agent.UnhealthyReason is { } reason ? RpcNames.NotReady + reason : "")
        },
        { RpcCommands.Respond, static (session, request) => session.Respond(request) },
        { RpcCommands.Stats, static session => session.Reply("", new StatsReply(session._agent.Stats())) },
        { RpcCommands.Query, static (session, request) => session.StartQuery(request) },
        {
            RpcCommands.InstallKey,
            static (session, request) => session.ChangeKeys(KeyOperation.Install, request.Key)
        },
        {
            RpcCommands.UseKey,
            static (session, request) => session.ChangeKeys(KeyOperation.Use, request.Key)
        },
        {
            RpcCommands.RemoveKey,
            static (session, request) => session.ChangeKeys(KeyOperation.Remove, request.Key)
        },
        { RpcCommands.ListKeys, static session => session.ChangeKeys(KeyOperation.List, default) },
        {
            RpcCommands.GetCoordinate,
            static (session, request) => session.Reply(
                "", new CoordinateReply(session._agent.GetCoordinate(request.Node.Span)))
        },
        { RpcCommands.Handlers, static session => session.Reply("", session._agent.Handlers()) },
        {
            RpcCommands.SkipHandler,
            static (session, request) => session.Queues.SkipHandler(request.Command, session.Begin<QueueResult>(
                result => session.Reply(result.Error, new SkipHandlerReply(result.Change.Count, result.Names))))
        },
        { RpcCommands.Publish, static (session, request) => session.Publish(request) },
        { RpcCommands.PublishTo, static (session, request) => session.Publish(request.Event) },
        { RpcCommands.Runs, static (session, request) => session.FollowRuns(request) },
        { RpcCommands.History, static (session, request) => session.ReadHistory(request) },
        { RpcCommands.RotateKeys, static (session, request) => session.RotateKeys(request) },
        { RpcCommands.Upload, static (session, request) => session.Upload(request) },
        { RpcCommands.UploadPiece, static (session, request) => session.UploadPiece(request) },
        { RpcCommands.Invite, static (session, request) => session.Invite(request) },
        { RpcCommands.Dashboard, static session => session.Reply("", session._agent.Dashboard) },
        { RpcCommands.Once, static (session, request) => session.Once(request) },
        { RpcCommands.OnceRun, static (session, request) => session.ReportOnceRun(request) },
        { RpcCommands.OnceForget, static (session, request) => session.ForgetOnceJob(request) },
        { RpcCommands.ResetVoters, static session => session.ResetVoters() },
        {
            RpcCommands.Kept,
            static session => session.Reply("", new KeptReply(
                session._agent.Kept().ConvertAll(static one => new RpcKept(one)), session._agent.IsFetchingKept,
                session._agent.ClusterId.Span.ToArray()))
        },
        {
            RpcCommands.Alarms,
            static session => session._agent.FindAlarms(
                session.Begin<AlarmReport>(report => session.Reply("", AlarmsReply.Of(report))))
        },
        { RpcCommands.Claim, static (session, request) => session.Reply(session._agent.Claim(session, request) ?? "") },
        { RpcCommands.Queues, static session => session.ListQueues() },
        { RpcCommands.Jobs, static (session, request) => session.ListJobs(request) },
        { RpcCommands.RetryJobs, static (session, request) => session.RetryJobs(request.Jobs) },
        {
            RpcCommands.CancelJob,
            static (session, request) => session.Queues.Cancel(request.Id, session.BeginChange())
        },
        {
            RpcCommands.CreateQueue,
            static (session, request) => session.Queues.Create(request.Name, session.BeginChange())
        },
        {
            RpcCommands.ClearQueue,
            static (session, request) => session.Queues.Clear(request.Name, request.State ?? "", session.BeginChange())
        },
        {
            RpcCommands.ClearFailedJobs,
            static (session, request) => session.Queues.ClearFailed(request.Name, session.BeginChange())
        },
        {
            RpcCommands.DeleteQueue,
            static (session, request) => session.Queues.Delete(request.Name, session.BeginChange())
        },
        { RpcCommands.Work, static (session, request) => session.Work(request) },
        { RpcCommands.ConfirmJob, static (session, request) => session.ConfirmJob(request.Run) },
        { RpcCommands.FinishJob, static (session, request) => session.FinishJob(request) },
        { RpcCommands.Drain, static session => session.Queues.SetDraining(true, session.BeginChange()) },
        { RpcCommands.Resume, static session => session.Queues.SetDraining(false, session.BeginChange()) },
    };

    private delegate ReadStatus CommandWork(RpcSession session, ReadOnlySpan<byte> body);

    private void ChangeTags(TagsRequest request)
    {
        if (request.Held is { } held)
        {
            _agent.HoldTags(Begin(), this, held);
        }
        else
        {
            _agent.SetTags(Begin(), request.Set, request.Delete);
        }
    }

    private void Leave()
    {
        _isLeft = true;
        AgentOperations.Leave(_agent, "agent.ipc", Begin());
    }

    private void Reload()
    {
        Action<ReloadReply> onCompleted = Begin<ReloadReply>(reply => Reply("", reply));
        _agent.Reload((reply, _) => onCompleted(reply));
    }

    private bool WouldOvertake(in EventRequest request) => _wasEventTooMany &= request.IsChained;

    private string? RefusalByAll(ByteString wireName, EventTarget? target, bool isQuery = false) =>
        _agent.RefusalByAll(wireName, target, isQuery) is { } reason ? RpcNames.RefusedByAll + reason : null;

    /// <returns>Null, or why the event must not be sent.</returns>
    private string? RefusalOf(in EventRequest request)
    {
        if (WouldOvertake(request))
        {
            return RpcNames.ChainBroken;
        }

        return request.IsChecked ? RefusalByAll(request.Name, request.Target) : null;
    }

    private string? DeclareQueueOf(in EventRequest request) =>
        request.IsJob ? Queues.Declare(new UserEvent(0, request.Name, null, coalesce: false).Name) : null;

    private void SendEvent(EventRequest request)
    {
        if (RefusalOf(request) is { } refusal)
        {
            Reply(refusal);
            return;
        }

        ulong sequence = _header.Sequence;
        bool isLate = false;
        bool holdsCommands = false;
        _isReplyDue = true;
        _agent.UserEvent(request, error =>
        {
            // A client of the original gets the original's header.
            bool isWarned = request.IsChecked && error is null && _agent.HoldsOnlyCopy;
            string? warning = isWarned ? SendWarning.OnlyCopy : null;
            if (holdsCommands)
            {
                EndUnanswered(error, sequence);
            }
            else if (isLate)
            {
                Reply(error, sequence, warning);
            }
            else
            {
                _wasEventTooMany = RpcErrors.KindOf(error ?? "") == RpcErrorKind.Overload;
                ReplyOnce(error, warning);
            }
        });
        isLate = true;
        holdsCommands = _isReplyDue && _agent.KeepsReplyOrder && request is { IsChecked: false, IsChained: false };
        _isReplyDue = false;
        if (holdsCommands)
        {
            _unansweredCount++;
            _lastUnanswered = new UnansweredEvent(sequence, request.Name, request.Payload);
        }
    }

    private void EndUnanswered(string? error, ulong sequence)
    {
        _unansweredCount--;
        _awaitsEvents &= _unansweredCount > 0;
        if (_lastUnanswered?.Sequence == sequence)
        {
            _lastUnanswered = null;
        }

        if (_answeredEarly?.Sequence == sequence)
        {
            _answeredEarly = null;
        }
        else
        {
            Reply(error, sequence);
        }

        if (!_isClosed)
        {
            Process(_agent.Clock);
        }
    }

    // A stored event is delivered before its sender is told.
    private void AnswerBefore(SerfEvent delivered)
    {
        if (_unansweredCount != 1 || _lastUnanswered is not { } last || delivered is not UserEvent { IsOwn: true } own)
        {
            return;
        }

        // A job may still be refused.
        if (own.Origin.Class != EventClass.Job && own.Name == last.Name
            && own.Payload.AsSpan().SequenceEqual(last.Payload))
        {
            _lastUnanswered = null;
            _answeredEarly = last;
            Reply("", last.Sequence);
        }
    }

    private void Publish(EventRequest request)
    {
        if (!request.Trace.IsEmpty && !(request.IsJob && TraceMark.IsTrace(request.Trace.Span)))
        {
            Reply("only a job has a trace, which must be a W3C traceparent of version 00", new PublishReply(""));
            return;
        }

        if ((RefusalOf(request) ?? DeclareQueueOf(request)) is { } refusal)
        {
            _wasEventTooMany |= RpcErrors.KindOf(refusal) == RpcErrorKind.Overload;
            Reply(refusal, new PublishReply(""));
            return;
        }

        ulong sequence = _header.Sequence;
        string? refusalBySome = request.IsChecked ? _agent.RefusalBySome(request) : null;
        HoldFiles(request.Target);
        Queues.Publish(request, (receipt, rejection) =>
        {
            _wasEventTooMany |= rejection is not null && (rejection.Kind == EventRejectionKind.Overload
                || RpcErrors.KindOf(rejection.Text) == RpcErrorKind.Overload);
            string? warning = SendWarning.Of(rejection is null && _agent.HoldsOnlyCopy, refusalBySome, receipt.Warning);
            string id = rejection is null ? receipt.Id.ToString() : "";
            PublishReply reply = new(id, warning) { IsRepeat = receipt.IsRepeat, DueAt = receipt.DueAt };
            Send(rejection?.Text, sequence, reply);
        });
    }

    private void ChangeKeys(KeyOperation operation, ByteString key)
    {
        KeyReport report = new();
        _agent.ChangeKeys(
            Begin((error, _) => Reply(error, new KeyReply(report, hasKeys: operation == KeyOperation.List))),
            operation,
            key,
            report);
    }

    private void RotateKeys(RotateKeysRequest request)
    {
        ulong sequence = _header.Sequence;
        _agent.RotateKeys(request, (error, lines) => Send(
            error, sequence, new RotateKeysReply(lines.ConvertAll(ByteString.FromText))));
    }

    private void Upload(UploadRequest request)
    {
        EventTarget target = new(request.FilterNodes ?? [], request.FilterTags ?? Tags.Empty);
        if (target.Files is not null && target.Check(_agent.MembersOfCluster()) is { } refusal)
        {
            Reply(refusal, new UploadReply([]));
            return;
        }

        byte[] missing = [];
        long storeSize = _agent.Uploads.StoreSize;
        CallCompleted onCompleted = Begin((error, _) => Reply(error, new UploadReply(missing, storeSize)));
        HoldFiles(target);
        _agent.Uploads.Begin(request.Manifest ?? [], target, (error, bits) =>
        {
            missing = bits;
            onCompleted(error, 0, _agent.Clock);
        });
    }

    private void HoldFiles(EventTarget? target)
    {
        if (target?.Files is { } files)
        {
            _agent.Uploads.Hold(_heldId, files.Id);
            _heldId = files.Id;
        }
    }

    private void UploadPiece(UploadPieceRequest request)
    {
        CallCompleted onCompleted = Begin();
        _uploadId = new(request.Id ?? []);
        _agent.Uploads.Put(
            _uploadId, request.Number, request.Bytes ?? [], error => onCompleted(error, 0, _agent.Clock),
            _now);
    }

    private void Invite(InviteRequest request)
    {
        InviteReply result = default;
        CallCompleted onCompleted = Begin((error, _) => Reply(error, result));
        _agent.Invite(request, (error, reply) =>
        {
            result = reply;
            onCompleted(error, 0, _agent.Clock);
        });
    }

    private void FilterMembers(MembersFilteredRequest request)
    {
        // The original closes the connection without a reply here. Its client understands this reply too.
        string? error = MemberFilter.Select(request, _agent, out List<MemberInfo> selected);
        if (error is not null)
        {
            error = "Failed to compile regex: " + error;
            _agent.Log.Write(LogLevel.Err, "agent.ipc: Failed to evaluate request: " + error);
            selected.Clear();
        }

        bool isDetailed = request.Release && error is null;
        Reply(error, new MembersReply(new RpcMembers(selected, isDetailed))
        {
            NotReadyReason = (isDetailed ? _agent.NotReadyReason : null) ?? "",
        });
    }

    /// <summary>The work of a session for each command.</summary>
    private sealed class CommandTable()
        : Dictionary<ByteString, (RpcCommand Command, CommandWork Run)>(ByteString.Comparer)
    {
        public void Add(RpcCommand command, Action<RpcSession> run) => Add(
            command.Name,
            (command, (session, _) =>
            {
                run(session);
                return ReadStatus.Ok;
            }));

        public void Add<TRequest>(RpcCommand<TRequest> command, Action<RpcSession, TRequest> run)
            where TRequest : struct, IRecord => Add(
            command.Name,
            (command, (session, body) =>
            {
                ReadStatus status = WireCodec.Read(body, out TRequest request);
                if (status == ReadStatus.Ok)
                {
                    run(session, request);
                }

                return status;
            }));
    }

    private sealed class UnansweredEvent(ulong sequence, ByteString name, byte[]? payload)
    {
        public ulong Sequence => sequence;

        public ByteString Name => name;

        public byte[]? Payload => payload;
    }
}
