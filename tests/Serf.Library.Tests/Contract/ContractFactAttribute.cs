using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Library.Tests.Client;
using Xunit;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Serf.Library.Tests.Contract;

/// <summary>A fact that is skipped in a class with <see cref="NeedsPeerAttribute"/> if HashiCorp Serf is missing.</summary>
[AttributeUsage(AttributeTargets.Method)]
[XunitTestCaseDiscoverer("Serf.Library.Tests.Contract.ContractFactDiscoverer", "Serf.Library.Tests")]
public sealed class ContractFactAttribute : FactAttribute;

[AttributeUsage(AttributeTargets.Class)]
public sealed class NeedsPeerAttribute : Attribute;

public sealed class ContractFactDiscoverer(IMessageSink messages) : FactDiscoverer(messages)
{
    public override IEnumerable<IXunitTestCase> Discover(
        ITestFrameworkDiscoveryOptions discoveryOptions, ITestMethod testMethod, IAttributeInfo factAttribute) =>
        AgentProcess.PeerMissing is { } reason
        && testMethod.TestClass.Class.GetCustomAttributes(typeof(NeedsPeerAttribute)).Any()
            ? [new XunitSkippedDataRowTestCase(
                DiagnosticMessageSink,
                discoveryOptions.MethodDisplayOrDefault(),
                discoveryOptions.MethodDisplayOptionsOrDefault(),
                testMethod,
                reason)]
            : base.Discover(discoveryOptions, testMethod, factAttribute);
}
