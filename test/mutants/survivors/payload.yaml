# Generated mutants of src/payload that survive. The kinds and reasons are model-labelled.
# ../survivors.ts explains the kinds.

- file: src/payload/backup/sqlite-backup.ts
  name: "saveCopy: left out: machine.makeDirectory(folder)"
  kind: gap
  reason: The machine in memory writes files into folders that do not exist.

- file: src/payload/backup/sqlite-backup.ts
  name: "saveCopy: never true: machine.stat(partial + suffix) === undefined"
  kind: gap
  reason: No test backs up a database without a -wal file on a machine that refuses to rename a missing file.

- file: src/payload/etcd/etcd-leader.ts
  name: "handOverLeadership: never true: datastoreOf(host.machine, installation).kind !== 'Etcd'"
  kind: gap
  reason: No test checks that a machine without etcd sends no request and logs no warning.

- file: src/payload/find/find-service.ts
  name: "openRcCommand: bound moved: end < 1"
  kind: equivalent
  reason: The separator is never the second word, because supervise-daemon's name and options come first.

- file: src/payload/find/find-service.ts
  name: "openRcCommand: never true: parent === undefined"
  kind: gap
  reason: No test asks for the OpenRC command of a service without a parent process.

- file: src/payload/find/service-config.ts
  name: "fromEnvironment: never true: value === undefined"
  kind: equivalent
  reason: An undefined value is returned as it is.

- file: src/payload/find/static-pods.ts
  name: "staticPodProcess: never true: manifest === undefined"
  kind: gap
  reason: No test asks for the process of a static pod that has no manifest.

- file: src/payload/find/static-pods.ts
  name: "logFolderOf: always true: folder"
  kind: gap
  reason: No test tells a missing log folder from an empty one.

- file: src/payload/find/target.ts
  name: "findTarget: always true: clock.mono() >= deadline"
  kind: gap
  reason: No test has a service that appears only while the payload waits for it.

- file: src/payload/images/control-plane-images.ts
  name: "neededImages: always true: part === 'runtime'"
  kind: gap
  reason: No test has an unpacked folder for an image other than the runtime.

- file: src/payload/images/images.ts
  name: "placeImages: left out: machine.setMode(next, 0o644)"
  kind: gap
  reason: No test reads the mode of a placed image archive.

- file: src/payload/images/images.ts
  name: "removeSuperseded: always true: own.modifiedAt <= previous.modifiedAt"
  kind: gap
  reason: No test has a tarball under upstream's name that is newer than the previous release's.

- file: src/payload/images/listed-images.ts
  name: "requireListedImages: left out: checkOwners(host.machine, crictl.program)"
  kind: gap
  reason: No test gives the image check a crictl that another user can change.

- file: src/payload/images/runtime-archive.ts
  name: "placeRuntimeArchive: left out: say(`exported ${name} to ${archive}`)"
  kind: wording
  reason: Only a log line about the export is missing.

- file: src/payload/journal/current-journal.ts
  name: "currentJournal: never true: restartAt === undefined"
  kind: gap
  reason: No test finds the old binary back in place before the restart was recorded.

- file: src/payload/machine/mounts.ts
  name: "mountOf: never true: point === '/'"
  kind: gap
  reason: No test has a binary on the root file system whose mount matters.

- file: src/payload/machine/yaml-file.ts
  name: "readYamlEntries: never true: !isMap(document.contents)"
  kind: gap
  reason: No test has a configuration file whose document is not a mapping.

- file: src/payload/machine/yaml-file.ts
  name: "certainSyntaxError: never true: !root"
  kind: gap
  reason: No test has a syntax error in a document without content.

- file: src/payload/packages/database.ts
  name: "runTransaction: bound moved: clock.mono() >= deadline"
  kind: gap
  reason: No test releases rpm's lock exactly at the deadline.

- file: src/payload/packages/download.ts
  name: "download: left out: machine.makeDirectory(DOWNLOAD_FOLDER)"
  kind: gap
  reason: No test has a download that needs its folder to exist.

- file: src/payload/packages/download.ts
  name: "download: always true: plan.ids.length > 0 (2)"
  kind: gap
  reason: No test downloads packages on a machine that has no repository of RKE2.

- file: src/payload/packages/repositories.ts
  name: "requireChangeable: bound moved: (machine.stat(path)?.size ?? 0) > MAX_BYTES"
  kind: gap
  reason: No test has a repository file of exactly 1 MiB.

