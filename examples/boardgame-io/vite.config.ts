import { gamemesh } from 'gamemesh/vite'
import { defineConfig } from 'vite'

export default defineConfig({
  plugins: [gamemesh()],
  // These are the oldest browsers that the client supports. Vite converts newer syntax, but adds no missing APIs.
  build: { target: ['chrome100', 'firefox100', 'ios15.4'] },
})
