import type { CommandDefinition, FlagOf } from '../../cli/command.ts'
import { flag } from '../../cli/flag.ts'

export const PAYLOAD_DEFINITION = {
  about: 'Upgrade RKE2 or K3s on this machine (used inside upgrade images)',
  usage: [
    'payload upgrade',
    'payload prepare [PLAN]',
    'payload standby',
    'payload images IMAGE…',
    'payload restart',
    'payload prepare-restart',
  ],
  description: [
    'Runs in the privileged pod of an upgrade Job. "upgrade" replaces the RKE2 or K3s binary, restarts and verifies the service, and rolls back on failure. "prepare" only runs the checks, pulls images and takes an etcd snapshot. If you pass the name of another Plan as PLAN, the controller first waits for that Plan to complete. "standby" is a helper process that runs outside the pod and takes over if the "upgrade" process is killed. "images" finds each image in containerd, or else pulls it. An archive counts only for images that the service needs at its start. "restart" restarts and verifies the service with the binary that it already runs, and "prepare-restart" only runs the checks for that.',
    'You can also set each flag with an environment variable, such as DROVER_PAYLOAD_ALLOW_SKIP=true. The last output line and /dev/termination-log contain the result as JSON. See docs/reference/payload.md for exit codes.',
  ],
  flags: [
    flag(
      '--host DIR',
      "Directory where the machine's root filesystem is mounted. Defaults to /host.",
    ),
    flag(
      '--folder DIR',
      'Directory that contains the new RKE2 or K3s binary, the SHA256SUMS file and the images/ directory. Defaults to /opt.',
    ),
    flag(
      '--pod-info DIR',
      "Directory where the downward API volume with the pod's labels and annotations is mounted. Defaults to /run/system-upgrade/pod.",
    ),
    flag(
      '--unit NAME',
      'Name of the systemd unit to upgrade. Required if several RKE2 or K3s services are running on the machine.',
    ),
    flag('--allow-downgrade', 'Allow installing an older version.'),
    flag(
      '--rollback-from VERSION',
      'Allow replacing exactly this version with an older one, if the datastore and the available images permit it. The controller sets this during "drover rollback".',
    ),
    flag(
      '--allow-skip',
      'Allow upgrading a server node by more than one Kubernetes minor version at once.',
    ),
    flag(
      '--rpm refuse|replace|sync',
      'What to do if the installed binary belongs to an RPM package: refuse the upgrade, replace only the binary, or also sync the packages and the repository of RKE2. Defaults to refuse.',
    ),
    flag('--force', 'Install the release even if an earlier upgrade to it failed on this machine.'),
    flag('--no-rollback', 'Do not roll back a release that fails to start.'),
    flag(
      '--no-standby',
      'Do not start the helper process that takes over the upgrade if the pod is killed.',
    ),
    flag(
      '--no-image-check',
      "Start a step that only a restore can undo even if an image of RKE2's control plane was not found.",
    ),
    flag(
      '--no-host-check',
      'Replace the binary even if a reboot or an update of the operating system would undo that.',
    ),
    flag(
      '--no-space-check',
      "Require disk space only for the files in the upgrade image, and not for the unpacked release, its images or the kubelet's eviction threshold.",
    ),
    flag(
      '--backup-only',
      'Make "prepare" only take an etcd snapshot. The controller sets this on an etcd member before it upgrades a server without etcd.',
    ),
    flag(
      '--ahead',
      'Make "prepare" take no backup. The controller sets this on the next nodes while it upgrades others.',
    ),
    flag(
      '--keep-backups N|all',
      "How many of Drover's own recent backups to keep on a server. The last one before a step that only a restore can undo is kept too. Defaults to 3.",
    ),
    flag(
      '--snapshot on|off',
      'Whether to take an etcd snapshot or back up SQLite on a server. Defaults to on.',
    ),
    flag('--no-config-check', 'Continue even if the installed release rejects its configuration.'),
    flag('--no-quorum-check', 'Restart an etcd member even if etcd would lose its quorum.'),
    flag(
      '--quorum-wait TIME',
      'How long to wait until enough other etcd members are healthy for this one to restart. Defaults to 2m.',
    ),
    flag(
      '--stable TIME',
      'How long the restarted RKE2 or K3s service must stay healthy for the upgrade to succeed. Defaults to 10s.',
    ),
    flag(
      '--timeout TIME',
      'The upgrade fails if the restarted RKE2 or K3s service makes no progress in starting up for this long. Maximum 24h. Defaults to 4m.',
    ),
    flag(
      '--rollback-timeout TIME',
      'A rollback fails if the restored version makes no progress in starting up for this long. Defaults to 3m.',
    ),
    flag(
      '--max-wait TIME',
      'Maximum time to wait for the restarted service to become healthy, even if it is making progress. If the value of --timeout is greater, that value is used instead. Defaults to 15m.',
    ),
    flag(
      '--down TIME',
      'The upgrade fails if, after the restart, the RKE2 or K3s service has no running process for this long. Defaults to 20s.',
    ),
    flag(
      '--max-crashes N',
      "Number of crashes of the service, or of RKE2's kubelet or a static pod, after which the upgrade fails, provided that they span at least the duration given by --down. Set to 0 to disable this check. Defaults to 4.",
    ),
  ],
  isHidden: true,
} as const satisfies CommandDefinition

export type PayloadFlag = FlagOf<typeof PAYLOAD_DEFINITION>
