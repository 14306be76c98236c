/** Geographic coordinates in degrees. */
export interface Location {
  readonly latitude: number
  readonly longitude: number
}

const MAX_LATITUDE = 90
const MAX_LONGITUDE = 180
const LOCATION_PATTERN = /^(-?\d{1,3}(?:\.\d{1,20})?), ?(-?\d{1,3}(?:\.\d{1,20})?)$/

/** Parses `latitude,longitude` as proxies send it, such as `52.5,13.4`. Returns undefined for invalid input. */
export function parseLocation(value: string): Location | undefined {
  const [, rawLatitude, rawLongitude] = LOCATION_PATTERN.exec(value.trim()) ?? []
  if (rawLatitude === undefined || rawLongitude === undefined) return undefined
  const location = { latitude: Number(rawLatitude), longitude: Number(rawLongitude) }
  return isValidLocation(location) ? location : undefined
}

export function isValidLocation({ latitude, longitude }: Location): boolean {
  return Math.abs(latitude) <= MAX_LATITUDE && Math.abs(longitude) <= MAX_LONGITUDE
}

const EARTH_DIAMETER_KM = 12_742

/** Returns the great-circle distance, using the haversine formula. */
export function distanceKm(from: Location, to: Location): number {
  const [latitude, otherLatitude] = [toRadians(from.latitude), toRadians(to.latitude)]
  const latitudeTerm = Math.sin((otherLatitude - latitude) / 2) ** 2
  const longitudeTerm = Math.sin(toRadians(to.longitude - from.longitude) / 2) ** 2
  const haversine = latitudeTerm + Math.cos(latitude) * Math.cos(otherLatitude) * longitudeTerm
  return EARTH_DIAMETER_KM * Math.asin(Math.sqrt(Math.min(1, haversine)))
}

function toRadians(degrees: number): number {
  return (degrees * Math.PI) / 180
}
