/**
 * Sends committed claims to their nodes. A node first gets the run's specification if it lacks it.
 * The claims from one event loop turn are then batched into one message.
 */
import { codeEditOf } from '../../../core/cell/job-code/versions.ts';
import { outputsOfPublisher, worksInRounds } from '../../../core/cell/streams/receivers.ts';
import { planRound } from '../../../core/cell/streams/round-plan.ts';
import type { RoundPart } from '../../../core/cell/streams/round-report.ts';
import type { CellId, Fence, NodeId, RunNumber } from '../../../core/lib/ids.ts';
import { checkpointFor } from '../../../core/cell/rules/executions/checkpoints.ts';
import { isNeverRebuilt, presentHolders } from '../../../core/cell/state/files/copies.ts';
import { openNeeds, specOf } from '../../../core/cell/state/accessors.ts';
import { supports } from '../../../core/cell/spec/level.ts';
import { filesOf, filesOfParam } from '../../../core/cell/spec/files/files.ts';
import {
  filesOfNeed,
  itemSource,
  listedFile,
  valuesFor,
} from '../../../core/cell/state/foreach.ts';
import { itemName, moduleTitle } from '../../../core/cell/state/names/item-names.ts';
import { HOLDERS_MAX, NEED_FAILURES_MAX } from '../../../core/cell/spec/limits.ts';
import {
  LOST_FILES_TEXT,
  mayLackNeeds,
  needEnd,
  type NeedEnd,
} from '../../../core/cell/state/dependency-results.ts';
import { idempotencyKeyOf } from '../../../core/cell/state/requests/idempotency.ts';
import { inputsHashOf } from '../../../core/cell/state/inputs.ts';
import type { CellState, ModuleRecord } from '../../../core/cell/state/state.ts';
import type { FilesRef, RunSpec } from '../../../core/cell/spec/types.ts';
import { own } from '../../../core/lib/own.ts';
import { absentSources } from '../../../core/plan/absent-inputs.ts';
import { mayTakeLargestGpus } from '../../../core/plan/gpus/contention.ts';
import { encodeSpec } from '../../../protocol/spec-codec.ts';
import type { AssignItem, WorkMessage } from '../../../protocol/messages.ts';
import { mutant } from '../../../core/lib/mutants.ts';
import type { NodeContext } from '../../context.ts';
import { SLICE_BYTES, sliceCount, sliceOf, slowLinkMs } from '../../paced-sender.ts';
import type { SoftSession } from '../sessions/leader-sessions.ts';
import { secretsOfClaim, secretsVersion } from '../../../core/cell/secrets/lookup.ts';
import { reusablePackages } from '../../../core/cell/lookups/lookups.ts';
import { submitterOf } from '../../../core/cell/submitter.ts';
import { encodeWork } from '../../../protocol/work-codec.ts';
import { claimBytes, INPUT_BYTES_PER_MESSAGE } from './claim-size.ts';
import { LargeItemPacer } from './large-item-pacer.ts';
import { SentNeeds } from './sent-needs.ts';
import { valuesForItem, withItemText } from './item-values.ts';
import { isQueued } from '../../../core/cell/state/scheduling/queued-ahead.ts';
import {
  isRowNeed,
  producersFor,
  rowEnd,
  skipsFailedRow,
} from '../../../core/cell/state/lists/same-row.ts';
import { booleanColumnsOf } from '../../../core/cell/state/lists/boolean-columns.ts';
import { getsFilesOf } from '../../../core/cell/state/failed-files/rule.ts';
import { specAtLevel } from '../../../records/run.ts';

/**
 * The most bytes of a run specification that can still be in transit after its last slice was
 * handed to the transport.
 */
const SPEC_IN_FLIGHT_BYTES_MAX = 768 * 1024;
/** The maximum number of claims in one message. */
const ITEMS_PER_MESSAGE_MAX = 256;

interface Assignment {
  readonly item: AssignItem;
  readonly inputBytes: number;
}

export interface AssignerInit {
  readonly context: NodeContext;
  readonly cell: CellId;
  /** Returns the node that received an item's submitted file, which the log does not record. */
  readonly originOf?: (item: ModuleRecord) => NodeId | undefined;
  readonly isFirstExecution?: (item: ModuleRecord) => boolean;
  /**
   * Called for a claim that is too large for any message. No node can receive it, so the module
   * must fail.
   */
  refused(item: AssignItem, reason: string): void;
}

