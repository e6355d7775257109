import { expect, test } from '@jest/globals'
import { formatError } from '../../../src/cli/errors.ts'
import { widthOf, wrapMessage } from '../../../src/cli/terminal/wrap-message.ts'

test.each([
  [true, 'error: the first server is\n  unavailable\n'],
  [false, 'error: the first server is unavailable\n'],
])('an error is wrapped only on a terminal: %s', (isTTY, printed) => {
  const width = widthOf({ isTTY, columns: 30, write: () => undefined })
  expect(formatError(new Error('the first server is unavailable'), width)).toBe(printed)
})

test.each([
  'drover --context production status --watch',
  `kubectl patch plan a -p '{"a": 1,  "b": "c. (d)"}'`,
  "KUBECONFIG='/a b:/c' kubectl get pods",
  '"drover upgrade --help"',
  '`kubectl config use-context`',
  '/a/path/that/is/longer/than/the/line',
])('%s stays on one line, and the text around it is wrapped', (command) => {
  expect(wrapMessage(`  To continue, run: ${command} (needs manual action)`, 20)).toEqual([
    '  To continue, run:',
    `    ${command}`,
    '    (needs manual',
    '    action)',
  ])
})
