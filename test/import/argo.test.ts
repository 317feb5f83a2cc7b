/**
 * Tests what the Argo importer reports and writes. test/e2e/import/import-argo.e2e.ts runs imported
 * workflows.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { parse } from 'yaml';
import { compileRun } from '../../src/pipeline/compile/compile.ts';
import { readWhen } from '../../src/import/argo/expressions.ts';
import { dataPattern } from '../../src/import/argo/inserted-values.ts';
import { importPipeline } from '../../src/import/import-definition.ts';
import { load } from '../pipeline/helpers.ts';

type Keys = Readonly<Record<string, unknown>>;

const unknown = '{{workflow.parameters.unknown}}';
const container = { image: 'alpine', command: ['echo', 'hello'] };

/** Imports a workflow whose step `a` uses a template, and checks that the result compiles. */
async function imported(
  template: Keys,
  step: Keys = {},
  spec: Keys = {},
): Promise<{ pipeline: Keys; module: Keys }> {
  const templates = [
    { name: 'main', steps: [[{ name: 'a', template: 'work', ...step }]] },
    { name: 'work', ...template },
  ];
  const parameters = [{ name: 'text', value: 'echo a; echo b' }, { name: 'unknown' }];
  const workflowSpec = { entrypoint: 'main', arguments: { parameters }, templates };
  const manifest = {
    apiVersion: 'argoproj.io/v1alpha1',
    kind: 'schedules' in spec ? 'CronWorkflow' : 'Workflow',
    spec: 'schedules' in spec ? { ...spec, workflowSpec } : { ...workflowSpec, ...spec },
  };
  const [file] = importPipeline(JSON.stringify(manifest), 'a.yaml', () => undefined, 'shop');
  await compileRun(await load(file!.yaml), { unknown: 'x' }, { isOnlySeen: true });
  const pipeline = parse(file!.yaml) as { modules: Record<string, Keys> };
  return { pipeline, module: pipeline.modules['a']! };
}

test('the Argo importer infers operand types from the literals in a `when` condition', () => {
  const cases = {
    'true == true': true,
    "true == 'true'": false,
    false: false,
    'Heads == heads': false,
    '10 > 9': true,
    '1.0 == 1': true,
    "'1.0' == '1'": false,
    'a == b || (1 <= 1 && !false)': true,
    'us-east == us-east': undefined,
    '== a': undefined,
    word: undefined,
  };
  for (const [text, expected] of Object.entries(cases))
    assert.equal(readWhen([text]), expected, text);
});

test('translates Argo template settings to module settings', async () => {
  const { module } = await imported({
    container: {
      image: 'trainer:2',
      command: ['train', '$(MODE)'],
      env: [
        { name: 'MODE', value: 'fast one' },
        { name: 'KEY', valueFrom: { secretKeyRef: { name: 'my-api', key: 'key' } } },
      ],
      resources: { requests: { cpu: '500m' }, limits: { memory: '2Gi', 'nvidia.com/gpu': 2 } },
    },
    nodeSelector: { 'kubernetes.io/arch': 'amd64', disk: 'ssd' },
    timeout: '1h30m',
    retryStrategy: { limit: '2', backoff: { duration: '10', factor: 3, cap: '1m' } },
    synchronization: { mutexes: [{ name: 'db' }] },
    sidecars: [{ name: 'cache', image: 'redis', command: ['redis-server'] }],
  });
  assert.deepEqual(module, {
    container: { image: 'trainer:2', options: '--user root' },
    services: {
      cache: { container: { image: 'redis', options: '--user root' }, run: 'redis-server' },
    },
    requires: { memory: '2GiB', gpu: 2, cpu: 0.5, arch: 'x64', labels: ['disk=ssd'] },
    timeout: '90m',
    retry: { attempts: 3, backoff: '10s', factor: 3, cap: '1m', jitter: false },
    mutex: ['shop/db'],
    env: { MODE: 'fast one', KEY: '${{ secrets.MY_API_KEY }}' },
    run: `cd "\${SKEIN_IMAGE_DIR:-.}"\ntrain 'fast one'\n`,
  });
});

test('translates Argo schedules, workflow locks and suspend templates', async () => {
  const cron = { schedules: ['@daily'], timezone: 'Asia/Tokyo', concurrencyPolicy: 'Forbid' };
  const { pipeline, module } = await imported({ suspend: {} }, {}, cron);
  assert.deepEqual(pipeline['on'], {
    schedule: [{ cron: '@daily', timezone: 'Asia/Tokyo' }],
    overlap: 'skip',
    'catch-up': '1m',
  });
  assert.deepEqual(module, { wait: 'approval' });
  const locked = await imported(
    { suspend: { duration: '20' } },
    {},
    { synchronization: { mutex: { name: 'db' } } },
  );
  assert.deepEqual(locked.pipeline['concurrency'], { group: 'shop/db', queue: 'max' });
  assert.deepEqual(locked.module, { wait: { duration: '20s' } });
});

test('an imported Argo parameter that is used as shell code accepts only its default value', async () => {
  const { pipeline, module } = await imported({
    container: { image: 'alpine', command: ['sh', '-ec', '{{workflow.parameters.text}}'] },
  });
  assert.equal(module['run'], 'echo a; echo b');
  assert.deepEqual((pipeline['params'] as Record<string, Keys>)['text']!['enum'], [
    'echo a; echo b',
  ]);
});