export class Assigner {
  readonly #context: NodeContext;
  readonly #cell: CellId;
  readonly #init: AssignerInit;
  readonly #sentNeeds = new SentNeeds(() => this.#context.newWriteId());
  readonly #queues = new Map<SoftSession, Assignment[]>();
  readonly #pacer: LargeItemPacer;
  /**
   * The most recently sent specification, encoded for one protocol level. All workers of a run
   * receive it at about the same time, so it is encoded only once.
   */
  #encoded:
    | { readonly spec: RunSpec; readonly level: number; readonly bytes: Uint8Array }
    | undefined;

  constructor(init: AssignerInit) {
    this.#init = init;
    this.#context = init.context;
    this.#cell = init.cell;
    this.#pacer = new LargeItemPacer(init.context);
  }

  stop(): void {
    this.#pacer.stop();
  }

  assign(state: CellState, session: SoftSession, module: ModuleRecord, fence: Fence): void {
    if (module.item === -1 || !this.#pacer.isFull) return this.#send(state, session, module, fence);
    this.#pacer.postpone(fence, () => {
      const isClaimed = state.sessions.get(session.id)?.claims.get(fence) === module;
      if (isClaimed && openNeeds(module) === 0) this.#send(state, session, module, fence);
    });
  }

  #send(state: CellState, session: SoftSession, module: ModuleRecord, fence: Fence): void {
    const { run } = module;
    const isResent = session.assigned.has(fence);
    // A member has the run in its replica, or soon will. Otherwise it asks, and the claim is resent.
    const usesReplica =
      session.member !== '' && isQueued(module) && !isResent && supports(state.level, 'deepQueues');
    if (
      session.node !== this.#context.self &&
      !usesReplica &&
      (session.specs.get(run.number)?.state ?? 'lost') === 'lost' &&
      !this.#sendSpec(session, run.number, module)
    )
      return;
    // `Infinity` marks a claim that is already in the send queue. Do not queue it twice.
    if (session.assigned.get(fence) === Infinity) return;
    session.assigned.set(fence, this.#context.now());
    const origin = this.#init.originOf?.(module);
    const claim = assignItemOf(state, module, fence, origin, session.shortage !== undefined);
    const isFirst = this.#init.isFirstExecution?.(module) === true;
    const streams = run.streams && claim.submittedAt === undefined;
    const whole = withItemText({
      ...claim,
      ...(isFirst && { isFirstExecution: true }),
      ...(streams && { streams }),
    });
    this.#pacer.count(whole.item?.text?.length ?? 0);
    const bytes = claimBytes(whole);
    if (typeof bytes === 'string') return this.#init.refused(whole, bytes);
    const mayShare = session.node !== this.#context.self;
    const item = mayShare ? this.#sentNeeds.prepare(session, whole, isResent) : whole;
    if (item === undefined) session.assigned.set(fence, Infinity);
    else this.#enqueue(state, session, item, item.needs === whole.needs ? bytes : undefined);
  }

  #enqueue(
    state: CellState,
    session: SoftSession,
    item: AssignItem,
    // A claim without its values is smaller than the one that has passed the check.
    bytes = claimBytes(item) as number,
  ): void {
    if (this.#queues.size === 0) this.#context.defer(() => this.#flush(state));
    const queue = this.#queues.get(session);
    if (queue === undefined) this.#queues.set(session, [{ item, inputBytes: bytes }]);
    else queue.push({ item, inputBytes: bytes });
  }

  /**
   * Handles a worker's report that it lacks a run's specification. The specification is resent with
   * the next claim, unless the first transfer may still be in transit.
   */
  specMissed(session: SoftSession, run: RunNumber): void {
    const transfer = session.specs.get(run);
    if (transfer === undefined || transfer.state === 'sending') return;
    const inFlight = Math.min(SPEC_IN_FLIGHT_BYTES_MAX, (transfer.parts - 1) * SLICE_BYTES);
    if (this.#context.now() - transfer.progressAt >= slowLinkMs(inFlight))
      session.specs.delete(run);
  }

  #sendSpec(session: SoftSession, run: RunNumber, module: ModuleRecord): boolean {
    const { spec } = module.run;
    const level = this.#levelWith(session.node);
    if (this.#encoded?.spec !== spec || this.#encoded.level !== level) {
      this.#encoded = { spec, level, bytes: encodeSpec(specAtLevel(spec, level)) };
    }
    const { bytes } = this.#encoded;
    const { runId } = module.run;
    const transfer = this.#context.paced.send(session.node, {
      parts: sliceCount(bytes),
      message: (part) => ({
        type: 'runSpec',
        cell: this.#cell,
        run,
        runId,
        offset: part * SLICE_BYTES,
        total: bytes.length,
        bytes: sliceOf(bytes, part),
      }),
    });
    session.specs.set(run, transfer);
    // If the transfer was lost, the claim is not sent now. It is retried when the worker's next
    // keepalive does not list it.
    return transfer.state !== 'lost';
  }

  #levelWith(node: NodeId): number {
    const { self, level, ports } = this.#context;
    return node === self ? level : Math.min(level, ports.transport.levelOf(node));
  }

  #flush(state: CellState): void {
    // Sending a claim may queue those that waited for its values.
    const queues = [...this.#queues];
    this.#queues.clear();
    for (const [session, assignments] of queues) {
      let items: AssignItem[] = [];
      let bytes = 0;
      const send = (): void => {
        if (bytes > INPUT_BYTES_PER_MESSAGE) this.#sendLargeClaim(state, session, items[0]!);
        else if (items.length > 0) this.#sendClaims(state, session, items);
        items = [];
        bytes = 0;
      };
      for (const { item, inputBytes } of assignments) {
        if (items.length >= ITEMS_PER_MESSAGE_MAX || bytes + inputBytes > INPUT_BYTES_PER_MESSAGE)
          send();
        items.push(item);
        bytes += inputBytes;
      }
      send();
    }
  }

  /** Sends a claim to another node in parts. It counts as sent after the last part. */
  #sendLargeClaim(state: CellState, session: SoftSession, item: AssignItem): void {
    const { node, id, assigned } = session;
    if (node === this.#context.self) return this.#sendClaims(state, session, [item]);
    assigned.set(item.fence, Infinity);
    const message = this.#messageOf(state, session, [item]);
    this.#context.largeMessages.send(node, encodeWork(message, this.#levelWith(node)), {
      isWanted: () => state.sessions.get(id)?.claims.has(item.fence) === true,
      ended: () => this.#ended(state, session, item),
    });
  }

  #sendClaims(state: CellState, session: SoftSession, all: readonly AssignItem[]): void {
    for (const { fence } of all) session.assigned.set(fence, Infinity);
    this.#context.paced.send(session.node, {
      parts: 1,
      message: () => {
        // Drop claims that ended while this message was queued. Their `stop` message bypasses the
        // queue, so it would arrive before the assignment.
        const claims = state.sessions.get(session.id)?.claims;
        const isEarly = mutant(this.#context.init, 'assign-before-commit') === true;
        const items = all.filter(({ fence }) => isEarly || claims?.has(fence));
        return items.length === 0 ? undefined : this.#messageOf(state, session, items);
      },
      ended: () => {
        for (const item of all) this.#ended(state, session, item);
      },
    });
  }

  #ended(state: CellState, session: SoftSession, item: AssignItem): void {
    session.assigned.set(item.fence, this.#context.now());
    for (const next of this.#sentNeeds.ended(session, item)) this.#enqueue(state, session, next);
  }

  #messageOf(state: CellState, { id }: SoftSession, items: readonly AssignItem[]): WorkMessage {
    const session = state.sessions.get(id);
    const claims = session?.claims;
    const ahead = items.flatMap(({ fence }) => {
      const module = claims?.get(fence);
      return module !== undefined && isQueued(module) ? fence : [];
    });
    const largestGpus = items.flatMap(({ fence }) => {
      const module = claims?.get(fence);
      return module !== undefined && mayTakeLargestGpus(state, session!, module) ? fence : [];
    });
    return {
      type: 'assign',
      cell: this.#cell,
      session: id,
      items,
      ...(ahead.length > 0 && { ahead }),
      ...(largestGpus.length > 0 && { largestGpus }),
    };
  }
}

