import { gzipSync } from 'node:zlib'
import { expect, test } from '@jest/globals'
import { parseImageListFile } from '../../../src/user-files/image-list-file.ts'

const IMAGES = ['docker.io/rancher/klipper-lb:v0.4.14', 'rancher/mirrored-pause:3.6']

test.each([
  ['no final line break', Buffer.from(IMAGES.join('\n'))],
  ['CRLF', Buffer.from(`${IMAGES.join('\r\n')}\r\n`)],
  ['CR', Buffer.from(IMAGES.join('\r'))],
  ['UTF-16, as PowerShell writes it', Buffer.from(`\ufeff${IMAGES.join('\r\n')}`, 'utf16le')],
  ['joined files with byte order marks', Buffer.from(`\ufeff${IMAGES.join('\n\ufeff')}`)],
  ['comments and indentation', Buffer.from(`# K3s\n\n  ${IMAGES.join(' # needed\n\t')} \n#x:1`)],
])('%s', (_, bytes) => {
  expect(parseImageListFile(bytes)).toEqual({ is: 'Ok', images: IMAGES })
})

test.each([
  ['\n# nothing\n', undefined, 'lists no image'],
  ['<!DOCTYPE html>', 1, 'is not an image with a tag'],
  [`${IMAGES[0]}\nrancher/mirrored-pause`, 2, 'is not an image with a tag'],
  [IMAGES.join(''), 1, 'is not an image with a tag'],
  ['--help:1', 1, 'is not an image with a tag'],
])('%j is refused', (text, line, error) => {
  const expected = { is: 'Failed', line, error: expect.stringContaining(error) }
  expect(parseImageListFile(Buffer.from(text))).toEqual(expected)
})

test('an archive is refused', () => {
  expect(parseImageListFile(gzipSync('images'))).toMatchObject({
    error: expect.stringContaining('not text'),
  })
})
