/**
 * Goal: a cache saved on one node is found by any other, as long as one of its holders is
 * reachable.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import { FIXED_PATH_TOOL, MUSL_TOOL } from '../../../src/core/cell/spec/builtin-tools.ts';
import type { NodeId } from '../../../src/core/lib/ids.ts';
import type { Execution, ExecutionCache } from '../../../src/ports/executor.ts';
import { NO_CHECKOUT } from '../../../src/pipeline/git/facts.ts';
import type { GitFacts } from '../../../src/records/run.ts';
import { cacheRefsOf } from '../../../src/runtime/caches/cache-refs.ts';
import { Caches } from '../../../src/runtime/caches/caches.ts';
import { restoreCaches, type RestoredCaches } from '../../../src/runtime/caches/module-caches.ts';
import { run, wait, type Flow } from '../../../src/runtime/flow.ts';
import { chooseCache, withoutDeleted, type SeenCache } from '../../../src/runtime/caches/choose.ts';
import type { SimNode } from '../../../sim/sim-node.ts';
import { file, Lab, MIB, type File } from '../blobs/blob-lab.ts';

const self = 'a' as NodeId;
const { cid } = file(1);

function seen(key: string, ageMs: number, more: Partial<SeenCache> = {}): SeenCache {
  const node = 'b' as NodeId;
  return { key, ageMs, scope: 's', about: '', cid, size: 1, node, name: node, ...more };
}

const choices: readonly (readonly [what: string, keys: string, seen: string, found: string])[] = [
  ['an exact key match, however old', 'npm-1', 'npm-12 npm-1 npm-2', 'npm-1!'],
  ['otherwise the newest prefix match', 'npm-1', 'npm-2 npm-12 npm-13', 'npm-12'],
  ['otherwise the first restore key that matches', 'npm-1 x- npm- n', 'n npm-3 npm-2', 'npm-3'],
  ['an exact match comes first for each restore key', 'npm-1 npm-', 'npm-2 npm-', 'npm-'],
  ['no prefix matches', 'npm-1 npm-', 'yarn-1 np', ''],
];
for (const [what, keys, there, found] of choices)
  test(`cache selection follows the GitHub Actions rules: ${what}`, () => {
    const all = there.split(' ').map((key, age) => seen(key, age));
    const chosen = chooseCache(keys.split(' '), all, self);
    assert.equal(chosen === undefined ? '' : chosen.cache.key + (chosen.hit ? '!' : ''), found);
  });

test('a cache lookup prefers the local copy and lists all holders', () => {
  const all = [seen('k', 5), seen('k', 5, { node: self })];
  const chosen = chooseCache(['k'], all, self);
  assert.equal(chosen?.cache.node, self);
  assert.deepEqual(chosen?.holders, ['b', self]);
});

test('a deleted cache key is not found until it is saved again', () => {
  const all = [seen('old', 9), seen('new', 2), seen('other', 9)];
  const removed = ['old', 'new'].map((key) => ({ key, ageMs: 5 }));
  assert.deepEqual(
    withoutDeleted(all, removed).map(({ key }) => key),
    ['new', 'other'],
  );
});

class Caching extends Lab {
  /** Further fields of the module in `restore`. */
  spec: Partial<Execution['spec']> = {};
  /** The checkout of its run. */
  git: Partial<GitFacts> | undefined;

  keep(node: SimNode, key: string, archive: File, ageMs = 0): void {
    this.put(node, archive);
    const entry = { key, scope: 's', about: 'linux/x64: a', cid: archive.cid, ageMs };
    this.#on(node, () => node.runtime!.caches.keep({ ...entry, size: archive.bytes.byteLength }));
  }

  find(node: SimNode, ...keys: readonly string[]): string {
    return this.#ask(node, (done) =>
      node.runtime!.caches.find(['s'], keys, (found) =>
        done(found === undefined ? 'nothing' : `${found.cache.key} on ${found.cache.name}`),
      ),
    );
  }

  /** Looks up the key `venv` as an execution does. */
  restore(node: SimNode): ExecutionCache {
    const cache = { key: 'venv', restoreKeys: [], paths: ['a'], policy: 'pull-push' };
    const execution = {
      spec: { caches: [cache], requires: { tools: {} }, ...this.spec },
      ...(this.git && { cacheRefs: cacheRefsOf({ ...NO_CHECKOUT, ...this.git }) }),
    } as unknown as Execution;
    const { context, caches, blobs } = node.runtime!;
    const fetch = (blob: File['cid']): Flow<boolean> =>
      wait((done) => blobs.fetch(blob, (error) => done(error === undefined)));
    let restored: RestoredCaches | undefined;
    this.#on(node, () =>
      run(restoreCaches(context, caches, execution, fetch), {
        done: (all) => {
          restored = all;
        },
      }),
    );
    this.until('a lookup', () => restored !== undefined, 5000, 1);
    return restored!.caches[0]!;
  }

  /** Runs a module for a few seconds that saves `archive` under the key `venv`. */
  save(node: SimNode, archive: File, isSubstitute: boolean, cache = this.restore(node)): void {
    this.run(3000);
    this.put(node, archive);
    this.#on(node, () =>
      cache.kept({ cid: archive.cid, size: archive.bytes.length }, isSubstitute, true),
    );
  }

  remove(node: SimNode, ...keys: readonly string[]): string {
    return this.#ask(node, (done) =>
      node.runtime!.caches.remove(keys, (gone) => done(gone.map(({ name }) => name).join())),
    );
  }

  #ask(node: SimNode, ask: (done: (answer: string) => void) => void): string {
    let answer: string | undefined;
    this.#on(node, () =>
      ask((said) => {
        answer = said;
      }),
    );
    this.until('an answer', () => answer !== undefined, 2000, 1);
    return answer!;
  }

  #on(node: SimNode, work: () => void): void {
    node.incarnation!.process.run(work);
  }
}

