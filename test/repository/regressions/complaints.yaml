# Problems that users of system-upgrade-controller (SUC) and of other tools that drain and upgrade nodes have reported, in our own words.
# Numbers are complaints about SUC, letters are bugs of other tools. Each entry has tests that fail if it could happen in Drover, by file
# and full title (describe > test), or a reason why it cannot happen. complaints.test.ts checks this file, reporter.js that the tests ran.

- id: "1"
  complaint: "A Job that fails or expires blocks the rollout for good and leaves its node cordoned, also after its Plan is deleted; there is no bounded retry to ask for."
  seen:
    - "rancher/system-upgrade-controller#71"
    - "rancher/system-upgrade-controller#36"
    - "rancher/system-upgrade-controller#47"
    - "rancher/system-upgrade-controller#369"
    - "rancher/system-upgrade-controller#115"
    - "rancher/system-upgrade-controller#200"
    - "vitobotta/hetzner-k3s#750"
    - "harvester/harvester#2894"
    - "harvester/harvester#3520"
    - "kairos-io/kairos#4108"
  tests:
    - file: test/scenarios/failures/failures.test.ts
      titles:
        - "a Job that fails > runs once more with drover.io/retry, and never twice for the same value"
        - "a Job that fails > releases slot and cordon if its node is no longer selected"
        - "a Job that fails > is remembered after a restart of the controller"
    - file: test/promises/taking-over.test.ts
      titles:
        - "a Plan that is deleted > during a drain: the node is uncordoned and no upgrade starts"
        - "a Plan that is deleted > after a failure: slot and cordon are released"
        - "a Job that an operator deletes > before it changed anything: it is created again, and the node is upgraded"
        - "after SUC > a node in status.applying that is cordoned without a Job is finished first and uncordoned"
    - file: test/scenarios/policies/policies.test.ts
      titles:
        - "with maxFailures: 2 the first failure releases its slot, the second stops the Plan, and retries are last"
    - file: test/unit/rollout/policy/decide.test.ts
      titles:
        - "failure > uncordonOnFailure: IfUnchanged"
        - "failure > uncordonOnFailure: Never"
        - "failure > uncordonOnFailure: Always"
- id: "2"
  complaint: The Plan says Complete while a node still runs the old version.
  seen:
    - "rancher/system-upgrade-controller#262"
    - "rancher/system-upgrade-controller#90"
    - "k3s-io/k3s#1903"
    - "k3s-io/k3s#2007"
    - "k3s-io/k3s-upgrade#48"
    - "rancher/rke2-upgrade#37"
  tests:
    - file: test/scenarios/failures/failures.test.ts
      titles:
        - "the state of the node decides, not its Job > the Job is Complete, but the old kubelet still runs: VersionMismatch"
    - file: test/unit/rollout/decide.test.ts
      titles:
        - "the state of the node decides > a node with an old kubelet is not done although its Job is complete"
- id: "3"
  complaint: "A channel that flaps or goes back is obeyed: nodes are cordoned for downgrades that fail, or really downgraded."
  seen:
    - "k3s-io/k3s#14530"
    - "k3s-io/k3s#14282"
    - "k3s-io/k3s#11435"
    - "k3s-io/k3s#9392"
    - "k3s-io/k3s#7537"
    - "rancher/system-upgrade-controller#212"
    - "rancher/k3os#642"
  tests:
    - file: test/scenarios/channels/channels.test.ts
      titles:
        - "a channel > that alternates between two releases causes one rollout, and never a lower version"
        - "a channel > that names a lower version from the beginning holds the Plan, and no node is touched"
        - "a channel > that names a lower version after a restart of the controller is not followed"
    - file: test/scenarios/plans/edits.test.ts
      titles:
        - "another version > lower than the current one: the Plan is held with the reason, and no node is touched"
    - file: test/unit/suc/channel.test.ts
      titles:
        - "considerSighting > changes only to a higher version that the channel has named without interruption for the agreement time"
- id: "4"
  complaint: "A version is published before its upgrade image: the node is cordoned first and the pull fails for hours."
  seen:
    - "k3s-io/k3s#11416"
    - "k3s-io/k3s#12972"
    - "k3s-io/k3s#12971"
    - "k3s-io/k3s#8996"
    - "k3s-io/k3s#5670"
    - "k3s-io/k3s#10382"
    - "rancher/system-upgrade-controller#339"
    - "rancher/rke2#2737"
    - "mysticaltech/terraform-hcloud-kube-hetzner#1110"
  tests:
    - file: test/scenarios/failures/failures.test.ts
      titles:
        - "an upgrade image that is missing > touches no node and is named, and the rollout continues when the image exists"
- id: "5"
  complaint: "A drain hangs on a disruption budget or a pod that cannot go, nobody says which, and half-drained nodes pile up."
  seen:
    - "rancher/system-upgrade-controller#78"
    - "rancher/system-upgrade-controller#103"
    - "mysticaltech/terraform-hcloud-kube-hetzner#1507"
    - "mysticaltech/terraform-hcloud-kube-hetzner#992"
    - "mysticaltech/terraform-hcloud-kube-hetzner#1497"
    - "longhorn/longhorn#5910"
    - "rancher/rancher#26400"
  tests:
    - file: test/scenarios/policies/holds.test.ts
      titles:
        - "a PodDisruptionBudget that allows no eviction > is named with its pod in status and event, and the drain continues once it allows evictions"
        - "a PodDisruptionBudget that allows no eviction > for more than an hour makes the Plan Stalled until the drain continues"
    - file: test/scenarios/failures/failures.test.ts
      titles:
        - "drain.timeout > a drain that takes too long fails the node and uncordons it"
    - file: test/scenarios/status/explain-uninstall.test.ts
      titles:
        - "explain > names the budget that blocks a drain, and why other nodes wait"
    - file: test/scenarios/drains/drains.test.ts
      titles:
        - "drain.forecast > Enforce: the node is not cordoned before its pods can be evicted, and the status names the reason"
        - "drain.onTimeout > Release: nodes are released and others taken until maxBlockedNodes; all are done once the budget allows it"
