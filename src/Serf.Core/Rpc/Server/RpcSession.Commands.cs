using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Health;
using Serf.Cluster.Keys;
using Serf.Cluster.Members;
using Serf.Cluster.Results.Failed;
using Serf.Cluster.Rpc;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;

namespace Serf.Rpc.Server;

/// <summary>The centre's commands (<c>docs/protocol/rpc.md#commands</c>).</summary>
internal sealed partial class RpcSession
{
    private static readonly RpcTable<RpcSession> _commands = new()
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
        { RpcCommands.SkipHandler, static (session, request) => session.SkipHandler(request.Command) },
        { RpcCommands.Publish, static (session, request) => session.Publish(request) },
        { RpcCommands.PublishTo, static (session, request) => session.Publish(request.Event) },
        { RpcCommands.Runs, static (session, request) => session.FollowRuns(request) },
        { RpcCommands.History, static (session, request) => session.ReadHistory(request) },
        { RpcCommands.RotateKeys, static (session, request) => session.RotateKeys(request) },
        { RpcCommands.Upload, static (session, request) => session.Upload(request) },
        { RpcCommands.UploadPiece, static (session, request) => session.UploadPiece(request) },
        { RpcCommands.Invite, static (session, request) => session.Invite(request) },
        { RpcCommands.Dashboard, static session => session.Reply("", session._agent.Dashboard) },
        {
            RpcCommands.Alarms,
            static session => session._agent.FindAlarms(
                session.Begin<AlarmReport>(report => session.Reply("", AlarmsReply.Of(report))))
        },
        { RpcCommands.FailedEvents, static (session, request) => session.Repair(request, mayChange: false) },
        { RpcCommands.Repair, static (session, request) => session.Repair(request, mayChange: true) },
    };

    private void Repair(RpcRepairRequest body, bool mayChange)
    {
        if (RepairRequest.Read(body.Request) is not { } request || (request.Action != RepairAction.List && !mayChange))
        {
            Reply("the request is not valid", new RepairReply([]));
            return;
        }

        Action<(string? Error, List<RepairAnswer> Answers)> end =
            Begin<(string? Error, List<RepairAnswer> Answers)>(one => Reply(one.Error, RepairReply.Of(one.Answers)));
        if (_agent.Repair(request, "over RPC", answers => end((null, answers))) is { } refusal)
        {
            end((refusal, []));
        }
    }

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

    private void SendEvent(EventRequest request)
    {
        if (RefusalOf(request) is { } refusal)
        {
            Reply(refusal);
            return;
        }

        ulong sequence = Sequence;
        bool isLate = false;
        bool holdsCommands = false;
        _isReplyDue = true;
        Allowance.Share? share = Memory?.Detach();
        _agent.UserEvent(request, error =>
        {
            share?.Return();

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

        // A client of the original expects its replies in order, although a plain event waits for the store.
        holdsCommands = _isReplyDue && request is { IsChecked: false, IsChained: false };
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

        if (!IsClosed)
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
        if (RefusalOfPublish(request) is { } refusal)
        {
            _wasEventTooMany |= RpcErrors.KindOf(refusal) == RpcErrorKind.Overload;
            Reply(refusal, new PublishReply(""));
            return;
        }

        ulong sequence = Sequence;
        string? refusalBySome = request.IsChecked ? _agent.RefusalBySome(request) : null;
        HoldFiles(request.Target);
        Allowance.Share? share = Memory?.Detach();
        Publish(request, (receipt, rejection) =>
        {
            share?.Return();
            _wasEventTooMany |= rejection is not null && (rejection.Kind == EventRejectionKind.Overload
                || RpcErrors.KindOf(rejection.Text) == RpcErrorKind.Overload);
            string? warning = SendWarning.Of(rejection is null && _agent.HoldsOnlyCopy, refusalBySome, receipt.Warning);
            string id = rejection is null ? receipt.Id.ToString() : "";
            PublishReply reply = new(id, warning) { IsRepeat = receipt.IsRepeat, DueAt = receipt.DueAt };
            Send(rejection?.Text, sequence, reply);
        });
    }

    private string? RefusalOfPublish(in EventRequest request)
    {
        string? refusal = null;
        foreach (IRpcCommands extension in _extensions)
        {
            refusal ??= extension.ErrorOf(request);
        }

        refusal ??= RefusalOf(request);
        foreach (IRpcCommands extension in _extensions)
        {
            refusal ??= extension.Prepare(request);
        }

        return refusal;
    }

    private void Publish(in EventRequest request, Action<EventReceipt, EventRejection?> sent)
    {
        foreach (IRpcCommands extension in _extensions)
        {
            if (extension.TryPublish(request, sent))
            {
                return;
            }
        }

        _agent.Publish(request, sent);
    }

    private void SkipHandler(string command) =>
        AgentOperations.SkipHandler(_agent, command, Begin<SkipResult>(end => Reply(end.Refusal?.Text, end.Reply)));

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
        ulong sequence = Sequence;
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
            Now);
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

    private sealed class UnansweredEvent(ulong sequence, ByteString name, byte[]? payload)
    {
        public ulong Sequence => sequence;

        public ByteString Name => name;

        public byte[]? Payload => payload;
    }
}
