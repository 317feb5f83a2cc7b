/** The options of `skein exec`, and the exit code of its own failures. */
import type { PolicyOverrides } from '../../../pipeline/compile/policy.ts';
import type { LocalFlags } from '../../local/local-node.ts';

/** Skein itself failed, as with `env`, `timeout` and `docker run`. */
export const EXEC_FAILED = 125;

export interface ExecFlags extends LocalFlags, Pick<PolicyOverrides, 'priority' | 'maxParallel'> {
  readonly shell?: boolean;
  readonly literal?: boolean;
  readonly null?: boolean;
  readonly values?: boolean;
  readonly stdin?: boolean;
  readonly in?: readonly string[];
  /** It is false with `--no-out`. */
  readonly out?: readonly string[] | false;
  readonly env?: readonly string[];
  readonly secret?: readonly string[];
  readonly cpu?: string;
  readonly memory?: string;
  readonly gpu?: number;
  readonly label?: readonly string[];
  readonly container?: string;
  readonly sandbox?: boolean;
  readonly timeout?: number;
}
