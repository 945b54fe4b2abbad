using System;
using System.Linq;
using System.Text.RegularExpressions;

namespace Serf.Blackbox.Compatibility.Differential;

/// <summary>Replaces parts of a text that differ between two runs.</summary>
public static partial class Masks
{
    /// <summary>Replaces times, durations, changing statistics and client ports, and sorts tags.</summary>
    public static string Moment(string text)
    {
        text = Time().Replace(text, "TIME");
        text = Statistics().Replace(text, "${key}N");
        text = AddressBytes().Replace(text, "\"Addr\":ADDRESS");
        text = Estimate().Replace(text, "rtt: N ms");
        text = QueryTime().Replace(text, "Query time: N sec, time to last response: N sec");
        text = ClientPort().Replace(text, "${address}:CLIENT");
        return Tags().Replace(text, tags => Sorted(tags.Value, ','));
    }

    /// <summary>
    /// The original sometimes ends a query with many empty records. Its command line stops at the first one, and the
    /// agent then fails to send the others.
    /// </summary>
    public static string WithoutRecordsOfNobody(string log) => RecordOfNobody().Replace(log, string.Empty);

    /// <summary>These lines report a delay without consequences.</summary>
    [GeneratedRegex(@".* (memberlist: (Refuting a suspect message|Was able to connect to|Failed fallback )"
        + @"|serf: reply for non-running query).*\n?")]
    public static partial Regex Delay();

    /// <summary>
    /// Sorts the lines whose order is random in the original, and drops the comma after each entry of a list.
    /// </summary>
    public static string Sorted(string text) =>
        Sorted(string.Join('\n', text.Split('\n').Select(line => line.TrimEnd(','))), '\n');

    private static string Sorted(string text, char separator)
    {
        return string.Join(separator, text.Split(separator).Order(StringComparer.Ordinal));
    }

    // A client that ends before it has read all records resets its connection.
    [GeneratedRegex(@".* agent\.ipc: (Failed to stream (ack|response|query end) to ipc\.client: "
        + @"|failed to decode request header: read tcp ).*\n")]
    private static partial Regex RecordOfNobody();

    [GeneratedRegex(@"\d{4}/\d\d/\d\d \d\d:\d\d:\d\d")]
    private static partial Regex Time();

    // Queue lengths, late answers, repeated queries and the activity of a process are random.
    [GeneratedRegex(
        @"(?<key>\b(health_score|(event|intent|query)_queue|query_time|goroutines)(""?(: ""| = )))\d+")]
    private static partial Regex Statistics();

    [GeneratedRegex(@"""Addr"":\[\]uint8\{[^}]*\}")]
    private static partial Regex AddressBytes();

    [GeneratedRegex(@"rtt: \d+\.\d{3} ms")]
    private static partial Regex Estimate();

    [GeneratedRegex(@"Query time: \d+\.\d\d sec, time to last response: \d+\.\d\d sec")]
    private static partial Regex QueryTime();

    // The agents of these tests listen on ports below the kernel's range for clients.
    [GeneratedRegex(@"(?<address>\b127\.0\.0\.1|@[a-z]+\b):(3[2-9]|[4-6]\d)\d{3}\b")]
    private static partial Regex ClientPort();

    [GeneratedRegex(@"(?<=[ \t])[\w-]+=[^,\s]*(,[\w-]+=[^,\s]*)+")]
    private static partial Regex Tags();
}
