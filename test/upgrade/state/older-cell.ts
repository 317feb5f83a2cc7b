/** A cell below level 10 for tests. The frozen reducer applies its log. */
import { senderOf, senderPlain } from '../../../src/core/cell/merge/chunks.ts';
import { withLookups } from '../../../src/core/cell/lookups/lookups.ts';
import type { Command, Reply } from '../../../src/core/cell/spec/types.ts';
import { originsOf } from '../../../src/core/cell/state/lineage/lineage.ts';
import type { EncodedValue } from '../../../src/core/lib/encoded-value.ts';
import { cellId, type Fence, type RunNumber, type SessionId } from '../../../src/core/lib/ids.ts';
import { runToCompletion } from '../../../src/core/lib/slice.ts';
import { encodeCommand } from '../../../src/protocol/command-codec.ts';
import { decodeSnapshotValue } from '../../../src/protocol/snapshot-value-codec.ts';
import { frozenReducer, type Sections } from '../../../src/upgrade/replay/frozen-reducer.ts';
import { TestCell } from '../../core/cell/support/cells.ts';
import { household, importChunks } from '../../core/cell/support/halves.ts';
import { restoreImage } from '../../../src/runtime/member/snapshot-image.ts';

const noDisk = { list: () => [], read: () => new Uint8Array() };

/** The position of the tables in a snapshot's header. The writes and the audit log follow them. */
const TABLES_POSITION = 23;

/** Until `upgrade`, `state` is a copy that is raised to level 10, and the replies come from it. */
export class OlderCell extends TestCell {
  readonly #frozen = runToCompletion((slice) => frozenReducer().open(undefined, noDisk, slice));
  #isUpgraded = false;

  constructor(level: number) {
    super(false);
    this.found();
    this.apply({ type: 'level', level });
  }

  /** From now on, today's reducer applies the log. */
  upgrade(): void {
    this.#isUpgraded = true;
  }

  override apply(given: Parameters<TestCell['apply']>[0]): Reply {
    if (this.#isUpgraded) return super.apply(given);
    const stamped = { now: this.now, ...given } as Command;
    const command = this.#frozen.level() < 6 ? stamped : withLookups(this.state, stamped);
    const reply = super.apply(given);
    const kind = command.type === 'genesis' ? 'genesis' : 'command';
    const config = { voters: [], outgoing: [], standbys: [], removed: [] };
    const entry = {
      index: this.index,
      term: 1,
      kind,
      config,
      data: encodeCommand(command),
    } as const;
    runToCompletion((slice) => this.#frozen.apply(entry, undefined, slice));
    const raised = runToCompletion((slice) => frozenReducer().raise(this.#sections(), slice));
    this.state = restoreImage(raised);
    return reply;
  }

  /** The two reducers may disagree on what is cached, so the fence comes from the state. */
  override claim(run: RunNumber, index: number, session: SessionId): Fence {
    super.claim(run, index, session);
    const { phase, fence } = this.module(run, index);
    return phase === 'claimed' ? fence : 0;
  }

  /** Sends the state to a merge target, in the encoding of this cell's level. */
  mergeInto(target: TestCell): void {
    const { state } = this;
    const level = this.#frozen.level();
    const sender = senderPlain({ ...senderOf(state, state.now), level });
    const [header, ...runs] = this.#sections().map(
      (section) => decodeSnapshotValue(section) as readonly EncodedValue[],
    );
    const tables = header!.slice(TABLES_POSITION);
    const originsOfRun = ([number]: readonly EncodedValue[]): EncodedValue =>
      originsOf(state, number as RunNumber).map((origin) => [origin.cell, origin.number]);
    importChunks(target, cellId(state.cellId), [
      (household(['a'], state) as readonly EncodedValue[]).with(1, sender),
      ...(tables.length === 0 ? [] : [['tables', sender, ...tables]]),
      ...runs.map((run) => ['run', sender, originsOfRun(run), run]),
    ]);
  }

  #sections(): Sections {
    return runToCompletion((slice) => this.#frozen.encode(slice));
  }
}
