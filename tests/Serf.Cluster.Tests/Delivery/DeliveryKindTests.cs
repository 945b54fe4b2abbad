using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Marks;
using Serf.Cluster.Persistence;
using Serf.Cluster.Signing;
using Serf.Deploys;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Delivery;

public sealed class DeliveryKindTests
{
    private static readonly byte[] _key = new byte[32];
    private static readonly EventTarget _here = new([ByteString.FromText("n0")], Tags.Empty);
    private static readonly EventTarget _elsewhere = new([ByteString.FromText("n1")], Tags.Empty);
    private static readonly EventFiles _files = new(new(new byte[EventFiles.IdSize]));
    private static readonly RemoteCommand _command = new(TimeoutSeconds: 5);

    private readonly ClusterWorld _world = new(seed: 1);
    private readonly SerfHost _host;

    public DeliveryKindTests()
    {
        _host = _world.Add("n0", ClusterWorld.Plain);
        _host.Gate = new(static (_, _, _) => true, new UsedSignatures(FileContent.Missing, null, _host.WallTime), null)
        {
            Signers = new([new("guarded", ["anna:" + Convert.ToBase64String(_key)])]) { OfCommands = [new("anna", new(_key))] },
        };
    }

    [Fact]
    public void The_target_comes_first_then_the_signature_then_what_the_event_asks_for()
    {
        List<(ByteString Name, DeliveryKind Kind)> cases =
        [
            (Text("deploy"), DeliveryKind.Handlers),
            (_here.With(_files).AddTo(Text("deploy")), DeliveryKind.Handlers),
            (_here.With(EventFiles.ToFetch(_files.Id)).AddTo(Text("deploy")), DeliveryKind.Prefetch),
            (Text("guarded"), DeliveryKind.Refused),
            (_here.With(EventFiles.ToFetch(_files.Id)).AddTo(Text("guarded")), DeliveryKind.Refused),
            (_elsewhere.AddTo(Text("guarded")), DeliveryKind.NotSelected),
            (Signed(_here, "guarded"), DeliveryKind.Handlers),
            (Signed(_here.With(_command), "run"), DeliveryKind.Command),
            (Signed(_here.With(_command).With(EventFiles.ToFetch(_files.Id)), "run"), DeliveryKind.Prefetch),
            (Signed(_elsewhere.With(_command), "run"), DeliveryKind.NotSelected),
            (_here.With(_command).AddTo(Text("run")), DeliveryKind.Refused),
        ];

        Assert.Equal(cases.Select(static one => one.Kind), cases.Select(one => Deliver(one.Name)));
    }

    [Fact]
    public void A_copy_of_a_command_is_refused()
    {
        ByteString name = Signed(_here.With(_command), "run");

        Assert.Equal([DeliveryKind.Command, DeliveryKind.Refused], [Deliver(name), Deliver(name)]);
    }

    [Fact]
    public void A_host_that_checks_no_signatures_refuses_every_command()
    {
        _host.Gate = null;

        Assert.Equal(DeliveryKind.Refused, Deliver(Signed(_here.With(_command), "run")));
    }

    [Fact]
    public void A_refused_event_is_for_the_handlers_again_if_its_signer_has_been_added_before_the_retry()
    {
        Signers later = _host.Gate!.Signers;
        _host.Gate.Signers = new([new("guarded", ["bob:" + Convert.ToBase64String([1, .. new byte[31]])])]);
        Assert.Equal(DeliveryKind.Refused, Deliver(Signed(_here, "guarded")));
        UserEvent userEvent = (UserEvent)_host.Delivered[^1];

        _host.Gate.Signers = later;
        _host.Serf.ReviewRefused(userEvent);

        Assert.Equal(DeliveryKind.Handlers, userEvent.Delivery);
    }

    private static ByteString Text(string text) => ByteString.FromText(text);

    private ByteString Signed(EventTarget target, string name)
    {
        SignedContent content = new(SignedKind.Event, Text(name), target.Bytes);
        Signature signature = Signature.Make(
            content, _host.WallTime * 1000, TimeSpan.FromMinutes(1), _key, System.Security.Cryptography.SHA512.HashData);
        return target.AddTo(signature.AddTo(Text(name)));
    }

    private DeliveryKind Deliver(ByteString wireName)
    {
        _host.Delivered.Clear();
        _host.Serf.SendUserEvent(
            wireName.Span, null, coalesce: false, lifetime: 0, static (_, rejection) => Assert.Null(rejection), _world.Now);
        return Assert.Single(_host.Delivered.OfType<UserEvent>()).Delivery;
    }
}
