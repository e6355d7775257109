import { expect, test } from '@jest/globals'
import { reservePorts } from './ports.ts'

test('ports that are reserved, but not bound yet, are not given out again', async () => {
  const reservations = [await reservePorts(), await reservePorts()]
  await Promise.all(reservations.map((reservation) => reservation.release()))

  expect(new Set(reservations.flatMap(({ ports }) => ports)).size).toBe(18)
})