- id: "6"
  complaint: "The Plan hangs at random: a node stands in status.applying, no Job exists, and only a restart of the controller helps."
  seen:
    - "rancher/rancher#53498"
    - "rancher/rancher#44221"
    - "harvester/harvester#9880"
    - "harvester/docs#1070"
    - "rancher/system-upgrade-controller#285"
    - "rancher/system-upgrade-controller#217"
    - "rancher/system-upgrade-controller#125"
    - "rancher/system-upgrade-controller#132"
    - "rancher/system-upgrade-controller#164"
    - "rancher/k3os#432"
  tests:
    - file: test/scenarios/controller/two-controllers.test.ts
      titles:
        - "killed around a write > before each of the first writes: the next controller finishes the rollout, and nothing is done twice"
        - "killed around a write > after each of the first writes: the next controller finishes the rollout, and nothing is done twice"
    - file: test/unit/rollout/decide.test.ts
      titles:
        - "an interrupted claim > is withdrawn after 15 s by a leader that did not confirm it"
    - file: test/promises/taking-over.test.ts
      titles:
        - "a Job that an operator deletes > before it changed anything: it is created again, and the node is upgraded"
        - "after SUC > a node in status.applying that is cordoned without a Job is finished first and uncordoned"
- id: "7"
  complaint: "The next node is drained while the one before is not back, and nothing can be asked whether the cluster is well enough."
  seen:
    - "rancher/system-upgrade-controller#163"
    - "rancher/system-upgrade-controller#169"
    - "rancher/system-upgrade-controller#282"
    - "rancher/system-upgrade-controller#256"
    - "rancher/system-upgrade-controller#23"
    - "coreos/container-linux-update-operator#99"
  tests:
    - file: test/scenarios/plans/complaints.test.ts
      titles:
        - "the next node > is not touched before the previous one is back and Ready"
        - "the next node > is not touched while the previous one is not Ready after its upgrade, and that one is named"
    - file: test/scenarios/policies/gates.test.ts
      titles:
        - "an object gate stops the rollout while the object is missing or not as expected, and lets it continue afterwards"
        - "a Prometheus gate with alerts holds the second wave, and is queried only while nodes wait"
- id: "8"
  complaint: "The agents' prepare waits for the servers inside its Job, uses up the deadline and fails for good; servers and agents resolve a channel differently."
  seen:
    - "vitobotta/hetzner-k3s#750"
    - "rancher/system-upgrade-controller#165"
    - "rancher/system-upgrade-controller#291"
    - "rancher/rke2#147"
    - "rancher/rke2#577"
    - "rancher/rancher#25907"
    - "k3s-io/k3s-upgrade#8"
  tests:
    - file: test/scenarios/plans/complaints.test.ts
      titles:
        - "servers that take longer than the deadline of a Job > use neither a pod nor the deadline of the waiting agents"
    - file: test/scenarios/policies/holds.test.ts
      titles:
        - "the Plan that prepare names > is waited for without a Job, even if it does not exist or has another version"
    - file: test/scenarios/channels/channels.test.ts
      titles:
        - "a channel > that two Plans use is requested once"
- id: "9"
  complaint: Nodes that somebody else cordoned are uncordoned after the upgrade.
  seen:
    - "rancher/system-upgrade-controller#341"
    - "rancher/rancher#31775"
    - "rancher/rancher#44643"
  tests:
    - file: test/scenarios/policies/holds.test.ts
      titles:
        - "cordons of others > a server is not taken, and the reason is reported"
        - "cordons of others > an agent is upgraded last and stays cordoned"
        - "cordons of others > if an operator uncordons and cordons a node during the upgrade, it stays cordoned"
    - file: test/scenarios/status/explain-uninstall.test.ts
      titles:
        - "uninstall > keeps the cordons of others"
- id: "10"
  complaint: "The controller locks itself out: its own node is cordoned, its pod restarts and finds no place."
  seen:
    - "vitobotta/hetzner-k3s#769"
    - "mysticaltech/terraform-hcloud-kube-hetzner#1604"
    - "mysticaltech/terraform-hcloud-kube-hetzner#1497"
    - "k3s-io/k3s#9350"
  tests:
    - file: test/repository/manifests/manifests.test.ts
      titles:
        - "the controller is never locked out > node.kubernetes.io/unschedulable:NoSchedule is tolerated"
        - "the controller is never locked out > node.kubernetes.io/not-ready:NoSchedule is tolerated"
        - "the controller is never locked out > a single server takes both replicas"
        - "the controller is never locked out > drains spare it: by its label, and one of two replicas by its budget"
    - file: test/scenarios/controller/two-controllers.test.ts
      titles:
        - "stalled for longer than its Lease > between cordon and start: the next controller takes over, and later writes of the first change nothing"
- id: "11"
  complaint: "A node that is off, not Ready or deleted keeps a slot taken, and the rollout waits for it."
  seen:
    - "rancher/rancher#26013"
    - "rancher/rancher#25882"
    - "k3s-io/k3s#2251"
  tests:
    - file: test/scenarios/policies/holds.test.ts
      titles:
        - "nodes that cannot be taken > a node that is not Ready takes no slot, and is upgraded when it is Ready"
    - file: test/promises/taking-over.test.ts
      titles:
        - "a node that is deleted > during its upgrade: its slot is free, its Job is deleted, and other nodes are upgraded"
        - "a node that is deleted > during its drain: the rollout continues"
