/** Translates the resources, node selector, timeout, retries and locks of a template. */
import type { InputNode } from '../../pipeline/text/input.ts';
import { quote } from '../../pipeline/text/problems.ts';
import { Draft } from '../draft.ts';
import { at, entriesOf, has, type YamlValue } from '../yaml-access.ts';
import { fixedIn, integerIn, type Scope } from './scope.ts';

const ATTEMPTS_MAX = 100;
const SECONDS: Readonly<Record<string, number>> = { ms: 0.001, s: 1, m: 60, h: 3600 };
const PLATFORMS: Readonly<Record<string, string>> = {
  'os=linux': 'linux',
  'arch=amd64': 'x64',
  'arch=arm64': 'arm64',
  'arch=arm': 'arm',
  'arch=ppc64le': 'ppc64',
  'arch=riscv64': 'riscv64',
  'arch=s390x': 's390x',
};

/** Reads a Go duration, or a number of seconds. */
export function secondsIn(
  parent: InputNode | undefined,
  key: string,
  scope: Scope,
): number | undefined {
  const text = fixedIn(parent, key, scope);
  if (text === undefined) return undefined;
  if (/^\d{1,9}$/.test(text)) return Number(text);
  if (!/^(?:\d{1,9}(?:\.\d{1,9})?(?:ms|s|m|h)){1,4}$/.test(text))
    return scope.workflow.fields.invalid(at(parent, key)!, key, 'a duration');
  const parts = [...text.matchAll(/([\d.]+)(ms|s|m|h)/g)];
  return parts.reduce((sum, [, number, unit]) => sum + Number(number) * SECONDS[unit!]!, 0);
}

export function durationOf(seconds: number): string {
  const unit = ['h', 'm', 's'].find(
    (each) => seconds >= SECONDS[each]! && Number.isInteger(seconds / SECONDS[each]!),
  );
  if (unit === undefined) return seconds === 0 ? '0s' : `${Math.ceil(seconds * 1000)}ms`;
  return `${seconds / SECONDS[unit]!}${unit}`;
}

export function settingsOf(template: InputNode, container: InputNode, scope: Scope): Draft {
  const { fields, spec } = scope.workflow;
  const defaults = fields.map(spec, 'templateDefaults');
  // All are read, so that a default is not reported as unsupported where it is overridden.
  const inherited = <T>(read: (owner: InputNode | undefined) => T | undefined): T | undefined =>
    [template, defaults, spec].map(read).find((each) => each !== undefined);
  const deadlineOf = (owner: InputNode | undefined): number | undefined =>
    integerIn(owner, 'activeDeadlineSeconds', scope, 1);
  const limits = [
    inherited((owner) => (owner === spec ? undefined : secondsIn(owner, 'timeout', scope))),
    inherited((owner) => (owner === spec ? undefined : deadlineOf(owner))),
    // The deadline of the workflow does not apply to exit handlers.
    scope.isCleanup ? undefined : deadlineOf(spec),
  ].filter((each): each is number => each !== undefined && each > 0);
  const retry = inherited((owner) => retryOf(fields.map(owner, 'retryStrategy'), scope));
  return new Draft()
    .set('requires', {
      ...resourcesOf(fields.map(container, 'resources'), scope),
      ...inherited((owner) => selectorOf(fields.map(owner, 'nodeSelector'), scope)),
    })
    .set('timeout', limits.length === 0 ? 0 : durationOf(Math.min(...limits)))
    .set('retry', retry)
    .set('mutex', mutexesOf(template, scope))
    .set('limit', scope.limit);
}

