/** `skein trigger add --repo`: registers a trigger that follows a repository. */
import { posix } from 'node:path';
import { InvalidArgumentError } from 'commander';
import { formatDuration } from '../../../core/text/duration.ts';
import { isSkeinError, usageError } from '../../../errors.ts';
import type { FollowedJson } from '../http/repositories.ts';
import { checkTriggerName, nameOfRepository } from '../../../pipeline/compile/trigger-name.ts';
import { paramsAsText } from '../../../pipeline/params/as-text.ts';
import {
  EXPECT_MAX_MS,
  EXPECT_MIN_MS,
  forgeKinds,
  REPOSITORY_POLL_MS_MAX,
  REPOSITORY_POLL_MS_MIN,
} from '../../../core/cell/spec/limits.ts';
import type { FollowRequest } from '../io/follow-types.ts';
import { clientFor } from '../../../cli/client/connect.ts';
import { writer, type Write } from '../../../cli/client/writes/write.ts';
import type { Session } from '../../../cli/command.ts';
import { optionOf, type FlagsOf } from '../../../cli/flags.ts';
import { line, type CliIo } from '../../../cli/io.ts';
import {
  duration,
  repeatable,
  type paramOptions,
  type writeOptions,
} from '../../../cli/options.ts';
import { givenParams } from '../../../cli/params.ts';
import {
  changeNotes,
  nameTaken,
  outcomeText,
  triggerBefore,
} from '../../triggers/cli/trigger-changes.ts';

/** The timeout of a write for which the node may first have to fetch a whole repository. */
const FETCHING_WRITE_MS = 15 * 60_000;

type Grants = NonNullable<FollowRequest['grants']>;

export const repositoryOptions = {
  '--repo <url>': {
    help: 'Follow this git repository, and run the pipeline file of each commit',
    reference: 'src/features/repositories/cli/trigger-repo.md',
  },
  '--file <path>': 'Set the pipeline file in the repository; the default is skein.yaml',
  '--forge <kind>': {
    help: 'Set the kind of server, unless it is github.com, gitlab.com or codeberg.org',
    choices: forgeKinds,
    reference: 'src/features/repositories/cli/trigger-forge.md',
  },
  '--forge-api <url>': "Set the root of the forge's API, if it does not follow from --repo",
  '--token-secret <name>': 'Use the token in this secret for fetches and statuses',
  '--webhook-secret <name>': 'Accept deliveries that are signed with this secret',
  '--web-url <url>':
    "Set the address of the web UI that statuses link to; the default is the node's",
  '--poll <interval>': {
    help: 'Set the time between polls, or `off`; the default is 1m, or 5m with a webhook',
    parse: parsePoll,
  },
  '--schedule <cron>': repeatable('Run the default branch at these times (repeatable)'),
  '--timezone <zone>': 'Set the time zone of --schedule; the default is UTC',
  '--expect <duration>': {
    help: 'Report the trigger as overdue if no run succeeds for this long',
    parse: parseExpect,
  },
  '--pass-filtered': 'Report a pull request as passed if `on.pull-request.paths` excludes it',
  '--allow-secret <name=refs>': {
    help: 'Allow these branches and tags to use a secret, such as KEY=main,tag:v* (repeatable)',
    parse: (text: string, before: Grants = []): Grants => [...before, parseGrant(text)],
    reference: 'src/features/repositories/cli/trigger-allow-secret.md',
  },
  '--approver <name>': repeatable("Allow only this user to approve a fork's commits (repeatable)"),
  '--trust-forks': "Run a fork's code also on nodes that do not isolate modules (admins only)",
} as const;

type AddSession = Session<typeof repositoryOptions & typeof paramOptions & typeof writeOptions> & {
  readonly flags: {
    readonly name?: string;
    readonly id?: string;
    readonly skipUnplaceable?: boolean;
  };
};

/** @throws SkeinError OPTION_INVALID if one of the options is given with a pipeline file. */
export function refuseRepositoryOptions(flags: FlagsOf<typeof repositoryOptions>): void {
  const given = Object.entries(repositoryOptions)
    .map((entry) => optionOf(...entry))
    .find((option) => flags[option.attributeName() as keyof typeof flags] !== undefined);
  if (given === undefined) return;
  throw usageError(
    `${given.long} cannot be combined with a pipeline file`,
    'To follow a repository, use --repo URL --file PATH. Otherwise, set `on` in the pipeline.',
  );
}

export function fetchingWriter(io: CliIo, flags: FlagsOf<typeof writeOptions>): Write {
  return writer(io, clientFor(io, flags, FETCHING_WRITE_MS), flags.requestKey);
}

