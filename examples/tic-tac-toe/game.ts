import { connect, type Match } from '@gamemesh/client'

/** The shared state. `cells` has nine characters, and a dot is an empty square. */
type Board = { cells: string; timedOut?: boolean }

const TURN_MS = 30_000
const NEW_BOARD: Board = { cells: '.........' }
const LINES = ['012', '345', '678', '036', '147', '258', '048', '246'].map((line) => Array.from(line, Number))

const nextMark = ({ cells }: Board) => (cells.replaceAll('.', '').length % 2 === 0 ? 'X' : 'O')
const winningLine = ({ cells }: Board) =>
  LINES.find((line) => /XXX|OOO/.test(line.map((i) => cells[i]).join('')))
const isOver = (board: Board) => board.timedOut || !!winningLine(board) || !board.cells.includes('.')

const element = (id: string) => document.getElementById(id) as HTMLElement
const squares = [...element('board').querySelectorAll('button')]
// A move fails with `match_ended` if the match ends first. Ignore that error, so that the result stays on screen.
const showError = (error: Error & { code?: string }) =>
  error.code === 'match_ended' || (element('status').textContent = error.message)
let timer: ReturnType<typeof setInterval> | undefined

function show(phase: 'searching' | 'playing' | 'idle', status: string, board = NEW_BOARD, canMove = false) {
  document.body.dataset['phase'] = phase
  element('status').textContent = status
  squares.forEach((square, index) => {
    square.value = board.cells.charAt(index).replace('.', '')
    square.ariaLabel = `Square ${index + 1} ${square.value}`.trim()
    square.disabled = !canMove || square.value !== ''
    square.classList.toggle('winning', !!winningLine(board)?.includes(index))
  })
}

// Closing a tab does not leave the match, so both players enforce the turn timer.
function startTimer(match: Match<Board>, { cells }: Board) {
  const deadline = Number((sessionStorage[`${match.id} ${cells}`] ??= Date.now() + TURN_MS))
  timer = setInterval(() => {
    element('timer').setAttribute('value', String((deadline - Date.now()) / TURN_MS))
    if (Date.now() < deadline) return
    clearInterval(timer)
    // If the player moves at the last moment, the board has changed, so the timeout is skipped.
    const timeOut = (board: Board) => (board.cells === cells ? { cells, timedOut: true } : undefined)
    match.update((board) => timeOut(board ?? NEW_BOARD)).catch(showError)
  }, 100)
}

function run(match: Match<Board>) {
  const [x, o] = match.teams.flat()
  const mark = x === session.userId ? 'X' : 'O'
  const move = (board: Board, index: number) => {
    if (isOver(board) || nextMark(board) !== mark || board.cells[index] !== '.') return undefined
    return { cells: board.cells.slice(0, index) + mark + board.cells.slice(index + 1) }
  }
  for (const [index, square] of squares.entries())
    square.onclick = () => match.update((board) => move(board ?? NEW_BOARD, index)).catch(showError)
  element('resign').onclick = () => match.leave().catch(showError)
  match.on('change', ({ state, left }) => {
    const board = state ?? NEW_BOARD
    const isMyTurn = !isOver(board) && nextMark(board) === mark
    show('playing', `You are ${mark}. ${isMyTurn ? 'Your turn.' : 'Waiting…'}`, board, isMyTurn)
    clearInterval(timer)
    if (left.includes(session.userId)) return
    // Both players end the match, in case the other player has disconnected. The first result is final.
    if (isOver(board)) {
      const winner = board.timedOut || winningLine(board) ? (nextMark(board) === 'X' ? o : x) : null
      match.end({ winner }).catch(showError)
    } else if (left.length > 0) match.end({ winner: session.userId }).catch(showError)
    else startTimer(match, board)
  })
  match.on('ended', ({ reason, result }) => {
    clearInterval(timer)
    const { winner } = (result ?? {}) as { winner?: string | null }
    const cause = match.state?.timedOut ? 'Time is up. ' : match.left[0] ? 'Your opponent resigned. ' : ''
    const outcome = !winner ? 'It’s a draw.' : winner === session.userId ? 'You win!' : 'You lose.'
    const status = result ? cause + outcome : 'The match ended without a result.'
    show('idle', reason === 'left' ? 'You resigned.' : status, match.state ?? NEW_BOARD)
  })
}

function play() {
  show('searching', 'Looking for an opponent…')
  session.play<Board>('duel').then(run, (error: Error) => show('idle', error.message))
}

addEventListener('error', ({ error }) => showError(error))
const mesh = await connect(new URL('.', location.href).href)
// Each tab has its own sessionStorage, so two tabs are two players, and a reload keeps the player.
const userId = (sessionStorage['player'] ??= `guest-${Math.random().toString(36).slice(2, 10)}`)
const region = new URLSearchParams(location.search).get('region')
const session = await mesh.start(userId, region ? { region } : {})
const showRegion = () => (element('connection').textContent = `Region: ${session.region}`)
session.on('state', ({ now }) =>
  now === 'live' ? showRegion() : (element('connection').textContent = 'Reconnecting…'),
)
session.on('moved', showRegion)
session.on('ended', () => showError(new Error('The session has ended. Reload the page.')))
element('play').onclick = play
if (session.match) run(session.match as Match<Board>)
else play()
