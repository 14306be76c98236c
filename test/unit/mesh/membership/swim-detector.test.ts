import { describe, expect, it } from '@jest/globals'
import { SwimDetector } from '../../../../src/mesh/membership/failure-detector.ts'

describe('the SWIM failure detector', () => {
  it('suspects a peer after one missed probe and counts further misses until a heartbeat', () => {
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
