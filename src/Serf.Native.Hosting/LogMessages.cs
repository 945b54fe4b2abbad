using System;
using Microsoft.Extensions.Logging;

namespace Serf.Native;

/// <summary>Everything that this package logs.</summary>
internal static partial class LogMessages
{
    [LoggerMessage(EventId = 1, Message = "{Text}")]
    public static partial void NodeLine(this ILogger logger, LogLevel level, string text, Exception? error);

    [LoggerMessage(2, LogLevel.Error, "Cannot advertise the services, and will try again: {Reason}")]
    public static partial void NotAdvertised(this ILogger logger, string reason);

    [LoggerMessage(3, LogLevel.Warning, "Cannot withdraw the advertised services: {Reason}")]
    public static partial void NotWithdrawn(this ILogger logger, string reason);

    [LoggerMessage(4, LogLevel.Error, "A listener for changed service endpoints has failed")]
    public static partial void CallbackFailed(this ILogger logger, Exception error);

    [LoggerMessage(5, LogLevel.Warning, "Serf settings: {Problem}")]
    public static partial void SettingWithoutEffect(this ILogger logger, string problem);
}
