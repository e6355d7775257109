# Generated mutants of src/payload that survive. The kinds and reasons are model-labelled.
# ../survivors.ts explains the kinds.

- file: src/payload/find/find-service.ts
  name: "openRcCommand: bound moved: end < 1"
  kind: equivalent
  reason: The separator is never the second word, because supervise-daemon's name and options come first.

- file: src/payload/find/find-service.ts
  name: "openRcCommand: never true: parent === undefined"
  kind: equivalent
  reason: isOpenRc is false without a parent. The check narrows the type.

- file: src/payload/find/service-config.ts
  name: "fromEnvironment: never true: value === undefined"
  kind: equivalent
  reason: An undefined value is returned as it is.

- file: src/payload/machine/yaml-file.ts
  name: "certainSyntaxError: never true: !root"
  kind: equivalent
  reason: The parser gives even an empty document a node. The check narrows the type.

- file: src/payload/prechecks/kubelet-drop-ins.ts
  name: "kubeletDropIns: bound moved: order(a) < order(b)"
  kind: equivalent
  reason: The names are keys of a map, so no two are equal.

- file: src/payload/prechecks/rpm.ts
  name: "ownershipOf: always true: code !== 0"
  kind: equivalent
  reason: rpm exits with an error whenever it says that no package owns the file.

- file: src/payload/prechecks/space-needs.ts
  name: "imagesToPull: never true: repository === undefined"
  kind: equivalent
  reason: OWN_IMAGE matches both groups or neither.

- file: src/payload/rollback/datastore.ts
  name: "k3sEtcdChange: always true: goneAt !== undefined"
  kind: equivalent
  reason: A comparison with undefined is false too. The check narrows the type.
