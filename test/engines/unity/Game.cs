// A game for ../main.ts. It prints the example's events, and runs each command that is written to COMMAND_FILE.
using System;
using System.Collections.Concurrent;
using System.IO;
using System.Linq;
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
        mesh.TicketChanged += PrintTicket;
        await mesh.StartSession(Environment.GetEnvironmentVariable("USER_ID"));
        var file = Environment.GetEnvironmentVariable("COMMAND_FILE");
        for (var score = 1; ; score++)
        {
            mesh.SetScore(score);
            await System.Threading.Tasks.Task.Yield();
            if (!File.Exists(file)) continue;
            var commands = File.ReadAllText(file).Split(';');
            File.Delete(file);
            if (commands[0] == "exit") break;
            foreach (var command in commands) Run(mesh, command);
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

    static async void Run(Gamemesh mesh, string command)
    {
        var args = command.Split(' ');
        try
        {
            await (args[0] switch
            {
                "play" => mesh.Play(args[1]),
                "cancel" => mesh.Cancel(),
                "update" => mesh.UpdateState(long.Parse(args[1]), new Value { text = args[2] }),
                "end" => mesh.EndMatch(new Value { text = args[1] }),
                "leave" => mesh.LeaveMatch(),
                "unreachable" => mesh.ReportUnreachable(int.Parse(args[1])),
                _ => throw new ArgumentException(command),
            });
            Console.WriteLine($"{command}: ok");
        }
        catch (Gamemesh.RequestException error)
        {
            Console.WriteLine($"{command}: {error.Code}");
        }
    }

    static void PrintTicket(Gamemesh.Ticket ticket)
    {
        Console.WriteLine($"ticket {ticket.number} {ticket.status}");
        if (ticket.status != "matched") return;
        var match = ticket.match;
        Console.WriteLine($"teams {string.Join(" vs ", match.Teams().Select(team => string.Join("+", team)))}");
        if (match.state_version > 0) Console.WriteLine($"state {match.state_version} {match.State<Value>().text}");
        if (match.join_token != null) Console.WriteLine($"server {match.epoch} {match.Server<Value>().text} {match.join_token}");
        if (match.end_reason == "finished") Console.WriteLine($"result {match.Result<Value>().text}");
        if (match.left.Length > 0) Console.WriteLine($"left {string.Join("+", match.left)}");
    }

    [Serializable] class Value { public string text; }
}
