// A player's session in Unity 6: one file, nothing to install. It speaks the protocol of docs/client.md.
// WebGL builds have no ClientWebSocket; the JavaScript client works there.
using System;
using System.IO;
using System.Linq;
using System.Net.WebSockets;
using System.Text;
using System.Threading;
using System.Threading.Tasks;
using UnityEngine;
using UnityEngine.Networking;

public sealed class Gamemesh : MonoBehaviour
{
    [SerializeField] string server = "http://localhost:8080";

    /// <summary>Of your login service. Needed if the servers have a PLAYER_KEY. Set a new one before it ends.</summary>
    public string Token;

    /// <summary>A player has a new score. At first the present ones come.</summary>
    public event Action<Player> PlayerChanged;
    /// <summary>The session goes on in this region.</summary>
    public event Action<string> Moved;
    /// <summary>False while it reconnects. The game can go on: the newest score is sent afterwards.</summary>
    public event Action<bool> LiveChanged;
    /// <summary>
    /// This client has stopped: the session is "exited" or "expired", the servers have "refused" it,
    /// or newer connections of the same player have "replaced" this one.
    /// </summary>
    public event Action<string> Ended;

    Session session;
    Region[] regions;
    bool isRunning;
    ClientWebSocket socket;
    Task sending = Task.CompletedTask;
    readonly ScoreMessage score = new ScoreMessage();
    long sentWrite, savedWrite;
    float nextSendTime, nextPingTime;

    /// <summary>Starts the player's session, or goes on with the present one.</summary>
    public async Task StartSession(string userId)
    {
        regions = (await Request<RegionList>(server + "/game/regions")).regions;
        session = await Request<Session>(server + "/game/start", new StartRequest { user_id = userId });
        isRunning = true;
        _ = Follow();
    }

