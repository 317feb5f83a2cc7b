/** Resolves and installs the packages of executions, without repeating a failure for every item. */
import { packagePinName } from '../../core/cell/images/package-pins.ts';
import type { Execution } from '../../ports/executor.ts';
import type {
  LocalPackages,
  PackageFailure,
  PackageRequest,
  ResolvedPackages,
} from '../../ports/packages.ts';
import type { ImagePin } from '../../records/image-pin.ts';
import { LOCK_BYTES_MAX } from '../../records/packages.ts';
import type { NodeContext } from '../context.ts';
import { wait, type Flow } from '../flow.ts';
import type { ShowPreparation } from '../progress/preparation.ts';

/** For how long the other modules of a run get a failure without another try. */
const FAILURE_KEPT_MS = { failed: 600_000, unavailable: 30_000 };

interface Failures {
  latest: PackageFailure;
  tries: number;
  /** How often each module has got a failure. One that has had them all causes another try. */
  readonly counts: Map<string, number>;
}

/** The node must have the port `packages`. */
export class ClaimPackages {
  readonly #context: NodeContext;
  readonly #show: ShowPreparation;
  readonly #failures = new Map<string, Failures>();

  constructor(context: NodeContext, show: ShowPreparation) {
    this.#show = show;
    this.#context = context;
  }

  /** Returns the pin that this node would choose now. */
  *resolve(execution: Execution, request: PackageRequest): Flow<ImagePin | PackageFailure> {
    const packages = this.#context.ports.packages!;
    const name = packagePinName(request);
    const describe = (): string => 'resolving packages';
    const found = yield* this.#attempt<ResolvedPackages>(execution, name, describe, (done) =>
      packages.resolve(request, (result) => done(withinLimit(result))),
    );
    if (found.type !== 'resolved') return found;
    return { name, arch: packages.platform, id: found.lock.id, lock: found.lock.text };
  }

  /** @param hold Receives the function that releases the environment, even if the flow has ended. */
  *install(
    execution: Execution,
    request: PackageRequest,
    pin: ImagePin,
    hold: (release: () => void) => void,
  ): Flow<LocalPackages> {
    // A pin has no lock if it came with the result of an execution that outlasted a partition.
    const whole = pin.lock === undefined ? yield* this.resolve(execution, request) : pin;
    if ('type' in whole) return whole;
    if (whole.id !== pin.id) {
      const reason =
        'the packages changed during a partition, and the versions that the run used are no longer known; continue with `skein run --resume`';
      return { type: 'failed', reason };
    }
    const packages = this.#context.ports.packages!;
    const describe = (): string | undefined => packages.progressOf?.(pin.id);
    return yield* this.#attempt<LocalPackages>(execution, pin.id, describe, (done) =>
      packages.ensure({ id: pin.id, text: whole.lock! }, (local) => {
        if (local.type === 'ready') hold(local.release);
        done(local);
      }),
    );
  }

  *#attempt<Result extends ResolvedPackages | LocalPackages>(
    { runId, spec, fence }: Execution,
    subject: string,
    describe: () => string | undefined,
    start: (done: (result: Result) => void) => void,
  ): Flow<Result | PackageFailure> {
    const key = `${runId} ${subject}`;
    const known = this.#failures.get(key);
    const count = (known?.counts.get(spec.name) ?? 0) + 1;
    known?.counts.set(spec.name, count);
    if (known !== undefined && count <= known.tries) return known.latest;
    const hide = this.#show(fence, describe);
    const result = yield* wait<Result>((done) =>
      start((outcome) => {
        // The flow is not resumed if its execution has ended meanwhile.
        hide();
        done(outcome);
      }),
    );
    if ('reason' in result) this.#remember(key, result, spec.name, count);
    else this.#failures.delete(key);
    return result;
  }

  #remember(key: string, latest: PackageFailure, module: string, count: number): void {
    let failures = this.#failures.get(key);
    if (failures === undefined) {
      this.#failures.set(key, (failures = { latest, tries: 0, counts: new Map() }));
      this.#context.after(FAILURE_KEPT_MS[latest.type], () => void this.#failures.delete(key));
    }
    failures.latest = latest;
    failures.tries = Math.max(failures.tries, count);
    failures.counts.set(module, count);
  }
}

/** A lock must fit into one log entry. */
function withinLimit(result: ResolvedPackages): ResolvedPackages {
  const bytes = result.type === 'resolved' ? new TextEncoder().encode(result.lock.text).length : 0;
  if (bytes <= LOCK_BYTES_MAX) return result;
  const reason = `the list of resolved packages is ${bytes} bytes; the limit is ${LOCK_BYTES_MAX}`;
  return { type: 'failed', reason };
}
