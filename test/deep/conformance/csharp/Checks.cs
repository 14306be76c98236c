// Checks what only the C# client has: threads and its own JSON code. The argument names the check
// to run.
#nullable enable
using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Threading;
using System.Threading.Channels;
using System.Threading.Tasks;
using Gamemesh;

internal static class Checks
{
    private const string Ticket = """
        {"type":"ticket","number":1,"version":2,"status":"matched","queue":"duel",
        "match":{"match_id":"m","version":1,"status":"running","queue":"duel","region":"eu",
        "teams":[["ann"],["bob"]],"left":[],"state_version":1,"state":[1]}}
        """;

    private static readonly ScriptedServer Server = new();
    private static readonly Random Randomness = new(1);

    private static void Main(string[] args)
    {
        // A decimal comma must not leak into JSON.
        var culture = (CultureInfo)CultureInfo.InvariantCulture.Clone();
        culture.NumberFormat.NumberDecimalSeparator = ",";
        culture.NumberFormat.NegativeSign = "\u2212";
        CultureInfo.DefaultThreadCurrentCulture = culture;
        Func<Task<object>> check = args[0] switch
        {
            "context" => Context,
            "blocked" => Blocked,
            "log" => Log,
            "disposed" => Disposed,
            "numbers" => Numbers,
            "transport" => FaultyTransport,
            "json" => Json,
            "guest" => async () => await Guest.LoginAsync(args[2..], saveData: args[1]),
            _ => Garbage,
        };
        Console.WriteLine(JsonSerializer.Serialize(MainThread.Run(check)));
    }

    private static async Task<GameSession> Start(Action? onToken = null)
    {
        Task<string> GetToken(CancellationToken _)
        {
            onToken?.Invoke();
            return Task.FromResult("token");
        }

        var options = new ClientOptions { Transport = Server, TokenProvider = GetToken };
        var client = await GamemeshClient.ConnectAsync(new[] { "http://eu" }, options);
        var session = await client.StartAsync("ann");
        await Next<ConnectionStatus>(handler => session.ConnectionChanged += handler);
        return session;
    }

    private static Task<T> Next<T>(Action<Action<T>> subscribe, Func<T, bool>? isWanted = null)
    {
        var next = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        subscribe(value =>
        {
            if (isWanted == null || isWanted(value))
            {
                next.TrySetResult(value);
            }
        });
        return next.Task;
    }

    /// <summary>Returns whether each kind of callback ran on the main thread.</summary>
    private static async Task<object> Context()
    {
        var mainThread = Environment.CurrentManagedThreadId;
        var isOnMain = new ConcurrentDictionary<string, bool>();

        void Record(string name)
        {
            var isOnMainNow = Environment.CurrentManagedThreadId == mainThread;
            isOnMain[name] = isOnMain.GetValueOrDefault(name, true) && isOnMainNow;
        }

        var session = await Start(() => Record("token"));
        session.MatchJoined += _ => Record("event");
        var joined = Next<GameMatch>(handler => session.MatchJoined += handler);
        Server.Push(Ticket);
        var match = await joined;

        await Task.Run(async () =>
        {
            match.Changed += _ => Record("currentValue");
            await match.UpdateAsync(_ =>
            {
                Record("updater");
                return null;
            });
        });
        return isOnMain;
    }

    /// <summary>
    /// Blocks the main thread while 1,000 scores and states arrive, and until the client has sent
    /// two more pings.
    /// </summary>
    private static async Task<object> Blocked()
    {
        var session = await Start();
        Server.Push(Ticket);
        var match = await Next<GameMatch>(handler => session.MatchJoined += handler);
        var scores = new List<long>();
        var states = new List<string?>();
        session.PlayerChanged += player => scores.Add(player.Score);
        match.Changed += change => states.Add(change.StateJson);
        var last = Next<PlayerScore>(
            handler => session.PlayerChanged += handler,
            player => player.Score == 1_000);
        for (var count = 1; count <= 1_000; count++)
        {
            var state = $"\"state_version\":{count},\"state\":[{count}]";
            Server.Push(Ticket.Replace("\"state_version\":1,\"state\":[1]", state));
            Server.Push($$"""{"type":"players","players":[{"id":"bob","score":{{count}}}]}""");
        }

        var pingsBefore = Server.Pings;
        while (Server.Pings < pingsBefore + 2)
        {
            Thread.Sleep(10);
        }

        await last;
        return new { scores, states, sockets = Server.Sockets };
    }

