// Sends a flood from its own thread, so that it does not delay the clients that are being measured.
import { workerData } from 'node:worker_threads'
import { Pool } from 'undici'
import type { FloodPlan } from './flood.ts'

/** This stays just within a player's rate limit. */
const REQUESTS_PER_SECOND = 47.5

const { token, requests, urls, intervalMs }: FloodPlan = workerData
const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
const pools = urls.map((url) => new Pool(url))
const length = Math.floor((REQUESTS_PER_SECOND * intervalMs) / 1_000)
const burst = Array.from({ length }, () => requests)
  .flat()
  .slice(0, length)

setInterval(() => {
  for (const [method, path, body] of burst)
    for (const pool of pools)
      pool
        .request({ method, path, headers, body: body ? JSON.stringify(body) : null })
        .then((response) => response.body.dump())
        .catch(() => {})
}, intervalMs)