- id: "12"
  complaint: "The upgrade restarts the service under its own pod: good upgrades read as failed, pods hang in Unknown, and the upgrade runs twice."
  seen:
    - "k3s-io/k3s#11347"
    - "k3s-io/k3s#1485"
    - "rancher/system-upgrade-controller#275"
    - "rancher/system-upgrade-controller#328"
    - "rancher/system-upgrade-controller#433"
    - "rancher/system-upgrade-controller#23"
    - "rancher/system-upgrade-controller#24"
    - "rancher/rancher#40702"
  tests:
    - file: test/scenarios/failures/failures.test.ts
      titles:
        - "the state of the node decides, not its Job > the first pod of a successful upgrade dies with containerd: no failure, and one attempt"
        - "the state of the node decides, not its Job > the Job fails without a second pod, but the node is at the target: no failure"
- id: "13"
  complaint: "The status tells little: causes are in logs only, no word on single nodes, no progress, no sign whether it is up to date."
  seen:
    - "rancher/system-upgrade-controller#221"
    - "rancher/system-upgrade-controller#291"
    - "rancher/system-upgrade-controller#107"
    - "rancher/system-upgrade-controller#147"
    - "rancher/system-upgrade-controller#262"
    - "k3s-io/k3s#14315"
    - "rancher/rancher#38191"
  tests:
    - file: test/scenarios/channels/channels.test.ts
      titles:
        - "a channel > that answers never is reported in a condition, and causes no cordon and few requests"
        - "a channel > that answers 5xx is reported in a condition, and causes no cordon and few requests"
    - file: test/promises/bad-input.test.ts
      titles:
        - "a bad Plan beside a good one > one that violates the schema has the error in its status, if the API server accepts it"
    - file: test/scenarios/status/explain-uninstall.test.ts
      titles:
        - "explain > reports every hold of the Plan for a node that has not been taken"
        - "explain > reports what failed and what to do"
    - file: test/scenarios/policies/holds.test.ts
      titles:
        - "a PodDisruptionBudget that allows no eviction > is named with its pod in status and event, and the drain continues once it allows evictions"
    - file: test/scenarios/controller/permissions.test.ts
      titles:
        - "without the permission to > create jobs in system-upgrade"
    - file: test/scenarios/status/waiting.test.ts
      titles:
        - "while > a budget forbids the drain"
        - "while > an image is missing"
        - "while > agents wait for servers, and nodes for each other"
- id: "15"
  complaint: "A rollout cannot be paused, stopped or cancelled."
  seen:
    - "rancher/rancher#32802"
    - "rancher/rancher#54265"
    - "rancher/rancher#54266"
    - "k3s-io/k3s#12971"
    - "rancher/system-agent#453"
    - "harvester/harvester#9512"
    - "harvester/harvester#9446"
    - "rancher/system-upgrade-controller#256"
    - "rancher/system-upgrade-controller#71"
  tests:
    - file: test/scenarios/policies/holds.test.ts
      titles:
        - "drover.io/paused > from the beginning: no node is touched until it is removed"
        - "drover.io/paused > after the point of no return: the upgrade of that node is finished, and no other is taken"
        - "drover.io/abort > with the first eight characters of the hash releases the node, and with others has no effect"
        - "drover.io/hold > on a node keeps it from being taken and names it, and others are upgraded"
        - "drover.io/hold > on the namespace stops everything before the point of no return"
- id: "16"
  complaint: "The window is only asked at the start: a rollout that began in it goes on through the day."
  seen:
    - "rancher/system-upgrade-controller#63"
    - "rancher/system-upgrade-controller#335"
    - "rancher/system-upgrade-controller#316"
    - "mysticaltech/terraform-hcloud-kube-hetzner#1967"
    - "mysticaltech/terraform-hcloud-kube-hetzner#2052"
    - "home-operations/tuppr#91"
  tests:
    - file: test/scenarios/policies/holds.test.ts
      titles:
        - "a window > is checked for each node: none is taken after it has closed, and running upgrades are finished"
    - file: test/unit/rollout/policy/decide.test.ts
      titles:
        - "windows and exclusions > windows: a node that has not been started is released when the window closes"
        - "windows and exclusions > exclusions: take precedence over windows, and their reason is reported"
    - file: test/scenarios/policies/windows.test.ts
      titles:
        - "lead Auto: the duration of a node is recorded, and none is started that would not fit, even after a crash"
        - "the meaning of an overnight window is explained once, and again only after a change of the Plan"
    - file: test/unit/rollout/policy/calendar.test.ts
      titles:
        - "windows and exclusions > a window over midnight: past midnight"
        - "windows and exclusions > last for their duration when clocks change within them"
- id: "17"
  complaint: "Plans work against each other: two of them take down two nodes, or one node at once; others reboot nodes meanwhile."
  seen:
    - "rancher/system-upgrade-controller#225"
    - "rancher/system-upgrade-controller#282"
    - "rancher/system-upgrade-controller#260"
    - "onedr0p/cluster-template#348"
    - "mysticaltech/terraform-hcloud-kube-hetzner#741"
  tests:
    - file: test/scenarios/policies/holds.test.ts
      titles:
        - "several Plans > on the same nodes: only one at a time works on a node"
        - "several Plans > the limit of the whole cluster applies to all of them"
    - file: test/unit/rollout/policy/decide.test.ts
      titles:
        - "budget.maxUnavailable > counts each unavailable node once, whatever the cause"
        - "budget.maxUnavailable > applies to the nodes of all Plans under the policy, and to no others"
    - file: test/scenarios/policies/kured.test.ts
      titles:
        - "coordinate.kured > no node is taken while kured reboots one, and kured then waits until the rollout is over"
- id: "18"
  complaint: "Channels are fetched without care: private authorities, proxies, timeouts, and pages that are taken for versions; every node event asks again."
  seen:
    - "rancher/system-upgrade-controller#105"
    - "rancher/system-upgrade-controller#278"
    - "rancher/system-upgrade-controller#358"
    - "rancher/system-upgrade-controller#86"
    - "k3s-io/k3s#14315"
    - "rancher/k3os#446"
  tests:
    - file: test/process/kube/client/outside.test.ts
      titles:
        - "authorities > of the environment are believed, others are not"
        - "proxies > of https are asked to CONNECT, and do not see the request"
        - "proxies > are passed by for NO_PROXY, and of an unknown kind refused"
        - "no answer > in time is a Timeout, and can be aborted"
    - file: test/scenarios/channels/channels.test.ts
      titles:
        - "a channel > an absolute Location with a plus is followed, with SUC's headers"
        - "a channel > that answers 200 with an HTML page is reported in a condition, and causes no cordon and few requests"
        - "a channel > that fails later does not change the current version, and the rollout continues"
    - file: test/unit/suc/channel.test.ts
      titles:
        - "interpretAnswer > refuses an HTML page, even if its URL ends in a version"
