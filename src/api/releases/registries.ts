/** The registry that RKE2's `prime: true` stands for (rancher/rke2#9859, pkg/rke2/rke2_linux.go). */
export const PRIME_REGISTRY = 'registry.rancher.com'
