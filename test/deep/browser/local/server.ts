import { serve } from 'gamemesh'
import { onTask } from './probes.ts'

await serve({ onTask })
