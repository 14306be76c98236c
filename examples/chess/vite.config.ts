import { gamemesh } from 'gamemesh/vite'
import { defineConfig } from 'vite'

export default defineConfig({
  plugins: [gamemesh()],
  // Vite does not scan a worker's imports, and would reload the page at the computer's first offline move.
  optimizeDeps: { include: ['js-chess-engine'] },
})
