/**
 * Tests that no key is dropped silently: every key of the supported systems either changes the
 * pipeline or is reported with its line number.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { importPipeline } from '../../src/import/import-definition.ts';

/** Returns a workflow file with the given line inserted at a fixed position. */
type Place = (line: string) => string;

/** For each position in a workflow file, the lines to try there. Each line sets one key. */
type Words = readonly (readonly [name: string, place: Place, lines: readonly string[]])[];

const beside: Readonly<Record<string, string>> = {
  '.github/workflows/part.yml':
    'on: { workflow_call: { inputs: { a: { type: string } } } }\njobs: { b: { runs-on: x, steps: [{ run: ls }] } }\n',
  'more.yml': 'more: { script: ls }\n',
};

function imported(text: string): { yaml: string; lines: ReadonlySet<number> } {
  const [first] = importPipeline(text, 'file.yml', (file) => beside[file]);
  assert.ok(first !== undefined);
  return {
    yaml: first.yaml.replaceAll(/^ *#.*\n/gm, ''),
    lines: new Set(first.notes.map(({ line }) => line)),
  };
}

function everyKeyCounts(words: Words): void {
  const lost = words.flatMap(([name, place, lines]) => {
    const without = imported(place(''));
    const at =
      place('HERE')
        .split('\n')
        .findIndex((line) => line.includes('HERE')) + 1;
    return lines.flatMap((line) => {
      const { yaml, lines: told } = imported(place(line));
      return yaml !== without.yaml || told.has(at) ? [] : [`${name}: ${line}`];
    });
  });
  assert.deepEqual(lost, []);
}

const job: Place = (line) =>
  `jobs:\n  a:\n    runs-on: ubuntu-latest\n    ${line}\n    steps:\n      - run: ls\n`;
const step: Place = (line) =>
  `jobs:\n  a:\n    runs-on: ubuntu-latest\n    steps:\n      - run: ls\n        ${line}\n      - run: date\n`;
const action =
  (uses: string): Place =>
  (line) =>
    `jobs:\n  a:\n    runs-on: ubuntu-latest\n    steps:\n      - uses: ${uses}\n        with:\n          name: x\n          path: y\n          ${line}\n      - run: date\n`;

const github: Words = [
  [
    'workflow',
    (line) => `name: x\n${line}\njobs: { a: { runs-on: x, steps: [{ run: ls }] } }\n`,
    [
      'on: push',
      'on: { schedule: [{ cron: "0 3 * * *", timezone: UTC }] }',
      'on: { workflow_dispatch: { inputs: { a: { type: choice, options: [x, y] } } } }',
      'on: { workflow_dispatch: { inputs: { a: { deprecationMessage: gone } } } }',
      'on: { workflow_call: { outputs: { a: { value: "${{ jobs.a.outputs.b }}" } } } }',
      'on: { workflow_call: { secrets: { a: { required: true } } } }',
      'permissions: read-all',
      'env: { A: b }',
      'concurrency: { group: a, cancel-in-progress: true }',
      'defaults: { run: { shell: sh, working-directory: x } }',
      'run-name: x',
    ],
  ],
  [
    'job',
    job,
    [
      'name: Test',
      'needs: a',
      'if: github.ref',
      'strategy: { matrix: { a: [1] } }',
      'timeout-minutes: 3',
      'timeout-minutes: "${{ matrix.x }}"',
      'cancel-timeout-minutes: 3',
      'continue-on-error: true',
      'continue-on-error: "${{ matrix.x }}"',
      'container: node',
      'services: { a: redis }',
      'env: { A: b }',
      'environment: { name: x, url: y }',
      'permissions: { contents: read }',
      'concurrency: a',
      'outputs: { a: b }',
      'defaults: { run: { working-directory: x } }',
      'snapshot: x',
      'new-word: 1',
    ],
  ],
  [
    'strategy',
    (line) => job(`strategy: { matrix: { a: [1, 2] }${line === '' ? '' : `, ${line}`} }`),
    [
      'fail-fast: false',
      'fail-fast: "${{ github.x }}"',
      'max-parallel: 2',
      'max-parallel: "${{ github.x }}"',
    ],
  ],
  [
    'container',
    (line) => job(`container: { image: a${line === '' ? '' : `, ${line}`} }`),
    [
      'env: { A: b }',
      'options: --cpus 1',
      'ports: [80]',
      'volumes: [a:/b]',
      'credentials: { username: a }',
    ],
  ],
  [
    'service',
    (line) => job(`services: { s: { image: a${line === '' ? '' : `, ${line}`} } }`),
    [
      'env: { A: b }',
      'options: --health-cmd x',
      'ports: [80, "81:81"]',
      'volumes: [a:/b]',
      'credentials: { username: a }',
      'command: x',
      'entrypoint: x',
    ],
  ],
  [
    'runs-on',
    (line) => `jobs:\n  a:\n    runs-on: ${line === '' ? 'x' : line}\n    steps: [{ run: ls }]\n`,
    ['{ group: large }', '{ labels: [gpu] }', '[self-hosted, arm64]', '"${{ inputs.on }}"'],
  ],
  [
    'step',
    step,
    [
      'if: github.x',
      'working-directory: x',
      'shell: python',
      'env: { A: b }',
      'continue-on-error: true',
      'continue-on-error: "${{ github.x }}"',
      'timeout-minutes: 3',
      'background: true',
      'with: { a: b }',
    ],
  ],
  [
    'steps of another kind',
    (line) => step('').replace('- run: date', line === '' ? '- run: date' : `- ${line}`),
    ['wait: x', 'wait-all: true', 'cancel: x', 'parallel: [{ run: ls }]'],
  ],
  [
    'another workflow',
    (line) => `jobs:\n  a:\n    uses: ./.github/workflows/part.yml\n    ${line}\n`,
    [
      'with: { a: b }',
      'with: { a: "${{ steps.x.outputs.y }}" }',
      'strategy: { matrix: { a: [1] } }',
      'name: x',
      'if: github.x',
      'needs: [a]',
      'permissions: read-all',
      'concurrency: x',
    ],
  ],
  [
    'checkout',
    action('actions/checkout@v4'),
    [
      'repository: a/b',
      'ref: main',
      'fetch-depth: 0',
      'fetch-tags: true',
      'submodules: recursive',
      'lfs: true',
      'sparse-checkout: a',
      'github-server-url: a',
    ],
  ],
  [
    'setup-node',
    action('actions/setup-node@v4'),
    ['node-version: 22', 'node-version-file: .nvmrc', 'cache: npm', 'registry-url: a', 'scope: a'],
  ],
  [
    'upload',
    action('actions/upload-artifact@v4'),
    ['retention-days: 3', 'if-no-files-found: error', 'archive: false'],
  ],
];

test('the importer accounts for every GitHub Actions key', () => everyKeyCounts(github));

const gitlabJob: Place = (line) =>
  `other: { stage: build, script: ls, artifacts: { paths: [a] } }\na:\n  script: ls\n  ${line}\n`;
const within =
  (place: Place, key: string, first: string): Place =>
  (line) =>
    place(`${key}: { ${first}${line === '' ? '' : `, ${line}`} }`);

const gitlab: Words = [
  [
    'stages',
    (line) => `${line}\na: { stage: one, script: ls }\nb: { stage: two, script: ls }\n`,
    ['stages: [one, two]'],
  ],
  [
    'file',
    (line) => `${line}\na: { script: ls }\n`,
    [
      'include: more.yml',
      'include: { local: more.yml, rules: [{ if: $A }] }',
      'include: [{ project: a/b, file: c.yml, ref: d }]',
      'include: { template: x.yml }',
      'include: { remote: "https://a/b.yml" }',
      'include: { component: a/b@1, inputs: { c: d } }',
      'variables: { A: b }',
      'variables: { A: { value: b, description: c, options: [b, d] } }',
      'workflow: { name: x }',
      'workflow: { rules: [{ if: $A }] }',
      'workflow: { auto_cancel: { on_new_commit: all } }',
      'spec: { inputs: { a: { default: b } } }',
      ...['', 'default: '].flatMap((to) =>
        [
          'image: node',
          'services: [redis]',
          'cache: { paths: [a] }',
          'before_script: [date]',
          'after_script: [date]',
        ].map((text) => (to === '' ? text : `${to}{ ${text} }`)),
      ),
      'default: { tags: [a] }',
      'default: { retry: 2 }',
      'default: { timeout: 2h }',
      'default: { interruptible: true }',
      'default: { artifacts: { paths: [a] } }',
      'default: { id_tokens: { A: { aud: b } } }',
      'default: { hooks: { pre_get_sources_script: [date] } }',
    ],
  ],
  [
    'job',
    gitlabJob,
    [
      'after_script: [date]',
      'allow_failure: true',
      'allow_failure: { exit_codes: [3] }',
      'artifacts: { paths: [a] }',
      'before_script: [date]',
      'cache: { key: a, paths: [b] }',
      'coverage: /a/',
      'dast_configuration: { site_profile: a }',
      'dependencies: []',
      'environment: { name: a }',
      'except: [main]',
      'extends: other',
      'hooks: { pre_get_sources_script: [date] }',
      'id_tokens: { A: { aud: b } }',
      'identity: google_cloud',
      'image: node',
      'interruptible: true',
      'needs: []',
      'only: { refs: [main], changes: [a] }',
      'only: { kubernetes: active }',
      'pages: { publish: a }',
      'parallel: 3',
      'parallel: { matrix: [{ A: [b] }] }',
      'release: { tag_name: a, description: b }',
      'resource_group: a',
      'resource_group: $A',
      'retry: { max: 2, when: script_failure }',
      'retry: { max: 2, exit_codes: 137 }',
      'run: [{ name: a, script: b }]',
      'secrets: { A: { vault: b } }',
      'services: [redis]',
      'stage: build',
      'start_in: 3 minutes',
      'tags: [a]',
      'timeout: 3 minutes',
      'trigger: a/b',
      'variables: { A: b }',
      'when: manual',
      'when: on_failure',
      'new_word: 1',
    ],
  ],
  [
    'rule',
    (line) => gitlabJob(`rules: [{ if: $A${line === '' ? '' : `, ${line}`} }]`),
    [
      'when: never',
      'allow_failure: true',
      'changes: [a]',
      'exists: [a]',
      'variables: { A: b }',
      'needs: [other]',
      'interruptible: true',
      'start_in: 3 minutes',
      'auto_cancel: { on_new_commit: all }',
    ],
  ],
  [
    'need',
    (line) => gitlabJob(`needs: [{ job: other${line === '' ? '' : `, ${line}`} }]`),
    ['project: a/b', 'pipeline: $A', 'parallel: { matrix: [{ A: b }] }'],
  ],
  [
    'artifacts',
    within(gitlabJob, 'artifacts', 'paths: [a]'),
    [
      'exclude: [b]',
      'expire_in: 1 day',
      'untracked: true',
      'when: always',
      'reports: { junit: a.xml }',
      'reports: { dotenv: a.env }',
      'reports: { coverage_report: { coverage_format: cobertura, path: a.xml } }',
    ],
  ],
  [
    'service',
    (line) => gitlabJob(`services: [{ name: pg:1${line === '' ? '' : `, ${line}`} }]`),
    ['alias: db', 'command: [a]', 'entrypoint: [a]', 'variables: { A: b }', 'docker: { user: a }'],
  ],
  [
    'image',
    within(gitlabJob, 'image', 'name: a'),
    ['entrypoint: [a]', 'docker: { user: a }', 'kubernetes: { user: a }'],
  ],
];

test('the importer accounts for every GitLab CI key', () => everyKeyCounts(gitlab));

const argoWith =
  (spec: string, template: string, task: string, more: string): Place =>
  (line) =>
    `apiVersion: argoproj.io/v1alpha1
kind: Workflow
metadata: { name: x }
spec:
  entrypoint: main
  ${spec.replace('LINE', line)}
  templates:
    - name: main
      dag:
        tasks:
          - name: one
            template: say
            ${task.replace('LINE', line)}
          - { name: two, template: say }
    - name: say
      ${template.replace('LINE', line)}
      container:
        command: [echo]
        ${more.replace('LINE', line)}
    - { name: other, container: { command: [date] } }
`;

/** Argo fields that only configure Kubernetes. */
const ofKubernetes = [
  'affinity: {}',
  'automountServiceAccountToken: true',
  'executor: { serviceAccountName: a }',
  'hostAliases: [{ ip: a }]',
  'nodeSelector: { a: b }',
  'podSpecPatch: a',
  'priorityClassName: a',
  'schedulerName: a',
  'securityContext: { runAsUser: 1 }',
  'serviceAccountName: a',
  'tolerations: [{ key: a }]',
  'volumes: [{ name: a }]',
].filter((line) => !line.endsWith('{}'));

const argo: Words = [
  [
    'workflow',
    argoWith('LINE', '', '', ''),
    [
      ...ofKubernetes,
      'activeDeadlineSeconds: 3',
      'arguments: { parameters: [{ name: a, value: b }] }',
      'arguments: { artifacts: [{ name: a }] }',
      'artifactGC: { strategy: Never }',
      'artifactRepositoryRef: { key: a }',
      'dnsConfig: { searches: [a] }',
      'dnsPolicy: a',
      'hooks: { exit: { template: other } }',
      'hooks: { bad: { expression: workflow.status == "Failed", template: other } }',
      'hostNetwork: true',
      'imagePullSecrets: [{ name: a }]',
      'metrics: { prometheus: [{ name: a }] }',
      'onExit: other',
      'parallelism: 3',
      'podPriority: 1',
      'priority: 3',
      'retryStrategy: { limit: 2 }',
      'shutdown: Stop',
      'suspend: true',
      'synchronization: { mutex: { name: a } }',
      'templateDefaults: { timeout: 3s }',
      'ttlStrategy: { secondsAfterCompletion: 3 }',
      'volumeClaimGC: { strategy: a }',
      'volumeClaimTemplates: [{ metadata: { name: a } }]',
      'workflowTemplateRef: { name: a }',
    ],
  ],
  [
    'template',
    argoWith('', 'LINE', '', ''),
    [
      ...ofKubernetes,
      'activeDeadlineSeconds: 3',
      'archiveLocation: { archiveLogs: true }',
      'daemon: true',
      'initContainers: [{ name: a }]',
      'inputs: { artifacts: [{ name: a, path: /a, raw: { data: b } }] }',
      'inputs: { artifacts: [{ name: a, path: /a, s3: { key: b } }] }',
      'memoize: { key: a }',
      'metrics: { prometheus: [{ name: a }] }',
      'outputs: { parameters: [{ name: a, valueFrom: { path: /a } }] }',
      'outputs: { artifacts: [{ name: a, path: /a }] }',
      'parallelism: 3',
      'plugin: { a: b }',
      'priority: 3',
      'retryStrategy: { limit: 2 }',
      'sidecars: [{ name: a }]',
      'synchronization: { mutex: { name: a } }',
      'synchronization: { semaphore: { configMapKeyRef: { name: a } } }',
      'timeout: 3s',
    ],
  ],
  [
    'retryStrategy',
    (line) =>
      argoWith('', `retryStrategy: { limit: 2${line === '' ? '' : `, ${line}`} }`, '', '')(''),
    ['backoff: { duration: 3, factor: 2, cap: 9 }', 'retryPolicy: OnError'],
  ],
  [
    'task',
    argoWith('', '', 'LINE', ''),
    [
      'arguments: { artifacts: [{ name: a, from: "{{b}}" }] }',
      'continueOn: { failed: true }',
      'dependencies: [two]',
      'depends: two',
      'hooks: { exit: { template: other } }',
      'hooks: { now: { expression: a, template: other } }',
      'onExit: other',
      'templateRef: { name: a, template: b }',
      'when: 1 == 2',
      'withItems: [1, 2]',
      'withParam: "[1, 2]"',
      'withSequence: { count: 3 }',
      'withSequence: { count: 3, format: "%02x" }',
    ],
  ],
  [
    'container',
    argoWith('', '', '', 'LINE'),
    [
      'args: [a]',
      'env: [{ name: A, value: b }]',
      'env: [{ name: A, valueFrom: { secretKeyRef: { name: a } } }]',
      'envFrom: [{ secretRef: { name: a } }]',
      'image: a',
      'lifecycle: { postStart: { exec: { command: [a] } } }',
      'livenessProbe: { exec: { command: [a] } }',
      'ports: [{ containerPort: 3 }]',
      'readinessProbe: { exec: { command: [a] } }',
      'resources: { requests: { cpu: 2, memory: 1Gi } }',
      'resources: { limits: { cpu: 2 } }',
      'securityContext: { privileged: true }',
      'startupProbe: { exec: { command: [a] } }',
      'stdin: true',
      'tty: true',
      'volumeDevices: [{ name: a }]',
      'volumeMounts: [{ name: a, mountPath: /a }]',
      'workingDir: /a',
    ],
  ],
  [
    'dag',
    (line) =>
      argoWith(
        '',
        '',
        '',
        '',
      )('').replace('tasks:', `${line === '' ? '' : `${line}\n        `}tasks:`),
    ['failFast: true', 'target: one'],
  ],
];

test('the importer accounts for every Argo key', () => everyKeyCounts(argo));
