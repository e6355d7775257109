/** When the Kubernetes project stops maintaining each minor version. */

export interface EndOfLife {
  readonly minor: number
  /** In UTC. */
  readonly lastDay: string
  readonly source: string
}

const ARCHIVE = 'https://github.com/kubernetes/website/blob/main/data/releases/eol.yaml'

/** Oldest first. */
export const END_OF_LIFE: readonly EndOfLife[] = [
  { minor: 25, lastDay: '2023-10-28', source: ARCHIVE },
  { minor: 26, lastDay: '2024-02-28', source: ARCHIVE },
  { minor: 27, lastDay: '2024-07-16', source: ARCHIVE },
  { minor: 28, lastDay: '2024-10-22', source: ARCHIVE },
  { minor: 29, lastDay: '2025-02-28', source: ARCHIVE },
  { minor: 30, lastDay: '2025-07-15', source: ARCHIVE },
  { minor: 31, lastDay: '2025-11-11', source: ARCHIVE },
  { minor: 32, lastDay: '2026-02-28', source: ARCHIVE },
  { minor: 33, lastDay: '2026-06-28', source: ARCHIVE },
  { minor: 34, lastDay: '2026-10-27', source: 'https://kubernetes.io/releases/1.34/' },
  { minor: 35, lastDay: '2027-02-28', source: 'https://kubernetes.io/releases/1.35/' },
  { minor: 36, lastDay: '2027-06-28', source: 'https://kubernetes.io/releases/1.36/' },
  { minor: 37, lastDay: '2027-10-28', source: 'https://kubernetes.io/releases/1.37/' },
]
