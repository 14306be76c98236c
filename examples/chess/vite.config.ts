import { gamemesh } from 'gamemesh/vite'
import { defineConfig } from 'vite'

export default defineConfig({
  plugins: [gamemesh()],
  // Keeps the license notices in the code for offline play.
  build: { rolldownOptions: { output: { comments: { legal: true } } } },
  // Vite does not scan a worker's imports, and would reload the page at the computer's first offline move.
  optimizeDeps: { include: ['js-chess-engine'] },
})
