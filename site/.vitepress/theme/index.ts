import type { Theme } from 'vitepress'
// System fonts, as in the console.
import DefaultTheme from 'vitepress/theme-without-fonts'
import { h } from 'vue'
import Hero from './hero.vue'
import './style.css'

export default {
  extends: DefaultTheme,
  Layout: () => h(DefaultTheme.Layout, null, { 'home-hero-before': () => h(Hero) }),
} satisfies Theme
