export function element(id: string): HTMLElement {
  return elementOf(HTMLElement, id)
}

export function elementOf<Type>(type: new () => Type, id: string): Type {
  const found = document.getElementById(id)
  if (found instanceof type) return found
  throw new Error(`The page has no ${type.name} with the ID "${id}".`)
}

export function create<Tag extends 'li' | 'button' | 'span' | 'small' | 'bdi'>(
  tag: Tag,
  properties: object,
  data: object = {},
) {
  const created = Object.assign(document.createElement(tag), properties)
  Object.assign(created.dataset, data)
  return created
}

/** Without a card, the element shows the back of one. */
export function createCard(tag: 'button' | 'span', card?: string, properties: object = {}) {
  if (!card) return create(tag, { className: 'card back' })

  const [rank, suit] = card.split(' of ')
  return create(tag, { className: 'card', ariaLabel: card, ...properties }, { rank, suit })
}