function resourcesOf(resources: InputNode | undefined, scope: Scope): Record<string, YamlValue> {
  const { fields, notes } = scope.workflow;
  const found: Record<string, YamlValue> = {};
  // A request defaults to the limit.
  for (const kind of ['limits', 'requests']) {
    const amounts = fields.map(resources, kind);
    for (const key of ['cpu', 'memory', 'nvidia.com/gpu', 'amd.com/gpu']) {
      const text = fixedIn(amounts, key, scope);
      if (text === undefined) continue;
      const amount = amountOf(key, text) ?? fields.invalid(at(amounts, key)!, key, 'a quantity');
      const name = key.replace(/^.*\//, '');
      if (amount === 0) delete found[name];
      else if (amount !== undefined) found[name] = amount;
      if (kind === 'limits' && name !== 'gpu')
        notes.info(
          amounts!,
          `the ${key} limit of ${text} is not enforced`,
          'add it to `container.options`',
        );
    }
  }
  return found;
}

function amountOf(key: string, text: string): number | string | undefined {
  const [, number, unit = ''] = /^(\d{1,15}(?:\.\d{1,9})?)(m|k|[KMGT]i|[MGT])?$/.exec(text) ?? [];
  if (number === undefined) return undefined;
  if (Number(number) === 0) return 0;
  if (key === 'memory') return unit === 'm' ? undefined : `${number}${unit.replace('k', 'K')}B`;
  if (unit === '') return Number(number);
  return key === 'cpu' && unit === 'm' ? Number(number) / 1000 : undefined;
}

function selectorOf(
  selector: InputNode | undefined,
  scope: Scope,
): Record<string, YamlValue> | undefined {
  if (entriesOf(selector).length === 0) return undefined;
  const found: Record<string, YamlValue> = {};
  const labels: string[] = [];
  for (const { key, value } of entriesOf(selector)) {
    const label = `${key}=${fixedIn(selector, key, scope) ?? ''}`;
    const [, platform, kind = ''] = /^(?:beta\.)?kubernetes\.io\/((os|arch)=.*)$/.exec(label) ?? [];
    if (platform !== undefined && Object.hasOwn(PLATFORMS, platform))
      found[kind] = PLATFORMS[platform]!;
    else if (platform === undefined && /^\w[\w./-]{0,62}=[\w.-]{0,63}$/.test(label))
      labels.push(label);
    else
      scope.workflow.notes.attention(value, `no node can match ${quote(label)}`, 'edit `requires`');
  }
  return labels.length === 0 ? found : { ...found, labels };
}

/** Returns an empty map for a strategy that never retries a failed command. */
function retryOf(strategy: InputNode | undefined, scope: Scope): YamlValue | undefined {
  if (strategy === undefined) return undefined;
  const { fields, notes } = scope.workflow;
  const policy = fields.choice(strategy, 'retryPolicy', [
    'Always',
    'OnFailure',
    'OnError',
    'OnTransientError',
  ]);
  const attempts = (integerIn(strategy, 'limit', scope) ?? Infinity) + 1;
  const backoff = fields.map(strategy, 'backoff');
  const delay = secondsIn(backoff, 'duration', scope) ?? 0;
  const factor = Math.max(1, integerIn(backoff, 'factor', scope) ?? 1);
  const cap = secondsIn(backoff, 'cap', scope) ?? 24 * 3600;
  if (policy?.endsWith('Error') === true) {
    notes.info(
      strategy,
      `${quote(policy)} needs no \`retry\``,
      'a module that loses its node is requeued',
    );
    return {};
  }
  if (attempts > ATTEMPTS_MAX)
    notes.info(strategy, `the task gets ${ATTEMPTS_MAX} attempts`, 'Skein allows no more');
  if (attempts === 1) return {};
  return {
    attempts: Math.min(attempts, ATTEMPTS_MAX),
    backoff: durationOf(delay),
    ...(delay === 0 ? {} : { factor, cap: durationOf(cap), jitter: false }),
  };
}

/** Returns the names of the mutexes of a template or workflow, scoped to the project. */
export function mutexesOf(owner: InputNode, scope: Scope): string[] {
  const { fields, project } = scope.workflow;
  const locks = fields.map(owner, 'synchronization');
  const single = has(locks, 'mutex') ? [at(locks, 'mutex')!] : [];
  return fields.maps([...single, ...fields.list(locks, 'mutexes')], 'mutexes').map((mutex) => {
    fields.required(mutex, 'name');
    const prefix = fields.flag(mutex, 'database') === true ? 'database' : undefined;
    const parts = [
      project,
      prefix,
      fixedIn(mutex, 'namespace', scope),
      fixedIn(mutex, 'name', scope),
    ];
    return parts
      .filter((part) => part !== undefined)
      .join('/')
      .replaceAll(/[^\w./-]/g, '-');
  });
}
