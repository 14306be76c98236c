import { gamemesh } from 'gamemesh/vite'
import { defineConfig } from 'vite'

export default defineConfig({
  plugins: [gamemesh()],
  build: {
    // These are the oldest browsers that the client supports. Vite converts newer syntax, but adds no missing APIs.
    target: ['chrome100', 'firefox100', 'ios15.4'],
    // Keeps the license notices in the code for offline play.
    rolldownOptions: { output: { comments: { legal: true } } },
  },
})
