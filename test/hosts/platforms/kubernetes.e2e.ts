/** Installs the Helm chart on a real API server, whose controllers create the pods and claims. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import test from 'node:test';
import { until } from '../../e2e/support/until.ts';
import { skipUnlessControlPlane, startControlPlane } from './control-plane.ts';

const CHART = join(import.meta.dirname, '../../../deploy/kubernetes/chart');
const MANIFEST = join(CHART, '../skein.yaml');
const IMAGE = '--set=image=localhost/skein:1';
const VOTERS = ['skein-0', 'skein-1', 'skein-2'];
const CLAIMS = VOTERS.map((pod) => `data-${pod}`);

test('the Helm chart on an API server', { skip: skipUnlessControlPlane() }, async (t) => {
  const { helm, kubectl } = await startControlPlane(t);
  const field = (object: string, path: string): string =>
    kubectl('get', object, `--output=jsonpath={${path}}`);
  const namesOf = (...query: string[]): string[] =>
    kubectl('get', ...query, '--output=jsonpath={.items[*].metadata.name}').match(/\S+/g) ?? [];
  const untilPods = (count: number): Promise<boolean> =>
    until(`there are ${count} pods`, () => namesOf('pods').length === count);

  await t.test('creates restricted pods, with volumes only for the voters', async () => {
    kubectl('label', 'namespace', 'default', 'pod-security.kubernetes.io/enforce=restricted');
    assert.throws(() => kubectl('run', 'lax', '--image=localhost/skein:1'), /violates PodSecurity/);
    helm('install', 'skein', CHART, IMAGE, '--set=workers.replicas=2');
    await untilPods(5);
    assert.deepEqual(namesOf('persistentvolumeclaims'), CLAIMS);
  });

  await t.test('keeps workers out of the services and the disruption budget', async () => {
    for (const service of ['service/skein', 'service/skein-peers']) {
      const labels = JSON.parse(field(service, '.spec.selector')) as Record<string, string>;
      const selector = Object.entries(labels).map((label) => label.join('='));
      assert.deepEqual(namesOf('pods', `--selector=${selector.join(',')}`), VOTERS);
    }
    await until(
      'the budget counts three pods',
      () => field('poddisruptionbudget/skein', '.status.expectedPods') === '3',
    );
  });

  await t.test('scales the workers to zero without restarting the voters', async () => {
    const template = field('statefulset/skein', '.spec.template');
    helm('upgrade', 'skein', CHART, '--reset-then-reuse-values', '--set=workers.replicas=0');
    await untilPods(3);
    assert.deepEqual(namesOf('pods'), VOTERS);
    assert.equal(field('statefulset/skein', '.spec.template'), template);
  });

  await t.test('upgrades the image of voters and workers', () => {
    helm('upgrade', 'skein', CHART, '--reset-then-reuse-values', '--set=image=localhost/skein:2');
    for (const workload of ['statefulset/skein', 'deployment/skein-worker'])
      assert.equal(field(workload, '.spec.template.spec.containers[0].image'), 'localhost/skein:2');
  });

  await t.test('keeps the volumes when it is uninstalled', async () => {
    helm('uninstall', 'skein');
    await untilPods(0);
    assert.deepEqual(namesOf('persistentvolumeclaims'), CLAIMS);
    assert.equal(field('persistentvolumeclaims', '.items[*].metadata.deletionTimestamp'), '');
  });

  await t.test("replaces the plain manifest, and uses that cluster's volumes", async () => {
    const mountedClaims = (): string => field('pods', '..persistentVolumeClaim.claimName');
    kubectl('apply', '--filename', MANIFEST);
    await untilPods(3);
    assert.equal(mountedClaims(), CLAIMS.join(' '));
    kubectl('delete', '--filename', MANIFEST);
    await untilPods(0);
    helm('install', 'skein', CHART, IMAGE);
    await untilPods(3);
    assert.equal(mountedClaims(), CLAIMS.join(' '));
  });
});
