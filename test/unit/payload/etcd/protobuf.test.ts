import { expect, test } from '@jest/globals'
import { decodeProtobuf, encodeInteger } from '../../../../src/payload/etcd/protobuf.ts'

test('fields are read exactly, and those of a fixed size are skipped', () => {
  const fields = [
    '08ffffffffffffffffff01',
    '120161',
    '190102030405060708',
    '2501020304',
    '120162',
    '288001',
  ]
  const message = decodeProtobuf(Buffer.from(fields.join(''), 'hex'))
  expect([1, 5, 6].map((field) => message.integer(field))).toEqual([2n ** 64n - 1n, 128n, 0n])
  expect(message.values(2).map(String)).toEqual(['a', 'b'])
})

test.each([
  [127n, '087f'],
  [128n, '088001'],
  [2n ** 64n - 1n, '08ffffffffffffffffff01'],
])('%s is written as %s', (value, hex) => {
  expect(Buffer.from(encodeInteger(1, value)).toString('hex')).toBe(hex)
})

test.each(['0880', '120261', '0b'])('%s is malformed', (hex) => {
  expect(() => decodeProtobuf(Buffer.from(hex, 'hex'))).toThrow('the response is malformed')
})
