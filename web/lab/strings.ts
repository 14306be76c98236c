import { language } from '../components/language-switch.tsx'
import { ENGLISH } from './strings.en.ts'
import { RUSSIAN } from './strings.ru.ts'

export const strings = language === 'ru' ? RUSSIAN : ENGLISH

export const formatCount = (count: number) => count.toLocaleString(language)

export const formatDecimal = (value: number, maximumFractionDigits = 1) =>
  value.toLocaleString(language, { maximumFractionDigits, useGrouping: false })

export const formatPercent = (fraction: number) => `${formatDecimal(fraction * 100)}%`

export const formatMs = (ms: number) => `${formatDecimal(ms)} ${strings.ms}`
