using System;
using Serf.Agent.Commands;
using Serf.Agent.Configuration;
using Serf.Cli.Completion;
using Xunit;

namespace Serf.Tests.Agent.Commands;

public sealed class AgentHelpTests
{
    private static readonly string _help = new AgentCommand().Help;
    private static readonly string[] _lines = _help.Split('\n');

    [Theory]
    [InlineData("no-repeat")]
    [InlineData("timeout:TIME")]
    [InlineData("retries:N")]
    [InlineData("backoff:FIRST-MAX")]
    [InlineData("concurrency:N")]
    [InlineData("prefetch:N")]
    public void The_help_names_each_option_of_a_handler(string option) =>
        Assert.Contains(option, _help, StringComparison.Ordinal);

    [Fact]
    public void Every_flag_of_a_setting_is_in_the_help_with_its_default()
    {
        HelpOption[] options = [.. HelpOption.Read(_help)];

        Assert.All(Settings.All.Where(setting => setting.Flag.Length > 0), setting =>
        {
            HelpOption option = Assert.Single(options, option => option.Name == setting.FlagName);
            Assert.Equal(setting.FlagHelp, option.Text);
            string standard = $" Default: {setting.DefaultText}.";
            bool isShown = setting.DefaultText.Length > 0 && setting is not BoolSetting { IsFlagNegative: true };
            Assert.Equal(isShown, option.Text.EndsWith(standard, StringComparison.Ordinal));
        });
    }

    [Fact]
    public void The_event_handlers_of_the_examples_are_valid()
    {
        string[] specifications =
        [
            .. _lines.Where(line => line.Contains("-event-handler='", StringComparison.Ordinal))
                .Select(line => line.Split('\'')[1]),
        ];

        Assert.Equal(2, specifications.Length);
        Assert.All(specifications, specification =>
        {
            AgentMachine machine = new(() => "h", _ => true);
            AgentArguments flags = Arguments.Of("-event-handler", specification);
            Assert.NotEmpty(AgentOptions.Load(flags, machine).EventHandlers);
        });
    }
}
