// A game for ../main.ts. It prints the example's events, and exits the session once the file EXIT_FILE exists.
using System;
using System.Collections.Concurrent;
using System.IO;
using System.Reflection;
using System.Threading;

/// <summary>Like Unity, it runs all continuations on the main thread, once per frame.</summary>
sealed class Game : SynchronizationContext
{
    const BindingFlags Private = BindingFlags.Instance | BindingFlags.NonPublic;
    readonly ConcurrentQueue<Action> continuations = new();

    public override void Post(SendOrPostCallback callback, object state) => continuations.Enqueue(() => callback(state));

    static void Main()
    {
        var game = new Game();
        SetSynchronizationContext(game);
        var mesh = new Gamemesh();
        Play(mesh);
        while (true)
        {
            for (var due = game.continuations.Count; due > 0; due--)
                if (game.continuations.TryDequeue(out var continuation)) continuation();
            typeof(Gamemesh).GetMethod("Update", Private).Invoke(mesh, null);
            Thread.Sleep(33);
        }
    }

    static async void Play(Gamemesh mesh)
    {
        typeof(Gamemesh).GetField("server", Private).SetValue(mesh, Environment.GetEnvironmentVariable("SERVER"));
        mesh.LiveChanged += isLive => Console.WriteLine(isLive ? "live" : "reconnecting");
        mesh.Ended += status => Console.WriteLine($"ended {status}");
        await mesh.StartSession(Environment.GetEnvironmentVariable("USER_ID"));
        for (var score = 1; !File.Exists(Environment.GetEnvironmentVariable("EXIT_FILE")); score++)
        {
            mesh.SetScore(score);
            await System.Threading.Tasks.Task.Yield();
        }
        try
        {
            await mesh.Exit();
            Console.WriteLine("exit succeeded");
        }
        catch (IOException)
        {
            Console.WriteLine("exit failed");
        }
    }
}
