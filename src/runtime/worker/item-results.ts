/** Follows the files that one execution of an item of `skein exec` names on shares. */
import { sharePathText, type SharePath } from '../../core/cell/spec/shares/share-path.ts';
import type { BegunResult, EndedResult, ResultMarks, ResultPath } from '../../ports/shares.ts';
import { wait, type Flow } from '../flow.ts';
import { holds } from './share-writes.ts';
import { resultsAfter, type NamedResults } from './unfinished-results.ts';

type Answer<T> = readonly T[] | Error;
/** The version of each checkpoint, by its path as a text. */
type Versions = ReadonlyMap<string, string>;

export class ItemResults {
  readonly #marks: ResultMarks;
  readonly #named: NamedResults;
  #markers: readonly BegunResult[] = [];
  #results: readonly BegunResult[] = [];
  #versions: Versions = new Map();

  constructor(marks: ResultMarks, named: NamedResults) {
    this.#marks = marks;
    this.#named = named;
  }

  get paths(): readonly SharePath[] {
    return this.#named.results;
  }

  /** The markers and checkpoints come first, because they decide about results on any share. */
  *begin(onCancel: (abandon: () => void) => void): Flow<Answer<BegunResult>> {
    const named = this.#named;
    const begin = (paths: readonly ResultPath[]): Flow<Answer<BegunResult>> =>
      ask(paths, (done) => onCancel(this.#marks.begin(paths, named.writer, done)));
    const markers = yield* begin(named.markers);
    if (markers instanceof Error) return markers;
    const versions = yield* this.#checkpointVersions();
    if (versions instanceof Error) return versions;
    const paths = resultsAfter(markers, named).map((path) => this.#withCheckpoints(path, versions));
    const results = yield* begin(paths);
    if (results instanceof Error) return results;
    [this.#markers, this.#results, this.#versions] = [markers, results, versions];
    return [...markers, ...results];
  }

  /** Returns the results that have appeared or changed since `begin`. */
  *written(): Flow<SharePath[]> {
    return (yield* this.#changed(this.#results)).map(({ path }) => path);
  }

  /**
   * Renames the results that may be cut off, with the markers and checkpoints that would make the
   * next execution take them for finished. Returns a clause for each file.
   * @param hasSucceeded A program that has noticed the failure can continue from its checkpoint.
   */
  *setAside(hasSucceeded: boolean): Flow<string[]> {
    const { guards, checkpoints, item } = this.#named;
    const now = yield* this.#checkpointVersions();
    const savedFor = (result: SharePath): SharePath[] =>
      (checkpoints.get(sharePathText(result)) ?? []).filter((path) => {
        const text = sharePathText(path);
        return !(now instanceof Error) && now.get(text) !== this.#versions.get(text);
      });
    const results = (yield* this.#changed(this.#results))
      .filter(({ version, finding }) => version === '' || finding.type === 'left')
      .filter(({ path, finding }) => {
        const isContinued = finding.type === 'left' || savedFor(path).length > 0;
        return hasSucceeded || !isContinued;
      })
      .map(({ path }) => path);
    const texts = new Set(results.map((path) => sharePathText(path)));
    const isGuard = ({ path, version }: BegunResult): boolean =>
      version === '' &&
      guards.some(([marker, result]) => marker === sharePathText(path) && texts.has(result));
    const markers = this.#markers.filter(isGuard).map(({ path }) => path);
    const saved = results.flatMap(savedFor).filter((path) => !holds(path, item));
    const files = [
      ...[...results, ...markers].map((path) => ({ path, mayBeDirectory: false })),
      ...saved.map((path) => ({ path, mayBeDirectory: true })),
    ];
    const names = yield* ask<string>(files, (done) => this.#marks.setAside(files, done));
    if (names instanceof Error) return [];
    return files.flatMap(({ path }, at) =>
      names[at] === '' ? [] : `${sharePathText(path)} was renamed to ${names[at]!}`,
    );
  }

  *end(hasSucceeded: boolean): Flow<readonly EndedResult[]> {
    const versions = hasSucceeded ? this.#versions : yield* this.#checkpointVersions();
    if (versions instanceof Error) return [];
    const all = [...this.#markers, ...this.#results].map((begun) => ({
      ...begun,
      path: this.#withCheckpoints(begun.path, versions),
    }));
    const { writer } = this.#named;
    const ended = yield* ask<EndedResult>(all, (done) =>
      this.#marks.end(all, writer, hasSucceeded, done),
    );
    return ended instanceof Error ? [] : ended;
  }

  *#changed(all: readonly BegunResult[]): Flow<readonly BegunResult[]> {
    const answers = yield* ask<boolean>(all, (done) => this.#marks.written(all, done));
    return answers instanceof Error ? all : all.filter((_, at) => answers[at]!);
  }

  *#checkpointVersions(): Flow<Versions | Error> {
    const { checkpoints, results, markers, item } = this.#named;
    const paths = [...checkpoints.values()].flat();
    const others = [item, ...results, ...markers];
    const all = yield* ask<string>(paths, (done) => this.#marks.checkpoints(paths, others, done));
    return all instanceof Error
      ? all
      : new Map(paths.map((path, at) => [sharePathText(path), all[at]!]));
  }

  #withCheckpoints(path: ResultPath, versions: Versions): ResultPath {
    const own = this.#named.checkpoints.get(sharePathText(path));
    if (own === undefined) return path;
    return { ...path, checkpoint: own.map((one) => versions.get(sharePathText(one))!).join('') };
  }
}

/** Sends no request about an empty list. */
function* ask<T>(
  about: readonly unknown[],
  request: (done: (answer: Answer<T>) => void) => unknown,
): Flow<Answer<T>> {
  return about.length === 0 ? [] : yield* wait<Answer<T>>((done) => void request(done));
}
