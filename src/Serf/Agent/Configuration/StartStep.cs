using System;
using Serf.Primitives;

namespace Serf.Agent.Configuration;

/// <summary>A startup step that can fail. It adds its own prefix to the error.</summary>
/// <param name="Setting">The setting to blame, unless the error names another setting; null for none.</param>
internal sealed record StartStep(string Words, Setting? Setting = null)
{
    public static readonly StartStep Syslog = new("Syslog setup failed: ", Settings.SyslogFacility);
    public static readonly StartStep Tags = new("Failed to setup the Serf agent: ");
    public static readonly StartStep Keyring = new(Tags.Words, Settings.KeyringFile);
    public static readonly StartStep Node = new("Failed to start the Serf agent: Error creating Serf: ");
    public static readonly StartStep Discovery =
        new("Error starting mDNS listener: ", Settings.MdnsInterface);
    public static readonly StartStep Rpc = new("Error starting RPC listener: ", Settings.RpcAddress);
    public static readonly StartStep Http = new("Error starting HTTP listener: ", Settings.HttpAddress);

    /// <exception cref="SerfException">The action failed.</exception>
    public T Run<T>(Func<T> action)
    {
        try
        {
            return action();
        }
        catch (SerfException exception)
        {
            throw new SerfException(Words + exception.Message)
            {
                Hint = exception.Hint,
                Setting = exception.Setting.Length > 0 ? exception.Setting : Setting?.Key ?? "",
            };
        }
    }

    /// <exception cref="SerfException">The action failed.</exception>
    public void Run(Action action) => Run(() =>
    {
        action();
        return true;
    });
}
