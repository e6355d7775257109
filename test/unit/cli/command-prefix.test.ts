import { resolve } from 'node:path'
import { expect, test } from '@jest/globals'
import { isStartedAs, prefixesOf } from '../../../src/cli/command-prefix.ts'

const prefixes = (values: Record<string, string>, settings = {}, plugin = false) =>
  prefixesOf(
    { values },
    {
      namespace: values['namespace'] ?? 'system-upgrade',
      nodeName: undefined,
      kubeConfig: undefined,
      masterURL: undefined,
      ...settings,
    },
    plugin,
  )

test('without flags, a command begins with the name by which Drover was called', () => {
  expect(prefixes({})).toEqual({ command: 'drover', kubectl: 'kubectl' })
  expect(prefixes({}, {}, true).command).toBe('kubectl drover')
  expect(isStartedAs('kubectl-', ['node', '/bin/kubectl-drover'])).toBe(true)
  expect(isStartedAs('kubectl-', ['node', '/kubectl-plugins/drover'])).toBe(false)
})

test('the flags that select the cluster are repeated, and quoted for a shell', () => {
  expect(prefixes({ context: "o'k $x", kubeconfig: '/a b', namespace: 'ns', name: '-n' })).toEqual({
    command: `drover --context 'o'\\''k $x' --kubeconfig '/a b' -n ns --name=-n`,
    kubectl: `kubectl --context 'o'\\''k $x' --kubeconfig '/a b'`,
  })
})

test('a kubeconfig is named by its absolute path, and kubectl gets a list in KUBECONFIG', () => {
  expect(prefixes({ kubeconfig: 'config' }).kubectl).toContain(resolve('config'))
  expect(prefixes({ kubeconfig: '/a:/b' })).toEqual({
    command: 'drover --kubeconfig /a:/b',
    kubectl: 'KUBECONFIG=/a:/b kubectl',
  })
})

test("Drover's own variables become flags, except in the controller's pod", () => {
  const settings = { namespace: 'ns', kubeConfig: '/a', masterURL: 'https://127.0.0.1:1' }
  expect(prefixes({}, settings)).toEqual({
    command: 'drover --kubeconfig /a -n ns',
    kubectl: 'kubectl --kubeconfig /a --server https://127.0.0.1:1',
  })
  expect(prefixes({}, { ...settings, nodeName: 'server-1' })).toEqual({
    command: 'kubectl drover -n ns',
    kubectl: 'kubectl',
  })
})
