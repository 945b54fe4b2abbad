using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Signing;
using Serf.Formats.Json;
using Serf.Formats.Text;
using Serf.Linux.Interop;
using Serf.Primitives;

namespace Serf.Agent.Configuration;

/// <summary>
/// Turns the text of a variable into what a file would contain (docs/protocol/agent.md#environment-variables). What
/// could mean two things stays as it is, with a warning. No warning shows the text, which may be a secret.
/// </summary>
/// <param name="warn">Receives the warnings, without the name of the variable.</param>
internal sealed class VariableValue(Setting setting, Action<string> warn)
{
    private bool HasSigners => setting is SignersSetting or ListSetting { HasSigners: true };

    /// <returns>Null for an empty value.</returns>
    /// <exception cref="SerfException">The text has an error.</exception>
    public JsonValue? Read(string given)
    {
        string text = VariableText.Unwrap(given);
        if (setting is TextSetting textSetting)
        {
            return TextOf("", ReadText(textSetting, given, text));
        }

        if (text.Length == 0)
        {
            return null;
        }

        JsonValue? json = VariableText.Json(text, out string error);
        switch (setting)
        {
            case BoolSetting when text.ToLowerInvariant() is ("true" or "false" or "1" or "0") and string word:
                return new(JsonKind.Bool, "", word is "true" or "1" ? "true" : "false", 1);
            case NumberSetting when json?.Kind == JsonKind.Number:
            case ListSetting when json?.Kind == JsonKind.List:
                return json;
            case ListSetting when setting == Settings.EventHandlers || setting == Settings.EventWorkers:
                // A shell command can begin with a bracket too, but a space follows it.
                return text is ['[', '"' or '\'', ..]
                    ? throw new SerfException("not a JSON array: " + error)
                    : ListOf(HandlerVariable.Read(given, warn));
            case ListSetting:
                return ListOf(ReadItems(text).ConvertAll(ReadItem));
            case MapSetting or SignersSetting when text[0] == '{':
                return json ?? throw new SerfException(error);
            case MapSetting or SignersSetting when json?.Kind == JsonKind.List:
                return MapOf(json.Items.Select(static item => item.Text).ToList(), static part => part);
            case MapSetting or SignersSetting:
                return MapOf(ReadItems(text), ReadItem);
            default:
                return TextOf("", text);
        }
    }

    private static JsonValue TextOf(string name, string text) => new(JsonKind.Text, name, text, 1);

    private static JsonValue ListOf(List<string> texts) =>
        new(JsonKind.List, "", "", 1) { Items = texts.ConvertAll(static text => TextOf("", text)) };

    private static bool IsPair(string word) => word.IndexOf('=', StringComparison.Ordinal) is > 0 and int equals
        && !word.AsSpan(0, equals).ContainsAny("/?&#") && word.AsSpan(equals).ContainsAnyExcept('=');

    private string ReadText(TextSetting text, string given, string unwrapped)
    {
        // Clients and other nodes have the same text, and a path may have been created with its quotes.
        bool isShared = text == Settings.RpcAuth || text == Settings.RpcReadAuth || text == Settings.Label
            || text == Settings.Discover;
        if (given != unwrapped && (isShared || (text.IsPath && Libc.CheckAccess(given) == 0)))
        {
            warn("the quotes or whitespace around the value count as part of it"
                + (isShared ? "" : ", because that path exists"));
            return given;
        }

        WarnOfLeftover(unwrapped);
        return unwrapped;
    }

    private string ReadItem(string item)
    {
        string text = VariableText.Unwrap(item);

        // An SSH key may end with a comment. Quotes that the item has inside its own are meant.
        if (!HasSigners && text == item.Trim())
        {
            WarnOfLeftover(text);
        }

        return text;
    }

    private void WarnOfLeftover(string text)
    {
        if (VariableText.LeftoverIn(text) is { } leftover)
        {
            warn($"{leftover} counts as part of the value");
        }
    }

    // A tag's value and a signer may contain spaces. So spaces separate items only if every word is one.
    private List<string> ReadItems(string text)
    {
        List<string> given = VariableText.Items(text);
        List<string> items = [];
        foreach (string item in given)
        {
            List<string> words = VariableText.Words(item);
            if (words.TrueForAll(IsItem) && (given.Count == 1 || setting is not MapSetting))
            {
                items.AddRange(words);
                continue;
            }

            items.Add(item);
            if (HidesAnother(item))
            {
                warn($"item {items.Count} seems to be several items, but counts as one; separate them with commas, "
                    + "or use JSON");
            }
        }

        return items;
    }

    private bool IsItem(string given)
    {
        string word = VariableText.Unwrap(given);
        if (word.Contains(';', StringComparison.Ordinal) && word == given)
        {
            return false;
        }

        return setting switch
        {
            MapSetting => IsPair(word),
            SignersSetting => word.Split('=', 2) is [_, string signer]
                && (signer == Signers.Unsigned || Signer.Parse(signer, out _) is not null),
            _ when HasSigners => Signer.Parse(word, out _) is not null,
            _ => word is not ['#', ..],
        };
    }

    // The comment of an SSH key would swallow the next signer.
    private bool HidesAnother(string item)
    {
        List<string> words = VariableText.Split(item, " \t;");
        if (HasSigners)
        {
            return words.Count(word => IsItem(word) || word.Contains(":ssh-", StringComparison.Ordinal)) > 1;
        }

        return setting is MapSetting && words.FindLastIndex(IsPair) > 0;
    }

    /// <param name="read">Reads the text before or after the equals sign.</param>
    private JsonValue MapOf(List<string> items, Func<string, string> read)
    {
        List<JsonValue> pairs = [];
        foreach (string item in items)
        {
            string pair = item is ['"' or '\'', ..] ? VariableText.Unwrap(item) : item;
            int equals = pair.IndexOf('=', StringComparison.Ordinal);
            if (equals <= 0)
            {
                throw new SerfException(
                    $"item {pairs.Count + 1} is not NAME=VALUE; if a value contains a comma, use a JSON object");
            }

            pairs.Add(TextOf(read(pair[..equals]), read(pair[(equals + 1)..])));
        }

        // In signers, the values of a repeated name form a list.
        List<JsonValue> members = setting is MapSetting ? pairs : pairs
            .FindAll(pair => pair == pairs.Find(first => first.Name == pair.Name))
            .ConvertAll(first => new JsonValue(JsonKind.List, first.Name, "", 1)
            {
                Items = pairs.FindAll(pair => pair.Name == first.Name),
            });
        return new(JsonKind.Map, "", "", 1) { Items = members };
    }
}