- file: src/payload/packages/sync.ts
  name: "follow: always true: packages !== undefined"
  kind: gap
  reason: No test changes only the repository, because the packages already match.

- file: src/payload/prechecks/build-date.ts
  name: "checkBuildDate: left out: checkOwners(host.machine, running)"
  kind: gap
  reason: No test lets another user's process take over the ID after the version was read.

- file: src/payload/prechecks/changed-files.ts
  name: "changedFiles: never true: startedAt(machine, service.main) === undefined"
  kind: gap
  reason: No test has changed files beside a service whose start time is unknown.

- file: src/payload/prechecks/config-files.ts
  name: "kubeletDropInProblem: never true: kind !== KUBELET_HEADER.kind"
  kind: gap
  reason: No test has a kubelet drop-in with the right apiVersion and another kind.

- file: src/payload/prechecks/eviction-thresholds.ts
  name: "evictionThresholds: bound moved: bytes > 0"
  kind: gap
  reason: No test tells a threshold of zero from none.

- file: src/payload/prechecks/host-system.ts
  name: "refuseAlpineBuild: always true: machine.stat(APK_DATABASE) === undefined"
  kind: gap
  reason: Only the test of layouts has Alpine, and mutants do not run it.

- file: src/payload/prechecks/host-system.ts
  name: "refuseAlpineBuild: never true: (await machine.find(APK_DATABASE, /\\nP:k3s\\n/)) === undefined"
  kind: gap
  reason: Only the test of layouts has Alpine, and mutants do not run it.

- file: src/payload/prechecks/kubelet-drop-ins.ts
  name: "kubeletDropIns: bound moved: order(a) < order(b)"
  kind: equivalent
  reason: The names are keys of a map, so no two are equal.

- file: src/payload/prechecks/next-start.ts
  name: "readNextStart: always true: !startsBinary"
  kind: gap
  reason: No test has a unit that starts the binary itself beside a script that selects a configuration.

- file: src/payload/prechecks/prechecks.ts
  name: "checkTarget: always true: release.images.length > 0"
  kind: gap
  reason: No test has an unusable folder of images with a release that brings none.

- file: src/payload/prechecks/registries-file.ts
  name: "mismatches: always true: isScalar(node) (3)"
  kind: equivalent
  reason: Only a scalar has a boolean value. The check narrows the type.

- file: src/payload/prechecks/rpm.ts
  name: "ownershipOf: always true: code !== 0"
  kind: equivalent
  reason: rpm exits with an error whenever it says that no package owns the file.

- file: src/payload/prechecks/service-settings.ts
  name: "askAboutSyntax: always true: line === undefined"
  kind: wording
  reason: The message loses its line number.

- file: src/payload/prechecks/service-settings.ts
  name: "withoutSecrets: always true: isSecret(flag)"
  kind: gap
  reason: No test checks that an ordinary --flag=value keeps its value.

- file: src/payload/prechecks/space-needs.ts
  name: "imagesToPull: always true: packed > 0 && unpacked > 0"
  kind: gap
  reason: No test has a running runtime of unknown size.

- file: src/payload/prechecks/space-needs.ts
  name: "imagesToPull: never true: repository === undefined"
  kind: equivalent
  reason: OWN_IMAGE matches both groups or neither.

- file: src/payload/prechecks/space-needs.ts
  name: "imagesToPull: never true: running === runtime"
  kind: gap
  reason: No test has an unpacked runtime whose image containerd lacks.

- file: src/payload/prechecks/start-check.ts
  name: "placeOfSetting: always true: start >= 0 && index >= 0"
  kind: wording
  reason: The message can name the wrong file and line.

- file: src/payload/prechecks/start-check.ts
  name: "placeOfSetting: always true: index >= 0"
  kind: wording
  reason: The message can name the wrong file and line.

- file: src/payload/prechecks/trial.ts
  name: "tryReplacement: left out: machine.makeDirectory(STATE_FOLDER)"
  kind: gap
  reason: The machine in memory writes files into folders that do not exist.

- file: src/payload/prechecks/versions.ts
  name: "printedVersion: always true: where === 'machine'"
  kind: gap
  reason: No test has a path that is writable by others on the machine and also exists in the image.

