import chooseMove from '../../computer/search.ts'
import type { Task } from '../../shared/computer.ts'

addEventListener('message', ({ data }: MessageEvent<Task>) => postMessage(chooseMove(data)))
