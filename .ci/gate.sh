# The steps of .ci/run. Nothing here depends on the commit's hash, a random seed, or a measurement of time, memory or load.
# The steps run one after the other, so that tests on real time do not compete with simulations for the processor.

# The oldest and the newest supported version that conda-forge has packages for.
OLDEST_KUBERNETES=1.25
NEWEST_KUBERNETES=1.34

install_kubectl_and_helm
install_promtool
install_package chromium

# `npm test` includes the tests of `npm run check`, and the compatibility tests.
step check npm run check -- --without-tests
jest_step test test
jest_step kubectl test:kubectl
jest_step promtool test:promtool
jest_step helm test:helm
jest_step page test:page
step vectors npm run vectors -- test/vectors/suc
step simulate npm run simulate -- --seeds 300
DROVER_TEST_KUBERNETES=$OLDEST_KUBERNETES jest_step "kubernetes-$OLDEST_KUBERNETES" test:kubernetes test/kubernetes/rollout.test.ts
DROVER_TEST_KUBERNETES=$NEWEST_KUBERNETES jest_step "kubernetes-$NEWEST_KUBERNETES" test:kubernetes \
  test/kubernetes/{rollout,contract,admission}.test.ts