- file: src/payload/prechecks/versions.ts
  name: "printedVersion: never true: code !== 0"
  kind: gap
  reason: No test has a program that prints its version and then fails.

- file: src/payload/prepare.ts
  name: "prepare: never true: inPlace"
  kind: gap
  reason: No test has a release in place for which checking its version against itself changes the result.

- file: src/payload/prepare.ts
  name: "backUpOnly: left out: checkPrograms(host.machine, service)"
  kind: gap
  reason: No test takes only a backup on a machine whose programs fail the check.

- file: src/payload/rollback/api-server-starts.ts
  name: "hasNewApiServer: always true: old !== undefined"
  kind: gap
  reason: No test has a journal whose old version cannot be parsed.

- file: src/payload/rollback/api-server-starts.ts
  name: "noneServed: never true: all.includes('MayHaveServed')"
  kind: gap
  reason: No test has a log that first shows a serving API server at the last reading.

- file: src/payload/rollback/api-server-starts.ts
  name: "stopNewApiServer: never true: !hasNewApiServer(machine, journal)"
  kind: gap
  reason: No test rolls back a minor step that has replaced only etcd's manifest beside a running API server.

- file: src/payload/rollback/boot/boot-rollback.ts
  name: "installBootRollback: always true: journal.phase === 'replace'"
  kind: gap
  reason: No test has the disk fail under the boot script after the swap.

- file: src/payload/rollback/boot/boot-rollback.ts
  name: "mayGoBack: always true: runsExactly(journal.from.version, options.rollbackFrom)"
  kind: gap
  reason: No test boots during a requested rollback of a node that runs another version than the bad one.

- file: src/payload/rollback/script/recorded-service.ts
  name: "exportsOf: always true: !OF_ONE_RUN.test(name)"
  kind: gap
  reason: No test has a service whose environment has the variables of one run.

- file: src/payload/rollback/undo-swap.ts
  name: "undoSwap: never true: journal.phase === 'roll-back'"
  kind: gap
  reason: No test ends a payload during its rollback while the service still runs the new binary.

- file: src/payload/run.ts
  name: "failure: never true: log === ''"
  kind: gap
  reason: No test checks that a failure's result omits an empty log.

- file: src/payload/swap/home.ts
  name: "ensureHome: never true: path === undefined"
  kind: gap
  reason: No test has a unit without a writable environment file of its own.

- file: src/payload/swap/restart.ts
  name: "restartService: never true: service === undefined"
  kind: gap
  reason: No test restarts a service that is down at that moment under a supervisor other than systemd.

- file: src/payload/swap/restart.ts
  name: "terminate: never true: left.length === 0"
  kind: gap
  reason: No test checks that the wait ends as soon as the processes are gone.

- file: src/payload/swap/unpacked.ts
  name: "syncTree: never true: kind === 'other'"
  kind: gap
  reason: No test has a socket or device in an unpacked release.

- file: src/payload/upgrade.ts
  name: "install: always true: from === ''"
  kind: wording
  reason: The message omits the old version. The result's `from` field still has it.

- file: src/payload/upgrade.ts
  name: "upgradeLocked: never true: resuming && !plan.stale && journal.restartAt !== undefined"
  kind: gap
  reason: No test depends on the earlier restart's time when a pod continues an upgrade.

- file: src/payload/upgrade.ts
  name: "upgradeLocked: never true: resuming (4)"
  kind: gap
  reason: No test continues a journal without a baseline after a manifest has appeared or gone.

- file: src/payload/upgrade.ts
  name: "planWork: always true: stale (2)"
  kind: gap
  reason: No test checks that no backup is taken when the old binary is in place and no service runs.

- file: src/payload/upgrade.ts
  name: "upgrade: always true: error instanceof Refusal"
  kind: gap
  reason: No test checks that downloads stay after an unexpected error.

- file: src/payload/verify/baseline.ts
  name: "observeBaseline: always true: distribution === 'rke2'"
  kind: equivalent
  reason: K3s has no manifests of static pods, so the next line drops them all.

- file: src/payload/verify/intervention.ts
  name: "wasStopped: never true: unit === undefined"
  kind: gap
  reason: No test has a journal with systemd but without a unit.

- file: src/payload/verify/progress.ts
  name: "progressDetector: never true: sample !== undefined && clock.mono() - sample.at < SAMPLE_MS"
  kind: gap
  reason: No test checks how often the image store is sampled.
