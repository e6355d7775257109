/**
 * Reads a configuration file as RKE2, K3s and the kubelet do. They use go-yaml, which follows YAML
 * 1.1 (`no` is false), reads only the first document, and accepts repeated keys and UTF-16.
 */
import { isMap, isNode, parseAllDocuments } from 'yaml'
import type { MachineFiles } from './host.ts'

const MAX_BYTES = 1024 * 1024

/** Returns the top-level entries in order: none if the file is missing, undefined if invalid. */
export function readYamlEntries(
  machine: MachineFiles,
  path: string,
): readonly (readonly [key: string, value: unknown])[] | undefined {
  try {
    const bytes = machine.head(path, MAX_BYTES) ?? new Uint8Array()
    const encoding = bytes[0] === 0xff ? 'utf-16le' : bytes[0] === 0xfe ? 'utf-16be' : 'utf-8'
    const text = new TextDecoder(encoding).decode(bytes).replaceAll(/\r\n?/g, '\n')
    const [document] = parseAllDocuments(text, { version: '1.1', uniqueKeys: false })
    if (document === undefined) return []
    if (document.errors.length > 0) return undefined
    if (!isMap(document.contents)) return []
    return document.contents.items.map(({ key, value }) => [
      String(key),
      isNode(value) ? value.toJS(document) : value,
    ])
  } catch {
    return undefined
  }
}
