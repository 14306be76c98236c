import { describe, expect, it } from '@jest/globals'
import { SwimDetector } from '../../../src/mesh/membership/failure-detector.ts'

describe('the detector of missed probes', () => {
  it('[MEMB-1] suspects after one miss and counts further ones, until a heartbeat', () => {
    const detector = new SwimDetector()
    expect(detector.isSuspicious('peer')).toBe(false)
    detector.recordMiss('peer', 0)
    detector.recordMiss('peer', 0)
    expect(detector.isSuspicious('peer')).toBe(true)
    expect(detector.level('peer')).toBe(2)
    detector.recordHeartbeat('peer', 0)
    expect(detector.isSuspicious('peer')).toBe(false)
    expect(detector.level('peer')).toBe(0)
  })
})