function caching(seed: string): { lab: Caching; nodes: [SimNode, SimNode, SimNode] } {
  const lab = new Caching(seed, 3);
  return { lab, nodes: lab.cluster.nodes as [SimNode, SimNode, SimNode] };
}

test('finds a cache on another live node, even after a restart', () => {
  const {
    lab,
    nodes: [a, b, c],
  } = caching('found');
  lab.keep(a, 'npm-1', file(MIB));
  lab.keep(b, 'npm-2', file(MIB + 1), 60_000);
  assert.equal(lab.find(c, 'npm-3', 'npm-'), `npm-1 on ${a.name}`);
  lab.run(100);
  lab.crash(a, 'process');
  assert.equal(lab.find(c, 'npm-3', 'npm-'), `npm-2 on ${b.name}`);
  lab.boot(a);
  lab.run(5000);
  assert.equal(lab.find(c, 'npm-1'), `npm-1 on ${a.name}`);
});

test('a removed cache stays removed when an offline node returns with a copy', () => {
  const {
    lab,
    nodes: [a, b, c],
  } = caching('removed');
  const archive = file(MIB);
  lab.keep(a, 'k', archive);
  lab.keep(b, 'k', archive);
  lab.run(100);
  lab.crash(a, 'process');
  lab.run(100);
  assert.equal(lab.remove(c, 'k'), b.name);
  assert.equal(b.blobs.whole.has(archive.cid), false);
  lab.boot(a);
  lab.run(5000);
  assert.equal(lab.find(c, 'k'), 'nothing');
  lab.keep(c, 'k', archive);
  assert.equal(lab.find(b, 'k'), `k on ${c.name}`);
});