- id: "19"
  complaint: "Nothing happens, or Complete with zero nodes: the selector matches none, the concurrency is missing, or the agents' Plan also takes a server and waits for itself."
  seen:
    - "vitobotta/hetzner-k3s#706"
    - "vitobotta/hetzner-k3s#756"
    - "rancher/system-upgrade-controller#107"
    - "rancher/system-upgrade-controller#93"
    - "rancher/system-upgrade-controller#262"
  tests:
    - file: test/promises/bad-input.test.ts
      titles:
        - "a bad Plan beside a good one > a Plan that selects no node is Complete, with the reason and a warning"
        - "a bad Plan beside a good one > no concurrency"
    - file: test/scenarios/plans/complaints.test.ts
      titles:
        - "two Plans that both select a server > do not wait for each other: the server is upgraded once, and both are complete"
- id: "20"
  complaint: "Without internet the rollout needs images that nobody has listed, and pulls what is on the node already."
  seen:
    - "rancher/rancher#48564"
    - "rancher/rancher#36000"
    - "rancher/rancher#32803"
    - "rancher/rancher#32802"
    - "rancher/k3os#453"
    - "rancher/system-upgrade-controller#375"
  tests:
    - file: test/scenarios/plans/complaints.test.ts
      titles:
        - "a registry that cannot be reached > does not matter if the node has the image already, and no other image is pulled"
    - file: test/unit/suc/job.test.ts
      titles:
        - "the apply Job > has no kubectl container, on Windows neither"
- id: "23"
  complaint: "Pod Security or another admission refuses the pods, and the user sees a deadline or a stuck Job."
  seen:
    - "rancher/rancher#35105"
    - "rancher/rancher#36559"
    - "rancher/system-upgrade-controller#303"
    - "davealtena/homelab#1245"
  tests:
    - file: test/unit/rollout/decide.test.ts
      titles:
        - "before the first claim > a refused dry run holds the Plan with the error of the API server"
    - file: test/scenarios/controller/refusals.test.ts
      titles:
        - "refused > a pull pod: node and Plan report it, and the rollout continues when it is allowed"
        - "refused > an apply Job: node and Plan report it, and the rollout continues when it is allowed"
- id: "26"
  complaint: "What makes a Plan run again is unclear: edits that do nothing, Secrets that re-run everything, and no way to ask for it."
  seen:
    - "rancher/system-upgrade-controller#155"
    - "rancher/system-upgrade-controller#283"
    - "rancher/system-upgrade-controller#393"
    - "rancher/rancher#32633"
    - "rancher/rancher#34908"
    - "mysticaltech/terraform-hcloud-kube-hetzner#562"
  tests:
    - file: test/scenarios/plans/edits.test.ts
      titles:
        - "other fields > a change of a field outside the hash does not run finished nodes again"
        - "other fields > removing the label of a finished node runs an OS Plan again on that node only"
    - file: test/scenarios/channels/channels.test.ts
      titles:
        - "a Secret > that changes leads to a new hash and one more run on each node"
        - "a Secret > with ignoreUpdates leads to no new run, and may be missing"
    - file: test/unit/suc/latest-hash.test.ts
      titles:
        - "SUC's latestHash > path-list-of-maps-first-only"
- id: "27"
  complaint: "A node that joins is drained at once although it is at the target, or before its role labels are there."
  seen:
    - "rancher/system-upgrade-controller#341"
    - "rancher/rancher#57335"
    - "rancher/rancher#48134"
    - "rancher/rke2#11238"
    - "home-operations/tuppr#248"
  tests:
    - file: test/scenarios/plans/edits.test.ts
      titles:
        - "another selection > a node that joins at the target is marked done without disruption"
    - file: test/scenarios/plans/complaints.test.ts
      titles:
        - "a machine that joins > without its role labels is not taken as an agent before it is Ready, and later follows the rules of servers"
    - file: test/unit/rollout/decide.test.ts
      titles:
        - "a node that is already at the target > is marked as done without being claimed"
- id: "28"
  complaint: "Plans that reboot: the node is uncordoned before it goes down, and the next one starts."
  seen:
    - "rancher/system-upgrade-controller#23"
    - "rancher/system-upgrade-controller#282"
    - "rancher/system-upgrade-controller#19"
    - "rancher/system-upgrade-controller#24"
  tests:
    - file: test/scenarios/plans/complaints.test.ts
      titles:
        - "a reboot that comes after the Job has reported success > is waited for: the node stays cordoned and no other is taken until the machine has rebooted"
    - file: test/unit/rollout/policy/decide.test.ts
      titles:
        - "verify > reboot: Required records the boot ID at the claim and waits for a new one"
- id: "29"
  complaint: "Installing or upgrading the controller breaks: missing permissions, a CRD that is not there yet, tags that vanish."
  seen:
    - "rancher/system-upgrade-controller#298"
    - "rancher/system-upgrade-controller#319"
    - "rancher/system-upgrade-controller#320"
    - "rancher/system-upgrade-controller#301"
    - "rancher/system-upgrade-controller#302"
    - "rancher/system-upgrade-controller#304"
    - "vitobotta/hetzner-k3s#332"
    - "vitobotta/hetzner-k3s#370"
    - "rancher/rancher#35797"
  tests:
    - file: test/repository/manifests/manifests.test.ts
      titles:
        - "permissions > the controller is granted exactly what it needs"
        - "the kustomization lists every file, and the CRDs"
        - "it is started without arguments, in the version of the package"
    - file: test/unit/controller/setup/self-check.test.ts
      titles:
        - "a missing permission is reported with what it is needed for"
    - file: test/scenarios/controller/setup/install-crds.test.ts
      titles:
        - "a CRD that another tool installed is updated once"
        - "a CRD of SUC that replaces Drover's during a rollout is noticed by the fields that it drops, and replaced"
    - file: test/scenarios/controller/permissions.test.ts
      titles:
        - "no request is refused with the granted permissions"
