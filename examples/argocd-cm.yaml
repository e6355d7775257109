# Argo CD's health check for Plans and RolloutPolicies. See docs/reference/gitops.md.
#
#   kubectl -n argocd patch configmap argocd-cm --patch-file examples/argocd-cm.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: argocd-cm
  namespace: argocd
data:
  resource.customizations.health.upgrade.cattle.io_Plan: &health |
    -- The conditions follow kstatus.
    local status = obj.status or {}
    if status.observedGeneration ~= nil and status.observedGeneration ~= obj.metadata.generation then
      return { status = "Progressing", message = "waiting for the controller to observe the latest spec" }
    end
    local found = {}
    for _, condition in ipairs(status.conditions or {}) do
      found[condition.type] = condition
    end
    local function is(type)
      return found[type] ~= nil and found[type].status == "True"
    end

    if is("Stalled") then
      -- These waits are intentional.
      local asked = { AwaitingApproval = true, Paused = true, Aborted = true, NamespaceHeld = true, NodeHeld = true }
      local health = asked[found.Stalled.reason] and "Suspended" or "Degraded"
      return { status = health, message = found.Stalled.reason .. ": " .. found.Stalled.message }
    end
    if is("Reconciling") then
      return { status = "Progressing", message = found.Ready.message }
    end
    -- A Plan that is waiting for its window has none of these conditions. Report it as healthy, or
    -- a sync with waves would block until the window opens.
    local waiting = found.Complete ~= nil and not is("Complete")
    return { status = "Healthy", message = (waiting and found.Complete or found.Ready or {}).message }
  resource.customizations.health.drover.io_RolloutPolicy: *health
