/** A place on earth, in degrees. */
export interface Location {
  readonly latitude: number
  readonly longitude: number
}

const MAX_LATITUDE = 90
const MAX_LONGITUDE = 180
const PLACE = /^(-?\d{1,3}(?:\.\d{1,20})?), ?(-?\d{1,3}(?:\.\d{1,20})?)$/

/** Reads `52.5,13.4`: latitude and longitude, as proxies write them. `undefined` for any other text. */
export function parseLocation(text: string): Location | undefined {
  const [, latitudeText, longitudeText] = PLACE.exec(text.trim()) ?? []
  if (latitudeText === undefined || longitudeText === undefined) return undefined
  const location = { latitude: Number(latitudeText), longitude: Number(longitudeText) }
  return isOnEarth(location) ? location : undefined
}

export function isOnEarth({ latitude, longitude }: Location): boolean {
  return Math.abs(latitude) <= MAX_LATITUDE && Math.abs(longitude) <= MAX_LONGITUDE
}

const EARTH_DIAMETER_KM = 12_742

/** The shortest way along the surface (haversine formula). */
export function distanceKm(from: Location, to: Location): number {
  const [latitude, otherLatitude] = [radians(from.latitude), radians(to.latitude)]
  const north = Math.sin((otherLatitude - latitude) / 2) ** 2
  const east = Math.sin(radians(to.longitude - from.longitude) / 2) ** 2
  const share = north + Math.cos(latitude) * Math.cos(otherLatitude) * east
  return EARTH_DIAMETER_KM * Math.asin(Math.sqrt(Math.min(1, share)))
}

function radians(degrees: number): number {
  return (degrees * Math.PI) / 180
}
