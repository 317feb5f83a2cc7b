/** Validates a request to follow a repository, and fills in its defaults. */
import { posix } from 'node:path';
import * as z from 'zod';
import { scheduleProblem, withShortNames } from '../../../core/schedule/cron.ts';
import { SkeinError } from '../../../errors.ts';
import {
  isRepositoryUrl,
  hasCredentials,
  URL_FORM,
} from '../../../pipeline/text/repository-url.ts';
import {
  forge,
  repositorySettings,
  type RepositorySettings,
} from '../../../records/automation/repository.ts';
import { SECRET_NAME } from '../../../records/automation/secret.ts';
import { isLoopback } from '../../../io/libp2p/addresses.ts';
import { EXPECT_MAX_MS, EXPECT_MIN_MS } from '../../../records/automation/trigger-problems.ts';
import { triggerSettings } from '../../../records/automation/trigger.ts';
import { fieldSchemas, schemaOf } from '../../../records/json-schema.ts';
import { forgeOf } from './forges/forge-of.ts';
import type { FollowRequest } from './follow-types.ts';

const POLL_MS = 60_000;
/** With a webhook, polls only catch lost deliveries. */
const POLL_WITH_WEBHOOK_MS = 5 * 60_000;

export const followSchema = z
  .strictObject({
    name: z.string(),
    id: z.string().min(1).max(64),
    ...fieldSchemas(repositorySettings, z.never()),
    forge: schemaOf(forge.fields.kind, z.never()),
    forgeApi: schemaOf(forge.fields.api, z.never()),
    schedule: schemaOf(triggerSettings.fields.schedule, z.never()),
    expectMs: z.int().min(EXPECT_MIN_MS).max(EXPECT_MAX_MS),
    ifFileMissing: z.boolean().meta({
      description: 'Replaces a trigger for another file only if the repository lacks that file',
    }),
  })
  .partial()
  .extend({ url: schemaOf(repositorySettings.fields.url, z.never()) }) as unknown as z.ZodType<
  FollowRequest,
  FollowRequest
>;

/**
 * @param ownUrl The address of this node's web UI, if it has one.
 * @throws SkeinError REQUEST_INVALID
 */
export function settingsOf(request: FollowRequest, ownUrl: string | undefined): RepositorySettings {
  const { error } = followSchema.safeParse(request);
  if (error !== undefined) throw new SkeinError('REQUEST_INVALID', z.prettifyError(error));
  const { url, tokenSecret = '', webhookSecret = '', webUrl = ownUrl } = request;
  const known = forgeOf(url, request.forge, request.forgeApi);
  const settings = {
    url,
    file: posix.normalize(request.file ?? 'skein.yaml'),
    ...(known && { forge: known }),
    tokenSecret,
    webhookSecret,
    pollMs: request.pollMs ?? (webhookSecret === '' ? POLL_MS : POLL_WITH_WEBHOOK_MS),
    grants: request.grants ?? [],
    approvers: request.approvers ?? [],
    params: request.params ?? {},
    ...(known && webUrl && { webUrl }),
    ...(request.skipsUnplaceable === true && { skipsUnplaceable: true }),
    ...(request.passFiltered === true && { passFiltered: true }),
    ...(request.trustsForks === true && { trustsForks: true }),
  };
  const ofSchedules = request.schedule?.map((one) =>
    scheduleProblem({ ...one, cron: withShortNames(one.cron) }),
  );
  const fault = faultOf(settings) ?? ofSchedules?.find(Boolean);
  if (fault === undefined) return settings;
  throw new SkeinError('REQUEST_INVALID', fault, { hint: 'See `skein trigger add --help`.' });
}

/** No message quotes a URL or the name of a secret, which may hold a token by mistake. */
function faultOf(settings: RepositorySettings): string | undefined {
  const { url, file, webUrl, tokenSecret, webhookSecret, grants } = settings;
  if (hasCredentials(url))
    return 'the URL contains credentials; store the token with `skein secret set`, and use --token-secret';
  if (!isRepositoryUrl(url)) return `the URL of the repository must be ${URL_FORM}`;
  if (/^(?:\.\.)?\/|\p{Cc}/u.test(file) || !/\.(?:ya?ml|json)$/.test(file))
    return '--file must be a YAML or JSON file, with its path from the top of the repository';
  if (webUrl !== undefined && !(/^https?:\/\/[^\s@?#]+$/.test(webUrl) && URL.canParse(webUrl)))
    return '--web-url must be an HTTP URL without credentials or a query';
  if (!secretsOfRepository(settings).every((name) => SECRET_NAME.test(name)))
    return 'a secret must be given by its name; store its value with `skein secret set NAME`';
  if (settings.forge === undefined && webhookSecret !== '')
    return 'a webhook needs --forge, which decides how its deliveries are verified';
  if (settings.forge === undefined && tokenSecret !== '' && !url.startsWith('http'))
    return '--token-secret needs an HTTP URL or --forge';
  if (settings.passFiltered === true && (settings.forge === undefined || tokenSecret === ''))
    return '--pass-filtered sets commit statuses, which need --forge and --token-secret';
  const unmatchable = /^!?refs\/|[\s~^:?[\\]/;
  for (const { secret, branches, tags } of grants) {
    const patterns = [...branches, ...tags];
    if (
      patterns.some((one) => unmatchable.test(one)) ||
      patterns.every((one) => one.startsWith('!'))
    )
      return `--allow-secret ${secret} must select branches or tags by their short names, with *, **, {a,b} and a leading !`;
  }
  return undefined;
}

export function secretsOfRepository({
  tokenSecret,
  webhookSecret,
  grants,
}: RepositorySettings): string[] {
  return [tokenSecret, webhookSecret, ...grants.map(({ secret }) => secret)].filter(Boolean);
}

/** Says what does not work with these settings. */
export function limitationsOf(settings: RepositorySettings): string[] {
  const found: string[] = [];
  if (settings.forge === undefined)
    found.push('without --forge, pull requests start no runs and no commit statuses are sent');
  else if (settings.tokenSecret === '')
    found.push('without --token-secret, no commit statuses are sent');
  else if (settings.webUrl !== undefined && isLocalUrl(settings.webUrl))
    found.push(
      `commit statuses link to ${settings.webUrl}, which other hosts cannot open; set --web-url to an address that your team can reach, and give them tokens with \`skein token create\``,
    );
  if (settings.pollMs === 0 && settings.webhookSecret === '')
    found.push('without polling or --webhook-secret, pushes start no runs');
  return found;
}

function isLocalUrl(url: string): boolean {
  const host = new URL(url).hostname.replaceAll(/^\[|\]$/g, '');
  return isLoopback(host) || host === '0.0.0.0' || host === '::';
}