/** Describes a claim on a module whose dependencies have all ended. */
export function assignItemOf(
  state: CellState,
  module: ModuleRecord,
  fence: Fence,
  origin?: NodeId,
  lacksSpace = false,
): AssignItem {
  const { run } = module;
  const spec = specOf(module);
  // Only a round has unfinished dependencies, and it reads neither their values nor their results.
  const isEarly = openNeeds(module) > 0 && worksInRounds(module);
  const needs = spec.needs.map((need) => {
    if (isEarly || spec.after?.includes(need) === true) return {};
    return module.item === -1 ? valuesFor(run, spec, need) : valuesForItem(module, need);
  });
  const lost = lostSources(state, module);
  const inputs = isEarly ? [] : inputsOf(module, lost);
  const idempotencyKey = idempotencyKeyOf(state, module);
  const packages = reusablePackages(state, module, fence);
  const booleanColumns = booleanColumnsOf(run, spec);
  const codeEdit = codeEditOf(run.spec);
  const secrets = spec.secrets && {
    version: secretsVersion(state, spec.secrets),
    list: secretsOfClaim(state, run.spec, spec.secrets),
  };
  return {
    run: run.number,
    module: module.index,
    fence,
    generation: module.generation,
    attempt: isQueued(module) ? module.failures + 1 : module.attempt,
    inputsHash: inputsHashOf(state, run.number, module.index),
    needs,
    inputs,
    inputHolders: holdersOf(state, module, origin),
    checkpoint: checkpointFor(state, module),
    item:
      module.item === -1
        ? null
        : { template: module.template, number: module.item, source: itemSource(module) },
    ...(!isEarly && (lost.size > 0 || mayLackNeeds(module) || lacksRowsToPublish(module))
      ? { needEnds: needEndsOf(state, module, lost) }
      : {}),
    ...(module.memoryRaised === 0 ? {} : { memory: module.memoryRaised }),
    ...(idempotencyKey === undefined ? {} : { idempotencyKey }),
    ...(secrets && { secrets }),
    ...(codeEdit > 0 && { codeEdit }),
    ...(spec.publishes && { submittedAt: Math.floor(run.submittedAt) }),
    ...(spec.publishes && { inputItems: inputItemsOf(module, lost) }),
    ...(booleanColumns.length > 0 && { booleanColumns }),
    ...(worksInRounds(module) && roundFields(state, module, lost, lacksSpace)),
    ...(packages.length > 0 && { reusablePackages: packages }),
    ...((spec.action.type === 'bundle' || spec.action.type === 'python') && {
      submitter: submitterOf(state, run),
    }),
  };
}

