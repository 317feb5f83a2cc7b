/** Generates a random project whose modules report what they observe, and random edits of it. */
import type { Prng } from '../../sim/kernel/prng.ts';
import { pythonObserver, reversed, typescriptObserver } from './observers.ts';

const KINDS = ['command', 'steps', 'typescript', 'python'] as const;
const OBSERVATIONS = ['env', 'params', 'source', 'sizes', 'inputs', 'needs', 'runName'];

export interface Module {
  readonly name: string;
  readonly kind: (typeof KINDS)[number];
  readonly cache: boolean | 'strict';
  readonly list: 'none' | 'values' | 'files' | 'upstream';
  /** The earlier module that this one depends on. */
  readonly need: string | undefined;
  readonly input: 'none' | 'parameter' | 'upstream';
  readonly sees: readonly string[];
  readonly namesParameter: boolean;
  /** Whether a source file reports the item's index. */
  readonly showsIndex: boolean;
  setting: number;
  memory: number;
  cpu: number;
}

export interface Project {
  readonly seed: number;
  readonly source: string | undefined;
  readonly modules: readonly Module[];
  readonly files: Map<string, string>;
  readonly executable: Set<string>;
  readonly params: { level: number; title: string; rates: number[] };
  name: string;
  comment: string;
  variable: number;
  /** What a module without outputs writes to a file on the node. */
  shared: number;
}

export function randomProject(seed: number, random: Prng, hasStrict: boolean): Project {
  const source = random.pick([undefined, '.', '.', 'lib']);
  const modules: Module[] = [];
  for (const name of ['first', 'second', 'third'].slice(0, random.pick([1, 2, 2, 3]))) {
    const need = random.pick([undefined, ...modules, ...modules]);
    const cache = random.pick([false, true, true, true, 'strict', 'strict'] as const);
    const list = random.pick(['none', 'values', 'files', 'upstream'] as const);
    const input = random.pick(['none', 'parameter', 'upstream'] as const);
    const sees = OBSERVATIONS.filter(() => random.chance(0.6));
    modules.push({
      name,
      kind: random.pick(KINDS),
      cache: cache === 'strict' && !hasStrict ? true : cache,
      list: list === 'upstream' && (need?.list ?? 'none') === 'none' ? 'none' : list,
      need: need?.name,
      input: input === 'upstream' && (need === undefined || list === 'upstream') ? 'none' : input,
      sees: ['item', ...sees, ...(random.chance(0.25) ? ['share'] : [])],
      namesParameter: random.chance(0.4),
      showsIndex: source !== undefined && random.chance(0.15),
      setting: 0,
      memory: 64,
      cpu: 1,
    });
  }
  const files = new Map([
    ['observe.ts', typescriptObserver],
    ['observe.py', pythonObserver],
    ...['lib/a.txt', '../data/m.txt', '../data/n.txt', '../table.txt'].map(
      (path) => [path, path] as const,
    ),
  ]);
  if (modules.some(({ showsIndex }) => showsIndex))
    files.set('lib/position.sh', 'echo "xedni=$SKEIN_ITEM_INDEX" >> "$SKEIN_OUTPUT"');
  const params = { level: 0, title: 'plot', rates: [100, 200] };
  const texts = { name: 'sample', comment: '', variable: 0, shared: 0 };
  return { seed, source, modules, files, executable: new Set(), params, ...texts };
}

type Edit = (project: Project, fresh: number, random: Prng) => unknown;

