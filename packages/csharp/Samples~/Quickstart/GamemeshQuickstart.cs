using System;
using System.Threading;
using System.Threading.Tasks;
using Gamemesh;
using UnityEngine;

/// <summary>
/// Add this component to an object in an empty scene, run `npm start` in Gamemesh, and enter Play
/// mode.
/// </summary>
public sealed class GamemeshQuickstart : MonoBehaviour
{
    public string[] urls = { "http://localhost:8080" };
    public string userId = "alice";

    private readonly CancellationTokenSource _destroyed = new CancellationTokenSource();
    private GameSession _session;
    private long _score;

    private async void Start()
    {
        try
        {
            await PlayAsync(_destroyed.Token);
        }
        catch (GamemeshException error)
        {
            Debug.LogError($"{error.Code}: {error.Message}");
        }
        catch (OperationCanceledException)
        {
            // The object was destroyed.
        }
    }

    private async Task PlayAsync(CancellationToken destroyed)
    {
        var client = await GamemeshClient.ConnectAsync(urls, cancellationToken: destroyed);
        _session = await client.StartAsync(userId, cancellationToken: destroyed);

        // The client runs on background threads, which would outlive this object and Play mode.
        destroyed.Register(_session.Dispose);

        // The events run on the main thread, so their handlers can use Unity's API.
        _session.ConnectionChanged += status => Debug.Log($"{status} in {_session.Region}");
        _session.Moved += relocation => Debug.Log($"Moved from {relocation.From} to {relocation.To}");
        _session.PlayerChanged += player => Debug.Log($"{player.UserId} has {player.Score} points");
        _session.WatchTop();

        var match = await _session.PlayAsync("duel", cancellationToken: destroyed);
        match.Changed += change => Debug.Log($"State: {change.StateJson}");
        match.Ended += end => Debug.Log($"{end.Reason}: {end.ResultJson}");
    }

    private void OnGUI()
    {
        if (_session != null && GUILayout.Button("Score"))
        {
            _score++;
            _session.SetScore(_score);
        }
    }

    private void OnDestroy() => _destroyed.Cancel();
}