export async function addRepository({ io, client, flags, print }: AddSession): Promise<void> {
  const { repo: url, id, file, forge, forgeApi, tokenSecret, webhookSecret, timezone } = flags;
  if (url === undefined)
    throw usageError("missing required argument 'file'", 'Give a pipeline file, or --repo URL.');
  if (timezone !== undefined && flags.schedule === undefined)
    throw usageError('--timezone needs --schedule', 'Add --schedule CRON, or omit --timezone.');
  const { name = nameOfRepository(url) } = flags;
  checkTriggerName(name);
  const before = await triggerBefore(client, name, id);
  // Two repositories, or two files of one, easily have the same default name.
  const taken = flags.name === undefined ? before : undefined;
  const old = taken?.on.repository;
  if (taken !== undefined && old?.url !== url) throw nameTaken(taken);
  const changesFile = old !== undefined && old.file !== posix.normalize(file ?? 'skein.yaml');
  const settings = { url, file, forge, forgeApi, tokenSecret, webhookSecret };
  const followed = before?.on.repository;
  const given = {
    ...(followed?.url === url && followed.params),
    ...(await givenParams(flags, io)),
  };
  const params = Object.entries(given).filter(([, value]) => value !== null);
  const write = fetchingWriter(io, flags);
  const added = await write('POST /api/v1/triggers:follow', {
    body: {
      name,
      id,
      ...settings,
      webUrl: flags.webUrl,
      pollMs: flags.poll,
      expectMs: flags.expect,
      passFiltered: flags.passFiltered,
      trustsForks: flags.trustForks,
      schedule: flags.schedule?.map((cron) => ({ cron, timezone: timezone ?? 'UTC' })),
      grants: flags.allowSecret,
      approvers: (flags.approver ?? followed?.approvers)?.filter((user) => user !== ''),
      params: paramsAsText(Object.fromEntries(params)),
      ...(flags.skipUnplaceable === true && { skipsUnplaceable: true }),
      ...(changesFile && { ifFileMissing: true }),
    },
  }).catch((error: unknown) => {
    throw changesFile && isSkeinError(error, 'TRIGGER_CHANGED') ? nameTaken(taken!) : error;
  });
  const lines = [`${outcomeText(before, added)}. It follows ${url}.`, ...nextSteps(added)];
  print(added, name, lines.join('\n'));
  for (const note of before ? changeNotes(before, added) : []) line(io.stderr, note);
  for (const warning of new Set([...added.check.warnings, ...(added.warnings ?? [])]))
    line(io.stderr, `warning: ${warning}`);
}

function nextSteps({ name, on, paused, check, hookUrl }: FollowedJson): string[] {
  const { file, webhookSecret } = on.repository!;
  const steps: string[] = [];
  if (check.isValid)
    steps.push(`${file} on ${check.branch} is valid. To run it now: skein trigger run ${name}`);
  if (paused !== null) steps.push(`It is paused until \`skein trigger resume ${name}\`.`);
  if (hookUrl === undefined) return steps;
  steps.push(
    'The repository needs a webhook for pushes, tags and pull requests:',
    `  URL:    ${hookUrl}`,
    `  Secret: the value of ${webhookSecret}`,
  );
  if (!/^https?:\/\/(?!127\.|0\.0\.0\.0|\[::1?\]|localhost:)/.test(hookUrl))
    steps.push(
      'A forge on another host needs the name of a node with --hook-port PORT --hook-host 0.0.0.0.',
    );
  return steps;
}

function parsePoll(text: string): number {
  if (text === 'off') return 0;
  const ms = duration(text);
  if (ms >= REPOSITORY_POLL_MS_MIN && ms <= REPOSITORY_POLL_MS_MAX) return ms;
  const range = [REPOSITORY_POLL_MS_MIN, REPOSITORY_POLL_MS_MAX].map(formatDuration).join(' to ');
  throw new InvalidArgumentError(`it must be \`off\`, or from ${range}`);
}

function parseExpect(text: string): number {
  const ms = duration(text);
  if (ms >= EXPECT_MIN_MS && ms <= EXPECT_MAX_MS) return ms;
  const range = [EXPECT_MIN_MS, EXPECT_MAX_MS].map(formatDuration).join(' to ');
  throw new InvalidArgumentError(`it must be from ${range}`);
}

function parseGrant(text: string): Grants[number] {
  const [, secret, refs = ''] = /^([^=]+)=(.*)$/.exec(text) ?? [];
  const branches: string[] = [];
  const tags: string[] = [];
  for (const pattern of splitOutsideBraces(refs)) {
    const tag = pattern.replace(/^(!?)tag:/, '$1');
    (tag === pattern ? branches : tags).push(tag);
  }
  if (secret !== undefined && ![...branches, ...tags].includes(''))
    return { secret, branches, tags };
  throw new InvalidArgumentError(
    'it must name a secret and who may use it, such as KEY=main,tag:v*, or KEY=** for all branches',
  );
}

function splitOutsideBraces(text: string): string[] {
  const parts = [''];
  let depth = 0;
  for (const character of text) {
    depth += Number(character === '{') - Number(character === '}');
    if (character === ',' && depth <= 0) parts.push('');
    else parts[parts.length - 1] += character;
  }
  return parts.map((part) => part.trim());
}
