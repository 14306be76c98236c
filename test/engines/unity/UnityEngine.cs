// Stand-ins for the parts of Unity that the example uses.
using System;
using System.Diagnostics;
using System.Net.Http;
using System.Text;
using System.Text.Json;
using System.Threading;
using System.Threading.Tasks;

namespace UnityEngine
{
    public class MonoBehaviour
    {
        public static implicit operator bool(MonoBehaviour behaviour) => behaviour != null;
    }

    public sealed class SerializeField : Attribute { }

    public static class Time
    {
        static readonly Stopwatch clock = Stopwatch.StartNew();
        public static float unscaledTime => (float)clock.Elapsed.TotalSeconds;
    }

    public static class Debug
    {
        public static void Log(string message) => Console.Error.WriteLine(message);
    }

    public static class JsonUtility
    {
        static readonly JsonSerializerOptions options = new() { IncludeFields = true };
        public static string ToJson(object value) => JsonSerializer.Serialize(value, options);
        public static T FromJson<T>(string json) => json == "" ? default : JsonSerializer.Deserialize<T>(json, options);
    }
}

namespace UnityEngine.Networking
{
    public sealed class DownloadHandler { public string text = ""; }

    public sealed class UnityWebRequest : IDisposable
    {
        public enum Result { Success, ConnectionError, ProtocolError }

        static readonly HttpClient client = new();
        HttpRequestMessage request;
        public readonly DownloadHandler downloadHandler = new();
        public string method;
        public int timeout;
        public long responseCode;
        public Result result;
        public string error;

        public static UnityWebRequest Get(string url) => new() { request = new(HttpMethod.Get, url) };

        public static UnityWebRequest Post(string url, string body, string type) =>
            new() { request = new(HttpMethod.Post, url) { Content = new StringContent(body, Encoding.UTF8, type) } };

        public void SetRequestHeader(string name, string value) => request.Headers.Add(name, value);

        public async Task SendWebRequest()
        {
            try
            {
                using var deadline = new CancellationTokenSource(timeout * 1000);
                request.Method = new HttpMethod(method);
                using var response = await client.SendAsync(request, deadline.Token);
                responseCode = (long)response.StatusCode;
                downloadHandler.text = await response.Content.ReadAsStringAsync();
                if (!response.IsSuccessStatusCode) (result, error) = (Result.ProtocolError, response.ReasonPhrase);
            }
            catch (Exception failure) when (failure is HttpRequestException or OperationCanceledException)
            {
                (result, error) = (Result.ConnectionError, failure.Message);
            }
        }

        public void Dispose() => request.Dispose();
    }
}
