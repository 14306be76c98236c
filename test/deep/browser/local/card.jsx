import image from './card.svg'

export const CARD = { name: 'ace', image, icon: <img src={image} alt="" /> }
