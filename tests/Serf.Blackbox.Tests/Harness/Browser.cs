using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Net.WebSockets;
using System.Text;
using System.Text.Json.Nodes;
using System.Threading;
using System.Threading.Tasks;

namespace Serf.Blackbox.Harness;

/// <summary>Headless Chromium, driven over the DevTools protocol.</summary>
public sealed class Browser : IDisposable
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(60);
    private static readonly Dictionary<string, int> _keyCodes =
        new() { ["Tab"] = 9, ["Enter"] = 13, ["Escape"] = 27, ["ArrowRight"] = 39 };

    private readonly SerfProcess _process;
    private readonly ClientWebSocket _socket = new();
    private readonly byte[] _buffer = new byte[65536];
    private string? _session;
    private int _id;

    /// <param name="folder">Becomes the profile and the home of the browser.</param>
    /// <param name="width">The width of the window, such as 390 for a telephone.</param>
    public Browser(string folder, int width = 1280)
    {
        Directory.CreateDirectory(folder);
        _process = new SerfProcess(
            Binaries.Browser,
            [
                "--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run",
                "--disable-background-networking", "--disable-component-update", "--no-proxy-server",
                $"--window-size={width},800", $"--user-data-dir={folder}", "--remote-debugging-port=0", "about:blank",
            ],
            new Dictionary<string, string> { ["HOME"] = folder });
        string[] place = AwaitPlace(Path.Combine(folder, "DevToolsActivePort"));
        Await(_socket.ConnectAsync(new Uri($"ws://127.0.0.1:{place[0]}{place[1]}"), Deadline()));
        AddWindow();
    }

    /// <summary>Dialogs that a page has opened, and errors that no script has caught.</summary>
    public List<string> Surprises { get; } = [];

    /// <summary>Opens an empty window, which all later calls concern. The earlier ones stay visible.</summary>
    public void AddWindow()
    {
        bool isFurther = _session is not null;
        _session = null;
        JsonNode page = Call("Target.createTarget", new() { ["url"] = "about:blank", ["newWindow"] = isFurther });
        JsonObject target = new() { ["targetId"] = (string)page["targetId"]!, ["flatten"] = true };
        _session = (string)Call("Target.attachToTarget", target)["sessionId"]!;
        Call("Page.enable");
        Call("Runtime.enable");
    }

    public void Open(string address) => Call("Page.navigate", new() { ["url"] = address });

    /// <summary>Sets the size of the page itself, which a window cannot make as small as a telephone's.</summary>
    public void Resize(int width, int height) => Call(
        "Emulation.setDeviceMetricsOverride",
        new() { ["width"] = width, ["height"] = height, ["deviceScaleFactor"] = 1, ["mobile"] = false });

    /// <summary>Saves a picture of the page in the directory <c>SERF_SCREENSHOTS</c>, if that is set.</summary>
    public void Photograph(string name)
    {
        if (Environment.GetEnvironmentVariable("SERF_SCREENSHOTS") is { Length: > 0 } directory)
        {
            byte[] picture = Convert.FromBase64String((string)Call("Page.captureScreenshot")["data"]!);
            File.WriteAllBytes(Path.Combine(directory, name + ".png"), picture);
        }
    }

    /// <returns>The value of an expression in JavaScript; null for undefined.</returns>
    public JsonNode? Evaluate(string expression)
    {
        JsonObject request = new() { ["expression"] = expression, ["returnByValue"] = true, ["awaitPromise"] = true };
        JsonNode answer = Call("Runtime.evaluate", request);
        return answer["exceptionDetails"] is JsonNode fault
            ? throw new InvalidOperationException($"{expression}: {fault.ToJsonString()}")
            : answer["result"]!["value"];
    }

    /// <summary>The text that a person sees, without empty lines.</summary>
    public string Text(string selector = "body")
    {
        string query = Query(selector);
        return WithoutMarks((string)Evaluate($"{query}?.checkVisibility() ? {query}.innerText : ''")!)
            .Replace("\n\n", "\n", StringComparison.Ordinal);
    }

    /// <summary>The names that a screen reader gives to the elements of a role.</summary>
    public string[] Names(string selector, string role)
    {
        JsonNode area = Call("Runtime.evaluate", new() { ["expression"] = Query(selector) })["result"]!;
        JsonObject request = new() { ["objectId"] = (string)area["objectId"]!, ["role"] = role };
        return
        [
            .. Call("Accessibility.queryAXTree", request)["nodes"]!.AsArray()
                .Where(node => !(bool)node!["ignored"]!)
                .Select(node => WithoutMarks((string)node!["name"]!["value"]!)),
        ];
    }

    public void AwaitText(string selector, string text)
    {
        Eventually.True(
            $"'{text}' in {selector}",
            _patience,
            () => Shows(selector, text),
            () => $"{Text()}\n{string.Join('\n', Surprises)}");
    }

    public void Click(string selector) => Use(selector, "it.click()");

    /// <summary>Types a text in place of what a field holds.</summary>
    public void Fill(string selector, string text)
    {
        Use(selector, "it.focus(); it.value = ''");
        Call("Input.insertText", new() { ["text"] = text });
    }

    /// <summary>Chooses an option of a list, which keeps the focus.</summary>
    public void Choose(string selector, string value)
    {
        Use(selector, $"it.focus(); it.value = {Quoted(value)}; it.dispatchEvent(new Event('change'))");
    }

    /// <summary>Presses keys, one after the other.</summary>
    public void Press(params string[] keys)
    {
        foreach (string key in keys)
        {
            foreach (string type in (string[])["keyDown", "keyUp"])
            {
                Call("Input.dispatchKeyEvent", new()
                {
                    ["type"] = type,
                    ["key"] = key,
                    ["windowsVirtualKeyCode"] = _keyCodes[key],
                    ["text"] = key == "Enter" ? "\r" : string.Empty,
                });
            }
        }
    }

    public void Dispose()
    {
        // The processes of the browser end by themselves. If killed, they would keep writing to the directory for a
        // while.
        _session = null;
        if (_socket.State == WebSocketState.Open)
        {
            Call("Browser.close");
            _process.WaitForExit(_patience);
        }

        _socket.Dispose();
        _process.Dispose();
    }

    private static string Quoted(string text) => JsonValue.Create(text).ToJsonString();

    private static string Query(string selector) => $"document.querySelector({Quoted(selector)})";

    // The page puts these marks around names in sentences.
    private static string WithoutMarks(string text) => text
        .Replace("\u2068", string.Empty, StringComparison.Ordinal)
        .Replace("\u2069", string.Empty, StringComparison.Ordinal);

    private bool Shows(string selector, string text)
    {
        try
        {
            return Text(selector).Contains(text, StringComparison.Ordinal);
        }
        catch (InvalidOperationException error) when (error.Message.Contains("target navigated", StringComparison.Ordinal))
        {
            // The page is loading again, as after signing out.
            return false;
        }
    }

    // A script could also use what is hidden, but a person could not.
    private void Use(string selector, string statements)
    {
        Evaluate($"{{ const it = {Query(selector)}; if (!it.checkVisibility()) throw 'hidden'; {statements} }}");
    }

    private string[] AwaitPlace(string file)
    {
        string[] lines = [];
        Eventually.True(
            "the browser listens",
            _patience,
            () => File.Exists(file) && (lines = File.ReadAllLines(file)).Length >= 2,
            _process.Describe);
        return lines;
    }

    private JsonNode Call(string method, JsonObject? parameters = null)
    {
        int id = Send(method, parameters);
        while (true)
        {
            JsonNode message = Receive();
            if ((int?)message["id"] == id)
            {
                return message["result"]
                    ?? throw new InvalidOperationException($"{method}: {message.ToJsonString()}");
            }

            Notice(message);
        }
    }

    // An open dialog stops the page, so it is closed at once.
    private void Notice(JsonNode message)
    {
        string method = (string?)message["method"] ?? string.Empty;
        if (method == "Page.javascriptDialogOpening")
        {
            Send("Page.handleJavaScriptDialog", new() { ["accept"] = false });
        }

        if (method is "Page.javascriptDialogOpening" or "Runtime.exceptionThrown")
        {
            Surprises.Add(message.ToJsonString());
        }
    }

    private int Send(string method, JsonObject? parameters)
    {
        JsonObject message = new() { ["id"] = ++_id, ["method"] = method, ["params"] = parameters ?? [] };
        if (_session != null)
        {
            message["sessionId"] = _session;
        }

        byte[] bytes = Encoding.UTF8.GetBytes(message.ToJsonString());
        Await(_socket.SendAsync(bytes, WebSocketMessageType.Text, true, Deadline()));
        return _id;
    }

    private JsonNode Receive()
    {
        using MemoryStream message = new();
        WebSocketReceiveResult piece;
        do
        {
            Task<WebSocketReceiveResult> receiving = _socket.ReceiveAsync(_buffer, Deadline());
            Await(receiving);
            piece = receiving.Result;
            message.Write(_buffer, 0, piece.Count);
        }
        while (!piece.EndOfMessage);

        return JsonNode.Parse(message.ToArray())!;
    }

    private static CancellationToken Deadline() => new CancellationTokenSource(_patience).Token;

    private static void Await(Task task) => task.GetAwaiter().GetResult();
}
