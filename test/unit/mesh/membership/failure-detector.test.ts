import { describe, expect, it } from '@jest/globals'
import { SwimDetector } from '#src/mesh/membership/failure-detector.ts'

describe('the SWIM failure detector', () => {
  it('suspects a peer from the first missed probe until a heartbeat', () => {
    const detector = new SwimDetector()
    expect(detector.isSuspicious('peer')).toBe(false)
    detector.recordMiss('peer', 0)
    detector.recordMiss('peer', 0)
    expect(detector.isSuspicious('peer')).toBe(true)
    detector.recordHeartbeat('peer', 0)
    expect(detector.isSuspicious('peer')).toBe(false)
  })
})