test('a value interpolated into an imported Argo script must be a literal or a safe string', () => {
  const cases = [
    ['python', 'x = ', '[1, -2.5e3, {"a": true}]', 'exit()'],
    ['python', "# it's\nx = ", '1', 'name'],
    ['python', 'x = "', "it's", 'a" + b + "'],
    ['python', "x = json.loads('", '{"a": "b\\n"}', 'a\\'],
    ['python', 'x = f"', 'a b', '{a}'],
    ['python', 'x = """', '["a",\n""]', 'a"""b'],
    ['javascript', "// it's\nf('a', '", 'a "b"', "a'"],
  ] as const;
  for (const [language, before, data, code] of cases) {
    const pattern = new RegExp(dataPattern(language, before)!);
    assert.deepEqual([pattern.test(data), pattern.test(code)], [true, false], before);
  }
  assert.equal(dataPattern('python', 'f"{'), undefined);
  assert.equal(dataPattern('javascript', "/'/.test("), undefined);
});

test('an imported Argo script validates interpolated values before running', async () => {
  const source = `print('${unknown}')`;
  for (const template of [
    { script: { image: 'python', command: ['python'], source } },
    { container: { image: 'python', command: ['python3', '-uc', source] } },
  ]) {
    const { module } = await imported(template);
    const [check] = module['steps'] as Keys[];
    assert.match(String(check!['if']), /!matches\(params\.unknown, /);
    assert.equal(module['todo'], undefined);
  }
  const script = `python -c 'a' <<A\nA\nsh <<B\nB\necho ${unknown}`;
  const later = await imported({ container: { image: 'python', command: ['sh', '-c', script] } });
  assert.equal(later.module['todo'], undefined);
});

test('an Argo condition that matches Errored but not Failed is marked as needing attention', async () => {
  const cases = [
    [{ depends: 'x.Errored' }, true],
    [{ depends: 'x.Failed && !x.Errored' }, true],
    [{ depends: 'x.Failed || x.Errored' }, false],
    [{ when: '{{tasks.x.status}} == Error' }, true],
    [{ when: '{{tasks.x.status}} == Error || {{tasks.x.status}} == Failed' }, false],
  ] as const;
  for (const [keys, hasTodo] of cases) {
    const tasks = [
      { name: 'x', inline: { container } },
      { name: 'y', inline: { container }, depends: 'x || x.Failed', ...keys },
    ];
    const { pipeline } = await imported({ dag: { tasks } });
    assert.equal(JSON.stringify(pipeline).includes('"todo"'), hasTodo, JSON.stringify(keys));
  }
});

test('an Argo deadline is imported only for single-pod workflows and excludes the exit handler', async () => {
  const spec = { activeDeadlineSeconds: 60, onExit: 'work' };
  const several = await imported({ container }, {}, spec);
  assert.match(String(several.pipeline['todo']), /set `deadline`/);
  const { pipeline } = await imported({ container }, {}, { ...spec, entrypoint: 'work' });
  const timeouts = Object.values(pipeline['modules'] as Keys[]).map((each) => each['timeout']);
  assert.deepEqual([pipeline['todo'], timeouts], [undefined, ['1m', 0]]);
});

test('an unsupported Argo feature is marked as needing attention on the affected module', async () => {
  const shell = (script: string): Keys => ({
    container: { image: 'alpine', command: ['sh', '-c', script] },
  });
  const cases: readonly (readonly [RegExp, Keys, Keys?])[] = [
    [/entrypoint of `tool`/, { container: { image: 'tool', args: ['a'] } }],
    [/may be code/, shell(`true && ${unknown}`)],
    [/may be code/, shell(`python3 -c "print('${unknown}')"`)],
    [/may be code/, shell(`python3 - <<END\nprint(${unknown})\nEND`)],
    [/may be code/, { script: { image: 'ruby', command: ['ruby'], source: `p "${unknown}"` } }],
    [/may be code/, { container: { image: 'perl', command: ['perl', '-e', `print ${unknown}`] } }],
    [/`continueOn.error`/, { container }, { continueOn: { error: true } }],
    [/workflow\.duration/, shell('echo {{workflow.duration}}')],
    [/the condition/, { container }, { when: '1 + 1 == 2' }],
    [/is recursive/, { steps: [] }, { template: 'main' }],
    [
      /another resource/,
      { container },
      { template: null, templateRef: { name: 'x', template: 'y' } },
    ],
    [/`failed` is not true or false/, { container }, { continueOn: { failed: 'yes' } }],
    [/`withItems` is not a list/, { container }, { withItems: 'a' }],
    [/`limit` is not an integer/, { container, retryStrategy: { limit: 'many' } }],
    [/`volumeMounts`/, { container: { ...container, volumeMounts: [{ name: 'a' }] } }],
    [/`resource` templates/, { resource: { action: 'delete' } }],
    [/`daemon`/, { container, daemon: true }],
    [/no task supplies/, { container, inputs: { artifacts: [{ name: 'a', path: '/a' }] } }],
  ];
  for (const [reason, template, step] of cases) {
    const { pipeline, module } = await imported(template, step);
    assert.match(String(module['todo']), reason);
    assert.equal(pipeline['todo'], undefined, String(reason));
  }
});
