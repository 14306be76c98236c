// The few declarations of Unity that the Quickstart sample needs in order to compile.
namespace UnityEngine
{
    public class MonoBehaviour { }

    public static class Debug
    {
        public static void Log(object message) { }
        public static void LogError(object message) { }
    }

    public static class GUILayout
    {
        public static bool Button(string text) => false;
    }
}
