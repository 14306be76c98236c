import { hydrate } from 'preact'
import '../components/tokens.css'
import '../components/base.css'
import './gossiper.css'
import { Gossiper } from './gossiper.tsx'

const root = document.querySelector('main')
if (root) hydrate(<Gossiper {...JSON.parse(document.getElementById('page')?.textContent ?? '')} />, root)
