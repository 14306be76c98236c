<script setup lang="ts">
import { useData } from 'vitepress'
import { VPButton } from 'vitepress/theme-without-fonts'
import { defineAsyncComponent } from 'vue'

// Every page loads the theme, but only this one needs the game and its engine.
const Game = defineAsyncComponent(() => import('../../game/game.vue'))

const { site } = useData()
const PICTURE_TEXT =
  'The console after a region has failed. Its players have relocated, and no session is lost.'
</script>

<template>
  <header class="hero">
    <div class="pitch">
      <h1>{{ site.description }}</h1>
      <p>
        Write your rules in TypeScript, and run them on your own servers. Gamemesh finds opponents and places
        each player in the best region.
      </p>
      <VPButton text="Get started" href="/start/quick-start" size="big" />
    </div>
    <Game />
    <img
      class="picture for-light"
      loading="lazy"
      src="../../../docs/pictures/failover-light.png"
      :alt="PICTURE_TEXT"
    />
    <img
      class="picture for-dark"
      loading="lazy"
      src="../../../docs/pictures/failover-dark.png"
      :alt="PICTURE_TEXT"
    />
  </header>
</template>

<style scoped>
.hero {
  display: grid;
  grid-template-columns: minmax(0, 1fr);
  gap: 24px;
  max-width: 1280px;
  margin: 0 auto;
  padding: 8px 24px;

  @media (min-width: 640px) {
    padding: 24px 48px 16px;
  }

  @media (min-width: 960px) {
    padding-inline: 64px;
  }
}

@media (min-width: 960px) {
  .pitch {
    display: grid;
    grid-template-columns: 1fr auto;
    column-gap: 64px;
    align-items: center;
  }
}

h1 {
  grid-column: 1 / -1;
  margin-top: 12px;
  font-size: clamp(24px, 3.2vw, 40px);
  font-weight: 700;
  line-height: 1.15;
  letter-spacing: -0.02em;
}

p {
  margin: 12px 0;
  color: var(--vp-c-text-2);
  font-size: clamp(15px, 2vw, 18px);
  line-height: 1.55;
}

.picture {
  width: min(100%, 760px);
  margin: 24px auto 0;
  border: 1px solid var(--vp-c-divider);
  border-radius: 12px;
  box-shadow: var(--vp-shadow-3);
}

html.dark .picture.for-light,
html:not(.dark) .picture.for-dark {
  display: none;
}
</style>