- id: "30"
  complaint: "Version skew is not looked at: servers skip minor versions, agents run ahead."
  seen:
    - "k3s-io/k3s#1792"
    - "vitobotta/hetzner-k3s#756"
  tests:
    - file: test/scenarios/policies/holds.test.ts
      titles:
        - "nodes that cannot be taken > an agent never gets a newer version than the oldest server"
        - "nodes that cannot be taken > a server does not skip a minor version"
    - file: test/unit/rollout/policy/decide.test.ts
      titles:
        - "versionPath.allow > allows exactly the named step"
    - file: test/scenarios/channels/stepping.test.ts
      titles:
        - "servers and agents are upgraded by one minor at a time through the channels of each minor, and no kubelet is ahead"
- id: "31"
  complaint: "Details of drains: pods that should stay are evicted, the upgrade's own pod too, and nobody waits until pods are really gone."
  seen:
    - "rancher/system-upgrade-controller#207"
    - "rancher/system-upgrade-controller#231"
    - "rancher/system-upgrade-controller#320"
    - "rancher/system-upgrade-controller#319"
    - "longhorn/longhorn#5910"
    - "home-operations/tuppr#582"
  tests:
    - file: test/unit/rollout/stages/drain/pods.test.ts
      titles:
        - "filterPods > evicts only pods that podSelector selects, and never one with SUC's controller label"
        - "filterPods > leaves mirror pods"
        - "filterPods > leaves pods of a DaemonSet, and refuses the drain with ignoreDaemonSets: false"
    - file: test/scenarios/drains/peers.test.ts
      titles:
        - "a drain > ends when the pods are gone, not when their eviction is accepted, and the node is cordoned the whole time"
    - file: test/scenarios/drains/drains.test.ts
      titles:
        - "drain.rules > batch pods run to completion, others are evicted in order, and skipped pods stay"
        - "drain.volumeDetachTimeout > the upgrade waits until the volumes are detached, also after a change of leader"
- id: "32"
  complaint: "A drain.timeout that is an integer of nanoseconds does not fit the newer type, and one such Plan stops all others."
  seen:
    - "rancher/system-upgrade-controller#379"
    - "rancher/system-upgrade-controller#378"
  tests:
    - file: test/unit/api/plan/decode-plan.test.ts
      titles:
        - "decoding a Plan > accepts a drain timeout of 60000000000"
        - "decoding a Plan > accepts a drain timeout of 2147483648"
    - file: test/promises/bad-input.test.ts
      titles:
        - "a bad Plan beside a good one > one that violates the schema, from before the schema was enforced"
- id: "36"
  complaint: "Noise: failing pods without end, events again and again, registries asked all the time."
  seen:
    - "rancher/system-upgrade-controller#125"
    - "rancher/system-upgrade-controller#164"
    - "k3s-io/k3s#11416"
    - "rancher/rancher#53212"
    - "rancher/rancher#40702"
    - "mysticaltech/terraform-hcloud-kube-hetzner#741"
  tests:
    - file: test/scenarios/plans/complaints.test.ts
      titles:
        - "an upgrade that fails repeatedly > creates only a few pods, events and writes in hours"
    - file: test/scenarios/failures/failures.test.ts
      titles:
        - "an upgrade image that is missing > touches no node and is named, and the rollout continues when the image exists"
    - file: test/repository/manifests/manifests.test.ts
      titles:
        - "the controller is never locked out > disk-pressure is not: the pod would be evicted again and again"
- id: "37"
  complaint: "Keys by which GitOps tools own a Plan are copied to its Jobs and pods, which the tools then prune."
  seen:
    - "rancher/system-upgrade-controller#286"
    - "rancher/system-upgrade-controller#433"
    - "rancher/system-upgrade-controller#320"
  tests:
    - file: test/unit/suc/job.test.ts
      titles:
        - "the apply Job > has neither the labels by which GitOps tools own the Plan, nor Drover's"
- id: "38"
  complaint: "The controller dies or goes blind while the API server is away, which every server upgrade brings about."
  seen:
    - "rancher/system-upgrade-controller#336"
    - "rancher/system-upgrade-controller#335"
    - "rancher/system-upgrade-controller#212"
    - "rancher/rke2#147"
    - "k3s-io/k3s#1856"
  tests:
    - file: test/scenarios/controller/two-controllers.test.ts
      titles:
        - "without an API server > for five minutes during an upgrade: the rollout continues afterwards, and nothing is done twice"
    - file: test/scenarios/controller/interrupted.test.ts
      titles:
        - "interrupted watch of nodes: no node is taken, the Plan reports it, and the rollout continues afterwards"
    - file: test/process/cli/main.test.ts
      titles:
        - "the controller waits for an API server that is not there, and stops cleanly on SIGTERM"
- id: "39"
  complaint: "Mixed clusters: Windows nodes need another image, architectures differ, tainted pools never get their pod."
  seen:
    - "rancher/rancher#45030"
    - "rancher/rancher#38646"
    - "rancher/system-upgrade-controller#76"
    - "rancher/system-upgrade-controller#84"
    - "rancher/system-upgrade-controller#95"
    - "rancher/system-upgrade-controller#386"
    - "vitobotta/hetzner-k3s#756"
  tests:
    - file: test/scenarios/plans/complaints.test.ts
      titles:
        - "a mixed cluster > with another architecture and a tainted pool is upgraded with the same image, without the Windows node"
    - file: test/scenarios/plans/windows-agents.test.ts
      titles:
        - "a Plan with another image takes Windows nodes, too"
    - file: test/scenarios/policies/holds.test.ts
      titles:
        - "nodes that cannot be taken > a taint that is not tolerated is named, and the node is upgraded once it is tolerated"