    /// <summary>
    /// Blocks the main thread while it sends a move and two states arrive. One of the handlers throws.
    /// </summary>
    private static async Task<object> Log()
    {
        var session = await Start();
        Server.Push(Ticket);
        var match = await Next<GameMatch>(handler => session.MatchJoined += handler);
        var events = new List<string?>();
        match.Changed += change => events.Add(change.StateJson);
        await Task.Yield();
        match.Logged += _ => throw new GameBug();
        match.Logged += entry => events.Add(entry.DataJson);

        var last = Next<MatchChange>(
            handler => match.Changed += handler,
            change => change.StateJson == "[3]");
        _ = match.MoveAsync("7");
        var pendingMoves = match.PendingMoves;
        foreach (var version in new[] { 2, 3 })
        {
            Server.Push($$"""
                {"type":"state","match_id":"m","version":{{version}},"log":{"after":{{version - 1}},
                "through":{{version}},"entries":[{"state_version":{{version}},"data":{{version}}}]},
                "state_version":{{version}},"state":[{{version}}]}
                """);
        }

        // The client handles messages in order, so this one shows that both states have arrived.
        Server.Push(Ticket.Replace("\"version\":1,", "\"version\":4,\"log_truncated\":true,"));
        SpinWait.SpinUntil(() => match.IsLogTruncated);
        var history = match.ReadLogAsync(after: 1);
        await last;
        await Task.Yield();
        return new { events, pendingMoves, history = await history, bugs = MainThread.Bugs };
    }

    /// <summary>Disposes of the session while an event is waiting for the main thread.</summary>
    private static async Task<object> Disposed()
    {
        var session = await Start();
        var events = 0;
        session.ConnectionChanged += _ => events++;
        session.Dispose();
        await Task.Yield();
        return new { events };
    }

    /// <summary>
    /// Returns whether the client accepts metadata at the edges of the server's limits on numbers.
    /// </summary>
    private static async Task<object> Numbers()
    {
        var session = await Start();
        var manyExponents = "[" + string.Join(",", Enumerable.Repeat("1e20", 200)) + "]";
        string[] values = { "-" + new string('9', 21), new string('9', 22), "1e20", manyExponents };

        return values
            .Select(value => Succeeds(() => session.SetScore(1, $$"""{"a":{{value}}}""")))
            .ToArray();
    }

    /// <summary>
    /// Sends the start to a transport that first returns no body, and then no response.
    /// </summary>
    private static async Task<object> FaultyTransport()
    {
        Server.Faults.Enqueue(new TransportResponse(502, null!, null));
        Server.Faults.Enqueue(null!);

        var session = await Start();
        return new { region = session.Region, unusedFaults = Server.Faults.Count };
    }

    /// <summary>
    /// Compares the client with System.Text.Json on mutated documents, and on strings that need
    /// escapes.
    /// </summary>
    private static async Task<object> Json()
    {
        var session = await Start();
        const string seed = """{"a":[1,-2.5e3,true,null,{}],"b\n":"\u00e9\\\/\"é", "c":{"d":[]}}""";
        var disagreements = new List<string>();
        var valid = 0;
        for (var count = 0; count < 5_000; count++)
        {
            var text = Mutate(seed);
            var isValid = Succeeds(() => CheckFields(JsonDocument.Parse(text).RootElement));
            var isAccepted = Succeeds(() => session.SetScore(-1, text));
            if (isAccepted != isValid)
            {
                disagreements.Add(text);
            }

            if (isValid)
            {
                valid++;
            }
        }

        const string id = "\"\\/\b\f\n\r\t\u0001é😀";
        var received = Next<PlayerScore>(handler => session.PlayerChanged += handler);
        Server.Push("""
            {"type":"players","players":[
            {"id":"\"\\\/\b\f\n\r\t\u0001\u00e9\ud83d\ude00","score":-9223372036854775807}]}
            """);
        var player = await received;
        var isRead = player == new PlayerScore(id, long.MinValue + 1, null);

        session.Watch(new[] { "\"\\é😀" });
        session.SetScore(long.MinValue + 1, "{}");
        string? watched = null;
        string? sentScore = null;
        while (watched == null || sentScore == null)
        {
            var message = await Server.Received.Reader.ReadAsync();
            if ((string?)message["type"] == "watch")
            {
                watched = (string?)message["players"]![0];
            }
            else if (message["metadata"]?.ToJsonString() == "{}")
            {
                sentScore = message["score"]!.ToJsonString();
            }
        }

        return new { disagreements, valid, isRead, sentScore, watched };
    }

    /// <summary>
    /// An exception in the client would end this process, or keep the last message from arriving.
    /// </summary>
    private static async Task<object> Garbage()
    {
        var session = await Start();
        var last = Next<PlayerScore>(
            handler => session.PlayerChanged += handler,
            player => player.UserId == "last");
        session.SetScore(1);
        string[] messages =
        {
            Ticket,
            """
            {"type":"players","players":[{"id":"bob","score":1,"metadata":{}}],"removed":["cy"]}
            """,
            """
            {"type":"saved","write":0,"time":9223372036854775807,"superseded_by":5,"resend":true}
            """,
            """{"type":"error","write":1,"code":"forbidden","detail":"No."}""",
            """{"type":"top","ids":["bob"]}""",
            """{"type":"state","match_id":"m","version":2,"state_version":2,"state":[2]}""",
            """
            {"type":"move_failed","problem":{"status":429},"retry_after":9223372036854775807}
            """,
        };
        for (var count = 0; count < 20_000; count++)
        {
            Server.Push(Mutate(messages[count % messages.Length]));
        }

        Server.Push(new string('[', 1_000_000));
        Server.Push("""{"type":"players","players":[{"id":"last","score":1}]}""");
        await last;
        return new { sockets = Server.Sockets };
    }

