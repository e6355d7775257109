/**
 * The parts of the Plan's schema that come from Kubernetes' own types: selectors and containers.
 */
import {
  atomicList,
  atomicObject,
  integer,
  intOrText,
  list,
  object,
  type Schema,
  text,
  textMap,
  trueOrFalse,
} from '../schema/crd-parts.ts'

const QUANTITY =
  '^(\\+|-)?(([0-9]+(\\.[0-9]*)?)|(\\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\\+|-)?(([0-9]+(\\.[0-9]*)?)|(\\.[0-9]+))))?$'

export function labelSelector(description: string): Schema {
  return atomicObject(description, {
    matchLabels: textMap(
      'Labels that an object must have, with exactly these values, to be selected.',
    ),
    matchExpressions: atomicList(
      'Label selector requirements. An object must meet all of them to be selected.',
      object(
        '',
        {
          key: text('Label key that the requirement applies to.'),
          operator: text(
            'How the label is compared with values: In, NotIn, Exists or DoesNotExist.',
          ),
          values: atomicList(
            'Label values for the operators In and NotIn. Must be empty for ' +
              'Exists and DoesNotExist.',
            text(),
          ),
        },
        { required: ['key', 'operator'] },
      ),
    ),
  })
}

/** A name that the API server sets to the empty string when it is missing. */
const defaultedName = (description: string): Schema => text(description, { default: '' })

const sourceRef = (kind: string): Schema =>
  atomicObject(`${kind} whose keys all become environment variables.`, {
    name: defaultedName(`Name of the ${kind}.`),
    optional: trueOrFalse(`If true, the container starts even if the ${kind} does not exist.`),
  })

const keyRef = (kind: string): Schema =>
  atomicObject(
    `Sets the environment variable from a key of a ${kind}.`,
    {
      name: defaultedName(`Name of the ${kind}.`),
      key: text(`Key in the ${kind} whose value is used.`),
      optional: trueOrFalse(
        `If true, the container starts even if the ${kind} or its key does not exist.`,
      ),
    },
    { required: ['key'] },
  )

const valueFrom = object(
  "Source of the environment variable's value. Cannot be combined with value.",
  {
    configMapKeyRef: keyRef('ConfigMap'),
    secretKeyRef: keyRef('Secret'),
    fieldRef: atomicObject(
      'Sets the environment variable from a field of the pod.',
      {
        apiVersion: text('API version that fieldPath refers to. Defaults to v1.'),
        fieldPath: text('Path of the pod field to use, such as spec.nodeName.'),
      },
      { required: ['fieldPath'] },
    ),
    fileKeyRef: atomicObject(
      'Sets the environment variable from a key of an env file in a volume.',
      {
        key: text('Key in the env file whose value is used.'),
        optional: trueOrFalse(
          'If true, the container starts even if the env file or its key does not exist.',
          { default: false },
        ),
        path: text('Path of the env file, relative to the volume.'),
        volumeName: text('Name of the volume that contains the env file.'),
      },
      { required: ['key', 'path', 'volumeName'] },
    ),
    resourceFieldRef: atomicObject(
      "Sets the environment variable from a container's resource limit or request.",
      {
        containerName: text(
          'Name of the container whose resources are used. Defaults to this container.',
        ),
        divisor: intOrText('Unit in which the resource is expressed, such as 1Mi. Defaults to 1.', {
          pattern: QUANTITY,
        }),
        resource: text('Resource limit or request to use, such as limits.memory.'),
      },
      { required: ['resource'] },
    ),
  },
)

const profile = (name: string): Schema =>
  object(
    `The container's ${name} profile.`,
    {
      localhostProfile: text(
        `The ${name} profile to use, which must already exist on the node. ` +
          'Only valid if type is Localhost.',
      ),
      type: text(`Type of ${name} profile: RuntimeDefault, Localhost or Unconfined.`),
    },
    { required: ['type'] },
  )

const securityContext = object(
  'Security context of the container. If unset, the upgrade container runs privileged and the ' +
    'prepare container does not.',
  {
    allowPrivilegeEscalation: trueOrFalse(
      'Whether a process may gain more privileges than its parent.',
    ),
    appArmorProfile: profile('AppArmor'),
    capabilities: object(
      "Linux capabilities to add to or drop from the container runtime's default set.",
      {
        add: atomicList('Linux capabilities to add to the container.', text()),
        drop: atomicList('Linux capabilities to drop from the container.', text()),
      },
    ),
    privileged: trueOrFalse(
      'Whether the container runs in privileged mode, which is equivalent to root on the node.',
    ),
    procMount: text('Type of /proc mount for the container: Default or Unmasked.'),
    readOnlyRootFilesystem: trueOrFalse("Whether the container's root file system is read-only."),
    runAsGroup: integer("Group ID that the container's process runs as.", 'int64'),
    runAsNonRoot: trueOrFalse(
      'If true, the kubelet refuses to start the container if it would run as root.',
    ),
    runAsUser: integer("User ID that the container's process runs as.", 'int64'),
    seLinuxOptions: object('SELinux context of the container.', {
      level: text('SELinux level of the container.'),
      role: text('SELinux role of the container.'),
      type: text('SELinux type of the container.'),
      user: text('SELinux user of the container.'),
    }),
    seccompProfile: profile('seccomp'),
    windowsOptions: object('Security settings for containers on Windows nodes.', {
      gmsaCredentialSpec: text('Contents of the Windows gMSA credential spec to use.'),
      gmsaCredentialSpecName: text('Name of the Windows gMSA credential spec to use.'),
      hostProcess: trueOrFalse('Whether the container runs as a Windows HostProcess container.'),
      runAsUserName: text("Windows user name that the container's process runs as."),
    }),
  },
)

export function container(description: string): Schema {
  return object(
    description,
    {
      image: text(
        "Container image to run. If it has no tag or digest, the Plan's " +
          'version is used as the tag.',
      ),
      command: list("Command to run instead of the image's entrypoint.", text()),
      args: list("Arguments for the command or the image's entrypoint.", text()),
      envs: list(
        'Environment variables to set in the container, in addition to the built-in ' +
          'SYSTEM_UPGRADE_* variables.',
        object(
          '',
          {
            name: text('Name of the environment variable.'),
            value: text(
              'Value of the environment variable. References of the form $(NAME) are expanded.',
            ),
            valueFrom,
          },
          { required: ['name'] },
        ),
      ),
      envFrom: list(
        'ConfigMaps and Secrets whose keys become environment variables in the container.',
        object('', {
          configMapRef: sourceRef('ConfigMap'),
          prefix: text('Prefix to add to the name of each environment variable from this source.'),
          secretRef: sourceRef('Secret'),
        }),
      ),
      volumes: list(
        'Directories or files on the node to mount into the container, as hostPath volumes.',
        object(
          '',
          {
            name: text('Name of the volume in the pod.'),
            source: text('Path of the directory or file on the node.'),
            destination: text('Path at which the volume is mounted in the container.'),
          },
          { required: ['destination', 'name', 'source'] },
        ),
      ),
      securityContext,
    },
    { required: ['image'] },
  )
}