- id: "40"
  complaint: "Beside Rancher: Plans that it has switched off, Plans of other namespaces, a second controller on the same nodes."
  seen:
    - "rancher/rancher#36607"
    - "rancher/rancher#37576"
    - "rancher/rancher#48134"
  tests:
    - file: test/scenarios/plans/complaints.test.ts
      titles:
        - "next to Rancher > a Plan that Rancher disabled by a selector without nodes changes nothing, and reports it"
        - "next to Rancher > Plans of other namespaces are left alone"
    - file: test/scenarios/controller/two-controllers.test.ts
      titles:
        - "another upgrade controller > with an active Job stops new claims and is named"
        - "another upgrade controller > is detected if it is a SUC with another name"
- id: "A1"
  complaint: More nodes are worked on than the concurrency says.
  seen:
    - "rancher/system-upgrade-controller#77"
    - "rancher/system-upgrade-controller#134"
  tests:
    - file: test/unit/rollout/decide.test.ts
      titles:
        - "claims > never exceed concurrency, however many nodes are in progress"
    - file: test/unit/rollout/recheck.test.ts
      titles:
        - "recheck > finds that concurrency is reached, but never stops work that has begun for it"
    - file: test/scenarios/controller/two-controllers.test.ts
      titles:
        - "stalled for longer than its Lease > right after a claim: the next controller takes over, and later writes of the first change nothing"
- id: "A2"
  complaint: "Several servers are cordoned or upgraded at once although one was allowed, because limits of roles or Plans do not know of each other."
  seen:
    - "rancher/rancher#36776"
    - "rancher/rancher#37502"
    - "rancher/rancher#39167"
    - "rancher/rancher#35999"
  tests:
    - file: test/unit/rollout/decide.test.ts
      titles:
        - "claims > take one server at a time, whatever the concurrency"
        - "claims > take no server while one of three etcd members is down"
    - file: test/scenarios/policies/holds.test.ts
      titles:
        - "several Plans > the limit of the whole cluster applies to all of them"
- id: "A3"
  complaint: "A percentage of nodes is rounded up, and one node more than expected goes."
  seen:
    - "rancher/rancher#25861"
  tests:
    - file: test/unit/rollout/policy/decide.test.ts
      titles:
        - "budget.maxUnavailable > 35% of ten nodes allows 3 to be taken"
        - "budget.maxUnavailable > 1% of ten nodes allows 1 to be taken"
- id: "A4"
  complaint: "A limit is forgotten when a setting changes in the middle, and nodes under way count as candidates again."
  seen:
    - "openshift/machine-config-operator#4703"
    - "openshift/machine-config-operator#4799"
  tests:
    - file: test/scenarios/plans/edits.test.ts
      titles:
        - "other fields > less concurrency during a rollout: running upgrades are finished, and no node is added above the limit"
    - file: test/scenarios/policies/policies.test.ts
      titles:
        - "an edit of a policy during a rollout applies from the next node on"
- id: "A5"
  complaint: "All nodes are cordoned at the beginning, before any of them has its turn."
  seen:
    - "k0sproject/k0sctl#670"
    - "k0sproject/k0sctl#723"
    - "planetlabs/draino#54"
  tests:
    - file: test/scenarios/drains/peers.test.ts
      titles:
        - "a cordon > is only on nodes in progress, however many are waiting"
    - file: test/unit/rollout/decide.test.ts
      titles:
        - "before the first claim > the image is pulled in advance and no node is cordoned"
- id: "A6"
  complaint: 'A budget or window without an entry for now was meant as "nothing", and counts as "no limit".'
  seen:
    - "aws/karpenter-provider-aws#6911"
    - "aws/karpenter-provider-aws#7026"
    - "kubernetes-sigs/karpenter#1718"
  tests:
    - file: test/unit/rollout/policy/calendar.test.ts
      titles:
        - "windows and exclusions > a window that never opens is reported"
    - file: test/unit/rollout/policy/decide.test.ts
      titles:
        - "windows and exclusions > windows: a closed window is reported with its next opening, and nodes are taken in an open one"
        - "budget.maxUnavailable > 0 of ten nodes allows 0 to be taken"
    - file: test/scenarios/policies/policies.test.ts
      titles:
        - "an unreadable policy holds its Plan, with the reason on both, until it is corrected"
- id: "B1"
  complaint: "Cordons of others are lifted, or taken for one's own."
  seen:
    - "rancher/system-upgrade-controller#341"
    - "siderolabs/talos-controller-manager#31"
    - "openshift/machine-config-operator#4475"
    - "NVIDIA/gpu-operator#2820"
    - "awesomenix/drainsafe#1"
    - "kubereboot/kured#314"
  tests:
    - file: test/scenarios/policies/holds.test.ts
      titles:
        - "cordons of others > an agent is upgraded last and stays cordoned"
        - "cordons of others > if an operator uncordons and cordons a node during the upgrade, it stays cordoned"
    - file: test/unit/rollout/decide.test.ts
      titles:
        - "the state of the node decides > a cordon that another client changed is not removed"
- id: "B2"
  complaint: "Somebody uncordons the node meanwhile, and it goes down with work on it."
  seen:
    - "kubereboot/kured#929"
    - "kubevirt/node-maintenance-operator#46"
  tests:
    - file: test/scenarios/policies/holds.test.ts
      titles:
        - "cordons of others > if an operator uncordons a node before the point of no return, it is cordoned again with an event"
