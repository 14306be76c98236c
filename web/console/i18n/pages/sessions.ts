export interface SessionsMessages {
  readonly activeHint: string
  readonly userHint: string
  readonly find: string
  readonly placeholder: string
  readonly allRegions: string
  readonly activeOnly: string
  readonly anyStatus: string
  readonly clearFilters: string
  readonly noActiveSessions: string
  readonly noResults: string
  readonly loadFailed: (reason: string) => string
  readonly user: string
  readonly session: string
  readonly region: string
  readonly status: string
  readonly started: string
  readonly ended: string
  readonly statuses: Readonly<Record<'active' | 'exited' | 'expired', string>>
  readonly pages: string
  readonly page: (number: number) => string
  readonly previousPage: string
  readonly nextPage: string
}

export const SESSIONS_EN: SessionsMessages = {
  activeHint: 'Active sessions, newest first. Search for a user to include ended sessions.',
  userHint: 'Matching sessions in all regions, newest first.',
  find: 'Find',
  placeholder: 'User or session ID',
  allRegions: 'All regions',
  activeOnly: 'Active only',
  anyStatus: 'Any status',
  clearFilters: 'Clear filters',
  noActiveSessions: 'There are no active sessions.',
  noResults: 'No sessions found.',
  loadFailed: (reason) => `The latest data could not be loaded: ${reason}`,
  user: 'User',
  session: 'Session',
  region: 'Region',
  status: 'Status',
  started: 'Started',
  ended: 'Ended',
  statuses: { active: 'active', exited: 'ended', expired: 'expired' },
  pages: 'Pages',
  page: (number) => `Page ${number}`,
  previousPage: 'Previous',
  nextPage: 'Next',
}

export const SESSIONS_RU: SessionsMessages = {
  activeHint: 'Активные сессии, от новых к старым. Чтобы увидеть завершённые, найдите игрока по ID.',
  userHint: 'Найденные сессии во всех регионах, от новых к старым.',
  find: 'Найти',
  placeholder: 'ID игрока или сессии',
  allRegions: 'Все регионы',
  activeOnly: 'Только активные',
  anyStatus: 'Любой статус',
  clearFilters: 'Сбросить фильтры',
  noActiveSessions: 'Активных сессий нет.',
  noResults: 'Сессии не найдены.',
  loadFailed: (reason) => `Не удалось загрузить свежие данные: ${reason}`,
  user: 'Игрок',
  session: 'Сессия',
  region: 'Регион',
  status: 'Статус',
  started: 'Начало',
  ended: 'Окончание',
  statuses: { active: 'активна', exited: 'завершена', expired: 'истекла' },
  pages: 'Страницы',
  page: (number) => `Страница ${number}`,
  previousPage: 'Назад',
  nextPage: 'Далее',
}