/**
 * Returns the module's input files. Its dependencies have ended, so their outputs are recorded;
 * submitted files were validated with the run.
 */
function inputsOf(module: ModuleRecord, lost: ReadonlySet<ModuleRecord>): FilesRef[][] {
  const { run } = module;
  return filesOf(specOf(module)).inputs.map((input) => {
    if ('param' in input) return [filesOfParam(run.spec.params, input.param) ?? []].flat();
    if (lost.size === 0 && !isRowNeed(module, input.module))
      return filesOfNeed(run, specOf(module), input);
    return producersFor(module, input.module)
      .filter((source) => getsFilesOf(specOf(module), source) && !lost.has(source))
      .flatMap(({ outcome }) => own(outcome?.files, input.output) ?? []);
  });
}

/** Replaces the inputs of a publisher with those of its next round. */
function roundFields(
  state: CellState,
  publisher: ModuleRecord,
  lost: ReadonlySet<ModuleRecord>,
  lacksSpace: boolean,
): Pick<AssignItem, 'inputs' | 'inputItems' | 'round'> {
  const { isLast, items } = planRound(state, publisher, lost, lacksSpace);
  const declared = filesOf(specOf(publisher)).inputs;
  const inputs = isLast ? inputsOf(publisher, lost) : declared.map((): FilesRef[] => []);
  const inputItems = isLast ? inputItemsOf(publisher, lost) : declared.map((): string[] => []);
  const parts = declared.map((): RoundPart[] => []);
  for (const { input, output } of outputsOfPublisher(publisher)) {
    const planned = items.get(input)!;
    inputs[input] = planned.map(({ item }) => own(item.outcome!.files, output)!);
    inputItems[input] = planned.map(({ item }) => itemName(item));
    parts[input] = planned.map(({ item, task }) => ({ module: item.index, task }));
  }
  return { inputs, inputItems, round: { isLast, parts } };
}

