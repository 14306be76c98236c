<script setup lang="ts">
import { LocalGame } from '@gamemesh/client/local'
import { withBase } from 'vitepress'
import { VPButton } from 'vitepress/theme-without-fonts'
import { onMounted, onUnmounted, ref, shallowRef } from 'vue'
import Listing from './listing.md'
import * as rules from './rules.ts'

const game = shallowRef<LocalGame<typeof rules>>()
const board = ref<string[]>(Array(9).fill(''))
const status = ref('Loading the game…')
const isOver = ref(false)
const winningLine = ref<number[]>([])

function start() {
  game.value?.stop()
  game.value = new LocalGame(rules, { players: ['you'] })
  isOver.value = false
  winningLine.value = []

  const match = game.value.seat('you')
  match.on('change', ({ state }) => {
    if (!state) return
    board.value = state.board
    status.value = state.turn === 'X' ? 'Your turn. Pick a square.' : 'The computer’s turn…'
  })
  match.on('ended', ({ result }) => {
    isOver.value = true
    winningLine.value = result?.line.split('').map(Number) ?? []
    if (!result?.winner) status.value = 'It’s a draw.'
    else status.value = result.winner === 'X' ? 'You win!' : 'The computer wins.'
  })
}

function move(square: number) {
  if (isOver.value) return

  const match = game.value?.seat('you')
  match?.move(square).catch((error) => (status.value = error.message))
}

function describe(square: number, mark: string) {
  const label = `Row ${Math.floor(square / 3) + 1}, column ${(square % 3) + 1}: ${mark || 'empty'}`
  return winningLine.value.includes(square) ? `${label}, in the winning line` : label
}

onMounted(start)
onUnmounted(() => game.value?.stop())
</script>

<template>
  <section class="game" aria-label="Tic-tac-toe">
    <div class="play">
      <p role="status">{{ status }}</p>
      <div class="board" role="group" aria-label="Board">
        <!-- A disabled button would lose the keyboard's focus when the game ends. -->
        <button
          v-for="(mark, square) in board"
          :key="square"
          :class="[mark, { wins: winningLine.includes(square) }]"
          :aria-label="describe(square, mark)"
          :aria-disabled="!game || isOver"
          @click="move(square)"
        >
          {{ mark }}
        </button>
      </div>
      <VPButton text="New game" :theme="isOver ? 'brand' : 'alt'" @click="start" />
      <p class="note">
        These rules are running <a :href="withBase('/build/offline.html')">in your browser</a>, on the same
        engine as on a server.
      </p>
    </div>
    <div class="vp-doc">
      <div class="code-title">rules.ts</div>
      <Listing />
    </div>
  </section>
</template>

<style scoped>
.game {
  display: grid;
  grid-template-columns: minmax(0, 1fr);
  gap: 24px 48px;

  @media (min-width: 960px) {
    grid-template-columns: 320px minmax(0, 1fr);
  }
}

.play {
  display: flex;
  flex-direction: column;
  gap: 12px;
  align-items: center;
  text-align: center;
}

[role='status'] {
  font-size: 18px;
  font-weight: 600;
}

.board {
  display: grid;
  grid-template: repeat(3, 1fr) / repeat(3, 1fr);
  gap: 8px;
  width: min(320px, 64vw);
  aspect-ratio: 1;
}

.board button {
  border: 1px solid var(--vp-c-text-3);
  border-radius: 12px;
  background: var(--vp-c-bg-soft);
  font-size: 44px;
  font-weight: 700;
}

.board .X {
  background: var(--vp-c-brand-soft);
  color: var(--vp-c-brand-1);
}

.board .wins {
  border-color: var(--vp-c-brand-1);
  background: var(--vp-c-brand-1);
  color: var(--vp-c-bg);
}

.board [aria-disabled='false']:hover {
  border-color: var(--vp-c-brand-1);
}

.note {
  color: var(--vp-c-text-2);
  font-size: 14px;
}

.note a {
  color: var(--vp-c-brand-1);
  text-decoration: underline;
}

.vp-doc {
  --vp-code-font-size: 13px;
  --vp-code-line-height: 1.4;
}

.vp-doc .code-title {
  margin-top: 0;
}

.vp-doc :deep(div[class*='language-']) {
  margin-block: 0;
  border-top-left-radius: 0;
  border-top-right-radius: 0;
}

.vp-doc :deep(.lang) {
  display: none;
}
</style>