test('a returning node waits for a slow node that knows of the removal of its cache', () => {
  const lab = new Caching('slow', 2);
  const [a, b] = lab.cluster.nodes as [SimNode, SimNode];
  lab.keep(a, 'k', file(MIB));
  lab.run(100);
  lab.crash(a, 'process');
  lab.run(100);
  lab.remove(b, 'k');
  lab.boot(a);
  lab.run(5000);
  const { caches, context } = b.runtime!;
  const receive = caches.receive.bind(caches);
  caches.receive = (from, message) => void context.after(1500, () => receive(from, message));
  assert.equal(lab.find(a, 'k'), 'nothing');
});

test('a cache lookup skips an unreachable node, and treats a missing file as a miss', () => {
  const {
    lab,
    nodes: [a, b, c],
  } = caching('hangs');
  const archive = file(MIB);
  lab.keep(a, 'k', archive);
  lab.keep(b, 'k', archive, 10);
  lab.cut(c, a);
  assert.equal(lab.find(c, 'k'), `k on ${b.name}`);
  b.incarnation!.process.run(() => b.runtime!.blobs.remove(archive.cid, () => undefined));
  lab.run(100);
  assert.equal(lab.find(c, 'k'), 'nothing');
});

/** A stub that finds a cache on another node. */
class Finding extends Caches {
  found: SeenCache | undefined;

  override find(...[, keys, done]: Parameters<Caches['find']>): void {
    done(this.found && chooseCache(keys, [this.found], self));
  }
}

test('a cache larger than the quota can be used, but is not kept and evicts no other caches', () => {
  const {
    lab,
    nodes: [node],
  } = caching('quota');
  const { context, blobs } = node.runtime!;
  const caches = new Finding(context, blobs, 3 * MIB);
  const on = (work: () => void): void => node.incarnation!.process.run(work);
  const sizeOf = (archive: File): { cid: File['cid']; size: number } => {
    lab.put(node, archive);
    return { cid: archive.cid, size: archive.bytes.byteLength };
  };
  const keep = (key: string, archive: File): void => {
    const entry = { key, scope: 's', about: '', ...sizeOf(archive), ageMs: 0 };
    on(() => assert.equal(caches.keep(entry), ''));
    lab.run(10);
  };
  const [first, second, third] = [file(MIB), file(MIB + 1), file(2 * MIB)];
  keep('first', first);
  keep('second', second);
  keep('the same', second);
  assert.deepEqual([...caches.blobs()], [first.cid, second.cid]);

  const [fetched, packed] = [file(4 * MIB), file(5 * MIB)];
  caches.found = seen('k-1', 5, sizeOf(fetched));
  const cache = { restoreKeys: ['k-'], paths: ['deps'], policy: 'pull-push', when: 'always' };
  const own = ['k-2', 'k-1'].map((key) => ({ ...cache, key }));
  const execution = { spec: { caches: own, requires: { tools: {} } } } as unknown as Execution;
  const fetch = function* (): Flow<boolean> {
    return yield* wait<boolean>((done) => done(true));
  };
  let taken: RestoredCaches | undefined;
  on(() =>
    run(restoreCaches(context, caches, execution, fetch), {
      done: (all) => {
        taken = all;
      },
    }),
  );
  const [one, hit] = taken!.caches;
  assert.deepEqual([hit!.hit, hit!.keep], [true, 'always'], 'kept if it cannot be unpacked');
  assert.equal(one!.archive, fetched.cid);
  assert.ok(blobs.get(fetched.cid) !== undefined, 'it is there to be unpacked');
  on(() => one!.kept(sizeOf(packed)));
  assert.equal(blobs.get(packed.cid), undefined);
  const why = "exceeds this node's cache quota of 3 MiB (--cache-quota)";
  assert.deepEqual(taken!.statusLines(), [
    `cache k-2 not found, but k-1 found on b, 4 MiB; not kept: 5 MiB ${why}`,
    'cache k-1 found on b, 4 MiB',
  ]);
  assert.deepEqual([...caches.blobs()], [first.cid, second.cid]);

  keep('third', third);
  assert.deepEqual([...caches.blobs()], [third.cid]);
});