- id: "C1"
  complaint: "Nodes stay cordoned after a failure, an abort, a deletion or a restart."
  seen:
    - "kubereboot/kured#63"
    - "kubereboot/kured#955"
    - "kubereboot/kured#1129"
    - "kubereboot/kured#1409"
    - "kairos-io/kairos#4108"
    - "bottlerocket-os/bottlerocket-update-operator#28"
    - "bottlerocket-os/bottlerocket-update-operator#691"
    - "rancher/system-upgrade-controller#71"
    - "siderolabs/talos#13802"
    - "rancher/rancher#26076"
    - "kubernetes-sigs/kubespray#6545"
  tests:
    - file: test/promises/taking-over.test.ts
      titles:
        - "a Plan that is deleted > during a drain: the node is uncordoned and no upgrade starts"
        - "a Plan that is deleted > during an upgrade that fails: the node is released and nothing is left"
    - file: test/scenarios/policies/holds.test.ts
      titles:
        - "drover.io/abort > with the first eight characters of the hash releases the node, and with others has no effect"
        - "drover.io/hold > on a node during its drain releases it"
    - file: test/scenarios/plans/edits.test.ts
      titles:
        - "another selection > before the point of no return: a node that is no longer selected is released"
    - file: test/scenarios/failures/failures.test.ts
      titles:
        - "drain.timeout > a drain that takes too long fails the node and uncordons it"
    - file: test/unit/rollout/decide.test.ts
      titles:
        - "after a Plan is deleted > its cordon is removed once the node is Ready"
    - file: test/scenarios/status/explain-uninstall.test.ts
      titles:
        - "uninstall > before the point of no return: uncordons the node and removes slot, record and pull pods"
- id: "D1"
  complaint: "Errors of a drain, or the missing permission to evict, are passed over, and the node goes down with its pods."
  seen:
    - "coreos/container-linux-update-operator#188"
    - "bottlerocket-os/bottlerocket-update-operator#74"
  tests:
    - file: test/scenarios/controller/permissions.test.ts
      titles:
        - "without the permission to > create pods/eviction"
        - "without the permission to > list poddisruptionbudgets"
        - "without the permission to > list pods"
- id: "D2"
  complaint: "Evicted pods are not waited for, or the drain is begun twice."
  seen:
    - "home-operations/tuppr#575"
    - "home-operations/tuppr#582"
    - "home-operations/tuppr#595"
  tests:
    - file: test/scenarios/drains/peers.test.ts
      titles:
        - "a drain > ends when the pods are gone, not when their eviction is accepted, and the node is cordoned the whole time"
- id: "D3"
  complaint: The drain ran on a node that was not cordoned.
  seen:
    - "openshift/machine-config-operator#2623"
  tests:
    - file: test/scenarios/drains/peers.test.ts
      titles:
        - "a drain > ends when the pods are gone, not when their eviction is accepted, and the node is cordoned the whole time"
        - "a cordon > that the API server did not store does not count, and nothing is evicted before it is stored"
- id: "D4"
  complaint: A time from an earlier attempt makes the deadline of a new one fall at once.
  seen:
    - "gardener/machine-controller-manager#563"
  tests:
    - file: test/scenarios/drains/peers.test.ts
      titles:
        - "a drain > has its whole timeout in each attempt"
- id: "D5"
  complaint: "Pods are deleted instead of evicted, past every budget."
  tests:
    - file: test/scenarios/drains/peers.test.ts
      titles:
        - "a drain > requests evictions and deletes no pod itself"
    - file: test/scenarios/policies/holds.test.ts
      titles:
        - "a PodDisruptionBudget that allows no eviction > is named with its pod in status and event, and the drain continues once it allows evictions"
- id: "E1"
  complaint: The next node is begun while the one before is not back.
  seen:
    - "rancher/system-upgrade-controller#282"
    - "rancher/system-upgrade-controller#256"
  tests:
    - file: test/scenarios/plans/complaints.test.ts
      titles:
        - "the next node > is not touched before the previous one is back and Ready"
        - "the next node > is not touched while the previous one is not Ready after its upgrade, and that one is named"
- id: "E2"
  complaint: "Quorum of etcd is lost, because the member before had not come back yet."
  seen:
    - "etcd-io/etcd#6019"
  tests:
    - file: test/scenarios/policies/holds.test.ts
      titles:
        - "nodes that cannot be taken > no server is taken while one of three is down, and the rollout continues when it is back"
        - "nodes that cannot be taken > a drained server is not restarted if another server dies during its drain"
- id: "E3"
  complaint: "Two initiators take down two members, because Ready is still true for a while and only the cordon tells."
  seen:
    - "openshift/cluster-etcd-operator#1663"
    - "openshift/library-go#2387"
  tests:
    - file: test/scenarios/policies/holds.test.ts
      titles:
        - "cordons of others > a server is not taken, and the reason is reported"
    - file: test/unit/rollout/decide.test.ts
      titles:
        - "special cases > a server without a heartbeat blocks a start among three etcd members, but not among five"
    - file: test/unit/controller/watch/heartbeats.test.ts
      titles:
        - "heartbeats > a Lease that changed between two reads proves a heartbeat after the start of the first read, and of no later one"
- id: "F1"
  complaint: "A slot is held by a node that does not exist any more; freed by time alone, failing nodes pile up instead."
  seen:
    - "kubereboot/kured#822"
    - "kubereboot/kured#847"
    - "kubereboot/kured#137"
    - "kubereboot/kured#173"
    - "mysticaltech/terraform-hcloud-kube-hetzner#1182"
  tests:
    - file: test/promises/taking-over.test.ts
      titles:
        - "a node that is deleted > during its upgrade: its slot is free, its Job is deleted, and other nodes are upgraded"
        - "a node that is deleted > and created again with the same name during its upgrade: it counts as another node"
    - file: test/scenarios/failures/failures.test.ts
      titles:
        - "a Job that fails > leaves the node Failed with its cordon and slot, and no other node is touched at concurrency 1"
        - "a release that does not start > is NodeLost at its deadline with a suspended Job, and the repaired machine is not upgraded again"
