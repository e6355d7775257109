apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
containerRuntimeEndpoint: unix:///run/k3s/containerd/containerd.sock
cgroupDriver: cgroupfs
# Only servers have this folder.
staticPodPath: /var/lib/rancher/rke2/agent/pod-manifests
serializeImagePulls: false
failCgroupV1: false
failSwapOn: false
# Only the tests' own network reaches this kubelet.
authentication:
  anonymous: { enabled: true }
  webhook: { enabled: false }
authorization: { mode: AlwaysAllow }
# Gives a heartbeat every 2 seconds instead of every 10, to keep the tests short.
nodeLeaseDurationSeconds: 8
nodeStatusUpdateFrequency: 1s
nodeStatusReportFrequency: 10s
# Disk and memory belong to the host. How full they are must not affect the tests.
evictionHard: { memory.available: 1Mi }
imageGCHighThresholdPercent: 100
# Other values need CAP_SYS_RESOURCE.
oomScoreAdj: 0
maxOpenFiles: 16384
