/** Draws the scripts and artifacts of GitLab jobs. Scripts append what they see to the file `$TRACE`. */
import type { Prng } from '../../../sim/kernel/prng.ts';
import type { Keys } from './conditions.ts';

const FAILURES = ['exit 1', 'exit 3', '(exit 42)', 'false', 'false | true', 'test "$MODE" = fast'];
/** These lines do not end a script. */
const HARMLESS = ['false && true', '! true', 'false || true', 'export NOTE="$NOTE+"'];
const PREDEFINED = [
  'CI',
  'CI_COMMIT_BRANCH',
  'CI_COMMIT_TAG',
  'CI_COMMIT_REF_NAME',
  'CI_COMMIT_REF_SLUG',
  'CI_DEFAULT_BRANCH',
  'CI_JOB_NAME',
  'CI_JOB_STAGE',
  'CI_PIPELINE_SOURCE',
  'CI_PROJECT_PATH',
];

export class Scripts {
  readonly #random: Prng;
  readonly #lane: string;

  /** @param numbered Whether the workflow has a job with `parallel: N`, whose copies differ only in their index. */
  constructor(random: Prng, numbered: boolean) {
    this.#random = random;
    this.#lane = `\${CI_JOB_NAME%%[: ]*}[\${OS-}\${ARCH-}${numbered ? '$CI_NODE_INDEX' : ''}]`;
  }

  /** Returns a command that traces `label`, the variables of the workflow, and the artifacts that are present. */
  mark(label: string, ...more: readonly string[]): string {
    const values = ['MODE', 'LEVEL', 'NOTE', 'SHELL_VALUE', ...more].map(
      (name) => `<\${${name}-}>`,
    );
    return `echo "${this.#lane} ${label} ${values.join(' ')}" out/* >> "$TRACE"`;
  }

  /** The variable that it sets reaches `script`, but not `after_script`. */
  before(label: string): string[] {
    return [this.mark(label), ...(this.#random.chance(0.5) ? [`SHELL_VALUE=${label}`] : [])];
  }

  /** A failure of `after_script` ends it, but does not fail the job. */
  after(label: string): string[] {
    const first = this.mark(label, 'CI_JOB_STATUS');
    return this.#random.chance(0.25) ? [first, 'false', this.mark('unreachable')] : [first];
  }

  /**
   * A command that may fail is never the last one, because gitlab-ci-local ends each script with `exit 0`.
   *
   * @param writes The commands that write the job's artifacts.
   */
  main(writes: readonly string[], mayFail: boolean, hasMatrix: boolean): string[] {
    const random = this.#random;
    const lines = [this.mark('start', random.pick(PREDEFINED)), ...writes];
    if (random.chance(0.15)) lines.push(random.pick(HARMLESS));
    if (mayFail)
      lines.push(hasMatrix && random.chance(0.6) ? 'test "$OS" = slow' : random.pick(FAILURES));
    if (lines.length === 1) return lines;
    lines.push(this.mark('end'));
    return random.chance(0.2) ? [`${lines.join('\n')}\n`] : lines;
  }
}

/**
 * Draws the `artifacts` of a job and the commands that write them. A dotenv report always has
 * `when: always`, because GitLab uploads reports whatever the result, and gitlab-ci-local does not.
 * There is no `when: on_failure`, which gitlab-ci-local treats as `on_success`.
 */
export function drawArtifacts(
  random: Prng,
  job: string,
  dotenv: boolean,
): { artifacts: Keys; writes: string[] } {
  const writes = ['mkdir -p out', `: > "out/${job}\${OS-}\${ARCH-}.txt"`, `: > out/${job}.log`];
  const files = {
    paths: random.pick([['out/'], ['out'], ['out/*.txt'], [`out/${job}*`], ['out/', 'absent.txt']]),
    ...(random.chance(0.15) && { exclude: ['out/*.log'] }),
    ...(random.chance(0.3) && { when: 'always' }),
  };
  if (!dotenv) return { artifacts: files, writes };
  const variable = random.pick(['MODE', 'LEVEL', 'NOTE']);
  return {
    artifacts: { ...(random.chance(0.5) && files), when: 'always', reports: { dotenv: 'job.env' } },
    writes: [...writes, `echo "${variable}=from-${job}" > job.env`],
  };
}
