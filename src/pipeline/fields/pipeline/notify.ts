/** Reads `notify`, which lists the receivers of notifications about the pipeline's runs. */
import {
  notifyFormats,
  runEventNames,
  type NotifyFormat,
  type RunReceiver,
} from '../../../records/automation/notifications.ts';
import { ADDRESS_LENGTH_MAX, RECEIVERS_PER_RUN_MAX } from '../../../records/limits.ts';
import {
  ADDRESS_FORMS,
  hasKnownScheme,
  impliedFormat,
  isTeamsHook,
  parseAddress,
} from '../../text/notify-address.ts';
import type { InputNode } from '../../text/input.ts';
import { Fields } from '../../text/map-reader.ts';
import { didYouMean, NOWHERE, quote, type Problems, type Span } from '../../text/problems.ts';
import { suggest } from '../../text/suggest.ts';
import * as types from '../value-types.ts';
import { definePipelineField } from './field.ts';

export interface PipelineNotify {
  /** The receivers of notifications about the pipeline's runs. It is absent if there are none. */
  readonly notify?: readonly RunReceiver[];
}

const DEFAULT_EVENTS = ['failure', 'recovery'] as const;
const SECRET = /\$\{\{\s*secrets\.([A-Za-z_]\w*)\s*\}\}/g;
const PASSWORD = /^[^/]*\/\/[^/?:]*:[^/?@][^/?]*@/;
const CHAT_HOOK = /^https:\/\/(?:hooks\.slack\.com|(?:\w+\.)?discord(?:app)?\.com)\//i;
const LIKELY_SECRET = /[/@]ntfy\.sh\/|[?&][\w-]*(?:token|key|secret|sig|auth)[\w-]*=[^&]/i;
const USE_SECRET = 'store it with `skein secret set NAME`, and write `url: ${{ secrets.NAME }}`';

const receiverType = types.map({
  url: {
    type: types.nonEmptyText(ADDRESS_LENGTH_MAX),
    description:
      'The address of a webhook, an ntfy topic, a chat hook or a mail server. Expressions may use only `secrets`.',
    required: true,
    expressions: true,
  },
  on: {
    type: types.oneOrList(types.choice(runEventNames), { minItems: 1 }),
    description: 'The events to report.',
    default: '`[failure, recovery]`',
  },
  format: {
    type: types.choice(notifyFormats),
    description: 'The format of the messages, if the address does not select one.',
    default: '`json`',
  },
});

export const notifyField = definePipelineField({
  keys: {
    notify: {
      type: types.oneOrList(receiverType, { maxItems: RECEIVERS_PER_RUN_MAX }),
      description: 'Sends notifications about the runs of this pipeline.',
      reference: 'src/pipeline/fields/pipeline/notify.md',
    },
  },
  read(fields, problems): PipelineNotify {
    const node = fields.get('notify');
    if (node === undefined) return {};
    const items = node.kind === 'list' ? node.items : [node];
    if (items.length > RECEIVERS_PER_RUN_MAX) {
      problems.add(fields.keySpan('notify'), `\`notify\` has ${items.length} receivers`, {
        allowed: `at most ${RECEIVERS_PER_RUN_MAX}`,
      });
      return {};
    }
    const notify = items.flatMap(
      (item, index) => readReceiver(item, `\`notify\` receiver ${index + 1}`, problems) ?? [],
    );
    return notify.length === 0 ? {} : { notify };
  },
  compile: ({ notify }) => (notify === undefined ? {} : { notify }),
  toJson: ({ notify }) =>
    notify === undefined ? {} : { notify: notify.map((one) => ({ ...one, on: [...one.on] })) },
});

/** Problems with an address have no position, because their excerpt would show the address. */
function readReceiver(node: InputNode, where: string, problems: Problems): RunReceiver | undefined {
  const known = types.keyNames(receiverType);
  const map = node.kind === 'map' ? new Fields(node, where, { known }, problems) : undefined;
  if (map?.get('url') === undefined) {
    problems.add(NOWHERE, `${where} must be a map with \`url\``, {
      allowed: '{ url: ADDRESS, on: [failure, success] }',
    });
    return undefined;
  }
  const on = readWords(map, 'on', runEventNames, problems) ?? DEFAULT_EVENTS;
  if (map.get('format')?.kind === 'list') map.text('format');
  const [wanted = 'json'] = readWords(map, 'format', notifyFormats, problems) ?? [];
  const url = map.text('url')?.trim().replaceAll(SECRET, '${{ secrets.$1 }}');
  if (url === undefined) return undefined;
  const format = impliedFormat(url) ?? wanted;
  const fault = addressFault(url, wanted);
  const exposed = fault === undefined ? exposedSecret(url, format) : undefined;
  if (fault !== undefined)
    problems.add(NOWHERE, `${where}: the address ${fault}`, { allowed: ADDRESS_FORMS });
  else if (exposed !== undefined)
    problems.add(
      NOWHERE,
      `${where}: the address ${exposed}, and every viewer can read a pipeline`,
      {
        hint: USE_SECRET,
      },
    );
  else if (!url.includes('${{') && (LIKELY_SECRET.test(url) || isTeamsHook(url)))
    problems.warn(map.keySpan('url'), `${where}: every viewer can read the address; ${USE_SECRET}`);
  return { url, format, on };
}

/** An address that contains secrets can be checked fully only when a notification is sent. */
function addressFault(url: string, wanted: NotifyFormat): string | undefined {
  const literal = url.replaceAll(SECRET, '');
  if (literal.includes('${{')) return 'may contain no expression other than `${{ secrets.NAME }}`';
  if (literal === url) {
    const address = parseAddress(url, wanted);
    return 'fault' in address ? address.fault : undefined;
  }
  if (url.length > ADDRESS_LENGTH_MAX) return `is longer than ${ADDRESS_LENGTH_MAX} characters`;
  if (!url.startsWith('${{') && !hasKnownScheme(url)) return 'does not start with a known scheme';
  const implied = impliedFormat(url) ?? wanted;
  return wanted === 'json' || wanted === implied
    ? undefined
    : `is for the format ${implied}, not ${wanted}`;
}

function exposedSecret(url: string, format: NotifyFormat): string | undefined {
  if (PASSWORD.test(url.replaceAll(SECRET, ''))) return 'contains a password';
  const isChat = format === 'slack' || CHAT_HOOK.test(url);
  return isChat && !url.includes('${{') ? 'of a chat hook is a secret' : undefined;
}

function readWords<Word extends string>(
  map: Fields,
  key: string,
  words: readonly Word[],
  problems: Problems,
): Word[] | undefined {
  const given = map.texts(key, 2 * words.length);
  const refuse = (span: Span, says: string, hint?: string): void =>
    problems.add(span, `${map.label(key)} ${says}`, { allowed: words.join(', '), hint });
  if (given === undefined) return undefined;
  if (given.length === 0) refuse(map.keySpan(key), 'is empty');
  for (const { text, span } of given)
    if (!words.includes(text as Word))
      refuse(span, `has the unknown value ${quote(text)}`, didYouMean(suggest(text, words)));
  return words.filter((word) => given.some(({ text }) => text === word));
}