    /// <summary>Sets the player's score. Of several the newest one counts.</summary>
    public void SetScore(long value)
    {
        score.score = value;
        // Grows also from one run of the game to the next.
        score.write = Math.Max(score.write + 1, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
    }

    /// <summary>Ends the session, after its last score. Also works after <see cref="Ended"/>.</summary>
    /// <exception cref="IOException">The score is not stored within 30 s, or no server confirms the exit.</exception>
    public async Task Exit()
    {
        var deadline = Time.unscaledTime + 30;
        while (savedWrite < score.write && isRunning)
        {
            if (Time.unscaledTime > deadline) throw new IOException("No server stored the last score.");
            await Task.Yield();
        }
        IOException failure = null;
        foreach (var url in Urls())
        {
            try
            {
                End((await Request<Session>(url + "/game/exit", new ExitRequest { session_id = session.session_id })).status);
                return;
            }
            catch (IOException error)
            {
                failure = error;
            }
        }
        throw new IOException("No server confirmed the exit.", failure);
    }

    void Update()
    {
        if (socket?.State != WebSocketState.Open || !sending.IsCompleted || Time.unscaledTime < nextSendTime) return;
        nextSendTime = Time.unscaledTime + 0.1f;
        if (sentWrite < score.write)
        {
            sentWrite = score.write;
            sending = Send(socket, score);
        }
        else if (Time.unscaledTime > nextPingTime)
        {
            nextPingTime = Time.unscaledTime + 4;
            sending = Send(socket, new PingMessage());
        }
    }

    void OnDestroy() => socket?.Abort();

    /// <summary>Any server can serve the session. Its own region is the fastest.</summary>
    string[] Urls() =>
        new[] { session.url, regions.FirstOrDefault(one => one.region == session.region)?.url, server }
            .Concat(regions.Select(one => one.url)).Where(url => !string.IsNullOrEmpty(url)).Distinct().ToArray();

    /// <summary>Keeps a connection open, and tries each server in turn.</summary>
    async Task Follow()
    {
        for (var attempt = 0; this && isRunning; attempt++)
        {
            var urls = Urls();
            var url = urls[attempt % urls.Length];
            using var next = new ClientWebSocket();
            try
            {
                if (!string.IsNullOrEmpty(Token)) next.Options.SetRequestHeader("Authorization", $"Bearer {Token}");
                using var opening = new CancellationTokenSource(4_000);
                await next.ConnectAsync(new Uri($"ws{url.Substring(4)}/game/sessions/{session.session_id}/live"), opening.Token);
                await Send(next, new WatchMessage());
                socket = next;
                sentWrite = savedWrite;
                attempt = 0;
                LiveChanged?.Invoke(true);
                while (next.State == WebSocketState.Open) Receive(await Read(next));
            }
            catch (Exception error) when (error is WebSocketException or OperationCanceledException)
            {
                Debug.Log($"Gamemesh: {url} is lost: {error.Message}");
            }
            var code = (int?)next.CloseStatus;
            if (code is 4400 or 4403 or 4404) End("refused");
            // Reconnecting would evict another connection of this player.
            if (code is 4409) End("replaced");
            if (next == socket && isRunning) LiveChanged?.Invoke(false);
            socket = null;
            // The server refills the player's rate limit in 2 s.
            if (code is 4429) await Task.Delay(2_000);
            await Task.Delay(Math.Min(5_000, 100 << Math.Min(attempt, 6)));
        }
    }

    void Receive(Message message)
    {
        if (message?.type == "saved") savedWrite = message.write;
        if (message?.type == "session") SetSession(message);
        if (message?.type == "players")
            foreach (var player in message.players) PlayerChanged?.Invoke(player);
    }

    void SetSession(Session state)
    {
        var before = session.region;
        session = state;
        if (state.status != "active") End(state.status);
        else if (state.region != before) Moved?.Invoke(state.region);
    }

    void End(string status)
    {
        if (!isRunning) return;
        isRunning = false;
        Ended?.Invoke(status);
    }

    /// <summary>Ten seconds of silence are a broken line: the server answers each ping.</summary>
    static async Task<Message> Read(ClientWebSocket from)
    {
        var buffer = new byte[16_384];
        using var text = new MemoryStream();
        WebSocketReceiveResult part;
        do
        {
            using var silence = new CancellationTokenSource(10_000);
            part = await from.ReceiveAsync(new ArraySegment<byte>(buffer), silence.Token);
            text.Write(buffer, 0, part.Count);
        } while (!part.EndOfMessage);
        // Null for the empty text of a close.
        return JsonUtility.FromJson<Message>(Encoding.UTF8.GetString(text.ToArray()));
    }

    static Task Send(ClientWebSocket to, object message)
    {
        var bytes = Encoding.UTF8.GetBytes(JsonUtility.ToJson(message));
        return to.SendAsync(new ArraySegment<byte>(bytes), WebSocketMessageType.Text, true, CancellationToken.None);
    }

    /// <summary>Sends a POST, or a GET if there is no body.</summary>
    async Task<T> Request<T>(string url, object body = null)
    {
        using var request = body == null
            ? UnityWebRequest.Get(url)
            : UnityWebRequest.Post(url, JsonUtility.ToJson(body), "application/json");
        request.timeout = 10;
        if (!string.IsNullOrEmpty(Token)) request.SetRequestHeader("Authorization", $"Bearer {Token}");
        await request.SendWebRequest();
        var answer = request.downloadHandler.text;
        if (request.result != UnityWebRequest.Result.Success) throw new IOException($"{request.error} {answer}");
        return JsonUtility.FromJson<T>(answer);
    }

    // What is sent and received. The names are those of the protocol.

    [Serializable] class StartRequest { public string user_id; }
    [Serializable] class ExitRequest { public string session_id; }
    [Serializable] class WatchMessage { public string type = "watch"; public string players = "all"; }
    [Serializable] class PingMessage { public string type = "ping"; }
    [Serializable] class ScoreMessage { public string type = "score"; public long score; public long write; }

    [Serializable] class RegionList { public Region[] regions; }
    [Serializable] class Region { public string region; public string url; }
    [Serializable] class Session { public string session_id; public string region; public string status; public string url; }
    [Serializable] class Message : Session { public string type; public long write; public Player[] players; }
    [Serializable] public class Player { public string id; public long score; }
}
