using System;
using System.Collections.Generic;
using System.Linq;
using System.Security.Cryptography;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.History;
using Serf.Cluster.Once;
using Serf.Cluster.Signing;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Pipeline;
using Serf.Cluster.Store.Repair;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Simulation.Jobs;
using Serf.Wire.Messages;

namespace Serf.Simulation.Files;

/// <summary>One life of an agent that sends and fetches files: its node, its disk threads, and a client.</summary>
internal sealed class FileAgent : ISimAgent, IStoreRunner, IFileHost
{
    private static readonly TimeSpan _diskTime = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan _diskStall = TimeSpan.FromMilliseconds(700);
    private static readonly byte[] _key = [.. Enumerable.Repeat((byte)7, 32)];

    private readonly FileCluster _cluster;
    private readonly JobLane _storeThread;
    private readonly JobLane _fileThread;
    private readonly JobLane _replies;
    private readonly FileHandlers _handlers;
    private EventStore? _store;
    private bool _isDying;

    public FileAgent(FileCluster cluster, FileMachine machine)
    {
        (_cluster, Machine, StartedAt) = (cluster, machine, cluster.World.Now);
        Gate = new(static (key, message, proof) => proof.SequenceEqual(HMACSHA512.HashData(key, message)), new([], null, 0), null)
        {
            Signers = cluster.IsSigned ? new([new(FileSend.Deploy, ["anna:" + Convert.ToBase64String(_key)])]) : Signers.None,
        };
        Host = new SimHost(World, machine.Slot, machine.Address, Tags.Empty, World.Random.Seed(), agent: this);
        _storeThread = new JobLane(World, Host, _diskTime, _diskStall);
        _fileThread = new JobLane(World, Host, _diskTime, _diskStall);
        _replies = new JobLane(World, Host, _diskTime / 4, _diskTime);
        _handlers = new FileHandlers(cluster, this, _store!);
    }

    public FileMachine Machine { get; }

    public SimHost Host { get; }

    public Instant StartedAt { get; }

    public SignatureGate Gate { get; }

    public long WallTime => SimStore.TimeOf(World.Now);

    public bool IsBusy => _handlers.IsBusy;

    VoteStore? ISimAgent.Votes => null;

    IFileHost ISimAgent.FileHost => this;

    long IFileHost.SizeMax => Machine.StoreSize;

    TimeSpan IFileHost.AgeMax => TimeSpan.FromDays(1);

    ulong IFileHost.FirstNeeded => _handlers.FirstNeeded;

    private SimWorld World => _cluster.World;

    public void Note(string text) => World.Log?.Invoke(Host, LogLevel.Debug, $"simulation: {text}");

    /// <summary>Uploads the files and sends their event, as <c>serf event -file</c> does.</summary>
    public void Send(FileSend send, Action<string?> ended) => Host.Enter(() =>
    {
        Machine.Uploaded.Add(send.Files.Id);
        Host.Serf.Files.Uploads.Begin(send.Files.Manifest.Bytes, target: null, (error, missing) =>
        {
            if (error is not null)
            {
                ended(error);
            }
            else if (missing.Length > 0)
            {
                Upload(send, missing, 0, ended);
            }
            else
            {
                Host.Require(Machine.Disk.HasWhole(send.Files, mustBeSynced: true) || Machine.AltersFiles ? null : $"it confirms the upload of {send} too early");
                Note($"sends {send}");
                Host.BeginUserEvent(WireNameOf(send), BitConverter.GetBytes(send.Number), send.Coalesces, ended);
            }
        });
    });

    /// <param name="isOrderly">The agent has got a signal.</param>
    public void End(bool isOrderly, bool isPowerLost)
    {
        Note(isOrderly ? "stops" : isPowerLost ? "loses power" : "is killed");
        if (isOrderly && !_isDying)
        {
            Host.Serf.Shutdown(World.Now);
            _handlers.Finish();
            _storeThread.Drain();
            _ = _store!.Sync();
        }

        World.Remove(Host, isSilent: isPowerLost);
        Machine.Agent = null;
        if (isPowerLost)
        {
            Machine.Store.LosePower();
            Machine.Checkpoints.LosePower();
            Machine.Disk.LosePower();

            // Events that the store has lost are owed when they come again.
            Machine.Owed.Clear();
        }
    }

    public void Run(StoreWork work) => _storeThread.Post(() =>
    {
        if (work(_store!, WallTime) is { } reply)
        {
            _replies.Post(() => reply(World.Now));
        }
    });

