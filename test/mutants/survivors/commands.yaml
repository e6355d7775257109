# Generated mutants of src/commands that survive. The kinds and reasons are model-labelled.
# ../survivors.ts explains the kinds.

- file: src/commands/channel/channel.ts
  name: "ringChannel: bound moved: versions.length > 0"
  kind: gap
  reason: No test checks that the header is absent when nothing is withdrawn.

- file: src/commands/view/fleet-pages.ts
  name: "fleetSite: always true: !isFollowing"
  kind: gap
  reason: No test opens a cluster's page.

- file: src/commands/view/fleet-pages.ts
  name: "fleetSite: left out: attempt.unlink()"
  kind: gap
  reason: No test opens the page of a cluster that cannot be read.

- file: src/commands/view/fleet-pages.ts
  name: "fleetSite: always true: path === '/fleet.json'"
  kind: gap
  reason: No test opens a cluster's page.

- file: src/commands/view/fleet-pages.ts
  name: "fleetSite: never true: name === undefined"
  kind: gap
  reason: No test opens the page of an unknown cluster.

- file: src/commands/view/fleet-pages.ts
  name: "standIn: never true: error === undefined"
  kind: gap
  reason: No test opens a cluster's page before the cluster has been read.

- file: src/commands/shared/fleet/rows.ts
  name: "rowOf: always true: upgrades.length > 0"
  kind: gap
  reason: No test has a cluster whose only Plans are complete and do not upgrade Kubernetes.
