/** Checks the plain manifest and the Helm chart without Kubernetes, and keeps the two in step. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { devNull } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { parseAllDocuments } from 'yaml';
import { resolveOptions } from '../../src/options.ts';
import { definitions } from '../../src/options/definitions.ts';

const directory = join(import.meta.dirname, '../../deploy/kubernetes');
const skip = spawnSync('sh', ['-c', 'command -v helm']).status !== 0 && 'needs helm';

interface Container {
  readonly args: readonly string[];
  readonly ports: readonly { containerPort: number }[];
}

/** The fields of `spec` are those of a workload. Other objects are only compared. */
interface KubernetesObject {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly serviceName: string;
    readonly replicas: number;
    readonly template: { readonly spec: { readonly containers: readonly [Container] } };
  };
}

/** The keys have the form `Service/skein`. */
type Objects = Readonly<Record<string, KubernetesObject>>;

function parseObjects(yaml: string): Objects {
  const objects = parseAllDocuments(yaml).map((document) => document.toJS() as KubernetesObject);
  return Object.fromEntries(objects.map((each) => [`${each.kind}/${each.metadata.name}`, each]));
}

function readManifest(): Objects {
  return parseObjects(readFileSync(join(directory, 'skein.yaml'), 'utf8'));
}

function renderChart(release: string, values: object = {}): Objects {
  return parseObjects(
    execFileSync('helm', ['template', release, join(directory, 'chart'), '--values=-'], {
      input: JSON.stringify({ image: 'registry.example/skein:latest', ...values }),
      env: { PATH: process.env['PATH'], KUBECONFIG: devNull },
      encoding: 'utf8',
      stdio: 'pipe',
    }),
  );
}

function nodeOptionsOf(workload: KubernetesObject, pod: string): ReturnType<typeof resolveOptions> {
  const flags: Record<string, string[]> = {};
  for (const arg of workload.spec.template.spec.containers[0].args.slice(1)) {
    const text = arg.replace('$(POD_NAME)', pod).replace('$(POD_NAMESPACE)', 'default');
    const [name = '', value = 'true'] = text.slice(2).split('=');
    assert.ok(
      definitions.some(({ flag }) => flag === name),
      arg,
    );
    (flags[name] ??= []).push(value);
  }
  return resolveOptions(flags, {});
}

test("the StatefulSet's pods have valid options, list each other as peers and keep the default takeover", () => {
  const voters = readManifest()['StatefulSet/skein']!;
  const { serviceName, replicas, template } = voters.spec;
  const { bootstrap, announce, p2pPort, httpPort } = nodeOptionsOf(voters, 'skein-1');
  assert.equal(bootstrap.length, replicas);
  for (const [at, address] of bootstrap.entries())
    assert.ok(address.endsWith(`/skein-${at}.${serviceName}/tcp/${p2pPort.port}`), address);
  assert.deepEqual(announce, [bootstrap[1]]);
  assert.deepEqual(
    [p2pPort.port, httpPort.port],
    template.spec.containers[0].ports.map(({ containerPort }) => containerPort),
  );
  assert.doesNotMatch(JSON.stringify(voters), /takeover/i, 'the released default must stay');
});

test(
  'by default, the chart is the plain manifest with an empty worker pool [full]',
  { skip },
  () => {
    const { 'Deployment/skein-worker': workers, ...others } = renderChart('skein');
    // The manifest may be scaled down to one node, so it cannot require a second.
    const expected = JSON.stringify(readManifest());
    assert.deepEqual(others, JSON.parse(expected));
    assert.equal(workers?.spec.replicas, 0);
  },
);

test("the chart's workers are temporary nodes that join the voters [full]", { skip }, () => {
  const objects = renderChart('skein');
  const voter = nodeOptionsOf(objects['StatefulSet/skein']!, 'skein-0');
  const worker = nodeOptionsOf(objects['Deployment/skein-worker']!, 'skein-worker-6d4b7-x2x9z');
  assert.notEqual(worker.exitWhenIdleMs, undefined);
  assert.deepEqual(worker.bootstrap, voter.bootstrap);
  // A worker has no DNS name, so it must advertise the address that it detects.
  assert.deepEqual(worker.announce, []);
});

test("all of the chart's names and selectors follow the release [full]", { skip }, () => {
  const textOf = (release: string): string => JSON.stringify(renderChart(release, { image: 'i' }));
  assert.equal(textOf('other'), textOf('skein').replaceAll('skein', 'other'));
});

test("each of the chart's values reaches only the pods that it is for [full]", { skip }, () => {
  const poolValues = (pool: string): object => ({
    args: [`--label=for-${pool}-args`],
    resources: { limits: { [`example.org/for-${pool}-resources`]: 1 } },
    nodeSelector: { pool: `for-${pool}-selector` },
    tolerations: [{ key: `for-${pool}-tolerations` }],
  });
  const common = {
    image: 'for-all-image',
    imagePullSecrets: [{ name: 'for-all-pulls' }],
    secretName: 'for-all-secret',
    env: [{ name: 'A', value: 'for-all-env' }],
    volumes: [{ name: 'media', persistentVolumeClaim: { claimName: 'for-all-claim' } }],
    volumeMounts: [{ name: 'media', mountPath: '/for-all-mount' }],
    startupProbe: { httpGet: { path: '/for-all-startup' } },
    livenessProbe: { httpGet: { path: '/for-all-liveness' } },
    readinessProbe: { httpGet: { path: '/for-all-readiness' } },
  };
  const storage = { size: 'for-voters-size', className: 'for-voters-class' };
  const voters = { ...poolValues('voters'), storage, terminationGracePeriodSeconds: 777 };
  const workers = { ...poolValues('workers'), terminationGracePeriodSeconds: 888 };
  const objects = renderChart('skein', { ...common, voters, workers });
  const markersIn = (value: unknown): Set<string> =>
    new Set(JSON.stringify(value).match(/for-[a-z-]+|777|888/g));
  assert.deepEqual(markersIn(objects['StatefulSet/skein']), markersIn([common, voters]));
  assert.deepEqual(markersIn(objects['Deployment/skein-worker']), markersIn([common, workers]));
});

test('the chart refuses a missing image, and unknown or invalid values [full]', { skip }, () => {
  assert.throws(() => renderChart('skein', { image: '' }), /pass --set image=/);
  assert.throws(() => renderChart('skein', { worker: { replicas: 1 } }), /worker.* not allowed/);
  assert.throws(() => renderChart('skein', { voters: { replicas: 5 } }), /replicas.* not allowed/);
  assert.throws(() => renderChart('skein', { workers: { replicas: -1 } }), /workers.replicas/);
});