test('each node keeps a local replacement for an unusable cache until the cache is saved again', () => {
  const { lab, nodes } = caching('substitutes');
  const archives = [file(1000), file(1001), file(1002)];
  for (const [at, node] of nodes.entries()) lab.save(node, archives[at]!, at > 0);
  const restored = (): unknown[] => nodes.map((node) => lab.restore(node).archive);
  const own = archives.map((archive) => archive.cid);
  assert.deepEqual([restored(), restored()], [own, own]);
  const newer = file(1003);
  lab.save(nodes[0], newer, false);
  assert.deepEqual(restored(), [newer.cid, newer.cid, newer.cid]);
});

test('a cache saved on a musl system is restored only on musl systems', () => {
  const { lab, nodes } = caching('musl');
  for (const node of nodes.slice(0, 2)) {
    const { context } = node.runtime!;
    context.capabilities = { ...context.capabilities, tools: { [MUSL_TOOL]: '' } };
  }
  const archive = file(1000);
  lab.save(nodes[0], archive, false);
  assert.deepEqual(
    nodes.map((node) => lab.restore(node).archive),
    [archive.cid, archive.cid, undefined],
  );
});

test('package environments share the quota with caches, unless they are in use', () => {
  const { lab, nodes } = caching('environments');
  const { context, blobs } = nodes[0].runtime!;
  let stored = ['busy', 'old', 'recent'].map((key, usedAt) => ({
    key,
    usedAt,
    keptAt: 0,
    about: '',
    size: MIB,
    isEvictable: key !== 'busy',
  }));
  const remove = (gone: string): void => void (stored = stored.filter(({ key }) => key !== gone));
  Object.assign(context.ports, { packages: { storage: { list: () => stored, remove } } });
  const archive = file(MIB);
  lab.put(nodes[0], archive);
  const entry = seen('k', 0, { cid: archive.cid, size: MIB });
  nodes[0].incarnation!.process.run(() => new Caches(context, blobs, 3 * MIB).keep(entry));
  assert.equal(stored.map(({ key }) => key).join(), 'busy,recent');
  assert.equal(lab.remove(nodes[1], 'recent'), context.init.name);
  assert.equal(stored.length, 1);
});

test('an unpacked copy counts against the quota, and goes with its archive', () => {
  const { lab, nodes } = caching('copies');
  const { context, blobs } = nodes[0].runtime!;
  const sizes = new Map<File['cid'], number>();
  const copies = {
    sizes,
    remove: (gone: File['cid']) => sizes.delete(gone),
    onChange: (): void => {},
  };
  Object.assign(context.ports.executor, { cacheCopies: copies });
  const caches = new Caches(context, blobs, 10 * MIB);
  const on = (work: () => void): void => nodes[0].incarnation!.process.run(work);
  on(() => caches.start());
  const archives = [file(MIB), file(MIB + 1), file(MIB + 2)];
  const addCopy = (at: number, bytes: number): string => {
    sizes.set(archives[at]!.cid, bytes);
    on(() => copies.onChange());
    return stored();
  };
  const stored = (): string =>
    archives
      .map(({ cid }) => (sizes.has(cid) ? 'both' : caches.blobs().has(cid) ? 'archive' : 'none'))
      .join(' ');
  for (const [at, archive] of archives.entries()) {
    lab.put(nodes[0], archive);
    on(() => caches.keep(seen(`k${at}`, 0, { cid: archive.cid, size: MIB })));
    lab.run(10);
  }
  assert.equal(addCopy(2, 10 * MIB), 'archive archive archive');
  assert.equal(addCopy(0, 4 * MIB), 'both archive archive');
  assert.equal(addCopy(2, 4 * MIB), 'archive archive both');
  assert.equal(addCopy(1, 3.5 * MIB), 'none both both');
  on(() => caches.receive(context.self, { type: 'dropCaches', id: 1, keys: ['k2'] }));
  assert.deepEqual([...sizes.keys()], [archives[1]!.cid]);
});

