# Nothing connects to this address: program.ts sends every request to the sandbox.
apiVersion: v1
kind: Config
current-context: prod
clusters:
  - { name: prod, cluster: { server: "http://127.0.0.1:1" } }
contexts:
  - { name: prod, context: { cluster: prod } }