/** Names the item that has made each of a publisher's own inputs, in the order of `inputsOf`. */
function inputItemsOf(module: ModuleRecord, lost: ReadonlySet<ModuleRecord>): string[][] {
  const spec = specOf(module);
  const { inputs } = filesOf(spec);
  return inputs.slice(0, inputs.length - spec.publishes!.others.length).map((input) => {
    if ('param' in input) return [];
    return producersFor(module, input.module)
      .filter((source) => source.phase === 'succeeded' && !lost.has(source))
      .filter(({ outcome }) => own(outcome?.files, input.output) !== undefined)
      .map(itemName);
  });
}

const NO_SOURCES: ReadonlySet<ModuleRecord> = new Set();

/**
 * Returns the dependencies whose files are unreachable and will not be rebuilt. The module runs
 * without those files.
 */
function lostSources(state: CellState, module: ModuleRecord): ReadonlySet<ModuleRecord> {
  return module.run.flow === null
    ? NO_SOURCES
    : new Set([...absentSources(state, module)].filter(isNeverRebuilt));
}

/** Whether a publisher must warn about failed rows, even if its producer has succeeded. */
function lacksRowsToPublish(module: ModuleRecord): boolean {
  const { publishes, needs } = specOf(module);
  return publishes !== undefined && skipsFailedRow(module.run, needs[0]!);
}

/** Memoises the results of a `foreach` module's dependencies, which may have many items themselves. */
const sharedEnds = new WeakMap<ModuleRecord, { stamp: string; ends: readonly NeedEnd[] }>();

function needEndsOf(
  state: CellState,
  module: ModuleRecord,
  lost: ReadonlySet<ModuleRecord>,
): readonly NeedEnd[] {
  const { run, template } = module;
  const find = (): NeedEnd[] => specOf(module).needs.map((need) => endWithout(module, need, lost));
  if (lacksRowsToPublish(module)) {
    const [producer, ...others] = find();
    return [{ ...producer!, outcome: 'failure' }, ...others];
  }
  if (module.item === -1 || lost.size > 0) return find();
  const record = run.modules[template]!;
  const stamp = `${inputsHashOf(state, run.number, template)} ${run.remade}`;
  if (sharedEnds.get(record)?.stamp !== stamp) sharedEnds.set(record, { stamp, ends: find() });
  const { ends } = sharedEnds.get(record)!;
  return specOf(module).needs.map((need, at) =>
    isRowNeed(module, need) ? rowEnd(module, need) : ends[at]!,
  );
}

/**
 * Returns the result of a dependency. Lost files are added to its failures, even if the dependency
 * succeeded.
 */
function endWithout(module: ModuleRecord, need: number, lost: ReadonlySet<ModuleRecord>): NeedEnd {
  const end = isRowNeed(module, need) ? rowEnd(module, need) : needEnd(module.run, need);
  const texts = producersFor(module, need)
    .filter((source) => lost.has(source))
    .map((source) => LOST_FILES_TEXT.prefix + moduleTitle(source) + LOST_FILES_TEXT.suffix);
  if (texts.length === 0) return end;
  // At least one loss must fit, or a publisher would succeed without those files.
  const failures = [...end.failures.slice(0, NEED_FAILURES_MAX - 1), ...texts];
  return { ...end, failures: failures.slice(0, NEED_FAILURES_MAX) };
}

function holdersOf(state: CellState, module: ModuleRecord, origin?: NodeId): (readonly NodeId[])[] {
  const holders = filesOf(specOf(module)).inputs.map((source) => {
    const all =
      'param' in source
        ? []
        : producersFor(module, source.module).flatMap((producer) =>
            presentHolders(state, producer),
          );
    return [...new Set(all)].slice(0, HOLDERS_MAX);
  });
  if (origin !== undefined) return [...holders, [origin]];
  // A `foreach` item uses a single file, which any of 100,000 items may have produced. Add the
  // holders of that specific file.
  return module.item === -1
    ? holders
    : [...holders, presentHolders(state, { holders: listedFile(module)?.holders ?? [] })];
}
