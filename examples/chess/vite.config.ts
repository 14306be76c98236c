import { gamemesh } from 'gamemesh/vite'
import { defineConfig } from 'vite'

export default defineConfig({ plugins: [gamemesh()] })
