/** The history of runs: a summary of each, which outlives the run's details. */
import type { RunPhase } from '../../core/cell/spec/types.ts';
import type { HistoryPeriod } from '../../records/history.ts';
import type { ModulePhaseShown, RunSummary } from './runs.ts';

export interface HistoryModule {
  readonly name: string;
  readonly phase: ModulePhaseShown;
  /** For a `foreach` module, the time from the start of its first item to the end of its last. */
  readonly durationMs: number;
  readonly items?: { readonly total: number; readonly succeeded: number; readonly failed: number };
}

/** What is kept of a run. This is a stored format, so only add optional fields. */
export interface StoredSummary extends Pick<
  RunSummary,
  | 'runId'
  | 'shortId'
  | 'name'
  | 'phase'
  | 'submittedAt'
  | 'startedAt'
  | 'finishedAt'
  | 'reason'
  | 'rerunOf'
  | 'startedBy'
  | 'trigger'
  | 'git'
  | 'failure'
> {
  /** The watched file that started the run. */
  readonly file?: string;
  /** Differs between runs whose pipeline files differ. Absent if a program submitted the run. */
  readonly pipelineDigest?: string;
  /** The parameters as they are displayed. Long values are cut, and files are given by name. */
  readonly params: Readonly<Record<string, string>>;
  readonly paramsOmitted: number;
  readonly moduleList: readonly HistoryModule[];
  readonly modulesOmitted: number;
}

/** The place of a run in the history, which is ordered by submission and then by the first key. */
export interface HistoryPlace {
  readonly submittedAt: number;
  /** Identify the run, even if a merge has changed its ID. */
  readonly keys: readonly string[];
}

export interface HistoryRun extends StoredSummary, HistoryPlace {
  /** Whether the cluster still retains the run itself. */
  readonly hasDetails: boolean;
  /** The state of a retained run, if it differs from its phase. */
  readonly state?: NonNullable<RunSummary['state']>;
  /** The command of a retained `skein exec` run. Summaries store none, as it may hold a secret. */
  readonly command?: string;
}

export interface HistoryFilter {
  /** A pipeline name in which `*` matches any characters. */
  readonly name?: string | undefined;
  /** An exact pipeline name. */
  readonly pipeline?: string | undefined;
  /** The name of a trigger. */
  readonly trigger?: string | undefined;
  readonly phase?: RunPhase | undefined;
  readonly branch?: string | undefined;
  readonly tag?: string | undefined;
  /** A prefix of the commit's ID. */
  readonly commit?: string | undefined;
  /** A prefix of the run's ID. */
  readonly run?: string | undefined;
  /** Case-insensitive text in the run's names, parameters or cause of failure. */
  readonly find?: string | undefined;
}

export interface HistoryQuery extends HistoryFilter {
  readonly limit: number;
  /** The earliest and the latest submission, in Unix milliseconds. */
  readonly since?: number | undefined;
  readonly until?: number | undefined;
  /** The last run of the previous page. */
  readonly after?: HistoryPlace | undefined;
}

/** A period of which runs may be missing from a page. */
export interface HistoryGap extends HistoryPeriod {
  /** `unavailable`: no reachable node has the summaries. `dropped`: a limit forced them out. */
  readonly cause: 'unavailable' | 'dropped';
}

export interface HistoryPage {
  readonly runs: readonly HistoryRun[];
  /** The value of `after` for the next page, or null if this is the last. */
  readonly next: HistoryPlace | null;
  readonly gaps: readonly HistoryGap[];
}
