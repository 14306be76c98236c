export const TOPICS = [
  { name: 'Food', words: ['Pizza', 'Sushi', 'Popcorn', 'Pancakes', 'Tacos', 'Soup', 'Cheese', 'Ice cream'] },
  { name: 'Places', words: ['Airport', 'Library', 'Beach', 'Hospital', 'Circus', 'Museum', 'Farm', 'Gym'] },
  { name: 'Animals', words: ['Penguin', 'Giraffe', 'Shark', 'Owl', 'Camel', 'Spider', 'Cat', 'Kangaroo'] },
  { name: 'Jobs', words: ['Pilot', 'Dentist', 'Chef', 'Teacher', 'Plumber', 'Actor', 'Judge', 'Astronaut'] },
  { name: 'Sports', words: ['Tennis', 'Boxing', 'Golf', 'Surfing', 'Hockey', 'Bowling', 'Skiing', 'Soccer'] },
]