    SerfOptions ISimAgent.Adjust(SerfOptions options) => options;

    (EventStore Store, IStoreRunner Runner)? ISimAgent.OpenStore(SimHost host) =>
        (_store = StoreLoader.Open(Machine.Store, new StoreOptions { Node = host.Name }, host), this);

    void ISimAgent.Take(UserEvent userEvent, bool isMerging) => _handlers.Take(userEvent, isMerging);

    void ISimAgent.NoteMark(HistoryEntry done)
    {
    }

    void ISimAgent.NotePacket(ReadOnlySpan<byte> packet)
    {
    }

    List<StoredFiles> IFileHost.List() => Machine.Disk.List(id => SimStore.TimeOf(Machine.WrittenAt[id]));

    string IFileHost.PathOf(ByteString id, string name) => name;

    void IFileHost.Run(Func<Action<Instant>> work) => _fileThread.Post(() =>
    {
        Action<Instant> reply = work();
        _replies.Post(() => (_isDying ? null : reply)?.Invoke(World.Now));
    });

    byte[] IFileHost.Hash(ReadOnlySpan<byte> bytes) => SentFiles.Hash(bytes);

    // Another program fills the disk, so the node does not always see that in time.
    long IFileHost.Room() => Machine.Disk.IsFull && World.Random.Below(2) == 0 ? 0 : Machine.Disk.Capacity - Machine.Disk.Size;

    int IFileHost.Read(ByteString id, string name, long offset, Span<byte> destination) => Machine.Disk.Read(id, name, offset, destination);

    string? IFileHost.Write(ByteString id, string name, long offset, ReadOnlySpan<byte> bytes)
    {
        if (_isDying)
        {
            return null;
        }

        Host.Require(_cluster.Checker.Write(Machine, id));
        Machine.WrittenAt[id] = World.Now;
        return Machine.Disk.Write(id, name, offset, Step() ? bytes : bytes[..World.Random.Below(bytes.Length)]);
    }

    string? IFileHost.Seal(ByteString id, string name, long size, uint mode)
    {
        if (!_isDying && Step())
        {
            Machine.Disk.Seal(id, name, size);
            Machine.SealedAt[id] = World.Now;
        }

        return null;
    }

    void IFileHost.Mark(ByteString id, bool isForCommands) => Machine.Disk.Mark(id, isForCommands);

    void IFileHost.Remove(ByteString id)
    {
        if (!_isDying)
        {
            Host.Require(_handlers.IsUsing(id) ? "it removes the files of a run in progress" : null);
            _cluster.See("files dropped", Machine.Disk.Has(id));
            Machine.Disk.Remove(id, isCutShort: !Step());
        }
    }

    /// <returns>False if the agent dies during this step.</returns>
    private bool Step()
    {
        if (--Machine.StepsLeft == 0)
        {
            _isDying = true;
            _cluster.See("crash in a disk step");
            World.Schedule(TimeSpan.Zero, () => _cluster.Restart(this, isOrderly: false, downSeconds: 0.5));
        }

        return !_isDying;
    }

    private void Upload(FileSend send, byte[] missing, int first, Action<string?> ended)
    {
        int number = first;
        while (number < missing.Length * 8 && (missing[number / 8] & (1 << (number % 8))) == 0)
        {
            number++;
        }

        if (number == missing.Length * 8)
        {
            Send(send, ended);
            return;
        }

        Host.Serf.Files.Uploads.Put(send.Files.Id, number, send.Files.Piece(number), Written, World.Now);

        void Written(string? error) => (error is null ? _ => Upload(send, missing, number + 1, ended) : ended)(error);
    }

    private ByteString WireNameOf(FileSend send)
    {
        ByteString name = ByteString.FromText(send.Name);
        EventTarget target = new EventTarget(Array.ConvertAll(send.Nodes, SimHost.NameOf), Tags.Empty).With(new EventFiles(send.Files.Id, send.IsFetchOnly));
        EventTarget signed = send.IsForged ? target.With(new EventFiles(new(_key), send.IsFetchOnly)) : target;
        SignedContent content = new(SignedKind.Event, name, signed.Bytes, BitConverter.GetBytes(send.Number));
        return target.AddTo(!_cluster.IsSigned ? name : Signature.Make(
            content, WallTime * 1000, TimeSpan.FromDays(1), _key, static message => HMACSHA512.HashData(_key, message)).AddTo(name));
    }
}
