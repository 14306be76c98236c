<script setup lang="ts">
import { useData } from 'vitepress'
import { VPButton } from 'vitepress/theme-without-fonts'

const { site } = useData()
const PICTURE_TEXT =
  'The console after a region has failed. Its players have relocated, and no session is lost.'
</script>

<template>
  <header class="hero">
    <div>
      <img src="../../../docs/logo.svg" width="250" height="60" :alt="site.title" />
      <h1>{{ site.description }}</h1>
      <p>
        Write your turn-based game's rules in TypeScript, and run them on your own servers. Gamemesh finds
        opponents, places each player in the best region, and keeps the game going when that region fails.
      </p>
      <VPButton text="Get started" href="/start/quick-start" size="big" />
    </div>
    <img class="picture for-light" src="../../../docs/pictures/failover-light.png" :alt="PICTURE_TEXT" />
    <img class="picture for-dark" src="../../../docs/pictures/failover-dark.png" :alt="PICTURE_TEXT" />
  </header>
</template>

<style scoped>
.hero {
  display: grid;
  gap: 40px;
  align-items: center;
  max-width: 1280px;
  margin: 0 auto;
  padding: 32px 24px 8px;

  @media (min-width: 640px) {
    padding: 48px 48px 16px;
  }

  @media (min-width: 960px) {
    grid-template-columns: 5fr 6fr;
    padding: 64px 64px 24px;
  }
}

h1 {
  margin-top: 20px;
  font-size: clamp(30px, 4vw, 44px);
  font-weight: 700;
  line-height: 1.15;
  letter-spacing: -0.02em;
}

p {
  margin: 16px 0 28px;
  color: var(--vp-c-text-2);
  font-size: 18px;
  line-height: 1.55;
}

.picture {
  border: 1px solid var(--vp-c-divider);
  border-radius: 12px;
  box-shadow: var(--vp-shadow-3);
}

html.dark .picture.for-light,
html:not(.dark) .picture.for-dark {
  display: none;
}
</style>