    private static string Mutate(string text)
    {
        string[] pieces =
        {
            "", "\"", "\\", ",", ":", "[", "]", "{", "}", " ", "\n",
            "0", "-", ".", "e", "e999", "null", "\\ud800", "u",
        };

        for (var count = Randomness.Next(1, 4); count > 0; count--)
        {
            var at = Randomness.Next(text.Length);
            var inserted = pieces[Randomness.Next(pieces.Length)];
            var removedLength = Randomness.Next(2);
            text = text.Remove(at, removedLength).Insert(at, inserted);
        }

        return text;
    }

    /// <summary>
    /// Throws unless the server could store the value as metadata. Reading a lone surrogate throws.
    /// </summary>
    private static void CheckFields(JsonElement value)
    {
        foreach (var field in value.EnumerateObject())
        {
            _ = field.Name;
            CheckValue(field.Value);
        }
    }

    private static void CheckValue(JsonElement value)
    {
        switch (value.ValueKind)
        {
            case JsonValueKind.Object:
                CheckFields(value);
                break;
            case JsonValueKind.Array:
                foreach (var item in value.EnumerateArray())
                {
                    CheckValue(item);
                }

                break;
            case JsonValueKind.String:
                _ = value.GetString();
                break;
            case JsonValueKind.Number when !double.IsFinite(value.GetDouble()):
                throw new JsonException();
        }
    }

    private static bool Succeeds(Action action)
    {
        try
        {
            action();
            return true;
        }
        catch (Exception error)
            when (error is JsonException or InvalidOperationException or ArgumentException)
        {
            return false;
        }
    }
}

internal sealed class GameBug : Exception { }

/// <summary>Runs posted callbacks on one thread, as a game engine does.</summary>
internal sealed class MainThread : SynchronizationContext
{
    private readonly BlockingCollection<Action> _queue = new();

    /// <summary>How many callbacks have thrown a <see cref="GameBug"/>.</summary>
    public static int Bugs { get; private set; }

    public override void Post(SendOrPostCallback callback, object? state) =>
        _queue.Add(() => callback(state));

    public static T Run<T>(Func<Task<T>> work)
    {
        var context = new MainThread();
        SetSynchronizationContext(context);
        var task = work();
        while (!task.IsCompleted)
        {
            var callback = context._queue.Take();
            try
            {
                callback();
            }
            catch (GameBug)
            {
                Bugs++;
            }
        }

        return task.Result;
    }
}

/// <summary>A transport that stands in for one server, and sends whatever a check pushes.</summary>
internal sealed class ScriptedServer : ITransport, IWebSocket
{
    private readonly Channel<string> _outgoing = Channel.CreateUnbounded<string>();
    public volatile int Pings;
    public volatile int Sockets;

    public Channel<JsonNode> Received { get; } = Channel.CreateUnbounded<JsonNode>();

    /// <summary>The responses to the next writes.</summary>
    public ConcurrentQueue<TransportResponse> Faults { get; } = new();

    public int? CloseCode => null;

    public void Push(string message) => _outgoing.Writer.TryWrite(message);

    public Task<TransportResponse> SendAsync(
        TransportRequest request,
        CancellationToken cancellationToken)
    {
        JsonDocument.Parse(request.Body ?? "null").Dispose();
        if (request.Body != null && Faults.TryDequeue(out var fault))
        {
            return Task.FromResult(fault);
        }

        var body = request.Url.EndsWith("/game/regions", StringComparison.Ordinal)
            ? """{"regions":[{"region":"eu","url":"http://eu"}],"server_region":"eu"}"""
            : """{"session_id":"s","user_id":"ann","region":"eu","status":"active"}""";
        return Task.FromResult(new TransportResponse(200, body, null));
    }

    public Task<IWebSocket> ConnectAsync(string url, CancellationToken cancellationToken)
    {
        Sockets++;
        return Task.FromResult<IWebSocket>(this);
    }

    public Task SendAsync(string message, CancellationToken cancellationToken)
    {
        var json = JsonNode.Parse(message)!;
        if ((string?)json["type"] == "ping")
        {
            Push("""{"type":"pong"}""");
            Pings++;
        }

        return Received.Writer.WriteAsync(json, cancellationToken).AsTask();
    }

    public async Task<string?> ReceiveAsync(CancellationToken cancellationToken) =>
        await _outgoing.Reader.ReadAsync(cancellationToken);

    public Task CloseAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose() { }
}
