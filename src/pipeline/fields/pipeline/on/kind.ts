/**
 * A kind of trigger: the keys under `on` that describe one way of starting runs. To add a kind,
 * write it like `schedule.ts`, list it in `on.ts`, and add its keys to `TriggersDefinition`.
 */
import type { Json } from '../../../../records/json.ts';
import type { ParamSpecs } from '../../../params/spec.ts';
import type { Fields } from '../../../text/map-reader.ts';
import type { Problems } from '../../../text/problems.ts';
import type { Keys } from '../../value-types.ts';

/** What a kind can know about the rest of the pipeline. */
export interface TriggerReading {
  readonly params: ParamSpecs;
  /** Whether `source` names a git URL. */
  readonly hasRemoteSource: boolean;
  /** The directory of the pipeline file, or null if only its text is available. */
  readonly directory: string | null;
  /** The text of the pipeline file, or '' for a pipeline that was defined in TypeScript. */
  readonly text: string;
}

export interface TriggerKind<Settings extends object = object> {
  readonly keys: Keys;
  /**
   * Parses the kind's keys of the `on` map, all of which may be absent. Returns the properties that
   * it adds to the trigger's settings.
   */
  read(on: Fields, problems: Problems, pipeline: TriggerReading): Settings;
  /** Converts the settings back to the keys of a pipeline file. */
  toJson(settings: NoInfer<Settings>): Readonly<Record<string, Json>>;
  /**
   * Returns the parameters that each occasion supplies, so that `skein trigger add` does not need
   * values for them.
   */
  suppliedParams?(settings: NoInfer<Settings>): readonly string[];
  /** Whether each occasion compiles the pipeline again, which needs the text of its file. */
  recompiles?(settings: NoInfer<Settings>): boolean;
}

export function defineTriggerKind<Settings extends object>(
  kind: TriggerKind<Settings>,
): TriggerKind<Settings> {
  return kind;
}
