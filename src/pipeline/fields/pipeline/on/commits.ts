/** Reads `on.push` and `on.pull-request`, which select the commits of a followed repository. */
import type { Json } from '../../../../records/json.ts';
import { Fields } from '../../../text/map-reader.ts';
import type { Problems } from '../../../text/problems.ts';
import * as types from '../../value-types.ts';
import { defineTriggerKind } from './kind.ts';
import { names, readList, refForm, type Form } from './webhook.ts';

export type CommitFilter = Readonly<
  Partial<Record<'branches' | 'tags' | 'paths', readonly string[]>>
>;

const SKIP_CI_TAGS = 'skip-ci-tags';
const skipCiChoices = ['skip', 'run'] as const;

export interface PushFilter extends CommitFilter {
  /** What becomes of a tag whose commit has a marker such as `[skip ci]`. By default it is skipped. */
  readonly skipCiTags?: (typeof skipCiChoices)[number];
}

export interface CommitEvents {
  readonly push?: PushFilter;
  readonly pullRequest?: CommitFilter;
}

export const commitEventNames: readonly string[] = ['push', 'pull-request'];

export const pathForm: Form = {
  pattern: /^(?!!?\.{0,2}(?:\/|$))[^\p{Cc}?[\\]+(?<!\/)$/u,
  allowed:
    'files from the top of the repository, such as src/**, in which only `*` and `**` are wildcards and a leading `!` excludes',
};

const paths = {
  type: names,
  description: 'Patterns for files, one of which must have changed. They do not apply to tags.',
  default: 'any change',
};
const pushType = types.map({
  branches: {
    type: names,
    description: 'Patterns for the branches whose pushes start a run.',
    default: 'all, unless `tags` is set',
  },
  tags: {
    type: names,
    description: 'Patterns for the tags whose pushes start a run.',
    default: 'all, unless `branches` is set',
  },
  paths,
  [SKIP_CI_TAGS]: {
    type: types.choice(skipCiChoices),
    description: 'Whether a tag runs although the message of its commit has `[skip ci]`.',
    default: '`skip`',
  },
});
const pullRequestType = types.map({
  branches: {
    type: names,
    description: 'Patterns for the branch that the pull request would be merged into.',
    default: 'all',
  },
  paths,
});

const foreign = {
  'branches-ignore': 'write `branches: ["**", "!NAME"]`',
  'tags-ignore': 'write `tags: ["**", "!NAME"]`',
  'paths-ignore': 'write `paths: ["**", "!PATTERN"]`',
  types: 'remove it; a pull request runs when it is opened and for each new commit or base',
};

export const commitsKind = defineTriggerKind<CommitEvents>({
  keys: {
    push: {
      type: types.anyOf(pushType, types.nothing),
      description: 'Runs for pushes to a repository that `skein trigger add --repo` follows.',
      reference: 'src/pipeline/fields/pipeline/on/push.md',
    },
    'pull-request': {
      type: types.anyOf(pullRequestType, types.nothing),
      description: 'Runs for the pull requests of a followed repository.',
    },
  },
  read(on, problems): CommitEvents {
    const push = readFilter(on, 'push', types.keyNames(pushType), problems);
    const pullRequest = readFilter(on, 'pull-request', types.keyNames(pullRequestType), problems);
    return { ...(push && { push }), ...(pullRequest && { pullRequest }) };
  },
  toJson: ({ push, pullRequest }) => ({
    ...(push && { push: pushToJson(push) }),
    ...(pullRequest && { 'pull-request': pullRequest }),
  }),
});

function pushToJson({ skipCiTags, ...filter }: PushFilter): Json {
  return { ...filter, ...(skipCiTags && { [SKIP_CI_TAGS]: skipCiTags }) };
}

function readFilter(
  on: Fields,
  event: string,
  known: readonly string[],
  problems: Problems,
): PushFilter | undefined {
  const node = on.get(event);
  if (node === undefined) return undefined;
  if (node.kind === 'scalar' && node.value === null) return {};
  if (node.kind !== 'map')
    return on.wrong(node, event, 'must be a map or empty', {
      hint: `for example, write \`${event}: { branches: [main] }\``,
    });
  const map = new Fields(node, on.label(event), { known, foreign }, problems);
  return Object.fromEntries(
    map.keys.map((key) =>
      key === SKIP_CI_TAGS
        ? ['skipCiTags', readSkipCiTags(map)]
        : [key, readList(map, key, key === 'paths' ? pathForm : refForm, problems)],
    ),
  );
}

function readSkipCiTags(push: Fields): PushFilter['skipCiTags'] {
  const node = push.get(SKIP_CI_TAGS)!;
  const written = node.kind === 'scalar' ? node.source : '';
  return (
    skipCiChoices.find((word) => word === written) ??
    push.wrong(node, SKIP_CI_TAGS, 'has an unknown value', { allowed: skipCiChoices.join(', ') })
  );
}
