# For the controller. It comes first, because `drover uninstall` keeps accounts that are older.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: drover
  namespace: system-upgrade
  labels:
    app.kubernetes.io/name: drover
---
# For the upgrade Jobs. Plans name it in spec.serviceAccountName, as with SUC.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: system-upgrade
  namespace: system-upgrade
  labels:
    app.kubernetes.io/name: drover
