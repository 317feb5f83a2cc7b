/**
 * Keeps this node's advertised tools up to date by repeatedly searching for those that unfinished
 * runs require.
 */
import { isAbsenceTool, isOwnTool } from '../../core/cell/spec/builtin-tools.ts';
import { jsonText } from '../../core/lib/json-text.ts';
import type { WantedTool } from '../../core/lib/wanted-tool.ts';
import type { NodeContext } from '../context.ts';
import { TOOLS_KEPT_MAX } from '../limits.ts';
import { withProbeFailures } from '../../core/plan/explain/probe-failures.ts';
import { isSharePath } from '../../core/cell/spec/shares/share-path.ts';

/** The interval between searches for the same tools. */
const LOOK_AGAIN_MS = 5000;

export class ToolWatch {
  readonly #context: NodeContext;
  readonly #changed: () => void;
  #required: readonly WantedTool[] = [];
  #asked = '';
  #lookedAt = -Infinity;
  #looking = false;
  /** The errors of the last search, without the times and IDs that differ in every attempt. */
  #errors = new Set<string>();

  /** @param changed Called when the node's capabilities have changed. */
  constructor(context: NodeContext, changed: () => void) {
    this.#context = context;
    this.#changed = changed;
  }

  /** Updates the list of required tools, which every keepalive reply contains. */
  want(required: readonly WantedTool[]): void {
    this.#required = required;
    this.#search(required);
  }

  /**
   * Advertises the absences that a client asks about just before it submits a run. The node then
   * rarely gets a claim that it must decline.
   */
  anticipate(searched: readonly WantedTool[]): void {
    const absences = searched.filter(({ name }) => isAbsenceTool(name));
    if (absences.length === 0) return;
    this.expire();
    this.#search([...this.#required, ...absences]);
  }

  #search(required: readonly WantedTool[]): void {
    // A leader of the previous release takes newer built-in tools for programs, and a search would
    // remove them. Shares have their own health checks.
    const tools = required.filter(({ name }) => !isOwnTool(name) && !isSharePath(name));
    const { toolFinder } = this.#context.ports;
    if (toolFinder === undefined || this.#looking || tools.length === 0) return;
    const asked = jsonText(tools.map(({ name, withVersion }) => [name, withVersion]));
    const now = this.#context.now();
    if (asked === this.#asked && now - this.#lookedAt < LOOK_AGAIN_MS) return;
    this.#asked = asked;
    this.#lookedAt = now;
    this.#looking = true;
    toolFinder.find(tools, (found, failures = new Map()) => {
      this.#looking = false;
      if (this.#context.stopped) return;
      this.#failed(tools, failures);
      this.#found(tools, found);
    });
  }

  /** Makes the next call of `want` search again. */
  expire(): void {
    this.#lookedAt = -Infinity;
  }

  #failed(asked: readonly WantedTool[], failures: ReadonlyMap<string, string>): void {
    const { capabilities } = this.#context;
    const gistOf = (failure: readonly string[]): string =>
      failure.join(' ').replaceAll(/\w*\d\w*/g, '');
    const fresh = [...failures].filter((failure) => !this.#errors.has(gistOf(failure)));
    this.#errors = new Set(Array.from(failures, gistOf));
    for (const [probe, error] of fresh)
      this.#context.note('warn', 'probe-failed', error, { probe });
    const names = new Set(asked.map(({ name }) => name));
    const before = Object.entries(capabilities.probeFailures ?? {});
    const hasRecovered = before.some(([name]) => names.has(name) && !failures.has(name));
    if (fresh.length === 0 && !hasRecovered) return;
    const others = before.filter(([name]) => !names.has(name));
    this.#context.capabilities = withProbeFailures(capabilities, [...failures, ...others]);
  }

  #found(asked: readonly WantedTool[], found: ReadonlyMap<string, string>): void {
    const { capabilities } = this.#context;
    const before = capabilities.tools;
    const names = new Set(asked.map(({ name }) => name));
    // Absences that no run asks about are dropped, so that they never crowd out real tools.
    const others = Object.entries(before).filter(
      ([name]) => !names.has(name) && !isAbsenceTool(name),
    );
    const shares = others.filter(([name]) => isSharePath(name));
    const all = new Map([...shares, ...found, ...others]);
    const tools = Object.fromEntries([...all].slice(0, TOOLS_KEPT_MAX).sort(byName));
    if (jsonText(tools) === jsonText({ ...before })) return;
    this.#context.capabilities = { ...capabilities, tools };
    this.#changed();
  }
}

function byName([a]: readonly [string, string], [b]: readonly [string, string]): number {
  return a < b ? -1 : 1;
}
