using System.Collections.Generic;
using Serf.Agent.Configuration;
using Serf.Agent.Lifecycle;
using Serf.Formats.Text;
using Serf.Linux.Interop;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Setup.Node;

/// <summary>
/// Changes the file that an earlier <c>serf init</c> or <c>serf join</c> has written. An option that is given replaces
/// its earlier values, and every other setting stays, also one that was added by hand.
/// </summary>
internal sealed class ConfigUpdate
{
    private readonly NodePlace _place;
    private readonly List<string> _otherPaths;
    private readonly string _before;
    private byte[]? _replaced;

    public ConfigUpdate(NodePlace place)
    {
        ConfigWarnings warnings = new(isCheck: false);
        _place = place;
        _otherPaths = ConfigFile.PathsIn(place.ConfigDirectory, warnings);
        _otherPaths.Remove(place.ConfigPath);
        _otherPaths.ForEach(path => Others.Merge(ConfigFile.Load(path, warnings)[0]));
        Config = ConfigFile.Load(place.ConfigPath, warnings)[0];
        _before = Config.ToFile();
    }

    /// <summary>The settings of the file.</summary>
    public AgentConfig Config { get; }

    /// <summary>The settings of the operator's files.</summary>
    public AgentConfig Others { get; } = new();

    /// <param name="given">The settings whose flags were given. One without a value is removed.</param>
    public void Replace(List<Setting> given, AgentConfig flags)
    {
        SetupFiles.ThrowIfOverridden(Others, flags);
        given.ForEach(Config.Remove);
        Config.Merge(flags);
    }

    /// <summary>Checks the directory as if the file were written.</summary>
    public AgentOptions Check()
    {
        AgentConfig trial = new();
        trial.Merge(Config);

        // The directory of a service's socket is missing until its first start. A token can replace a lost keyring.
        trial.Remove(Settings.RpcAddress);
        if (Libc.CheckAccess(_place.KeyringIn(Config)) != 0)
        {
            trial.Remove(Settings.KeyringFile);
        }

        string path = _place.ConfigPath + SetupFiles.FreshSuffix;
        SetupFiles.Write(path, ByteText.ToBytes(trial.ToFile()));
        try
        {
            return AgentSetup.Check(new AgentArguments(new(), [path, .. _otherPaths]), SetupFiles.Machine);
        }
        catch (SerfException exception)
        {
            throw new SerfException(exception.Message.Replace(path, _place.ConfigPath));
        }
        finally
        {
            Libc.RemoveFile(path);
        }
    }

    public void Write()
    {
        if (Config.ToFile() is string text && text != _before)
        {
            _replaced = TextFile.ReadBytes(_place.ConfigPath, "");
            SetupFiles.Rewrite(_place.ConfigPath, ByteText.ToBytes(text));
        }
    }

    /// <returns>False if <see cref="Write"/> has changed nothing.</returns>
    public bool Undo()
    {
        if (_replaced is not null)
        {
            SetupFiles.Rewrite(_place.ConfigPath, _replaced);
        }

        return _replaced is not null;
    }
}
