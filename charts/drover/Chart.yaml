apiVersion: v2
name: drover
description: Upgrade controller for RKE2 and K3s clusters
type: application
# Helm reads a suffix such as -eks-1a2b3c as a pre-release; "-0" accepts those versions.
kubeVersion: ">=1.25.0-0"
# Both are the version in package.json; a test compares them.
version: 0.1.0
appVersion: 0.1.0
