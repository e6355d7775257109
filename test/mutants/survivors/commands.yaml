# Generated mutants of the commands that survive. The kinds and reasons are model-labelled.
# ../survivors.ts explains the kinds.

- file: src/api/releases/channel-protocol.ts
  name: "answerChannel: never true: name === undefined"
  kind: wording
  reason: The 404 for an unknown path says "channel not found" instead of "not found".

- file: src/commands/channel/channel.ts
  name: "ringChannel: always true: name !== undefined"
  kind: equivalent
  reason: The pattern that follows does not match "undefined".

- file: src/commands/install/propose.ts
  name: "proposeInstallation: always true: isDeployment(object)"
  kind: equivalent
  reason: No other kind in the manifests has spec.replicas.

- file: src/commands/install/run.ts
  name: "run: never true: outputFormat(line) === 'json'"
  kind: gap
  reason: Only test/e2e/install runs --export -o json, which needs the built command.

- file: src/commands/install/run.ts
  name: "run: left out: process.stdout.write(await serializeObjects(format, objects))"
  kind: gap
  reason: Only end-to-end tests run --export, which needs the built command.

- file: src/commands/install/run.ts
  name: "run: never true: result.outcome === 'Installed'"
  kind: gap
  reason: Only the built command prints the hint to run "drover upgrade" after a first installation.

- file: src/commands/rollback/stop.ts
  name: "waitForJobs: always true: busy.length === 0 || clock.mono() >= deadline"
  kind: scenario
  scenario: test/scenarios/commands/upgrade/rollback-history.test.ts
  test: becomes a rollback if that Job puts the old release back

- file: src/commands/view/fleet-pages.ts
  name: "fleetSite: left out: attempt.unlink()"
  kind: gap
  reason: Each failed attempt keeps a listener until the page is closed, on a signal that no test sees.