- id: "F2"
  complaint: "The drain of a node that cannot be reached never ends, and nobody says so."
  seen:
    - "kubernetes-sigs/cluster-api#13508"
    - "kubernetes-sigs/cluster-api#7492"
    - "kubernetes-sigs/cluster-api#2998"
  tests:
    - file: test/scenarios/drains/peers.test.ts
      titles:
        - "a drain > of a machine that dies reports it, and continues when the machine is back"
    - file: test/scenarios/policies/holds.test.ts
      titles:
        - "nodes that cannot be taken > a node that is not Ready takes no slot, and is upgraded when it is Ready"
- id: "F3"
  complaint: "A corrected Plan is not taken up again, or its status stays stuck."
  seen:
    - "k0sproject/k0s#4006"
    - "k0sproject/k0s#4718"
  tests:
    - file: test/scenarios/failures/failures.test.ts
      titles:
        - "a Job that fails > runs again after an edit of the Plan's spec"
    - file: test/scenarios/policies/policies.test.ts
      titles:
        - "an unreadable policy holds its Plan, with the reason on both, until it is corrected"
    - file: test/scenarios/plans/edits.test.ts
      titles:
        - "another version > before the point of no return: the node is released and gets the newer version directly"
- id: "F4"
  complaint: A cluster of one node waits for itself.
  seen:
    - "coreos/container-linux-update-operator#123"
    - "home-operations/tuppr#310"
    - "rancher/rancher#48752"
  tests:
    - file: test/scenarios/drains/peers.test.ts
      titles:
        - "a cluster of one node > is upgraded, with a warning about its datastore"
- id: "F5"
  complaint: "An etcd member is removed before its node is drained, and the node can never be."
  seen:
    - "rancher/cluster-api-provider-rke2#431"
  reason: "Drover has no means to change the membership of etcd: it talks to the Kubernetes API alone, and nothing in its permissions reaches a datastore."
- id: "F6"
  complaint: "The first machine waits for what only one that comes after it can do, and the rollout stands still without a word."
  seen:
    - "k0sproject/k0s#4450"
  tests:
    - file: test/unit/rollout/policy/after.test.ts
      titles:
        - "after > in a circle each Plan needs an operator and names the Plan that waits for it"
    - file: test/scenarios/controller/two-controllers.test.ts
      titles:
        - "stopped cleanly > during an upgrade: it releases the Lease, and the next controller leads within seconds"
    - file: test/scenarios/status/waiting.test.ts
      titles:
        - "while > agents wait for servers, and nodes for each other"
- id: "G1"
  complaint: "Two tools work on one node: another Plan, another controller, or one that reboots."
  seen:
    - "onedr0p/cluster-template#348"
    - "rancher/elemental-operator#364"
    - "home-operations/tuppr#72"
    - "rancher/system-upgrade-controller#225"
  tests:
    - file: test/scenarios/policies/holds.test.ts
      titles:
        - "several Plans > on the same nodes: only one at a time works on a node"
    - file: test/unit/rollout/decide.test.ts
      titles:
        - "claims > two Plans never claim the same node in one pass"
    - file: test/unit/rollout/recheck.test.ts
      titles:
        - "recheck > finds that another Plan works on the node"
    - file: test/scenarios/policies/kured.test.ts
      titles:
        - "coordinate.kured > no node is taken while kured reboots one, and kured then waits until the rollout is over"
        - "coordinate.kured > the lock of a leader that dies is released by the next one"
- id: "H1"
  complaint: "No node matches, and nobody says a word."
  seen:
    - "vitobotta/hetzner-k3s#706"
    - "rancher/system-upgrade-controller#217"
    - "rancher/system-upgrade-controller#107"
  tests:
    - file: test/promises/bad-input.test.ts
      titles:
        - "a bad Plan beside a good one > a Plan that selects no node is Complete, with the reason and a warning"
- id: "I1"
  complaint: The cordon counts as done although the API server had not stored it.
  seen:
    - "openshift/machine-config-operator#5305"
  tests:
    - file: test/scenarios/drains/peers.test.ts
      titles:
        - "a cordon > that the API server did not store does not count, and nothing is evicted before it is stored"
- id: "I2"
  complaint: "A pod under several budgets can never be evicted, and the error does not say so."
  seen:
    - "kubernetes/kubernetes#75957"
  tests:
    - file: test/unit/rollout/stages/drain/pods.test.ts
      titles:
        - "forecast > blocks a pod with two budgets, whatever they allow"
    - file: test/scenarios/sandbox/contract.test.ts
      titles:
        - "an eviction > of a pod with two budgets: 500"
- id: "I3"
  complaint: An eviction is repeated against a pod of the same name that is another pod by now.
  seen:
    - "kubernetes/kubernetes#138229"
  tests:
    - file: test/scenarios/sandbox/contract.test.ts
      titles:
        - "an eviction > with the uid of another pod: 409"
    - file: test/scenarios/drains/peers.test.ts
      titles:
        - "a drain > evicts only the pod that it saw, not another with the same name"
- id: "I4"
  complaint: The node stays cordoned after a drain that failed.
  seen:
    - "kubernetes/kubernetes#37592"
  tests:
    - file: test/scenarios/failures/failures.test.ts
      titles:
        - "drain.timeout > a drain that takes too long fails the node and uncordons it"
- id: "I5"
  complaint: "A pod that tolerates every taint comes back to the node, and the drain never ends."
  seen:
    - "cilium/tetragon#3484"
  tests:
    - file: test/scenarios/drains/peers.test.ts
      titles:
        - "a drain > ends although a pod that tolerates every taint returns to the node"
- id: "I6"
  complaint: Patience with evictions kept a drain from deleting what it was told to delete.
  seen:
    - "gardener/machine-controller-manager#415"
  tests:
    - file: test/scenarios/drains/peers.test.ts
      titles:
        - "a drain > with disableEviction deletes pods at once, whatever the budgets allow"
