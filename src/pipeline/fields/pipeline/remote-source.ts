/** Reads the keys of `source` that name a remote git repository. */
import { SECRET_NAME, SECRET_NAME_LENGTH_MAX } from '../../../records/automation/secret.ts';
import { PATTERN_LENGTH_MAX } from '../../../records/limits.ts';
import { isRefName } from '../../text/ref-names.ts';
import { hasCredentials, isRepositoryUrl, URL_FORM } from '../../text/repository-url.ts';
import type { Fields } from '../../text/map-reader.ts';
import type { Problems } from '../../text/problems.ts';
import * as types from '../value-types.ts';

export interface RemoteSource {
  readonly url: string;
  /** What is fetched unless a webhook reports a push. */
  readonly ref: string;
  /** The name of the secret with the credentials, if nodes need any. */
  readonly secret?: string;
}

export const remoteKeys = {
  ref: {
    type: types.nonEmptyText(),
    description:
      'The branch, tag or full commit ID to fetch from the `git` URL. A run that a push starts fetches the pushed commit instead.',
    default: 'the default branch',
  },
  secret: {
    type: types.matching(SECRET_NAME),
    description:
      'The name of the secret with which nodes fetch an HTTP `git` URL. Its value is an access token or `USER:PASSWORD`.',
  },
} satisfies types.Keys;

const httpUrl = /^https?:\/\//;

/** Returns undefined unless `git` is a string. */
export function readRemote(map: Fields, problems: Problems): RemoteSource | undefined {
  const node = map.get('git');
  if (node?.kind !== 'scalar' || typeof node.value !== 'string') {
    for (const key of Object.keys(remoteKeys))
      if (map.get(key) !== undefined)
        problems.add(map.keySpan(key), `${map.label(key)} needs a URL in \`git\``);
    return undefined;
  }
  const url = node.value;
  // The message does not quote the URL, because it may contain a password.
  const fault = url.includes('${{') ? map.expressionFault : urlFault(url);
  if (fault !== undefined)
    problems.add(map.keySpan('git'), `${map.label('git')} ${fault}`, { allowed: URL_FORM });
  const ref = map.text('ref') ?? 'HEAD';
  if (!isRefName(ref)) map.wrong(map.get('ref')!, 'ref', 'must be a branch, a tag or a commit ID');
  const secret = readSecretName(map, problems);
  if (secret === undefined) return { url, ref };
  if (!httpUrl.test(url))
    problems.add(map.keySpan('secret'), `${map.label('secret')} needs an HTTP URL in \`git\``, {
      hint: "an SSH URL is fetched with the keys of the node's user",
    });
  return { url, ref, secret };
}

/** Reads the key `secret`. An error does not quote it, because it may be the value by mistake. */
export function readSecretName(map: Fields, problems: Problems): string | undefined {
  const name = map.text('secret');
  if (name === undefined || (SECRET_NAME.test(name) && name.length <= SECRET_NAME_LENGTH_MAX))
    return name;
  problems.add(map.keySpan('secret'), `${map.label('secret')} must be the name of a secret`, {
    hint: 'store the value with `skein secret set NAME`, and write `secret: NAME`',
  });
  return undefined;
}

function urlFault(url: string): string | undefined {
  if (url.length > PATTERN_LENGTH_MAX) return `has more than ${PATTERN_LENGTH_MAX} characters`;
  if (hasCredentials(url))
    return 'contains credentials; store them with `skein secret set` and name the secret in `secret`';
  return isRepositoryUrl(url) ? undefined : 'must be true, false or the URL of a repository';
}