test('caches with the fixed path and those without it never meet', () => {
  const { lab, nodes } = caching('fixed-path');
  for (const node of nodes.slice(0, 2)) {
    const { context } = node.runtime!;
    context.capabilities = { ...context.capabilities, tools: { [FIXED_PATH_TOOL]: '' } };
  }
  const [plain, fixed] = [file(1000), file(1001)];
  lab.save(nodes[0], plain, false);
  lab.spec = { fixedPath: true };
  lab.save(nodes[0], fixed, false);
  const restored = (): unknown[] => nodes.map((node) => lab.restore(node).archive);
  assert.deepEqual(restored(), [fixed.cid, fixed.cid, plain.cid]);
  lab.spec = {};
  assert.deepEqual(restored(), [plain.cid, plain.cid, plain.cid]);
});

test('a node keeps one archive for each execution that has built a cache side by side', () => {
  const { lab, nodes } = caching('paths');
  const [node] = nodes;
  const archives = [file(1000), file(1001), file(1002)];
  const sideBySide = [lab.restore(node), lab.restore(node)];
  for (const [at, cache] of sideBySide.entries()) lab.save(node, archives[at]!, false, cache);
  lab.save(node, archives[2]!, true);
  const { archive, alternatives = [] } = lab.restore(node);
  assert.deepEqual(new Set([archive, ...alternatives]), new Set(archives.map((one) => one.cid)));
  lab.save(node, file(1003), false);
  assert.equal(lab.restore(node).alternatives, undefined);
});

test('a cache flows from the default branch and a base to other refs, and never back', () => {
  const { lab, nodes } = caching('refs');
  const defaultBranch = 'main';
  const on = (branch: string): Partial<GitFacts> => ({ branch, defaultBranch });
  const pullInto = (base: string): Partial<GitFacts> => ({
    defaultBranch,
    ref: 'refs/pull/1/head',
    pullRequest: { number: 1, head: 'fix', base, isFork: false },
  });
  const [main, draft, substitute, refless] = [file(1000), file(1001), file(1002), file(1003)];
  const save = (git: Partial<GitFacts> | undefined, archive: File, isSubstitute = false): void => {
    lab.git = git;
    lab.save(nodes[0], archive, isSubstitute);
  };
  const restored = (git: Partial<GitFacts> | undefined): unknown => {
    lab.git = git;
    return lab.restore(nodes[0]).archive;
  };
  save(on('draft'), draft);
  assert.deepEqual([on('main'), on('other'), undefined].map(restored), Array(3).fill(undefined));
  save(on('main'), main);
  save(on('busy'), substitute, true);
  save(undefined, refless);
  for (const git of [on('main'), on('other'), pullInto('main'), { tag: 'v1', defaultBranch }])
    assert.equal(restored(git), main.cid);
  assert.deepEqual([on('draft'), pullInto('draft')].map(restored), [draft.cid, draft.cid]);
  assert.deepEqual([on('busy'), undefined].map(restored), [substitute.cid, refless.cid]);
});

test('executions that save under keys of their own can restore each recent archive', () => {
  const { lab, nodes } = caching('prefixes');
  const withKey = (key: string): Partial<Execution['spec']> => ({
    caches: [{ key, restoreKeys: ['job-'], paths: ['a'], policy: 'pull-push', when: 'always' }],
  });
  const archives = [file(1000), file(1001)];
  for (const [at, archive] of archives.entries()) {
    lab.spec = withKey(`job-${at}`);
    lab.save(nodes[0], archive, false);
  }
  lab.spec = withKey('job-2');
  const { archive, alternatives } = lab.restore(nodes[0]);
  assert.deepEqual([archive, alternatives], [archives[1]!.cid, [archives[0]!.cid]]);
  lab.spec = withKey('job-1');
  assert.equal(lab.restore(nodes[0]).alternatives, undefined);
});