/** Each edit gets a number that the project has not used yet. */
export const edits: Readonly<Record<string, Edit>> = {
  'change a parameter that may be named': ({ params }, n) => (params.level = n),
  'change a parameter that nobody names': ({ params }, n) => (params.title = `plot${n}`),
  'widen the sweep at its start': ({ params }, n) => params.rates.unshift(n),
  'widen the sweep at its end': ({ params }, n) => params.rates.push(n),
  'reverse the sweep': ({ params }) => (params.rates = params.rates.toReversed()),
  'add an item file': ({ files }, n) => files.set(`../data/a${n}.txt`, `${n}`),
  'change an item file': ({ files }, n) => files.set('../data/n.txt', `${n}`),
  'rename an item file': ({ files }) =>
    files.set('../data/z.txt', '../data/m.txt').delete('../data/m.txt'),
  'change an input file': ({ files }, n) => files.set('../table.txt', `${n}`),
  'add a source file': ({ files }, n) => files.set(`lib/b${n}.txt`, ''),
  'change a source file': ({ files }, n) => files.set('lib/a.txt', `${n}`),
  'make a file executable': ({ executable }, _n, random) =>
    executable.add(random.pick(['lib/a.txt', '../data/n.txt', '../table.txt'])),
  'add a comment to the pipeline': (project) => (project.comment += 'more '),
  'rename the pipeline': (project, n) => (project.name = `sample${n}`),
  "change the pipeline's env": (project, n) => (project.variable = n),
  "change a module's env": ({ modules }, n, random) => (random.pick(modules).setting = n),
  "change a module's memory": ({ modules }, _n, random) => (random.pick(modules).memory += 64),
  "change a module's CPUs": ({ modules }, _n, random) => (random.pick(modules).cpu = 2),
  'change a dependency without outputs': (project, n) => (project.shared = n),
};

const expression = (text: string): string => `\${{ ${text} }}`;

function actionOf({ kind, list, showsIndex, sees }: Module): object {
  if (kind === 'typescript') return { uses: './observe.ts#observe' };
  if (kind === 'python') return { uses: './observe.py#observe' };
  const item = list === 'none' ? '' : expression(list === 'values' ? 'item' : 'item.path');
  const run = `sh "$NODE_ROOT/observe.sh" "${item}"${showsIndex ? '; sh lib/position.sh' : ''}`;
  if (kind === 'command') return { run };
  const names = ['digest', ...[...sees, ...(showsIndex ? ['index'] : [])].map(reversed)];
  return {
    steps: [{ run: 'echo STEP=one >> "$SKEIN_ENV"' }, { id: 'look', run }],
    'output-values': Object.fromEntries(
      names.map((name) => [name, expression(`steps.look.outputs.${name}`)]),
    ),
  };
}

function definitionOf(module: Module, seed: number): object {
  const { name, kind, cache, list, need, input, sees } = module;
  const upstream = `needs.${need}.outputs.seen`;
  const lists = { values: 'fromJSON(params.rates)', files: 'params.data', upstream };
  const inputs = { parameter: 'params.table', upstream };
  const isShell = kind === 'command' || kind === 'steps';
  return {
    ...actionOf(module),
    cache,
    needs: [need ?? [], sees.includes('share') ? 'prepare' : []].flat(),
    ...(list !== 'none' && { foreach: expression(lists[list]) }),
    ...(input !== 'none' && { inputs: { IN: expression(inputs[input]) } }),
    outputs: { seen: 'seen.txt' },
    requires: { memory: `${module.memory}MiB`, cpu: module.cpu },
    env: {
      LABEL: `${seed}-${name}-${module.setting}`,
      SEE: sees.map(reversed).join(' '),
      ...(module.namesParameter && { LEVEL: expression('params.level') }),
      ...(isShell &&
        need !== undefined &&
        sees.includes('needs') && { NEED: expression(`toJSON(needs.${need}.outputs.digest)`) }),
    },
  };
}

export function pipelineText(project: Project): string {
  const { seed, name, source, modules } = project;
  const pipeline = {
    name,
    source,
    env: { VARIABLE: `${project.variable}` },
    params: {
      level: { type: 'integer' },
      title: { type: 'string' },
      rates: { type: 'string' },
      data: { type: 'files' },
      table: { type: 'file' },
    },
    modules: {
      ...(modules.some(({ sees }) => sees.includes('share')) && {
        prepare: { run: `echo ${project.shared} > "$NODE_ROOT/share"` },
      }),
      ...Object.fromEntries(modules.map((module) => [module.name, definitionOf(module, seed)])),
    },
  };
  return `# ${project.comment}\n${JSON.stringify(pipeline, null, 2)}\n`;
}

export function parameterFlags({ params }: Project): string[] {
  const rates = JSON.stringify(params.rates);
  return Object.entries({ ...params, rates, data: '../data', table: '../table.txt' }).map(
    ([name, value]) => `--param=${name}=${value}`,
  );
}
